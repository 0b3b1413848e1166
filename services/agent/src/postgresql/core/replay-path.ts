// Decides into which timelines a server's replay leads. A file's name proves nothing: pg_rewind leaves segments of a
// discarded timeline, PostgreSQL renames old segments for later use, and an archive has other servers' history files.
import type { Position } from '../../core/facts/position.ts';
import { forksIn } from './wal-names.ts';

/** The contents of pg_wal. */
export interface WalFiles {
  /** Returns the text of a timeline's history file, or undefined if there is none. */
  historyOf(timeline: number): string | undefined;
  /** Whether the segment for this position exists, and its header shows that it was written for it. */
  hasSegment(position: Position): boolean;
}

/** Whether a replay that has reached `position` can continue into the timeline with this history file. */
export function continuesFrom(history: string, position: Position): boolean {
  return forksIn(history).some(
    (end) => end.history === position.history && end.offset >= position.offset,
  );
}

/**
 * Returns the beginnings of the timelines that continue from `reached`, the latest first. Like the server, it looks no
 * further than the first missing history file.
 */
function timelinesAfter(reached: Position, files: WalFiles): readonly Position[] {
  const beginnings: Position[] = [];
  for (let history = reached.history + 1; ; history += 1) {
    const text = files.historyOf(history);
    if (text === undefined) return beginnings;
    const fork = forksIn(text).at(-1);
    if (fork && continuesFrom(text, reached)) beginnings.unshift({ history, offset: fork.offset });
  }
}

/** Returns the beginnings of the later timelines whose WAL a replay from `reached` would find, the latest first. */
export function timelinesAhead(reached: Position, files: WalFiles): readonly Position[] {
  return timelinesAfter(reached, files).filter((beginning) => files.hasSegment(beginning));
}

export interface RunningReplay {
  /** The latest position in pg_control, which lags behind the replay. */
  readonly reached: Position;
  /** How far the server had replayed when it last streamed, in the timeline that it streamed. */
  readonly streamed: Position | undefined;
  /** The end of what it has received or replayed. */
  readonly end: bigint;
}

/** Returns the timeline in which a running standby's WAL ends. No SQL function reports it. */
export function runningTimeline(
  { reached, streamed, end }: RunningReplay,
  files: WalFiles,
): number {
  const isPassed = (timeline: number) =>
    forksIn(files.historyOf(timeline) ?? '').some(
      (fork) => fork.history === streamed?.history && fork.offset < streamed.offset,
    );
  const entered = timelinesAfter(reached, files).find(
    ({ history, offset }) =>
      offset < end && !isPassed(history) && files.hasSegment({ history, offset: end - 1n }),
  );
  return (entered ?? reached).history;
}

/**
 * Returns a timeline that the primary's history leaves out, and for whose WAL a replay at `replayed` may wait.
 * Undefined if there is none, or the replay has not come to a fork yet.
 */
export function abandonedAt(
  replayed: Position,
  primary: number,
  files: WalFiles,
): number | undefined {
  const forksOf = (timeline: number) => forksIn(files.historyOf(timeline) ?? '');
  const shared = [...forksOf(primary).map(({ history }) => history), primary];
  if (!shared.includes(replayed.history)) return undefined;
  const forksHere = (timeline: number) =>
    forksOf(timeline).some(
      ({ history, offset }) => history === replayed.history && offset === replayed.offset,
    );
  return timelinesAfter(replayed, files).find(
    ({ history }) => !shared.includes(history) && (forksHere(history) || forksHere(primary)),
  )?.history;
}
