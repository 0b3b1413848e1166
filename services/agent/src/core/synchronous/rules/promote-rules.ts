// `promote`: makes the server the primary if it has every confirmed commit. Otherwise the host declines, and koi
// chooses another one or nobody.
import type { Duration } from '@koi/lib/base/time';
import type { Invocation, Needed } from '../../facts/invocation.ts';
import type { End, Move } from '../../facts/move.ts';
import { exitText } from '../../rules/disk-errors.ts';
import { whyNotFirst } from '../../rules/first-host.ts';
import { end, once, waitUpTo } from '../../rules/rule-moves.ts';
import { NO_SET_YET } from '../../stored/stored-value.ts';
import {
  acceptsLoss,
  awaitsComparison,
  isChangedByHand,
  isStandby,
  lastOutcome,
  outcomesOf,
  resumesChange,
  type Situation,
  valueToStore,
} from '../facts/agent-situation.ts';
import type { Standby } from '../facts/snapshot.ts';
import type { CommonStep } from '../facts/step.ts';
import type { CommonRule } from './agent-rule.ts';
import { areSynchronousStandbysInForce, setSynchronousStandbys } from './synchronous-standbys.ts';

/**
 * The time of a promotion, unless the configuration sets one. It needs about twenty syncs, and a server that is killed
 * meanwhile has to recover on the same slow disk before any host can be elected.
 */
const PROMOTION_MAX: Duration = 120_000;

/** Returns the time that a whole promotion may take. */
export function promotionTime({ timeLimit, isTimeFixed }: Invocation): Duration {
  return isTimeFixed ? timeLimit : Math.max(timeLimit, PROMOTION_MAX);
}

/** Like `once`, and asks for the rest of the promotion's time. */
function onceWithTime(situation: Situation, step: CommonStep): Move<CommonStep> | undefined {
  const move = once(situation, step);
  const needsTime = Math.max(
    0,
    Math.floor(promotionTime(situation.invocation) - situation.elapsed),
  );
  return move?.kind === 'step' ? { ...move, needsTime } : move;
}

/** Whether koi has chosen exactly the data of this host, as it does after an accepted loss. */
function countsAlone({ invocation, inSync }: Situation): boolean {
  const { needed } = invocation;
  const isOnlyMember = inSync.members.length === 1 && inSync.members[0] === invocation.host;
  return isOnlyMember && (needed === undefined || needed.host === invocation.host);
}

/** Whether the standby has the record that the new master needs, or a later history. */
function hasNeeded({ server: { position } }: Situation<Standby>, needed: Needed): boolean {
  if (position.history > needed.position.history) return true;
  const offset = needed.position.offset + (needed.isLast ? 1n : 0n);
  return position.history === needed.position.history && position.offset >= offset;
}

/**
 * Returns the number of the history that this promotion starts, or undefined before the first primary. It rises with
 * koi's epoch, so two servers never use the same number.
 */
function nextHistory({ clusterIdentity, invocation }: Situation): number | undefined {
  return clusterIdentity && clusterIdentity.history + invocation.epoch - clusterIdentity.epoch;
}

function promoteStep(situation: Situation): CommonStep {
  return { kind: 'promote', history: nextHistory(situation) };
}

/** Ends a successful promotion, and asks the cluster to store the new primary's identity and history. */
function promoted(situation: Situation, history: number): End {
  const { data, invocation } = situation;
  const identity = { database: data.identity ?? '', history, epoch: invocation.epoch };
  return end('ok', undefined, { keep: valueToStore(identity, situation), asksStatus: true });
}

/**
 * Returns the history that the server writes, or undefined if it is not a primary. A writable server that serves other
 * clients counts as a primary, even if it gives koi no session (T3).
 */
function writtenHistory({ server, data }: Situation): number | undefined {
  if (server.kind === 'primary') return server.position.history;
  const serves = server.kind === 'silent' && server.servesOthers && data.wereWritable;
  return serves ? data.history : undefined;
}

export const SAME_DATABASE: CommonRule<Standby> = {
  name: 'same-database',
  about: "A host with another database than the cluster's declines.",
  move: ({ clusterIdentity, data }) => {
    if (clusterIdentity === undefined || data.identity === clusterIdentity.database)
      return undefined;
    return end('declined', "its data belongs to a different database than the cluster's");
  },
};

