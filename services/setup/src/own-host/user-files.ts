// Reads directories that an application can change. A path has one character for each byte, since a file's name need
// not be valid UTF-8.
import {
  closeSync,
  constants,
  lstatSync,
  openSync,
  readdirSync,
  readSync,
  statfsSync,
} from 'node:fs';
import { GONE, unless, withRegularFile } from '@koi/lib/base/files';
import { bytesOf } from '@koi/lib/base/raw-path';
import { roomAt } from '@koi/lib/services/spare-room';

export function statusOf(path: string) {
  return unless(GONE, () => lstatSync(bytesOf(path), { bigint: true }));
}

export function namesIn(path: string): readonly string[] {
  return unless(GONE, () => readdirSync(bytesOf(path), 'latin1')) ?? [];
}

/** Returns the first 16 bytes of a file, or an empty text if there is no such file. */
export function headerOf(path: string): string {
  const header = Buffer.alloc(16);
  const size = withRegularFile(bytesOf(path), (file) => readSync(file, header));
  return header.toString('latin1', 0, size ?? 0);
}

/**
 * R7: opens a directory below `top` without following a link, or returns undefined. Its `path` leads to this very
 * directory even after a rename, also for other programs of root.
 */
export function openBelow(top: string, below: string): (Disposable & { path: string }) | undefined {
  const [name, ...rest] = below.split('/').filter(Boolean);
  const flags = constants.O_DIRECTORY | constants.O_NOFOLLOW;
  const descriptor = unless(GONE, () => openSync(bytesOf(`${top}/${name}`), flags));
  if (descriptor === undefined) return undefined;
  const open = {
    path: `/proc/${process.pid}/fd/${descriptor}`,
    [Symbol.dispose]: () => closeSync(descriptor),
  };
  if (rest.length === 0) return open;
  using parent = open;
  return openBelow(parent.path, rest.join('/'));
}

/** Yields all but directories at or below a path: the rest of their paths, and their bytes without holes. */
export function* filesAt(top: string, below = ''): Generator<{ below: string; bytes: number }> {
  const status = statusOf(top + below);
  if (status?.isDirectory())
    for (const name of namesIn(top + below)) yield* filesAt(top, `${below}/${name}`);
  else if (status)
    yield { below, bytes: Math.min(Number(status.size), Number(status.blocks) * 512) };
}

export function sizeOf(...paths: readonly string[]) {
  const size = { files: 0, bytes: 0 };
  for (const path of paths)
    for (const { bytes } of filesAt(path)) {
      size.files += 1;
      size.bytes += bytes;
    }
  return size;
}

/** Whether koi may write so many files and bytes to the file system of a path. */
export function hasRoom(path: string, { files, bytes }: ReturnType<typeof sizeOf>): boolean {
  return roomAt(path) > bytes + files * statfsSync(path).bsize;
}
