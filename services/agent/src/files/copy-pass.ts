// Performs one pass: brings a standby's directories up to date with one answer from the master. All new files are
// fetched before any file is removed, since a file may have moved from one directory to another.
import { mkdirSync, statSync } from 'node:fs';
import { basename } from 'node:path';
import { flushFileSystems, syncPath } from '@koi/lib/base/files';
import { bytesOf } from '@koi/lib/base/raw-path';
import type { Duration, WallTime } from '@koi/lib/base/time';
import { readBootId } from '@koi/lib/loop/uptime';
import { roomAt } from '@koi/lib/services/spare-room';
import { type BeforePass, lookAtDisplaced } from './before-pass.ts';
import type { Changes } from './core/change-log.ts';
import type { Shared } from './core/fate.ts';
import { hasAncestor, isBeingInstalled, parentOf, type RawPath } from './core/paths.ts';
import { type Sorting, sortDisplaced } from './displaced-files.ts';
import { changedSince } from './file-sync.ts';
import type { LocalDirectory } from './local-directory.ts';
import { openDirectory, shown, statusOf } from './open-directory.ts';
import { receiveFiles, type Transfer } from './rsync.ts';
import { clearKept } from './shelves.ts';
import { backupIn, closeWork, prepareWork } from './work-directory.ts';

const CHECKS_ROOM_EVERY: Duration = 50;

/**
 * Even on a full disk, a large file is replaced if its new version is no larger than this, as when a log was truncated.
 */
const SMALL_BYTES = 2 ** 20;

/** rsync's options for the files that the master has listed. A changed file may still have its old size and date. */
const LISTED = ['--checksum', '--ignore-missing-args'];

export class NoRoom extends Error {}

export interface Pass extends Omit<Sorting, 'directory' | 'beforePass'>, Pick<Transfer, 'connect'> {
  readonly local: LocalDirectory;
  /** The token that the cluster has stored for this directory. */
  readonly token: string;
  readonly changes: Changes;
  /** Whether the pass also compares all files by size and date. */
  readonly comparesAll: boolean;
  readonly shared: Shared;
  /** Files that have changed on this host after this time are compared by their contents. If it is absent, none are. */
  readonly doubtsSince?: WallTime;
  /** Called for each path that the pass changes. */
  onWritten(path: RawPath): void;
}

/**
 * Runs the passes, and returns their errors. If there are none, the files have been synced to disk (R4). A failure in
 * one directory does not keep the others from getting their new files. `meanwhile` runs during the removals, which can
 * take minutes, and must end soon after its signal is aborted.
 */
export async function copyDirectories(
  passes: readonly Pass[],
  meanwhile: (ended: AbortSignal) => Promise<void>,
): Promise<readonly unknown[]> {
  const errors: unknown[] = [];
  const forEach = async (copies: readonly Copy[], work: (copy: Copy) => Promise<void>) => {
    const done: Copy[] = [];
    for (const copy of copies)
      await work(copy).then(
        () => done.push(copy),
        (error) => errors.push(error),
      );
    return done;
  };
  const begun = await forEach(
    passes.map((pass) => new Copy(pass)),
    (copy) => copy.begin(),
  );
  await forEach(begun, (copy) => copy.fetch());
  // Only removals make room.
  const isFull = errors.some((error) => error instanceof NoRoom);
  const ended = new AbortController();
  const fetching =
    errors.length === 0 && meanwhile(ended.signal).catch((error) => errors.push(error));
  if (errors.length === 0 || isFull) await forEach(begun, (copy) => copy.remove(isFull));
  const hasSucceeded = errors.length === 0;
  await forEach(begun, (copy) => copy.end(hasSucceeded, isFull));
  ended.abort();
  await fetching;
  for (const { local } of passes) await closeWork(local.raw).catch((error) => errors.push(error));
  return errors;
}

/**
 * Fetches the listed files, and removes nothing. The next full pass lists them again, and deals with the files that
 * they have displaced.
 */
export async function fetchEntries(passes: readonly Pass[]): Promise<void> {
  for (const pass of passes) {
    pass.local.isBeingWritten = true;
    await new Copy(pass).fetch();
  }
}

