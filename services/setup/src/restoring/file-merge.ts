// R5: moves files into a directory that an application uses. No call here can overwrite a file, so not even one that
// the application writes in the same moment is lost.
import { createHash } from 'node:crypto';
import {
  type BigIntStats,
  closeSync,
  constants,
  fstatSync,
  linkSync,
  mkdirSync,
  openSync,
  readlinkSync,
  readSync,
  renameSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { bytesOf } from '@koi/lib/base/raw-path';
import { WORK_DIRECTORY } from '@koi/lib/services/file-directories';
import { filesAt, namesIn, openBelow, statusOf, unless } from '../own-host/user-files.ts';

export type Fate = 'added' | 'replaced' | 'equal' | 'not-restored';

export interface Merge {
  /** The directory with the arriving files. Only root can reach it. Afterwards all that is left there is spare. */
  readonly source: string;
  /** Returns the directory for the versions that give way, on the same file system. */
  keptAt(fate: 'replaced' | 'not-restored'): string;
  onFile(fate: Fate, below: string): void;
}

const CHUNK = Buffer.alloc(2 ** 20);

/** `target`: the path of an open directory. `below`: its place in the source. */
export function mergeInto(target: string, merge: Merge, below = ''): void {
  for (const name of namesIn(merge.source + below)) {
    const entry = `${below}/${name}`;
    const from = merge.source + entry;
    const isReserved = entry === `/${WORK_DIRECTORY}`;
    using inner =
      !isReserved && statusOf(from)?.isDirectory() ? openBelow(target, name) : undefined;
    if (inner !== undefined) {
      mergeInto(inner.path, merge, entry);
      continue;
    }
    const files = [...filesAt(merge.source, entry)];
    const fate = isReserved
      ? 'not-restored'
      : place(from, `${target}/${name}`, merge.keptAt('replaced') + entry);
    if (fate === 'not-restored') renameSync(bytesOf(from), withParent(merge.keptAt(fate) + entry));
    for (const file of files) merge.onFile(fate, file.below);
  }
}

function place(from: string, to: string, former: string): Fate {
  const [own, present] = [statusOf(from), statusOf(to)];
  if (present === undefined) return add(from, to) ? 'added' : 'not-restored';
  if (own === undefined || !isSameKind(own, present)) return 'not-restored';
  if (own.size === present.size && contentOf(from, own) === contentOf(to, own)) return 'equal';
  const isOlder = (path: string) => {
    const status = statusOf(path);
    return status !== undefined && isSameKind(own, status) && status.mtimeNs < own.mtimeNs;
  };
  if (!isOlder(to)) return 'not-restored';
  // A rename onto the file would leave no gap, but could destroy a version that has just taken its place.
  renameSync(bytesOf(to), withParent(former));
  let isReplaced = false;
  try {
    isReplaced = isOlder(former) && add(from, to);
  } finally {
    if (!isReplaced) add(former, to);
  }
  return isReplaced ? 'replaced' : 'not-restored';
}

/** Returns false if the name is taken. */
function add(from: string, to: string): boolean {
  const isAdded = unless(['EEXIST', 'ENOTEMPTY', 'ENOTDIR'], () => {
    (statusOf(from)?.isDirectory() ? renameSync : linkSync)(bytesOf(from), bytesOf(to));
    return true;
  });
  return isAdded === true;
}

function withParent(path: string): Buffer {
  mkdirSync(bytesOf(dirname(path)), { recursive: true, mode: 0o700 });
  return bytesOf(path);
}

function isSameKind(one: BigIntStats, other: BigIntStats): boolean {
  return one.isFile() ? other.isFile() : one.isSymbolicLink() && other.isSymbolicLink();
}

/** Returns a link's target, or a file's digest. */
function contentOf(path: string, kind: BigIntStats): string | undefined {
  if (kind.isSymbolicLink()) return readlinkSync(bytesOf(path), 'latin1');
  const file = openSync(bytesOf(path), constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    if (!fstatSync(file).isFile()) return undefined;
    const hash = createHash('sha256');
    for (let size = readSync(file, CHUNK); size > 0; size = readSync(file, CHUNK))
      hash.update(CHUNK.subarray(0, size));
    return hash.digest('hex');
  } finally {
    closeSync(file);
  }
}
