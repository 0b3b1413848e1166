// The names of PostgreSQL's WAL: positions, segments, and timelines with their history files.
import type { Position } from '../../core/facts/position.ts';

/** If the archive has a timeline already, koi takes one that is so much higher: the next epochs take the next ones. */
const STRIDE = 16;

export const SEGMENT_NAME = /^[0-9A-F]{24}$/;

function hex(number: number | bigint, digits = 8): string {
  return number.toString(16).toUpperCase().padStart(digits, '0');
}

/** Parses an LSN such as 0/3000060 into a byte offset in the WAL. Returns undefined if the text is not an LSN. */
export function offsetOf(text: string | undefined): bigint | undefined {
  const [, high, low] = /^([0-9A-F]{1,8})\/([0-9A-F]{1,8})$/.exec(text ?? '') ?? [];
  return low === undefined ? undefined : (BigInt(`0x${high}`) << 32n) | BigInt(`0x${low}`);
}

/** Formats a byte offset in the WAL as an LSN, such as 0/3000060. */
export function lsnOf(offset: bigint): string {
  return `${hex(offset >> 32n, 1)}/${hex(offset & 0xffffffffn, 1)}`;
}

/** Returns the name of a timeline's history file, such as 00000002.history. */
export function historyName(timeline: number): string {
  return `${hex(timeline)}.history`;
}

/** Parses the text of a timeline's history file. Returns where each earlier timeline ends, the oldest first. */
export function forksIn(history: string): readonly Position[] {
  return [...history.matchAll(/^[ \t]*(\d{1,10})\s+(\S+)/gm)].flatMap(([, timeline, end]) => {
    const offset = offsetOf(end);
    return offset === undefined ? [] : [{ history: Number(timeline), offset }];
  });
}

/**
 * Returns the offset up to which a server's WAL goes in `timeline`, or undefined if it has never had that timeline.
 * `present` is the server's position, and `history` the text of its history file.
 */
export function endOfTimeline(
  timeline: number,
  present: Position,
  history: string,
): bigint | undefined {
  return [...forksIn(history), present].find((end) => end.history === timeline)?.offset;
}

/**
 * Detects two different timelines with one number. Returns where another server's `timeline` begins if that is not at
 * `fork`, or else undefined. `ends` are the ends of that server's timelines, the oldest first. An unknown beginning, as
 * after a major upgrade, proves nothing.
 */
export function otherFork(
  timeline: number,
  fork: Position | undefined,
  ends: readonly Position[],
): Position | undefined {
  const theirs = ends[ends.findIndex(({ history }) => history === timeline) - 1];
  if (fork === undefined || theirs === undefined) return undefined;
  return fork.history !== theirs.history || fork.offset !== theirs.offset ? theirs : undefined;
}

/**
 * The history file of a number that koi skips. Barman cannot read one without a parent. This one ends before all data,
 * so no server ever follows it.
 */
export const SKIPPED_HISTORY = '# koi has skipped this number\n1\t0/1\tskipped by koi\n';

/** Whether this text of a history file is that of a real timeline. A skipped one ends before all data. */
export function isRealHistory(history: string): boolean {
  return forksIn(history).some(({ offset }) => offset > 1n);
}

/** Returns the timeline for a promotion: `wanted`, or a higher unused one if the archive has that number already. */
export function freeTimeline(wanted: number, archived: ReadonlySet<number>): number {
  let timeline = wanted;
  while (archived.has(timeline)) timeline += STRIDE;
  return timeline;
}

/**
 * Returns the 24-digit file name of the WAL segment with this number, which is its offset divided by `segmentBytes`.
 */
export function segmentName(timeline: number, number: bigint, segmentBytes: bigint): string {
  const perFile = 0x100000000n / segmentBytes;
  return `${hex(timeline)}${hex(number / perFile)}${hex(number % perFile)}`;
}

/**
 * Returns the name of the segment in which each timeline of a history file ends. Such a segment may continue with
 * records that the history left out.
 */
export function forkSegments(history: string, segmentBytes: bigint): readonly string[] {
  return forksIn(history).map((fork) =>
    segmentName(fork.history, fork.offset / segmentBytes, segmentBytes),
  );
}

/** The timeline in the name of a segment or a history file. */
export function timelineOf(name: string): number {
  return Number.parseInt(name.slice(0, 8), 16);
}

/** Returns the sequence number in a WAL segment's file name: its offset divided by `segmentBytes`. */
export function segmentNumber(name: string, segmentBytes: bigint): bigint {
  const perFile = 0x100000000n / segmentBytes;
  return BigInt(`0x${name.slice(8, 16)}`) * perFile + BigInt(`0x${name.slice(16, 24)}`);
}

/**
 * Returns the names of the complete segments of the earlier timelines, from the segment `first` up to the last fork. A
 * segment with a fork belongs to the later timeline.
 */
export function segmentsBefore(
  forks: readonly Position[],
  first: string,
  segmentBytes: bigint,
): readonly string[] {
  const names: string[] = [];
  let number = segmentNumber(first, segmentBytes);
  for (const { history, offset } of forks)
    for (; number < offset / segmentBytes; number += 1n)
      names.push(segmentName(history, number, segmentBytes));
  return names;
}

/** Returns the unbroken run of one timeline's segments among `names` that begins with the one containing `start`. */
export function segmentsFrom(
  start: Position,
  names: readonly string[],
  segmentBytes: bigint,
): readonly string[] {
  const present = new Set(names);
  const found: string[] = [];
  for (let number = start.offset / segmentBytes; ; number += 1n) {
    const name = segmentName(start.history, number, segmentBytes);
    if (!present.has(name)) return found;
    found.push(name);
  }
}

/** Fills in the placeholders of an archive_command or restore_command for one file, as PostgreSQL would. */
export function commandFor(command: string, name: string, path: string): string {
  const words: Readonly<Record<string, string>> = {
    '%%': '%',
    '%f': name,
    '%p': path,
    '%r': '0'.repeat(24),
  };
  return command.replace(/%[%fpr]/g, (word) => words[word] ?? word);
}
