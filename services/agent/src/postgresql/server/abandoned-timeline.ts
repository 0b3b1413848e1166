// Detects a standby that waits for the WAL of a primary that has died right after sending its history file. If the next
// primary's history leaves that timeline out, PostgreSQL changes its target only at its next start.
import type { Duration } from '@koi/lib/base/time';
import { clusterIdentityIn } from '../../core/stored/stored-value.ts';
import { textOf, writtenAt } from '../../io/owned-files.ts';
import { abandonedBetween, historyName } from '../core/wal-names.ts';
import type { Instance } from './instance.ts';

/** A standby that keeps up enters the primary's timeline within this time after it has got the history file. */
const ENTERS_WITHIN: Duration = 5_000;

/**
 * Returns the abandoned timeline that may keep this standby in its `own` one, or undefined. It is also undefined for a
 * server that had the primary's history file at its start, so there is one restart at most.
 */
export function findAbandonedTimeline(instance: Instance, own: number): number | undefined {
  const primary = clusterIdentityIn(instance.invocation.value)?.history;
  if (primary === undefined || primary <= own) return undefined;
  const fileOf = (timeline: number) => instance.inData('pg_wal', historyName(timeline));
  const learnedAt = writtenAt(fileOf(primary));
  if (learnedAt <= writtenAt(instance.run.pathOf('up')) || Date.now() - learnedAt < ENTERS_WITHIN)
    return undefined;
  return abandonedBetween(own, primary, (timeline) => textOf(fileOf(timeline)) ?? '');
}
