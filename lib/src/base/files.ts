// Hashes and syncs files, and tolerates those that are missing.
import { execFile, execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { closeSync, constants, fstatSync, fsyncSync, openSync, readSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { promisify } from 'node:util';
import { hasCode } from './caught-error.ts';

type Path = string | Buffer;

/** The errors that mean that there is nothing at a path. */
export const MISSING = ['ENOENT', 'ENOTDIR'];

/** The same for a call that follows no link, since it fails with ELOOP if a link has taken the file's place. */
export const GONE = [...MISSING, 'ELOOP'];

/** Opens a file that its owner may have replaced with a link or a pipe, without following it or waiting. */
const CAUTIOUSLY = constants.O_NOFOLLOW | constants.O_NONBLOCK;

/** Returns a handler for `catch` that turns errors with these codes into undefined, and throws all others. */
export function ignoring(codes: readonly string[]): (error: unknown) => undefined {
  return (error) => {
    if (!codes.some((code) => hasCode(error, code))) throw error;
  };
}

/** Returns the result of `work`, or undefined if it fails with one of these codes. */
export function unless<Result>(codes: readonly string[], work: () => Result): Result | undefined {
  try {
    return work();
  } catch (error) {
    return ignoring(codes)(error);
  }
}

/** Calls `use` with the descriptor of the regular file at this path. Returns undefined if there is no such file. */
export function withRegularFile<Result>(path: Path, use: (file: number) => Result) {
  const file = unless([...GONE, 'ENXIO', 'ENAMETOOLONG'], () => openSync(path, CAUTIOUSLY));
  if (file === undefined) return undefined;
  try {
    return fstatSync(file).isFile() ? use(file) : undefined;
  } finally {
    closeSync(file);
  }
}

let block: Buffer | undefined;

/** Returns the SHA-256 of an open file, in base64url. */
export function digestOfOpenFile(file: number): string {
  block ??= Buffer.alloc(2 ** 20);
  const hash = createHash('sha256');
  for (let size = readSync(file, block); size > 0; size = readSync(file, block))
    hash.update(block.subarray(0, size));
  return hash.digest('base64url');
}

/** Returns the same digest for the file at a path, without blocking. It does not follow a link. */
export async function digestOfFile(path: Path, signal: AbortSignal): Promise<string> {
  await using file = await open(path, CAUTIOUSLY);
  const hash = createHash('sha256');
  for await (const chunk of file.createReadStream({ signal })) hash.update(chunk);
  return hash.digest('base64url');
}

/** Syncs a file, or the names in a directory. Only then does a rename or a removal outlast a power cut. */
export async function syncPath(path: Path): Promise<void> {
  await using handle = await open(path, 'r');
  await handle.sync();
}

/** Like `syncPath` for a directory, but it blocks. */
export function syncDirectoryNow(path: Path): void {
  const directory = openSync(path, constants.O_DIRECTORY);
  try {
    fsyncSync(directory);
  } finally {
    closeSync(directory);
  }
}

/** Writes everything on the file systems of these paths to disk. For many files, that is quicker than syncing each. */
export async function flushFileSystems(paths: readonly string[], signal?: AbortSignal) {
  await promisify(execFile)('sync', ['-f', ...paths], { signal });
}

/** Like `flushFileSystems`, but it blocks. */
export function flushFileSystemsNow(...paths: readonly string[]): void {
  execFileSync('sync', ['-f', ...paths], { stdio: 'pipe' });
}
