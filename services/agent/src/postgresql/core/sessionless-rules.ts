// T3: the rules for a server that gives koi no session. PostgreSQL opens none while the log ends within a transaction
// that has many savepoints, and a session may wait for a lock that the replay holds. Only further log or a promotion
// ends that, so neither may need a session.

import type { Duration } from '@koi/lib/base/time';
import { outcomeOf } from '../../core/facts/call-memory.ts';
import { isMaster } from '../../core/facts/invocation.ts';
import { isBarredFromPromotion, isReadReplica } from '../../core/rules/read-replica.ts';
import { end, once } from '../../core/rules/rule-moves.ts';
import { awaitsComparison, isChangedByHand } from '../../core/synchronous/facts/agent-situation.ts';
import { type CommonMove, stopStep } from '../../core/synchronous/rules/agent-rule.ts';
import {
  compareStep,
  FOLLOW_A_RESUMED_PRIMARY,
  FOLLOW_RULES,
  followStep,
  markForRepair,
  undecidedMaster,
  waitForReplay,
} from '../../core/synchronous/rules/follow-rules.ts';
import { diskHangsSince } from '../../core/synchronous/rules/readiness.ts';
import {
  copyForRemovedLog,
  REWIND_CHANGES_BY_HAND,
  reportsOf,
} from '../../core/synchronous/rules/standby-rules.ts';
import { synchronousStandbysFor } from '../../core/synchronous/rules/synchronous-standbys.ts';
import { FOLLOW_AFTER_A_SHUTDOWN } from './handover-rules.ts';
import type { PostgresRule, PostgresSilent, PostgresSituation, Sessionless } from './situation.ts';
import { NOTICE_A_FOREIGN_TIMELINE } from './standby-rules.ts';

/** A standby that has got no log for so long has tried its source, and also the archive. */
const STILL_MAX: Duration = 3_000;
const STILL_MAX_WITH_ARCHIVE: Duration = 60_000;

/**
 * Adapts rules for a standby to a server that gives koi no session: they apply to the standby that its files and
 * processes show, if there is one. Their names get the suffix `-without-a-session`.
 */
export function withoutSession(
  rules: readonly PostgresRule<Sessionless>[],
): readonly PostgresRule[] {
  return rules.map(({ name, about, move }) => ({
    name: `${name}-without-a-session`,
    about,
    server: 'standby without a session',
    move: (situation) => {
      const { server } = situation;
      const standby = server.kind === 'silent' ? server.standby : undefined;
      return standby && move({ ...situation, server: standby });
    },
  }));
}

/**
 * For a standby that has long received no WAL: asks the master, and orders a copy if that has removed the needed WAL.
 */
function copyIfWalRemoved(situation: PostgresSituation<Sessionless>): CommonMove | undefined {
  const { server, source, invocation } = situation;
  const { master } = invocation;
  if (master === undefined || source === undefined || server.isReceiving) return undefined;
  const limit = server.archive === 'none' ? STILL_MAX : STILL_MAX_WITH_ARCHIVE;
  if (server.stillFor < limit || server.replayed < server.position.offset) return undefined;
  const step = compareStep(situation, server.position, server.position.offset);
  if (outcomeOf(situation, step)?.finding !== 'removed') return once(situation, step);
  return copyForRemovedLog(situation, master);
}

export const SESSIONLESS_FOLLOW_RULES: readonly PostgresRule<Sessionless>[] = [
  FOLLOW_A_RESUMED_PRIMARY,
  {
    // While it asks the archive it never counts as sealed, and the next rules would wait for that.
    name: 'leave-the-archive',
    about: 'Under a new master, it first stops using the archive.',
    move: (situation) =>
      undecidedMaster(situation) !== undefined && situation.server.archive === 'used'
        ? once(situation, { kind: 'leave-archive' })
        : undefined,
  },
  FOLLOW_AFTER_A_SHUTDOWN,
  ...FOLLOW_RULES,
];

export const SESSIONLESS_RULES: readonly PostgresRule<Sessionless>[] = [
  NOTICE_A_FOREIGN_TIMELINE,
  {
    name: 'restart',
    about:
      'If it needs a setting that only a restart gives it, it is stopped while there is a master.',
    move: (situation) => {
      const { server, invocation } = situation;
      if (server.outdatedStart === undefined || invocation.master === undefined) return undefined;
      const why = `koi is restarting the server to apply ${server.outdatedStart}`;
      return invocation.isSealing ? undefined : once(situation, stopStep(situation), why);
    },
  },
  {
    name: 'seal',
    about:
      'If the leader asks to seal, it leaves the archive, and koi waits up to a second for its position.',
    move: (situation) => {
      const { server, invocation } = situation;
      if (!invocation.isSealing || server.isSealed) return undefined;
      const leave = server.archive === 'used' && once(situation, { kind: 'leave-archive' });
      return leave || waitForReplay(situation, 1_000);
    },
  },
  REWIND_CHANGES_BY_HAND,
  ...SESSIONLESS_FOLLOW_RULES,
  {
    name: 'find-out-why-it-does-not-follow',
    about: 'If it gets no WAL, and the master has removed what it needs, it is marked for a copy.',
    move: copyIfWalRemoved,
  },
  {
    // While there is a master, a switchover would gain nothing by a server that may serve no client either.
    name: 'stand-by',
    about:
      'While there is no master, it reports the position in its files, and whether it can take over.',
    move: (situation) => {
      const { server, invocation } = situation;
      const hasMaster = invocation.master !== undefined && !invocation.isSealing;
      if (hasMaster || invocation.isPromoted) return undefined;
      const mayRise =
        !awaitsComparison(situation) &&
        server.hasReplayedAll &&
        diskHangsSince(situation) === undefined &&
        !isReadReplica(invocation) &&
        !isBarredFromPromotion(invocation);
      const say =
        "koi cannot connect to the server, so it reads the WAL position from the server's files";
      return end(mayRise ? 'standby' : 'live', say, reportsOf(situation));
    },
  },
];

