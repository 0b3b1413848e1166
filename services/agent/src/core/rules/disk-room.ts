// Judges whether the disks that hold a service's data are full, or soon will be.
import { formatBytes } from '@koi/lib/base/byte-size';
import type { Instant } from '@koi/lib/base/time';
import { ROOM_CHECK } from '@koi/lib/protocol/service-health';
import { type Check, checkOf, type Room } from '../facts/check.ts';

const MIB = 2 ** 20;

/** A disk is nearly full below this share, unless that still is a lot. */
const LOW = { share: 0.1, bytesMax: 50 * 2 ** 30 };

/** A disk is full if a table cannot grow any more. InnoDB adds 4 MiB at a time. */
const FULL = { share: 1 / 64, bytesMin: MIB, bytesMax: 4 * MIB, inodes: 1 };

/** A shortage ends only this far above its limit, so that it does not come and go with each temporary file. */
const MARGIN = 1.5;

/** A file system as `df` shows it to an ordinary user, who cannot use the blocks that are reserved for root. */
export interface DiskUsage {
  readonly directory: string;
  readonly usedBytes: number;
  readonly freeBytes: number;
  /** 0: it has no limit. */
  readonly inodes: number;
  readonly freeInodes: number;
}

/** Judges one disk. `before`: its last judgement. `neededBytes`: what the service writes at once, such as a dump. */
export function roomOf(usage: DiskUsage, before?: Room, neededBytes = 0): Room {
  const { directory, usedBytes, freeBytes, inodes, freeInodes } = usage;
  const size = usedBytes + freeBytes;
  const fullBytes = Math.min(Math.max(FULL.share * size, FULL.bytesMin), FULL.bytesMax);
  const lowBytes = Math.max(Math.min(LOW.share * size, LOW.bytesMax), fullBytes, neededBytes);
  const lowInodes = LOW.share * inodes;
  const limits = [
    { level: 'full', bytes: fullBytes, files: FULL.inodes, isKept: before?.level === 'full' },
    {
      level: 'low',
      bytes: lowBytes,
      files: lowInodes,
      isKept: before && before.level !== 'enough',
    },
  ] as const;
  for (const { level, bytes, files, isKept } of limits) {
    const margin = isKept ? MARGIN : 1;
    // A file system without a limit reports no blocks.
    if (size > 0 && freeBytes < bytes * margin)
      return { level, directory, lacks: 'space', wanted: roundedUp(lowBytes * MARGIN) };
    if (inodes > 0 && freeInodes < files * margin)
      return { level, directory, lacks: 'inodes', wanted: roundedUp(lowInodes * MARGIN) };
  }
  return { level: 'enough' };
}

/**
 * Names a disk that may not take a job which writes up to `bytes`, with the remedy. Such a job also overwrites and
 * removes files, so it is held back only on a disk that is nearly full.
 */
export function shortageFor(bytes: number, usage: DiskUsage): string | undefined {
  const { level } = roomOf(usage);
  const isShort = level === 'full' || (level === 'low' && usage.freeBytes < bytes);
  return isShort ? describeShortage(roomOf(usage, undefined, bytes)) : undefined;
}

/** Keeps only the first four bits of an amount. Some file systems change their size, and each new text is logged. */
function roundedUp(amount: number): number {
  const unit = 2 ** Math.max(0, Math.floor(Math.log2(amount)) - 3);
  return Math.ceil(amount / unit) * unit;
}

/** Returns the judgement of the fullest disk. */
export function leastRoom(rooms: readonly Room[]): Room {
  const at = (wanted: Room['level']) => rooms.find(({ level }) => level === wanted);
  return at('full') ?? at('low') ?? { level: 'enough' };
}

/** Names the disk that lacks room, with the remedy. Undefined if there is enough. */
export function describeShortage(room: Room): string | undefined {
  if (room.level === 'enough') return undefined;
  const disk = `the disk that holds ${room.directory}`;
  const isFull = room.level === 'full';
  switch (room.lacks) {
    case 'space':
      return (
        `${disk} is ${isFull ? 'full' : 'nearly full'}. ` +
        `Enlarge it, or free up space until ${formatBytes(room.wanted)} are free`
      );
    case 'inodes':
      return (
        `${disk} has ${isFull ? 'no' : 'few'} inodes left. ` +
        `Enlarge it, or remove unneeded files until "df -i" shows ${room.wanted} free inodes`
      );
    case 'quota':
      return `the database's user has used up its quota on ${disk}. Raise the quota, or free up space`;
    case 'unknown':
      return `${disk} has no room for a small file. Enlarge it, or free up space`;
  }
}

/**
 * Returns the check of the disks, or none before they have been measured. It warns of a nearly full disk, and fails if
 * the service cannot write, which makes a master hand over (M20).
 */
export function roomChecks(
  room: Room | undefined,
  now: Instant,
  { name = ROOM_CHECK, stopsWrites = room?.level === 'full' } = {},
): readonly Check[] {
  if (room === undefined) return [];
  const text = describeShortage(room);
  return [
    stopsWrites
      ? checkOf(name, 'failed', text, now, 'serving')
      : checkOf(name, 'warning', text, now),
  ];
}
