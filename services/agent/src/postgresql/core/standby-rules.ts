// The status of a PostgreSQL standby: the common rules, and those about its settings and its archive.

import type { Duration } from '@koi/lib/base/time';
import type { Master } from '../../core/facts/invocation.ts';
import { isReadReplica } from '../../core/rules/read-replica.ts';
import { end, once } from '../../core/rules/rule-moves.ts';
import { isChangedByHand, lastOutcome } from '../../core/synchronous/facts/agent-situation.ts';
import { markAsChangedByHand, stopStep } from '../../core/synchronous/rules/agent-rule.ts';
import {
  FOLLOW_A_RESUMED_PRIMARY,
  FOLLOW_RULES,
} from '../../core/synchronous/rules/follow-rules.ts';
import { isFollowing } from '../../core/synchronous/rules/replication-progress.ts';
import {
  COMPARE_AGAIN,
  COUNT_THE_COPY,
  copyForRemovedLog,
  END_A_PAUSE,
  findOutWhyLost,
  PROVED_AFTER,
  REWIND_CHANGES_BY_HAND,
  SEALING_RULES,
  STAND_BY_RULES,
  stillFor,
  WAIT_FOR_THE_CONNECTION,
} from '../../core/synchronous/rules/standby-rules.ts';
import { FOLLOW_AFTER_A_SHUTDOWN } from './handover-rules.ts';
import type {
  PostgresMove,
  PostgresRule,
  PostgresSituation,
  PostgresStandby,
} from './situation.ts';

/** An archive that has sent nothing for so long does not have the WAL either. */
const ARCHIVE_MAX: Duration = 30_000;

/** The move if the master has removed WAL that this standby needs: use the archive, and copy if that does not help. */
function tryTheArchive(
  situation: PostgresSituation<PostgresStandby>,
  master: Master,
): PostgresMove | undefined {
  const { archive } = situation.server;
  if (archive === 'unused') {
    const say = `fetching WAL from the archive, because ${master.name} has already removed it`;
    return once(situation, { kind: 'use-archive' }, say);
  }
  if (archive === 'used' && stillFor(situation) < ARCHIVE_MAX) return undefined;
  return copyForRemovedLog(situation, master);
}

/** Whether a restart would neither end a pause nor hold up a takeover. */
function mayRestart({ server, invocation }: PostgresSituation<PostgresStandby>): boolean {
  return !server.isPaused && invocation.master !== undefined && !invocation.isSealing;
}

/**
 * D3: somebody may have promoted the server and made it a standby again while koi did not look. Its timeline would
 * outrank the confirmed commits, and no master is left to compare it with. The request may be outdated, so a timeline
 * that the running server has received proves nothing.
 */
export const NOTICE_A_FOREIGN_TIMELINE: PostgresRule<PostgresStandby> = {
  name: 'notice-a-foreign-timeline',
  about:
    "If it has to seal with a later timeline than that of koi's last promotion, its data count as changed by hand.",
  move: (situation) => {
    const { server, invocation, clusterIdentity } = situation;
    if (!invocation.isSealing || !server.hadTimelineAtStart || isChangedByHand(situation))
      return undefined;
    if (clusterIdentity === undefined || clusterIdentity.epoch !== invocation.lastPromotion)
      return undefined;
    if (server.position.history <= clusterIdentity.history) return undefined;
    return (
      markAsChangedByHand(situation) ??
      end('live', 'its data is on a timeline that koi did not start')
    );
  },
};

export const POSTGRES_STANDBY_RULES: readonly PostgresRule<PostgresStandby>[] = [
  NOTICE_A_FOREIGN_TIMELINE,
  {
    // It would follow that host into a timeline begun by hand, and later confirm commits that it cannot replay.
    name: 'stop-what-cannot-leave-its-source',
    about: 'A standby that ignores reloads is stopped once it has to leave its source.',
    move: (situation) => {
      const { server, invocation } = situation;
      if (!server.keepsOldSource || isReadReplica(invocation)) return undefined;
      const why =
        "the server's configuration contains an error, " +
        'so it cannot stop replicating from the old primary: koi is stopping it';
      return once(situation, stopStep(situation), why);
    },
  },
  {
    name: 'restart-for-a-higher-setting',
    about:
      'If the replay has stopped because the primary has a higher setting, the server is restarted.',
    move: (situation) => {
      const { lackingSetting } = situation.server;
      // Not in the status that has made it follow: the new primary's first commits wait for it.
      if (lackingSetting === undefined || lastOutcome(situation, 'follow')) return undefined;
      const why = `the server has stopped replaying because it needs ${lackingSetting}: koi is restarting it`;
      return once(situation, stopStep(situation), why);
    },
  },
  {
    name: 'restart-for-changed-replicas',
    about:
      'A server that has become a read replica, or has ceased to be one, is restarted while there is a master.',
    move: (situation) => {
      const { server } = situation;
      if (server.outdatedStart === undefined || !mayRestart(situation)) return undefined;
      const why = `koi is restarting the server to apply ${server.outdatedStart}`;
      return once(situation, stopStep(situation), why);
    },
  },
  {
    name: 'restart-for-an-abandoned-timeline',
    about: "A server that waits for a timeline outside the master's history is restarted.",
    move: (situation) => {
      const { server } = situation;
      if (server.abandonedTimeline === undefined || !mayRestart(situation)) return undefined;
      const why =
        'koi is restarting the server, ' +
        `which may be waiting for the abandoned timeline ${server.abandonedTimeline}`;
      return once(situation, stopStep(situation), why);
    },
  },
  {
    // While it asks the archive, a standby does not know where its WAL ends.
    name: 'leave-the-archive',
    about: 'If it has to seal, or follows again, it stops using the archive.',
    move: (situation) => {
      const isDue = situation.invocation.isSealing || isFollowing(situation, PROVED_AFTER);
      return isDue && situation.server.archive === 'used'
        ? once(situation, { kind: 'leave-archive' })
        : undefined;
    },
  },
  COUNT_THE_COPY,
  {
    ...END_A_PAUSE,
    // A server that has paused itself for a lacking setting would shut down.
    move: (situation) =>
      situation.server.lackingSetting === undefined ? END_A_PAUSE.move(situation) : undefined,
  },
  ...SEALING_RULES,
  REWIND_CHANGES_BY_HAND,
  FOLLOW_A_RESUMED_PRIMARY,
  FOLLOW_AFTER_A_SHUTDOWN,
  ...FOLLOW_RULES,
  WAIT_FOR_THE_CONNECTION,
  COMPARE_AGAIN,
  findOutWhyLost(tryTheArchive),
  ...STAND_BY_RULES,
];