/** The rules that prepare a standby for its promotion, or make the host decline. */
export const PREPARING_RULES: readonly CommonRule<Standby>[] = [
  {
    // D4: standbys with no more than the needed record follow without a comparison, and this history may lack it.
    name: 'later-than-needed',
    about:
      'A host declines if it was elected before it had sealed, and has a later history than those that had.',
    move: (situation) => {
      const { invocation, server, dbms } = situation;
      const { needed } = invocation;
      if (needed === undefined || needed.host === invocation.host) return undefined;
      if (server.position.history <= needed.position.history) return undefined;
      if (resumesChange(situation, 'primary')) return undefined;
      const why = `it is on a later ${dbms.historyName} than ${needed.host}`;
      return end('declined', `${why}. The next election will take that into account`);
    },
  },
  {
    name: 'fetch-missing-commits',
    about:
      'The standby fetches the commits that it lacks from the host that has them, or declines.',
    move: (situation) => {
      const { invocation } = situation;
      const { needed } = invocation;
      if (needed === undefined || hasNeeded(situation, needed)) return undefined;
      const why = `${needed.host} has commits that this host lacks, but is not sending them`;
      const failure = lastOutcome(situation, 'fetch')?.failure;
      if (failure !== undefined) return end('declined', `${why}: ${failure}`);
      const step = { kind: 'fetch', host: needed.host, position: needed.position } as const;
      return (
        once(situation, step, `fetching the missing commits from ${needed.host}`) ??
        waitUpTo(situation, invocation.timeLimit / 2) ??
        end('declined', why)
      );
    },
  },
  {
    // For example, a point-in-time restore has begun a history with that number.
    name: 'history-is-new',
    about:
      "If the data have this epoch's history from anything but this promotion, the host declines.",
    move: (situation) => {
      const history = nextHistory(situation);
      const present = situation.server.position.history;
      if (history === undefined || history > present) return undefined;
      // The mark alone would prove nothing: a primary's restored data have it too.
      if (history === present && resumesChange(situation, 'primary')) return undefined;
      const { invocation, dbms } = situation;
      return end(
        'declined',
        `epoch ${invocation.epoch} already has a ${dbms.historyName}, ` +
          'so the promotion must wait for the next epoch, which gets a new one',
      );
    },
  },
  {
    // D1: the server accepts no commit before commits wait for the hosts in sync.
    name: 'make-commits-wait-first',
    about: 'koi makes commits wait for the hosts in sync, or the host declines.',
    move: (situation) => {
      if (areSynchronousStandbysInForce(situation)) return undefined;
      const timeout = Math.floor(situation.invocation.timeLimit / 4);
      const why =
        lastOutcome(situation, 'set-confirmers')?.failure ?? 'its configuration changed again';
      return (
        setSynchronousStandbys(situation, timeout) ??
        end('declined', `koi could not make its server's commits wait for standbys: ${why}`)
      );
    },
  },
];

/**
 * Disconnects the standby from its source before the promotion (D4). The host may be paused from here on, and its
 * source may become the next primary meanwhile. The server would follow that primary into its history, and after the
 * promotion its position would not show which commits it has.
 */
export const LEAVE_THE_SOURCE: CommonRule<Standby> = {
  name: 'leave-the-source',
  about: 'A standby that has all commits stops following its source.',
  move: (situation) => situation.source && once(situation, { kind: 'follow', source: undefined }),
};

/**
 * Writes the mark before it promotes. Otherwise this would look like a promotion by hand, and koi would remove the
 * commits that follow it.
 */
export const PROMOTE: CommonRule<Standby> = {
  name: 'promote',
  about: "koi marks the data as a primary's, and promotes the server.",
  move: (situation) => {
    const failure = lastOutcome(situation, 'mark')?.failure;
    if (failure !== undefined)
      return end(
        'declined',
        `koi cannot write its state file next to the data directory: ${failure}`,
      );
    return (
      onceWithTime(situation, { kind: 'mark', mark: { state: 'good', role: 'primary' } }) ??
      onceWithTime(situation, promoteStep(situation))
    );
  },
};

/** Bypasses the other rules, which would object to the promotion's own changes, such as its new history. */
export const CONTINUE_THE_PROMOTION: CommonRule = {
  name: 'continue-the-promotion',
  about: 'If an interrupted call has begun the promotion, this one continues it.',
  move: (situation) => {
    const { hasPromotionBegun, server } = situation;
    if (!hasPromotionBegun || server.kind === 'primary') return undefined;
    return onceWithTime(situation, promoteStep(situation));
  },
};

/**
 * A rule of `status`, which koi-runner calls if it has lost the result of `promote`. koi-runner would not demote a
 * server that reports itself as a standby (A11).
 */
export const PROMOTION_UNDER_WAY: CommonRule = {
  name: 'promotion-under-way',
  about: 'If a promotion has begun, koi waits until the server writes, or the status fails.',
  move: (situation) => {
    const { hasPromotionBegun, invocation, log } = situation;
    if (!hasPromotionBegun || !isStandby(situation)) return undefined;
    return (
      waitUpTo(situation, invocation.timeLimit / 2) ??
      end('failed', `the promotion of the server timed out: see ${log} for the reason`)
    );
  },
};

