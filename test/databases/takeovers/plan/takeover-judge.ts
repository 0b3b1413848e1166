// Judges a combination by koi's claim before the failure, and by the writes of the application's client.
import { type Duration, describeDuration, type Instant, NEVER } from '@koi/lib/base/time';
import { type Combination, conditionsOf, type FailureName } from './combination.ts';

/**
 * koi's time is for the death of the master's host. After a power cut of all hosts, the daemons and the servers must
 * also start and recover, and the electors must find each other. The judge adds this fixed time for that boot.
 */
export const BOOT_ALLOWANCE: Duration = 20_000;

/** The default of timing.takeoverLimit. */
export const TAKEOVER_LIMIT: Duration = 13_000;

/** A client that waits for longer counts as stopped. */
const UNNOTICED_PAUSE: Duration = 1_000;

/** What docs/guides/redis.md allows Redis to lose: the last second, and with a cut cable all until its demotion. */
const REDIS_UNSENT: Duration = 1_000;
const REDIS_LEASE: Duration = 1_600;
const REDIS_DEMOTION: Duration = 300;

/** A write that a server has confirmed. */
export interface Write {
  readonly key: string;
  readonly host: string;
  readonly begunAt: Instant;
  readonly confirmedAt: Instant;
}

/** koi's claim just before the failure. */
export interface Claim {
  readonly isReady: boolean;
  /** How long a takeover would take. */
  readonly time: Duration | undefined;
  /** Why it is not READY. */
  readonly reasons: readonly string[];
  /** Whether it has warned that the master may not serve its clients. */
  readonly warnsOfOutage?: boolean;
}

export interface Observation {
  readonly claim: Claim;
  /** The primary just before the failure. */
  readonly primary: string;
  readonly failedAt: Instant;
  /** When the run started to lift the conditions and to repair the failure. */
  readonly liftedAt: Instant;
  /** For a switchover that koi has refused or given up. */
  readonly isDeclined: boolean;
  /** All writes of the combination, in the order of their confirmations. */
  readonly writes: readonly Write[];
  /** When the primary has answered the client with an error. */
  readonly errors: readonly Instant[];
  /** How many masters koi has elected meanwhile. */
  readonly elections: number;
  /** The writes that the last primary lacks. */
  readonly lost: readonly Write[];
  /** Why not all hosts follow in the end. Undefined: they do. */
  readonly unsettled: string | undefined;
}

export type FaultKind =
  | 'no-time'
  | 'no-writes'
  | 'late'
  | 'unnamed'
  | 'stopped-in-vain'
  | 'lost-rows'
  | 'two-writable'
  | 'not-following'
  /** The run itself could not continue. */
  | 'not-played';

export interface Fault {
  readonly kind: FaultKind;
  readonly text: string;
}

/** How long the client may be unable to write, if koi was READY. */
export function outageBound(failure: FailureName, time: Duration): Duration {
  return 2 * time + (failure === 'all-power-cut' ? BOOT_ALLOWANCE : 0);
}

/**
 * The first write that shows the end of the outage. The old primary may still write for a moment: until its lease ends
 * if it is cut off, and in the open sessions if only its main process is killed.
 */
export function firstWriteAfter(
  failure: FailureName,
  seen: Pick<Observation, 'writes' | 'errors' | 'failedAt' | 'primary'>,
): Write | undefined {
  const { writes, errors, failedAt, primary } = seen;
  const endOfOld = (): Instant => {
    if (failure === 'primary-killed') return errors.find((at) => at > failedAt) ?? NEVER;
    return failure === 'primary-cut-off' || failure === 'switchover' ? NEVER : failedAt;
  };
  const oldUntil = endOfOld();
  return writes.find(({ begunAt, host }) => begunAt > (host === primary ? oldUntil : failedAt));
}

/** How long the client could not write. Undefined: not again before the run has lifted the conditions. */
export function outageOf(failure: FailureName, seen: Observation): Duration | undefined {
  if (seen.isDeclined) return longestPause(seen, seen.liftedAt);
  const first = firstWriteAfter(failure, seen);
  if (first === undefined || first.confirmedAt > seen.liftedAt) return undefined;
  // Clients write while a switchover is prepared, and may be stopped a while after the failure of a standby.
  if (failure === 'switchover') return longestPause(seen, first.confirmedAt);
  if (failure.startsWith('standby')) return longestPause(seen, seen.liftedAt);
  return first.confirmedAt - seen.failedAt;
}

function longestPause({ writes, failedAt }: Observation, end: Instant): Duration {
  const between = writes.map((one) => one.confirmedAt).filter((at) => at > failedAt && at < end);
  const moments = [failedAt, ...between, end];
  return Math.max(...moments.map((at, index) => at - (moments[index - 1] ?? at)));
}

