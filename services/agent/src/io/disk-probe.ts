// Tries whether the disks of a database take a write. A server on a disk that hangs still answers from its memory.
import { rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { hasCode, messageOf } from '@koi/lib/base/caught-error';
import { isFull } from '@koi/lib/base/full-file-system';
import type { Room } from '../core/facts/check.ts';
import { isFull as isOutOfRoom, writeSynced } from './owned-files.ts';
import { Refusal } from './repeated-probe.ts';

/** Errors of a disk that works, other than a lack of room. */
const ORDINARY = ['EACCES', 'EPERM', 'ENOENT'];

/** The free bytes below which a disk counts as full. A small write would still fit into the last few bytes. */
const ROOM_MIN = 2 ** 20;

/** A disk has refused a write for lack of room. Only a write reveals a user's quota. */
export class DiskFull extends Refusal {
  readonly room: Room;

  constructor(directory: string, error: unknown) {
    super(messageOf(error));
    this.room = { level: 'full', directory, lacks: hasCode(error, 'EDQUOT') ? 'quota' : 'unknown' };
  }
}

/**
 * Writes, syncs and removes a file of this name once on each file system of the directories. Rejects if that fails:
 * with a `Refusal` if the cause is a full disk, a permission or a missing directory.
 */
export async function probeDisks(directories: readonly string[], name: string): Promise<void> {
  const devices = new Set<number>();
  for (const directory of directories) {
    try {
      const { dev } = await stat(directory);
      if (devices.has(dev)) continue;
      devices.add(dev);
      const file = join(directory, name);
      await writeSynced(file, 'koi tries this disk\n').finally(() => rm(file, { force: true }));
    } catch (error) {
      if (isOutOfRoom(error)) throw new DiskFull(directory, error);
      throw ORDINARY.some((code) => hasCode(error, code)) ? new Refusal(messageOf(error)) : error;
    }
  }
}

/** The first of these directories whose file system is full. */
export async function findFullDirectory(
  directories: readonly string[],
): Promise<string | undefined> {
  for (const directory of directories) if (await isFull(directory, ROOM_MIN)) return directory;
  return undefined;
}