/** After a restart the replay may outlast this call, and a promotion that fails would restart the server again. */
export const REPLAY_FIRST: PostgresRule<Sessionless> = {
  name: 'replay-first',
  about: 'koi waits until it has replayed its WAL, or the host declines.',
  move: (situation) => {
    const { server, invocation } = situation;
    if (server.replayed >= server.position.offset) return undefined;
    return (
      waitForReplay(situation, invocation.timeLimit / 2) ??
      end('declined', 'its server has not finished replaying its WAL')
    );
  },
};

/** koi's question may wait for a lock whose owner's commit waits for a standby that has died. */
export const CONTINUE_ALONE: PostgresRule<PostgresSilent> = {
  name: 'continue-alone-without-a-session',
  about: 'If a primary without a session is the only host in sync, its commits stop waiting.',
  move: (situation) => {
    const { server, invocation, inSync } = situation;
    if (!isMaster(situation) || !server.alone?.doCommitsWait) return undefined;
    const synchronousStandbys = synchronousStandbysFor(invocation, inSync);
    return synchronousStandbys.needed === 0
      ? once(situation, { kind: 'set-confirmers', synchronousStandbys, timeout: 1_000 })
      : undefined;
  },
};

/** A rewound server does not answer before it has replayed what its source had then. The next master may lack that. */
export const FOLLOW_AFTER_A_REWIND: PostgresRule<PostgresSilent> = {
  name: 'follow-after-a-rewind',
  about:
    'A rewound server follows a new master that has the WAL that it needs, or is marked for a copy.',
  move: (situation) => {
    const { mark, consistentAt } = situation.data;
    const master = situation.server.standby ? undefined : undecidedMaster(situation);
    if (mark.state !== 'rewound' || master === undefined || consistentAt === undefined)
      return undefined;
    const step = compareStep(situation, consistentAt, consistentAt.offset);
    const finding = outcomeOf(situation, step)?.finding;
    if (finding === 'follows' || finding === 'removed') return once(situation, followStep(master));
    if (finding !== 'diverged') return once(situation, step);
    return markForRepair(
      situation,
      'broken',
      `${master.name} does not have WAL that this server needs`,
    );
  },
};

/** This happens after a rewind or a restore by hand, and if WAL files are lost or damaged. */
export const FETCH_LACKED_WAL: PostgresRule<PostgresSilent> = {
  name: 'fetch-the-wal-for-a-start',
  about:
    'A server that cannot start on its own WAL gets that from the master or the archive, or is marked for a copy.',
  move: (situation) => {
    const { server, invocation, isStartedByKoi } = situation;
    const { lackedWal } = server;
    const { master, isSealing } = invocation;
    if (lackedWal === undefined || master === undefined || isSealing) return undefined;
    const step = compareStep(situation, lackedWal.to, lackedWal.from);
    const finding = outcomeOf(situation, step)?.finding;
    if (finding !== 'follows' && finding !== 'removed' && finding !== 'diverged')
      return once(situation, step);
    if (finding === 'diverged' || isChangedByHand(situation))
      return markForRepair(
        situation,
        'broken',
        `${master.name} does not have WAL that this server needs`,
      );
    if (!isStartedByKoi) return once(situation, stopStep(situation));
    const why = `the server needs more WAL in order to start, and is requesting it from ${master.name}`;
    if (undecidedMaster(situation)) return once(situation, followStep(master), why);
    const limit = lackedWal.archive === 'used' ? STILL_MAX_WITH_ARCHIVE : STILL_MAX;
    if (finding === 'follows' || lackedWal.stillFor < limit) return undefined;
    return lackedWal.archive === 'unused'
      ? once(situation, { kind: 'use-archive' })
      : copyForRemovedLog(situation, master);
  },
};

/**
 * This rule skips a master, which fails anyway because it does not answer. The stop has a short timeout: the server has
 * nothing to finish, and a takeover should not wait for its shutdown.
 */
export const RESTART_A_DEAD_RECOVERY: PostgresRule = {
  name: 'restart-a-dead-recovery',
  about: 'A server in recovery that has lost its startup process is restarted.',
  move: (situation) => {
    const { server, invocation } = situation;
    const isDead = (server.kind === 'silent' || server.kind === 'standby') && server.isRecoveryDead;
    if (!isDead || invocation.isPromoted) return undefined;
    const why =
      'the server is in recovery, but its startup process has exited, so koi is restarting the server';
    return (
      once(situation, { kind: 'tell-errors' }, why) ??
      once(situation, { kind: 'stop-server', timeout: 1_000, leavesRemains: false })
    );
  },
};
