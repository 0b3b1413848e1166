// Detects that somebody has run a server on a standby's data without koi. The standby's position would show neither
// writes that it made in the primary's timeline, nor confirmed commits that it lost in a restore. So it is in doubt
// until it has been compared with a master, and has caught up (D15).
//
// Every start of a postmaster rewrites postmaster.opts. koi appends a space to that file's line, which pg_ctl ignores.
// As long as the space is there, nobody else has started a server. Single-user mode shows in pg_control instead.
import { statSync, utimesSync, writeFileSync } from 'node:fs';
import { isFull, textOf } from '../../io/owned-files.ts';
import { readControl } from './control-data.ts';
import type { Instance } from './instance.ts';

const OPTIONS = 'postmaster.opts';

type Watched = Pick<Instance, 'run' | 'data' | 'places' | 'inData'>;

/** Returns the record of the last comparison. Undefined if this data directory has not been compared since boot. */
function lastComparison({ run, data, places }: Watched) {
  const { watched } = run.flags;
  return watched?.data === data && watched.version === places.version ? watched : undefined;
}

function hasTrailingSpace(instance: Watched): boolean {
  return textOf(instance.inData(OPTIONS), 'latin1')?.endsWith(' \n') === true;
}

/** Adds the space, and returns whether it is there now. The file may be missing, or the disk full. */
function addTrailingSpace(instance: Watched): boolean {
  const file = instance.inData(OPTIONS);
  const status = statSync(file, { throwIfNoEntry: false });
  if (status === undefined) return false;
  const line = (textOf(file, 'latin1') ?? '').trimEnd();
  try {
    writeFileSync(file, `${line} \n`, { encoding: 'latin1', flag: 'r+' });
  } catch (error) {
    if (isFull(error)) return false;
    throw error;
  }
  // `hadTimelineAtStart` needs the time of the server's own write.
  utimesSync(file, status.atimeMs / 1_000, status.mtimeMs / 1_000);
  return true;
}

/**
 * Records that only koi has used the running server's data. If the space cannot be added, the next comparison tries
 * again.
 */
function markAsCompared(instance: Watched): void {
  const { run, data, places } = instance;
  if (hasTrailingSpace(instance) || addTrailingSpace(instance))
    run.setFlags({ watched: { data, version: places.version, stage: 'compared' } });
  else forgetComparison(instance);
}

/** Whether a server has run without koi since the last comparison with a master. */
export function isInDoubt(instance: Watched): boolean {
  const stage = lastComparison(instance)?.stage;
  return stage === 'doubted' || (stage === 'compared' && !hasTrailingSpace(instance));
}

/** Whether the data were compared with a master, and only koi has started their server since. */
export function hasStayedStandby(instance: Watched): boolean {
  return lastComparison(instance) !== undefined && !isInDoubt(instance);
}

/**
 * Records whether the data are in doubt. Call this just before koi starts a server, since a start removes the traces of
 * the previous one.
 */
export async function noteOwnStart(instance: Watched): Promise<void> {
  const note = lastComparison(instance);
  if (note === undefined) return;
  const isDoubted = isInDoubt(instance) || (await readControl(instance.places))?.wasPrimary;
  const { data, version } = note;
  instance.run.setFlags({ watched: { data, version, stage: isDoubted ? 'doubted' : 'starting' } });
}

/**
 * Adds the space after koi has started a standby, so that the next start by somebody else will show. Call this whenever
 * a standby is found running.
 */
export function noteRunning(instance: Watched): void {
  if (lastComparison(instance)?.stage === 'starting') markAsCompared(instance);
}

/**
 * Records that the master has everything that this standby has. Data that are in doubt stay so until they have
 * `received` what the master had `flushed` at their first comparison, since this host may have confirmed any of those
 * commits.
 */
export function noteComparison(instance: Watched, received: bigint, flushed: bigint): void {
  const note = lastComparison(instance);
  const owed = note?.owed ?? `${flushed}`;
  if (note && isInDoubt(instance) && received < flushed && received < BigInt(owed))
    instance.run.setFlags({ watched: { ...note, stage: 'doubted', owed } });
  else markAsCompared(instance);
}

/** Forgets the last comparison. Call this when koi itself promotes the server or replaces its data. */
export function forgetComparison({ run }: Watched): void {
  if (run.flags.watched !== undefined) run.setFlags({ watched: undefined });
}
