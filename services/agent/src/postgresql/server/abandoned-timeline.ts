// Detects a standby that waits for the WAL of a primary that has died right after sending its history file. If the next
// primary's history leaves that timeline out, PostgreSQL changes its target only at its next start.

import type { Duration } from '@koi/lib/base/time';
import { clusterIdentityIn } from '../../core/stored/stored-value.ts';
import { writtenAt } from '../../io/owned-files.ts';
import { abandonedAt } from '../core/replay-path.ts';
import { historyName } from '../core/wal-names.ts';
import type { Instance } from './instance.ts';
import type { ServerStatus } from './questions.ts';
import { walFilesIn } from './wal-files.ts';

/** A standby that keeps up enters the primary's timeline within this time after it has got the history file. */
const ENTERS_WITHIN: Duration = 5_000;

/**
 * Returns the abandoned timeline that may keep this standby in its own one, or undefined. It is also undefined for a
 * server that had the history files at its start, so there is one restart at most.
 */
export function findAbandonedTimeline(
  instance: Instance,
  serverStatus: ServerStatus,
): number | undefined {
  const { timeline, replayed, segmentBytes } = serverStatus;
  const primary = clusterIdentityIn(instance.invocation.value)?.history;
  if (primary === undefined || replayed === null) return undefined;
  const files = walFilesIn(instance.data, segmentBytes);
  if (files.historyOf(timeline + 1) === undefined) return undefined;
  const abandoned = abandonedAt({ history: timeline, offset: replayed }, primary, files);
  if (abandoned === undefined) return undefined;
  const learnedAt = writtenAt(instance.inData('pg_wal', historyName(Math.max(primary, abandoned))));
  const isNews = learnedAt > writtenAt(instance.run.pathOf('up'));
  return isNews && Date.now() - learnedAt >= ENTERS_WITHIN ? abandoned : undefined;
}
