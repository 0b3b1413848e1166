// Makes a standby follow a new master, unless it has changes that the master lacks. It could not replay the master's
// log then, but would still report that everything is on its disk, and so confirm commits.
import type { Duration } from '@koi/lib/base/time';
import { outcomeOf } from '../../facts/call-memory.ts';
import type { Master } from '../../facts/invocation.ts';
import type { Position } from '../../facts/position.ts';
import { isReadReplica } from '../../rules/read-replica.ts';
import { once, waitUpTo } from '../../rules/rule-moves.ts';
import {
  isChangedByHand,
  isHeldBack,
  lastOutcome,
  outcomesOf,
  type Situation,
} from '../facts/agent-situation.ts';
import type { Standby } from '../facts/snapshot.ts';
import type { CommonStep } from '../facts/step.ts';
import { type CommonMove, type CommonRule, stopStep } from './agent-rule.ts';

/**
 * How long a call waits before it ends the queries that may block the replay. A replay that is not blocked reacts
 * sooner.
 */
const UNBLOCK_AFTER: Duration = 200;
const UNBLOCK_EVERY: Duration = 500;

/**
 * Returns the master if koi has yet to decide whether this server may follow it, which it does once in each epoch.
 * Undefined after that decision, while sealing, and if no other host is master.
 */
export function undecidedMaster({ invocation, source }: Situation): Master | undefined {
  const { master, isSealing } = invocation;
  return isSealing || source?.epoch === master?.epoch ? undefined : master;
}

/**
 * Whether the master's primary was only suspended and resumed, and this server followed it before the suspension (S6).
 */
export function knowsResumedPrimary({
  invocation: { master },
  source,
  memory,
}: Situation): boolean {
  if (master?.promotedIn === undefined) return false;
  const isEarlier = source !== undefined && source.epoch !== master.epoch;
  const { host, epoch = 0 } = (isEarlier ? source : memory.following?.earlierSource) ?? {};
  return host === master.name && epoch >= master.promotedIn;
}

/** Returns the step that makes this standby replicate from the master. */
export function followStep({ name, epoch }: Master): CommonStep {
  return { kind: 'follow', source: { host: name, epoch } };
}

/**
 * Returns the step that asks the master whether it has the record that ends at `position`, and still has its log from
 * `next` on.
 */
export function compareStep(
  { invocation }: Situation,
  position: Position,
  next: bigint,
): CommonStep {
  // Hosts that decline are elected again after 2 s. A status has to fit in between, or this host would never seal.
  const timeout = invocation.action === 'master-changed' ? 1_000 : 500;
  return { kind: 'compare', position, next, timeout };
}

/** Returns the step that asks the master whether it has the last record that this standby has replayed. */
export function compareReplayed(situation: Situation<Standby>): CommonStep {
  const { position, replayed } = situation.server;
  return compareStep(situation, { history: position.history, offset: replayed }, position.offset);
}

/**
 * Returns a move that marks the data for a repair and logs `why`, or undefined if this call has done so. Data that were
 * just rewound become `broken`, whatever `state` is. `STOP_FOR_REPAIR` then stops the server, so that the next `start`
 * begins the repair. Use it only on evidence (A7).
 */
export function markForRepair(
  situation: Situation,
  state: 'diverged' | 'broken',
  why: string,
): CommonMove | undefined {
  // Data that a rewind has not helped need a new copy.
  const mark = { state: situation.data.mark.state === 'rewound' ? 'broken' : state } as const;
  return once(situation, { kind: 'mark', mark }, why);
}

/**
 * Returns a move that marks the data for a repair because they have diverged from the master, or undefined if this call
 * has done so. `detail` replaces the default log message.
 */
export function markAsDiverged(
  situation: Situation,
  { name }: Master,
  detail: string | undefined,
): CommonMove | undefined {
  return markForRepair(
    situation,
    'diverged',
    detail ?? `this server has changes that ${name} does not have`,
  );
}