/** Whether another server has to take the writes. */
export function isTakeover(
  failure: FailureName,
  { isDeclined }: Pick<Observation, 'isDeclined'>,
): boolean {
  return failure.startsWith('primary') || (failure === 'switchover' && !isDeclined);
}

/** Whether koi was BLOCKED, although the takeover then lost nothing, and was within koi's limit. */
export function isFalseAlarm({ failure, drill }: Combination, seen: Observation): boolean {
  if (drill?.isSudden) return false;
  if (seen.claim.isReady || !isTakeover(failure, seen) || seen.lost.length > 0) return false;
  return (outageOf(failure, seen) ?? NEVER) <= TAKEOVER_LIMIT;
}

export function isNamed(combination: Combination, { reasons }: Claim): boolean {
  return conditionsOf(combination).some(({ words }) => reasons.some((one) => words.test(one)));
}

export function judge(combination: Combination, seen: Observation): readonly Fault[] {
  const unsettled = seen.unsettled === undefined ? [] : fault('not-following', seen.unsettled);
  return [
    ...judgeWriters(seen),
    ...judgeLoss(combination, seen),
    // koi has had no time to notice what a sudden drill has left.
    ...(combination.drill?.isSudden ? [] : judgeClaim(combination, seen)),
    // The lag of a drilled standby may itself stop the client.
    ...(combination.drill ? [] : judgeDeclined(combination, seen)),
    ...unsettled,
  ];
}

function fault(kind: FaultKind, text: string): readonly Fault[] {
  return [{ kind, text }];
}

function judgeClaim(combination: Combination, seen: Observation): readonly Fault[] {
  const { isReady, time, reasons } = seen.claim;
  if (!isReady) {
    if (isNamed(combination, seen.claim)) return [];
    return fault('unnamed', `koi was not READY, and named no condition: ${reasons.join('; ')}`);
  }
  if (time === undefined) return fault('no-time', 'koi was READY, and gave no time');
  // Only a takeover ends that outage.
  if (seen.isDeclined || (seen.claim.warnsOfOutage && !isTakeover(combination.failure, seen)))
    return [];
  const outage = outageOf(combination.failure, seen);
  const said = `koi was READY with ${describeDuration(time)}`;
  if (outage === undefined) {
    const waited = describeDuration(seen.liftedAt - seen.failedAt);
    return fault('no-writes', `${said}, and the client did not write again in ${waited}`);
  }
  if (outage <= outageBound(combination.failure, time)) return [];
  return fault('late', `${said}, and the client could not write for ${describeDuration(outage)}`);
}

function judgeDeclined(combination: Combination, seen: Observation): readonly Fault[] {
  const { isDeclined, errors, failedAt, liftedAt } = seen;
  if (!isDeclined || conditionsOf(combination).some((one) => one.stopsClients)) return [];
  const said = 'koi did not switch over, but the client';
  if (errors.some((at) => at > failedAt && at < liftedAt)) {
    return fault('stopped-in-vain', `${said} got an error from the primary`);
  }
  const pause = longestPause(seen, liftedAt);
  return pause > UNNOTICED_PAUSE ? fault('late', `${said} waited ${describeDuration(pause)}`) : [];
}

/** Each election lets the writes move to another host once. Only writes that do not overlap prove an order. */
function judgeWriters({ writes, elections }: Observation): readonly Fault[] {
  const turns: Write[] = [];
  for (const write of writes) {
    const last = turns.at(-1);
    const isTurn = !last || (write.host !== last.host && write.begunAt > last.confirmedAt);
    if (isTurn) turns.push(write);
  }
  if (turns.length - 1 <= elections) return [];
  const hosts = turns.slice(0, 10).map(({ host }) => host);
  return fault(
    'two-writable',
    `${hosts.join(', ')} took writes in turn, in ${elections} elections`,
  );
}

function judgeLoss(combination: Combination, seen: Observation): readonly Fault[] {
  const lost = seen.lost.filter((write) => !mayBeLost(combination, seen, write));
  const [first] = lost;
  if (first === undefined) return [];
  const when = `${Math.round(first.confirmedAt - seen.failedAt)} ms from the failure`;
  const text = `${lost.length} confirmed rows are lost, first ${first.key} of ${first.host}, ${when}`;
  return fault('lost-rows', text);
}

function mayBeLost(combination: Combination, seen: Observation, write: Write): boolean {
  const { database, failure } = combination;
  if (database !== 'redis' || failure === 'switchover' || failure.startsWith('standby')) {
    return false;
  }
  const end = seen.failedAt + (failure === 'primary-cut-off' ? REDIS_LEASE + REDIS_DEMOTION : 0);
  const wasWarned = conditionsOf(combination).some(
    ({ withholdsWrites, words }) =>
      withholdsWrites && seen.claim.reasons.some((reason) => words.test(reason)),
  );
  const isLast = wasWarned || write.confirmedAt >= seen.failedAt - REDIS_UNSENT;
  return write.host === seen.primary && isLast && write.begunAt <= end;
}
