// Gives directories file systems of their own in memory, which can be filled at once. The process needs its own mounts.
import { execFileSync } from 'node:child_process';
import {
  mkdirSync,
  mkdtempSync,
  renameSync,
  rmdirSync,
  rmSync,
  statfsSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { hasCode } from '@koi/lib/base/caught-error';

const SIZE = '8g';

/** What a server may write between the count of the used bytes and the new limit. */
const SLACK = 20 * 2 ** 20;

function mountMemory(directory: string): void {
  execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${SIZE}`, 'tmpfs', directory]);
}

export function keepTemporaryFilesInMemory(): void {
  const directory = mkdtempSync(join(tmpdir(), 'koi-takeovers-'));
  mountMemory(directory);
  process.env['TMPDIR'] = directory;
  // This comes before the handler of a test cluster, which could not remove the mount points inside.
  process.once('exit', () => {
    unmount(directory);
    rmdirSync(directory);
  });
}

export class MemoryDisks {
  readonly #mounted: string[] = [];

  /** The directory keeps its owner and its content. */
  add(directory: string): void {
    const before = `${directory}.before`;
    renameSync(directory, before);
    mkdirSync(directory);
    mountMemory(directory);
    this.#mounted.unshift(directory);
    execFileSync('cp', ['-a', `${before}/.`, directory]);
    rmSync(before, { recursive: true });
  }

  /** Leaves no room on a directory's disk. Returns a function that makes room again. */
  fill(directory: string): () => void {
    const { blocks, bfree, bsize } = statfsSync(directory);
    const filler = join(directory, 'filler');
    resize(directory, `${(blocks - bfree) * bsize + SLACK}`);
    try {
      writeFileSync(filler, Buffer.alloc(4 * SLACK));
    } catch (error) {
      if (!hasCode(error, 'ENOSPC')) throw error;
    }
    return () => {
      resize(directory, SIZE);
      rmSync(filler, { force: true });
    };
  }

  removeAll(): void {
    for (const directory of this.#mounted.splice(0)) unmount(directory);
  }
}

function unmount(directory: string): void {
  execFileSync('umount', ['--lazy', directory]);
}

function resize(directory: string, size: string): void {
  execFileSync('mount', ['-o', `remount,size=${size}`, directory]);
}