/** The rules that finish a promotion that this call has begun or continued. */
export const PROMOTING_RULES: readonly CommonRule[] = [
  {
    name: 'promotion-failed',
    about:
      'If the promotion has failed, the call fails, or the host declines if nothing has changed.',
    move: (situation) => {
      const { failure, isHarmless } =
        lastOutcome(situation, 'promote') ?? lastOutcome(situation, 'make-first') ?? {};
      return failure === undefined ? undefined : end(isHarmless ? 'declined' : 'failed', failure);
    },
  },
  {
    name: 'wait-for-the-promotion',
    about:
      'Once the promotion has begun, koi waits until the server writes, and ends queries that delay it.',
    move: (situation) => {
      const { server, invocation, log } = situation;
      if (!lastOutcome(situation, 'promote') && !lastOutcome(situation, 'make-first'))
        return undefined;
      // The first primary may still be the server from before koi.
      const isFirst = lastOutcome(situation, 'make-first') !== undefined;
      const history = isFirst && server.kind === 'silent' ? undefined : writtenHistory(situation);
      if (history !== undefined) return promoted(situation, history);
      const limit = isFirst ? invocation.timeLimit : promotionTime(invocation);
      if (server.kind === 'stopped') return end('failed', exitText(situation));
      const wait = waitUpTo(situation, limit * 0.8);
      if (wait === undefined)
        return end('failed', `the promotion of the server timed out: see ${log} for the reason`);
      const hurried = outcomesOf(situation, 'unblock-replay').length;
      const isDue = isStandby(situation) && situation.elapsed > 500 * (hurried + 1);
      return isDue ? { kind: 'step', step: { kind: 'unblock-replay' } } : wait;
    },
  },
];

/** The rules that decide whether this host's data may be promoted, in any state of the server. */
export const ELIGIBILITY_RULES: readonly CommonRule[] = [
  {
    name: 'under-repair',
    about: 'During a repair the host declines.',
    move: ({ repair }) => repair && end('declined', 'its data is being repaired'),
  },
  {
    name: 'make-the-first-primary',
    about: 'The data of the first host become the first primary.',
    move: (situation) =>
      situation.data.mark.state === 'first' ? once(situation, { kind: 'make-first' }) : undefined,
  },
  {
    name: 'usable-data',
    about:
      'A host with unusable data declines, and so does one with diverged data, except after an accepted loss.',
    move: (situation) => {
      const { state } = situation.data.mark;
      if (state === 'none' || state === 'broken')
        return end('declined', whyNotFirst(situation.invocation) ?? 'it has no usable data');
      if (awaitsComparison(situation))
        return end('declined', 'its data may have been changed outside koi');
      if (state !== 'diverged' && !isChangedByHand(situation)) return undefined;
      if (countsAlone(situation) && isStandby(situation)) return undefined;
      return end('declined', 'its data contains changes that were made outside the cluster');
    },
  },
  {
    // The leader may elect before it has a set. If at most two hosts are listed, each of them has every commit.
    name: 'leader-without-sets',
    about:
      'While the leader keeps no set, a host declines unless the stored value shows that it lacks nothing.',
    move: (situation) => {
      const { invocation, inSync } = situation;
      if (invocation.inSync !== undefined) return undefined;
      if (inSync.commits === 'off' || acceptsLoss(situation)) return undefined;
      if (inSync.members.length <= 2 && inSync.members.includes(invocation.host)) return undefined;
      return end('declined', NO_SET_YET);
    },
  },
  {
    // An agent that has ended during the promotion has not stored the value yet.
    name: 'promoted-already',
    about: 'A server that is a primary already stays one.',
    move: (situation) => {
      const { server, clusterIdentity } = situation;
      if (server.kind !== 'primary') return undefined;
      const { history } = server.position;
      return history === clusterIdentity?.history ? end('ok') : promoted(situation, history);
    },
  },
];

export const NO_ANSWER: CommonRule = {
  name: 'no-answer',
  about: 'Otherwise the host declines, after a short wait for a silent server.',
  move: (situation) => {
    // A step may have restarted the server, or have brought further log that has to be read.
    const { server, memory, invocation } = situation;
    const limit = memory.outcomes.length === 0 ? 1_000 : invocation.timeLimit / 2;
    const wait = server.kind === 'silent' ? waitUpTo(situation, limit) : undefined;
    return wait ?? end('declined', 'its server is not responding');
  },
};
