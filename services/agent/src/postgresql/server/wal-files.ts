// Reads from pg_wal what replay-path.ts needs, and so finds the timeline of a data directory.

import { closeSync, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { hasCode } from '@koi/lib/base/caught-error';
import type { Position } from '../../core/facts/position.ts';
import { rareTextOf } from '../../io/owned-files.ts';
import { runningTimeline, timelinesAhead, type WalFiles } from '../core/replay-path.ts';
import { historyName, segmentName } from '../core/wal-names.ts';
import { type Control, readControl } from './control-data.ts';
import type { Places } from './places.ts';
import type { ServerStatus, StatusAnswer } from './questions.ts';

/** Where a WAL page's header has the page's own offset in the WAL. */
const PAGE_ADDRESS_AT = 8;

/** Returns the offset in the WAL that a segment's first page names, or 0 if the file is missing or empty. */
function addressIn(path: string): bigint {
  const address = new BigUint64Array(1);
  let file: number | undefined;
  try {
    file = openSync(path, 'r');
    readSync(file, address, 0, address.byteLength, PAGE_ADDRESS_AT);
  } catch (error) {
    if (!hasCode(error, 'ENOENT')) throw error;
  } finally {
    if (file !== undefined) closeSync(file);
  }
  return address[0] ?? 0n;
}

export function walFilesIn(data: string, segmentBytes: number): WalFiles {
  return {
    historyOf: (timeline) => rareTextOf(join(data, 'pg_wal', historyName(timeline))),
    hasSegment: ({ history, offset }) => {
      const bytes = BigInt(segmentBytes);
      const path = join(data, 'pg_wal', segmentName(history, offset / bytes, bytes));
      return addressIn(path) === offset - (offset % bytes);
    },
  };
}

/** Returns the latest position in pg_control. Every replay of these data has to pass it. */
export function reachedIn({ checkpoint, minimum }: Control): Position {
  // The checkpoint's position is where its record begins.
  return minimum !== undefined && minimum.offset > checkpoint.offset
    ? minimum
    : { ...checkpoint, offset: checkpoint.offset + 1n };
}

/** Returns the last timeline that a server would replay with these data. */
export function timelineOnDisk(data: string, control: Control): number {
  const reached = reachedIn(control);
  return (timelinesAhead(reached, walFilesIn(data, control.segmentBytes))[0] ?? reached).history;
}

/** The same as `timelineOnDisk`, or undefined if pg_control is unreadable. */
export async function readTimelineOnDisk(places: Places): Promise<number | undefined> {
  const control = await readControl(places);
  return control && timelineOnDisk(places.data, control);
}

/** Adds the timeline to the answers of a running server. */
export class TimelineWatch {
  #streamed: { readonly startedAt: number; readonly position: Position } | undefined;

  statusAfter(answer: StatusAnswer, data: string): ServerStatus {
    const { reached, receiver, replayed, flushed, startedAt } = answer;
    if (!answer.isStandby || replayed === null) return { ...answer, timeline: reached.history };
    if (this.#streamed?.startedAt !== startedAt) this.#streamed = undefined;
    if (receiver?.isStreaming)
      this.#streamed = { startedAt, position: { history: receiver.timeline, offset: replayed } };
    const end = flushed !== null && flushed > replayed ? flushed : replayed;
    const replay = { reached, streamed: this.#streamed?.position, end };
    return { ...answer, timeline: runningTimeline(replay, walFilesIn(data, answer.segmentBytes)) };
  }
}
