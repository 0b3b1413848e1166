// Finds the end of a standby's WAL by reading it, as its replay would.
import type { Position } from '../../core/facts/position.ts';
import { namesIn, syncPath, textOf } from '../../io/owned-files.ts';
import { runProgram } from '../../io/programs.ts';
import {
  forksIn,
  historyName,
  lsnOf,
  newestTimeline,
  offsetOf,
  segmentsFrom,
} from '../core/wal-names.ts';
import type { Control } from './control-data.ts';
import type { Instance } from './instance.ts';

/** The second position is the end of the last complete record. */
const RANGE = /^WAL statistics between \S+ and (\S+):$/m;

/** Returns where a timeline has branched off from its parent, or undefined if pg_wal lacks its history file. */
export function forkOf(instance: Instance, timeline: number): Position | undefined {
  return forksIn(textOf(instance.inData('pg_wal', historyName(timeline))) ?? '').at(-1);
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

/**
 * Reads the WAL with pg_waldump, and returns the end of the last complete record (D3). Everything before it is synced
 * to disk when this resolves. Rejects if it finds no record.
 */
export async function durableEndOf(instance: Instance, control: Control): Promise<Position> {
  const wal = instance.inData('pg_wal');
  const names = namesIn(wal);
  const history = newestTimeline(names) ?? control.checkpoint.history;
  const start = { history, offset: startIn(instance, history, control) };
  const segments = segmentsFrom(start, names, BigInt(control.segmentBytes));
  const [first, last] = [segments[0], segments.at(-1)];
  if (first === undefined || last === undefined)
    throw new Error(`${wal} lacks the WAL at ${lsnOf(start.offset)}`);
  // Without the last segment it would wait for a further one, and then print nothing.
  const words = ['--stats', '--path', wal, '--start', lsnOf(start.offset), first, last];
  // pg_waldump fails at the first invalid record, which is how all WAL ends.
  const { out, errors } = await runProgram(instance.program('pg_waldump'), words);
  const offset = offsetOf(RANGE.exec(out)?.[1]);
  if (offset === undefined) throw new Error(`pg_waldump finds no record: ${errors}`);
  for (const name of segments) await syncPath(instance.inData('pg_wal', name));
  await syncPath(wal);
  return { history, offset };
}
