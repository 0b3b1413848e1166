// Measures how much room is left on the disks that hold a service's data. It writes nothing, so it wakes no idle disk.
import { statfs } from 'node:fs/promises';
import { hasCode } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Room } from '../core/facts/check.ts';
import { type DiskUsage, leastRoom, roomOf } from '../core/rules/disk-room.ts';
import { RepeatedProbe } from './repeated-probe.ts';

/** The intervals between two measurements. Statuses come every 5 s or sooner, and each should find a new result. */
const EVERY = { usual: 4_000, inShortage: 900 } satisfies Record<string, Duration>;

/** What a service stores. */
export interface Storage {
  readonly directories: readonly string[];
  /** How much it writes at once. */
  readonly neededBytes?: number;
}

/** Returns nothing for a directory that is missing or closed to the agent. Other checks report that. */
export async function usageOf(directory: string): Promise<DiskUsage | undefined> {
  try {
    const { bsize, blocks, bfree, bavail, files, ffree } = await statfs(directory);
    const [usedBytes, freeBytes] = [(blocks - bfree) * bsize, bavail * bsize];
    return { directory, usedBytes, freeBytes, inodes: files, freeInodes: ffree };
  } catch (error) {
    if (['ENOENT', 'ENOTDIR', 'EACCES'].some((code) => hasCode(error, code))) return undefined;
    throw error;
  }
}

export class RoomWatch {
  readonly #probe: RepeatedProbe;
  #rooms: ReadonlyMap<string, Room> = new Map();

  /** `onChange` is called when a shortage begins, ends or changes its level. */
  constructor(storage: () => Storage | Promise<Storage>, onChange: () => void) {
    this.#probe = new RepeatedProbe(async () => {
      const before = this.room?.level;
      await this.#measure(await storage());
      if (this.room?.level !== before) onChange();
    });
  }

  /** The fullest disk at the last measurement that has succeeded. Undefined if there was none. */
  get room(): Room | undefined {
    return this.#rooms.size === 0 ? undefined : leastRoom([...this.#rooms.values()]);
  }

  /** Begins a measurement if one is due. It resolves at once, unless it is the first one: the disk may hang. */
  refresh(): Promise<void> {
    return this.#probe.refresh(this.room?.level === 'enough' ? EVERY.usual : EVERY.inShortage);
  }

  /** Resolves when the disks have been measured again. */
  repeat(): Promise<void> {
    return this.#probe.repeat();
  }

  /** Discards the measurements, as after the file system has been unmounted. */
  forget(): void {
    this.#probe.forget();
    this.#rooms = new Map();
  }

  async #measure({ directories, neededBytes }: Storage): Promise<void> {
    const rooms = new Map<string, Room>();
    for (const directory of new Set(directories)) {
      const usage = await usageOf(directory);
      if (usage) rooms.set(directory, roomOf(usage, this.#rooms.get(directory), neededBytes));
    }
    this.#rooms = rooms;
  }
}
