// Brings one directory of a standby up to date with one answer of the master.
import { mkdirSync } from 'node:fs';
import { basename } from 'node:path';
import { bytesOf } from '@koi/lib/base/raw-path';
import type { Duration, WallTime } from '@koi/lib/base/time';
import { readBootId } from '@koi/lib/loop/uptime';
import { roomAt } from '@koi/lib/services/spare-room';
import { syncPath } from '../io/owned-files.ts';
import type { Changes } from './core/change-log.ts';
import { parentOf, type RawPath } from './core/paths.ts';
import { optionsForWork, prepareWork, type Sorting, sortDisplaced } from './displaced-files.ts';
import type { LocalDirectory } from './local-directory.ts';
import { type OpenDirectory, openDirectory, shown } from './open-directory.ts';
import { receiveFiles, type Transfer } from './rsync.ts';
import { syncFileSystem } from './shelves.ts';

const CHECKS_ROOM_EVERY: Duration = 50;

/** A renamed file arrives before its old name goes. */
const RECURSIVE = ['--recursive', '--delete-delay'];

/** In this order. A changed file may have its old size and date. */
const RUNS = [
  ['entries', ['--checksum', '--ignore-missing-args']],
  ['trees', [...RECURSIVE, '--checksum', '--ignore-missing-args']],
  ['removed', ['--delete-missing-args']],
] as const;

export class NoRoom extends Error {}

export interface Pass extends Omit<Sorting, 'directory'>, Pick<Transfer, 'connect'> {
  readonly local: LocalDirectory;
  /** That of the cluster's files. */
  readonly token: string;
  readonly changes: Changes;
  /** Whether it then compares all files, by their sizes and dates. */
  readonly comparesAll: boolean;
  /** R5: the master has had whatever was written here up to this time. */
  readonly shared: WallTime;
  /** Gets each path that the pass changes. */
  onWritten(path: RawPath): void;
}

/** R4: when this resolves, the files are on the disk. */
export async function copyDirectory(pass: Pass): Promise<void> {
  const { local, signal } = pass;
  await provideDirectory(local);
  using top = local.open();
  const isFirst = local.facts.token !== pass.token;
  local.isBeingWritten = true;
  const sort = () => sortDisplaced({ ...pass, directory: local.raw });
  try {
    await (isFirst ? copyFirst(pass, top) : copyChanges(pass, top));
  } catch (error) {
    signal.throwIfAborted();
    await sort();
    throw error;
  }
  await sort();
}

async function provideDirectory(local: LocalDirectory): Promise<void> {
  const { path, refusal, lack, exists } = local.facts;
  if (refusal !== undefined) throw new Error(refusal);
  if (lack === 'unmounted') throw new Error(`${path} is not mounted`);
  if (exists) return;
  using parent = openDirectory(parentOf(local.raw) || '/');
  if (parent === undefined)
    throw new Error(
      `there is no directory ${shown(parentOf(local.raw))}: install the application, or create it`,
    );
  mkdirSync(bytesOf(`${parent.path}/${basename(local.raw)}`), 0o700);
  await local.inspect();
}

/** It syncs only at its end, which is much quicker. So after a power cut, sizes and dates prove nothing. */
async function copyFirst(pass: Pass, top: OpenDirectory): Promise<void> {
  const { local, token, signal } = pass;
  const unsyncedIn = local.mark?.unsyncedIn || readBootId();
  await local.markAs(top, { token: '', unsyncedIn });
  const options = unsyncedIn === readBootId() ? RECURSIVE : [...RECURSIVE, '--checksum'];
  await whileThereIsRoom(pass, top, (guarded) =>
    run({ ...pass, shared: 0, signal: guarded }, top, options),
  );
  await syncFileSystem(top.path, signal);
  // The master refuses this if it has lost its files meanwhile.
  await pass.confirm([]);
  await local.markAs(top, { token, unsyncedIn: '' });
}

async function copyChanges(pass: Pass, top: OpenDirectory): Promise<void> {
  const { local, changes } = pass;
  const parents = new Set<RawPath>();
  const onChanged = (name: RawPath) => {
    if (name === '.') return;
    pass.onWritten(`${local.raw}/${name}`);
    parents.add(parentOf(`${local.raw}/${name}`));
  };
  await whileThereIsRoom(pass, top, async (signal) => {
    const copy = (options: readonly string[], paths?: readonly RawPath[]) =>
      run({ ...pass, signal }, top, [...options, '--fsync'], { paths, onChanged });

    for (const [kind, options] of RUNS) {
      // Without the dot, rsync would take a name with # for a comment.
      const paths = changes[kind].map((path) => `.${path.slice(local.raw.length)}`);
      if (paths.length > 0) await copy(options, paths);
    }
    if (pass.comparesAll) await copy(RECURSIVE);
  });
  for (const parent of parents) {
    pass.signal.throwIfAborted();
    using open = openDirectory(parent);
    if (open !== undefined) await syncPath(open.path);
  }
}

async function run(
  { local, shared, connect, signal }: Pass,
  directory: OpenDirectory,
  own: readonly string[],
  { paths, onChanged }: Partial<Transfer> = {},
): Promise<void> {
  const filters = local.patterns.map((pattern) => `--filter=- ${pattern}`);
  using work = prepareWork(local.raw, directory);
  const options = [...own, '--force', ...filters, ...optionsForWork(work, shared)];
  await receiveFiles({ directory, options, paths, connect, onChanged }, signal);
}

/** R6: ends the work before it has filled the disk. */
async function whileThereIsRoom(
  { local, signal }: Pass,
  top: OpenDirectory,
  work: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const full = new AbortController();
  const check = () => {
    try {
      if (roomAt(top.path) <= 0)
        throw new NoRoom(`the disk of ${local.facts.path} is nearly full: make room`);
    } catch (error) {
      full.abort(error);
    }
  };
  check();
  using _ = setInterval(check, CHECKS_ROOM_EVERY);
  await work(AbortSignal.any([signal, full.signal]));
}
