// Finds the end of a standby's WAL by reading it, as its replay would.

import { syncPath } from '@koi/lib/base/files';
import type { Position } from '../../core/facts/position.ts';
import { namesIn, textOf, writtenAt } from '../../io/owned-files.ts';
import { runProgram } from '../../io/programs.ts';
import { timelinesAhead } from '../core/replay-path.ts';
import { forksIn, historyName, lsnOf, offsetOf, segmentsFrom } from '../core/wal-names.ts';
import type { Control } from './control-data.ts';
import type { Instance } from './instance.ts';
import { reachedIn, walFilesIn } from './wal-files.ts';

/** The second position is the end of the last complete record. */
const RANGE = /^WAL statistics between \S+ and (\S+):$/m;

/** Returns where a timeline has branched off from its parent, or undefined if pg_wal lacks its history file. */
export function forkOf(instance: Instance, timeline: number): Position | undefined {
  return forksIn(textOf(instance.inData('pg_wal', historyName(timeline))) ?? '').at(-1);
}

/** Whether the server already had this timeline's history file when it started, by koi or by hand. */
export function hadTimelineAtStart(instance: Instance, timeline: number): boolean {
  const learnedAt = writtenAt(instance.inData('pg_wal', historyName(timeline)));
  return learnedAt <= writtenAt(instance.inData('postmaster.opts'));
}

/**
 * Returns the offset from which to read a timeline's WAL. Its first segment also has the last records of the one
 * before.
 */
function startIn(instance: Instance, timeline: number, control: Control): bigint {
  const { checkpoint, segmentBytes } = control;
  const fork = forkOf(instance, timeline)?.offset ?? 0n;
  const first = fork - (fork % BigInt(segmentBytes));
  const isBefore = checkpoint.history === timeline || checkpoint.offset < fork;
  return isBefore && checkpoint.offset > first ? checkpoint.offset : first;
}

/** Returns the end of a timeline's last complete record, or undefined if pg_waldump finds none. */
async function readTimeline(
  instance: Instance,
  history: number,
  control: Control,
): Promise<Position | undefined> {
  const wal = instance.inData('pg_wal');
  const files = walFilesIn(instance.data, control.segmentBytes);
  const start = { history, offset: startIn(instance, history, control) };
  if (!files.hasSegment(start)) return undefined;
  const segments = segmentsFrom(start, namesIn(wal), BigInt(control.segmentBytes));
  const [first, last] = [segments[0], segments.at(-1)];
  if (first === undefined || last === undefined) return undefined;
  // Without the last segment it would wait for a further one, and then print nothing.
  const words = ['--stats', '--path', wal, '--start', lsnOf(start.offset), first, last];
  // pg_waldump fails at the first invalid record, which is how all WAL ends.
  const { out, errors } = await runProgram(instance.program('pg_waldump'), words);
  const offset = offsetOf(RANGE.exec(out)?.[1]);
  if (offset === undefined && errors.includes('could not find a valid record')) return undefined;
  if (offset === undefined) throw new Error(`pg_waldump failed: ${errors}`);
  for (const name of segments) await syncPath(instance.inData('pg_wal', name));
  await syncPath(wal);
  return { history, offset };
}

/**
 * Reads the WAL with pg_waldump, and returns the end of the last complete record (D3). Everything before it is synced
 * to disk when this resolves. Returns undefined if the WAL of the last checkpoint is missing or damaged.
 */
export async function durableEndOf(
  instance: Instance,
  control: Control,
): Promise<Position | undefined> {
  const reached = reachedIn(control);
  for (const beginning of timelinesAhead(
    reached,
    walFilesIn(instance.data, control.segmentBytes),
  )) {
    const end = await readTimeline(instance, beginning.history, control);
    // A timeline's first segment may have arrived only in part.
    if (end !== undefined && end.offset > beginning.offset) return end;
  }
  return await readTimeline(instance, reached.history, control);
}
