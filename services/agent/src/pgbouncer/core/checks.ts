// Judges whether clients reach the primary through this pooler, and whether a switchover could hold them.
import type { Duration, Instant } from '@koi/lib/base/time';
import { type Check, checkOf } from '../../core/facts/check.ts';
import { type CheckRule, evaluateChecks } from '../../core/rules/check-table.ts';
import { listed } from '../../core/rules/differences.ts';
import type { PoolerSnapshot } from './snapshot.ts';

/** A primary that has just died is not the pooler's fault, and koi notices that within this time. */
const UNREACHABLE_MAX: Duration = 1_500;

/** How long clients may wait without a server before a check warns. It is longer than a failover at default times. */
const UNSERVED_MAX: Duration = 5_000;

interface Facts extends PoolerSnapshot {
  readonly unservedFor: Duration;
  readonly now: Instant;
}

/** The checks of a pooler that answers. */
const CHECKS: readonly CheckRule<Facts>[] = [
  { name: 'answers', failure: () => undefined },
  {
    name: 'reaches-primary',
    result: (facts) => {
      const { reach, now } = facts;
      const failure = whyUnreached(facts, now);
      const isKnown = failure !== undefined || (reach && !reach.failure);
      return isKnown ? { failure, triedAt: reach?.triedAt ?? now } : undefined;
    },
  },
  {
    name: 'configuration-starts',
    isWarning: true,
    prevents: 'restart',
    failure: ({ refusal }) => refusal && `${refusal}; the previous configuration remains in effect`,
  },
  {
    name: 'configuration-applies',
    isWarning: true,
    failure: ({ skipped }) =>
      skipped === '' ? undefined : `PgBouncer is ignoring part of its configuration: ${skipped}`,
  },
  {
    name: 'serves-clients',
    isWarning: true,
    failure: (facts) => (facts.unservedFor < UNSERVED_MAX ? undefined : whyUnserved(facts)),
  },
  {
    name: 'holds-clients',
    isWarning: true,
    failure: ({ sessionPools }) => {
      const unheld = `a switchover will disconnect the clients of ${listed(sessionPools, 3)}`;
      const remedy =
        'pool_mode is session, but koi can only pause clients in transaction or statement mode';
      return sessionPools.length > 0 ? `${unheld}: ${remedy}` : undefined;
    },
  },
];

/**
 * Returns the checks for PgBouncer's status, or only the failed check `answers` if it is down or silent. `unservedFor`
 * is how long clients have waited without a server connection.
 */
export function poolerChecksOf(
  seen: PoolerSnapshot,
  unservedFor: Duration,
  now: Instant,
): readonly Check[] {
  const { pooler, refusal } = seen;
  if (pooler.kind === 'answering')
    return evaluateChecks(CHECKS, { ...seen, unservedFor, now }, now);
  const failure =
    pooler.kind === 'silent'
      ? `PgBouncer is not responding: ${pooler.why}`
      : `PgBouncer is not running: ${refusal ?? pooler.failedStart?.why ?? 'it has exited'}`;
  return [checkOf('answers', 'failed', failure, now, 'serving')];
}

/**
 * Returns a message if a pool has waiting clients and no busy server connection. Undefined if none has, if koi itself
 * holds the clients, or if PgBouncer does not answer.
 */
export function whyUnserved({ pooler, isPaused }: PoolerSnapshot): string | undefined {
  if (pooler.kind !== 'answering' || isPaused) return undefined;
  const pool = pooler.pools.find(({ busy, waiting }) => busy === 0 && waiting > 0);
  const cause =
    "PgBouncer has been paused manually, or cannot log in to the server. See PgBouncer's log";
  return (
    pool &&
    `clients of user ${pool.user} in database ${pool.database} are waiting for a server connection: ${cause}`
  );
}

/** Returns why clients cannot reach the primary through this pooler, or undefined if no lasting fault is known. */
function whyUnreached(
  { service, primary, target, reach }: PoolerSnapshot,
  now: Instant,
): string | undefined {
  if (primary !== undefined && primary !== target)
    return `koi cannot point PgBouncer at ${primary}: see koi-runner's log for the reason`;
  if (target === '') {
    const remedy =
      'that service must be in the same group, and the "service" setting must match its name';
    return `no master has promoted a service named ${service} yet: ${remedy}`;
  }
  const { why, since = now } = reach?.failure ?? {};
  if (now - since < UNREACHABLE_MAX) return undefined;
  return `cannot reach the primary at ${target}: ${why}. Check the firewall, and "port=" in [databases]`;
}