export const STOP_FOR_REPAIR: CommonRule = {
  name: 'stop-for-a-repair',
  about: 'If this call has marked the data for a repair, their server is stopped.',
  move: (situation) => {
    const marked = lastOutcome(situation, 'mark');
    if (marked === undefined || marked.failure !== undefined) return undefined;
    const { state, role } = marked.step.mark;
    const isCondemned =
      state === 'broken' || state === 'outdated' || (state === 'diverged' && role === undefined);
    return isCondemned ? once(situation, stopStep(situation)) : undefined;
  },
};

/**
 * Returns a move that waits for the standby's replay, or that ends the queries that may block it, since a query can do
 * so for ever. Undefined once the call has run for `limit`, or if a read replica's replay is held back on purpose.
 */
export function waitForReplay(
  situation: Situation<Standby>,
  limit: Duration,
): CommonMove | undefined {
  const { server, elapsed, invocation } = situation;
  if (isHeldBack(situation)) return undefined;
  // No takeover waits for a read replica, so its queries may continue.
  const mayBeBlocked =
    !isReadReplica(invocation) &&
    elapsed >= UNBLOCK_AFTER &&
    server.replayed < server.position.offset;
  const step = { kind: 'unblock-replay' } as const;
  const tries = outcomesOf(situation, step.kind).length;
  // The replay may meet the next query a moment later.
  const isDue =
    tries === 0 || (elapsed >= UNBLOCK_AFTER + tries * UNBLOCK_EVERY && elapsed < limit);
  return mayBeBlocked && isDue ? { kind: 'step', step } : waitUpTo(situation, limit);
}

/**
 * Wraps a rule's `move` so that it applies only until koi has decided whether this server may follow the master, and
 * never to data that somebody else has made writable.
 */
export function whileUndecided(
  move: (situation: Situation<Standby>, master: Master) => CommonMove | undefined,
) {
  return (situation: Situation<Standby>) => {
    const master = undecidedMaster(situation);
    return master === undefined || isChangedByHand(situation) ? undefined : move(situation, master);
  };
}

/**
 * All of the standby's records come from the resumed primary, so nothing has to be compared, and no query has to be
 * ended.
 */
export const FOLLOW_A_RESUMED_PRIMARY: CommonRule<Standby> = {
  name: 'follow-a-resumed-primary',
  about: 'If its primary was only suspended, a standby connects to it again.',
  move: whileUndecided((situation, { name: host, epoch }) =>
    !situation.server.isInDoubt && knowsResumedPrimary(situation)
      ? once(situation, { kind: 'follow-again', source: { host, epoch } })
      : undefined,
  ),
};

/**
 * A standby follows the next primary before its promotion if that host has all of the standby's log, and otherwise
 * right after it.
 */
export const FOLLOW_RULES: readonly CommonRule<Standby>[] = [
  {
    // The old primary's log may arrive long after its death, and the new one may not have it.
    name: 'take-no-more-from-the-old-primary',
    about: 'Under a new master, a standby first stops following the old one.',
    move: whileUndecided((situation) => {
      if (situation.source !== undefined)
        return once(situation, { kind: 'follow', source: undefined });
      return situation.server.isSealed ? undefined : waitForReplay(situation, 1_000);
    }),
  },
  {
    // koi promotes only a host that has the needed record, and so all before it.
    name: 'follow-with-no-more-than-the-master-needed',
    about:
      'If its log ends at or before the record that the new master needed, it follows that master.',
    move: whileUndecided((situation, master) => {
      const { invocation, server } = situation;
      const { needed } = invocation;
      if (server.isInDoubt) return undefined;
      if (!server.isSealed || server.position.history !== needed?.position.history)
        return undefined;
      return server.position.offset <= needed.position.offset
        ? once(situation, followStep(master))
        : undefined;
    }),
  },
  {
    name: 'compare-with-the-master',
    about:
      'Otherwise it follows if the master has its last record, and is marked as diverged if not.',
    move: whileUndecided((situation, master) => {
      const { server } = situation;
      if (!server.hasReplayedAll)
        return server.isPaused ? undefined : waitForReplay(situation, 1_000);
      const step = compareReplayed(situation);
      const { finding, detail } = outcomeOf(situation, step) ?? {};
      if (finding === 'follows' || finding === 'removed')
        return once(situation, followStep(master));
      return finding === 'diverged'
        ? markAsDiverged(situation, master, detail)
        : once(situation, step);
    }),
  },
];