/** The pass of one directory. */
class Copy {
  readonly #pass: Pass;
  #isFirst = false;
  /** The options and paths for each run of rsync that compares a tree. */
  #trees: readonly (readonly [options: readonly string[], paths?: readonly RawPath[]])[] = [];
  /** The paths that have to be removed or overwritten, according to the comparisons. */
  readonly #removed = new Set<RawPath>();
  readonly #overwritten = new Set<RawPath>();
  /** The files that have the same size and date as the master's, but may have different contents. */
  readonly #doubted: RawPath[] = [];
  #beforePass: BeforePass | undefined;
  readonly #parents = new Set<RawPath>();

  constructor(pass: Pass) {
    this.#pass = pass;
  }

  /**
   * Finds the files to remove, in a dry run. If one of them was only moved, `fetch` will find it under its new name.
   */
  async begin(): Promise<void> {
    const { local, token, changes, comparesAll, shared, doubtsSince, signal } = this.#pass;
    signal.throwIfAborted();
    await provideDirectory(local);
    using top = local.open();
    this.#isFirst = local.facts.token !== token;
    local.isBeingWritten = true;
    if (this.#isFirst) {
      // A first copy syncs only at its end, which is much quicker. So after a power cut, sizes and dates prove nothing.
      const unsyncedIn = local.mark?.unsyncedIn || readBootId();
      await local.markAs(top, { token: '', unsyncedIn });
      this.#trees = [[unsyncedIn === readBootId() ? [] : ['--checksum']]];
    } else {
      this.#trees = [[LISTED, changes.trees], ...(comparesAll ? [[[]] as const] : [])];
    }
    for (const [, paths] of this.#trees)
      await this.#run(
        ['--dry-run', '--recursive', '--delete', '--existing', '--ignore-missing-args'],
        paths,
        signal,
        (path, isRemoved) =>
          local.isCopied(path) &&
          !(isRemoved && isBeingInstalled(path, Date.now())) &&
          (isRemoved ? this.#removed : this.#overwritten).add(path),
      );
    const looksUnchanged = (path: RawPath) =>
      !this.#removed.has(path) && !this.#overwritten.has(path) && statusOf(path)?.isFile();
    if (doubtsSince !== undefined)
      for await (const path of changedSince(doubtsSince, local.raw, local.isCopied))
        if (looksUnchanged(path)) this.#doubted.push(path);
    const others = [...this.#overwritten, ...this.#doubted, ...changes.entries, ...changes.removed];
    this.#beforePass = await lookAtDisplaced(local, this.#removed, others, shared);
  }

  async fetch(): Promise<void> {
    const { local, changes, signal } = this.#pass;
    using top = local.open();
    const full = new AbortController();
    const guarded = AbortSignal.any([signal, full.signal]);
    // R6: the copy ends before it has filled the disk.
    const check = () => {
      try {
        if (roomAt(top.path) <= 0)
          throw new NoRoom(
            `the disk that holds ${local.facts.path} is nearly full: free up some space`,
          );
      } catch (error) {
        full.abort(error);
      }
    };
    check();
    using _ = setInterval(check, CHECKS_ROOM_EVERY);
    if (!this.#isFirst) await this.#change(LISTED, changes.entries, guarded);
    for (const [options, paths] of this.#trees)
      await this.#change([...options, '--recursive'], paths, guarded);
    await this.#change(LISTED, withExistingParent(this.#doubted), guarded);
  }

  /**
   * Removes the files that the master no longer has. On a full disk it also replaces large files that have become
   * small.
   */
  async remove(isFull: boolean): Promise<void> {
    const { changes, signal } = this.#pass;
    const removed = new Set([...changes.removed, ...this.#removed]);
    const paths = [...removed].filter((path) => !hasAncestor(path, (one) => removed.has(one)));
    const large = isFull
      ? [...changes.entries, ...this.#overwritten].filter(
          (path) => (statusOf(path)?.size ?? 0) > SMALL_BYTES,
        )
      : [];
    const limit = isFull ? [`--max-size=${SMALL_BYTES}`] : [];
    await this.#change(
      ['--delete-missing-args', ...limit],
      withExistingParent([...paths, ...large]),
      signal,
    );
    // The master may just have created a new directory with the same name, which lacks the files of the old one.
    const rest = [...this.#removed].filter((path) => removed.has(parentOf(path)));
    await this.#change(['--delete-missing-args', ...limit], withExistingParent(rest), signal);
  }

  /** Syncs the new copies to disk, and only then deals with the files that they have displaced. */
  async end(hasSucceeded: boolean, isFull: boolean): Promise<void> {
    const { local, token, stateDirectory, signal } = this.#pass;
    signal.throwIfAborted();
    using top = local.open();
    if (this.#isFirst) await flushFileSystems([top.path], signal);
    for (const parent of this.#parents) {
      signal.throwIfAborted();
      using open = openDirectory(parent);
      if (open !== undefined) await syncPath(open.path);
    }
    if (this.#isFirst && hasSucceeded) {
      // The master refuses this if it has lost its files meanwhile.
      await this.#run(['--dry-run'], undefined, signal);
      await local.markAs(top, { token, unsyncedIn: '' });
    }
    await sortDisplaced({ ...this.#pass, directory: local.raw, beforePass: this.#beforePass });
    if (isFull && statSync(top.path).dev === statusOf(stateDirectory)?.dev)
      await clearKept(stateDirectory, () => true);
  }

  /** Runs rsync so that it moves each file that it removes or overwrites into a backup. */
  async #change(
    options: readonly string[],
    paths: readonly RawPath[] | undefined,
    signal: AbortSignal,
  ): Promise<void> {
    const { local, shared, onWritten } = this.#pass;
    if (paths?.length === 0) return;
    using top = local.open();
    using work = prepareWork(local.raw, top);
    using backup = backupIn(work, shared);
    const all = [...options, ...backup.options];
    if (this.#isFirst) return await this.#run(all, paths, signal);
    await this.#run([...all, '--fsync'], paths, signal, (path) => {
      onWritten(path);
      this.#parents.add(parentOf(path));
    });
  }

  /** Without `paths`, rsync works on the whole directory. */
  async #run(
    own: readonly string[],
    paths: readonly RawPath[] | undefined,
    signal: AbortSignal,
    onPath?: (path: RawPath, isRemoved: boolean) => void,
  ): Promise<void> {
    const { local, connect } = this.#pass;
    if (paths?.length === 0) return;
    using directory = local.open();
    // Excluded files survive the removal of their directory, unless a file or a link replaces that directory.
    const rule = own.includes('--delete-missing-args') ? '-' : '-p';
    const options = [
      ...own,
      '--force',
      ...local.patterns.map((pattern) => `--filter=${rule} ${pattern}`),
    ];
    const onChanged: Transfer['onChanged'] =
      onPath && ((name, isRemoved) => name === '.' || onPath(`${local.raw}/${name}`, isRemoved));
    // Without the dot, rsync would take a name with # for a comment.
    const list = paths?.map((path) => `.${path.slice(local.raw.length)}`);
    await receiveFiles({ directory, options, paths: list, connect, onChanged }, signal);
  }
}

/**
 * Leaves out the paths whose parent directory is gone or has become a link, since rsync would create that directory
 * again.
 */
function withExistingParent(paths: readonly RawPath[]): readonly RawPath[] {
  return [...Map.groupBy(paths, parentOf)].flatMap(([parent, children]) => {
    using open = openDirectory(parent);
    return open === undefined ? [] : children;
  });
}

/** Creates the directory if it is missing. Throws if koi must not or cannot copy to it. */
async function provideDirectory(local: LocalDirectory): Promise<void> {
  const { path, refusal, lack, exists } = local.facts;
  if (refusal !== undefined) throw new Error(refusal);
  if (lack === 'unmounted') throw new Error(`${path} is not mounted`);
  if (exists) return;
  using parent = openDirectory(parentOf(local.raw) || '/');
  if (parent === undefined)
    throw new Error(
      `the directory ${shown(parentOf(local.raw))} does not exist: install the application, or create the directory`,
    );
  mkdirSync(bytesOf(`${parent.path}/${basename(local.raw)}`), 0o700);
  await local.inspect();
}
