// Notices that a server has run with a standby's data without koi. The standby's position shows neither its own writes
// in the primary's timeline, nor confirmed commits that a restore has cost it. So it is in doubt until it has been
// compared with a master, and has caught up (D15).
//
// Each start of a postmaster rewrites postmaster.opts. koi ends that file's line with a space, which pg_ctl ignores:
// while the space is there, nobody else has started a server. Single-user mode shows in pg_control instead.
import { statSync, utimesSync, writeFileSync } from 'node:fs';
import { isFull, textOf } from '../../io/owned-files.ts';
import { readControl } from './control-data.ts';
import type { Instance } from './instance.ts';

const OPTIONS = 'postmaster.opts';

type Watched = Pick<Instance, 'run' | 'data' | 'places' | 'inData'>;

/** Returns what koi has noted about these data. Undefined if they have had no comparison since the boot. */
function noteOf({ run, data, places }: Watched) {
  const { watched } = run.flags;
  return watched?.data === data && watched.version === places.version ? watched : undefined;
}

function isStamped(instance: Watched): boolean {
  return textOf(instance.inData(OPTIONS), 'latin1')?.endsWith(' \n') === true;
}

/** Adds the space, and returns whether it is there now. The file may be missing, or the disk full. */
function addStamp(instance: Watched): boolean {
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

/** Records that the running server's data are koi's. Without the space, the next comparison tries again. */
function stamp(instance: Watched): void {
  const { run, data, places } = instance;
  if (isStamped(instance) || addStamp(instance))
    run.setFlags({ watched: { data, version: places.version, stage: 'compared' } });
  else forgetComparison(instance);
}

/** Whether a server has run without koi since the last comparison with a master. */
export function isInDoubt(instance: Watched): boolean {
  const stage = noteOf(instance)?.stage;
  return stage === 'doubted' || (stage === 'compared' && !isStamped(instance));
}

/** Whether the data were compared with a master, and only koi has started their server since. */
export function hasStayedStandby(instance: Watched): boolean {
  return noteOf(instance) !== undefined && !isInDoubt(instance);
}

/** Call this just before koi starts a server, which removes the traces of the last one. */
export async function noteOwnStart(instance: Watched): Promise<void> {
  const note = noteOf(instance);
  if (note === undefined) return;
  const isDoubted = isInDoubt(instance) || (await readControl(instance.places))?.wasPrimary;
  const { data, version } = note;
  instance.run.setFlags({ watched: { data, version, stage: isDoubted ? 'doubted' : 'starting' } });
}

/** Call this when a standby is seen to run. If koi has started it, the next start by somebody else will show. */
export function noteRunning(instance: Watched): void {
  if (noteOf(instance)?.stage === 'starting') stamp(instance);
}

/**
 * Records that the master has all that is here. Data in doubt stay so until they have `received` what the master had
 * `flushed` at their first comparison: this host may have confirmed any of that.
 */
export function noteComparison(instance: Watched, received: bigint, flushed: bigint): void {
  const note = noteOf(instance);
  const owed = note?.owed ?? `${flushed}`;
  if (note && isInDoubt(instance) && received < flushed && received < BigInt(owed))
    instance.run.setFlags({ watched: { ...note, stage: 'doubted', owed } });
  else stamp(instance);
}

/** Call this when koi itself promotes or replaces the data. */
export function forgetComparison({ run }: Watched): void {
  if (run.flags.watched !== undefined) run.setFlags({ watched: undefined });
}
