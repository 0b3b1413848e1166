// READY is a list of checks that have passed lately (A4). Each database has a table of them.
import type { Duration, Instant } from '@koi/lib/base/time';
import type { Prevented } from '@koi/lib/protocol/service-health';
import { type Check, checkOf, type Probe, type Probes } from '../facts/check.ts';
import type { Invocation } from '../facts/invocation.ts';
import { inSyncOf } from '../stored/stored-value.ts';

/** The age after which a probe's success no longer counts. */
const PROBE_AGE_MAX: Duration = 60_000;

/**
 * How long a silent peer is tolerated. A host that restarts is silent for a while, and a dead one leaves the in-sync
 * set within this time.
 */
const SILENCE_MAX: Duration = 10_000;

interface Result {
  /** When the check was tried. The default is now. */
  readonly triedAt?: Instant;
  /** The cause and its remedy. */
  readonly failure: string | undefined;
  readonly untried?: true;
  /** This failure does not concern a takeover, although others of the check do. */
  readonly isWarning?: boolean;
}

/** A check that is computed from the present snapshot. */
interface ByFacts<Facts> {
  /** Whether the check applies. By default it always does. */
  readonly applies?: (facts: Facts) => boolean;
  readonly failure: (facts: Facts) => Result['failure'];
}

/**
 * A check that has the time of a probe, or finds out on the way whether it applies. `result` returns undefined if it
 * does not.
 */
interface ByResult<Facts> {
  readonly result: (facts: Facts) => Result | undefined;
}

export type CheckRule<Facts> = (ByFacts<Facts> | ByResult<Facts>) & {
  readonly name: string;
  /** Its failure does not concern a takeover. */
  readonly isWarning?: true | ((facts: Facts) => boolean);
  readonly prevents?: Prevented;
};

function resultBy<Facts>(rule: CheckRule<Facts>, facts: Facts): Result | undefined {
  if ('result' in rule) return rule.result(facts);
  return rule.applies?.(facts) === false ? undefined : { failure: rule.failure(facts) };
}

/** Evaluates a table of check rules, and returns a result for each rule that applies. */
export function evaluateChecks<Facts>(
  rules: readonly CheckRule<Facts>[],
  facts: NoInfer<Facts>,
  now: Instant,
): readonly Check[] {
  return rules.flatMap((rule) => {
    const result = resultBy(rule, facts);
    if (result === undefined) return [];
    const { failure, triedAt = now, untried } = result;
    const isWarning = result.isWarning || rule.isWarning === true || rule.isWarning?.(facts);
    const check = checkOf(
      rule.name,
      isWarning ? 'warning' : 'failed',
      failure,
      triedAt,
      rule.prevents,
    );
    return { ...check, ...(untried && { untried }) };
  });
}

/**
 * Converts a probe to a check result. It fails with the text from `explain` if the probe has failed, and as untried if
 * there is no probe or its success is more than a minute old.
 */
export function probeResultOf(
  probe: Probe | undefined,
  now: Instant,
  explain: (why: string) => string,
): Result & { readonly triedAt: Instant } {
  if (probe === undefined)
    return { triedAt: now, failure: 'has not been tried yet', untried: true };
  const { triedAt, failure } = probe;
  if (failure !== undefined) return { triedAt, failure: explain(failure.why) };
  if (now - triedAt <= PROBE_AGE_MAX) return { triedAt, failure: undefined };
  return { triedAt, failure: 'has not been tried lately', untried: true };
}

/** Returns the result of the check that this host's server accepts a new connection. */
export function clientResult({ client }: Pick<Probes, 'client'>, now: Instant): Result {
  return probeResultOf(client, now, (why) => `a new connection failed: ${why}`);
}

/** Whether clients use all connections of this host's server. */
export function isFull({ probes }: { readonly probes: Pick<Probes, 'client'> }): boolean {
  return probes.client?.failure?.isFull === true;
}

/**
 * Returns the other hosts that this one may have to follow or fetch commits from: the master, and the present and
 * proposed hosts in sync.
 */
export function peersOf(invocation: Invocation): readonly string[] {
  const { members, next } = inSyncOf(invocation);
  const hosts = new Set([...members, ...next, invocation.master?.name ?? invocation.host]);
  return [...hosts].filter((host) => host !== invocation.host);
}

/**
 * Returns the result of the check that this host can log in to its peers: the most serious failure, or else the oldest
 * success. Peers that have been silent only briefly are ignored, and so is a master without free connections. Undefined
 * if no peer is left to check.
 */
export function loginResult(situation: {
  readonly invocation: Invocation;
  readonly probes: Pick<Probes, 'logins'>;
  readonly now: Instant;
}): Result | undefined {
  const { invocation, probes, now } = situation;
  const results = peersOf(invocation).flatMap((host) => {
    const probe = probes.logins.get(host);
    if (probe?.failure?.kind === 'silent' && now - probe.failure.since < SILENCE_MAX) return [];
    if (probe?.failure?.isFull && host === invocation.master?.name) return [];
    if (probe?.failure?.isWithheld)
      return [
        { ...probeResultOf(probe, now, (why) => `cannot check ${host}: ${why}`), isWarning: true },
      ];
    // No takeover logs in to the primary. A standby that keeps the primary out would keep clients out, too, but if it
    // is only full, its own check judges that.
    const isWarning = invocation.isPromoted
      ? probe?.failure?.isFull === true
      : host === invocation.master?.name;
    return [
      { ...probeResultOf(probe, now, (why) => `cannot log in to ${host}: ${why}`), isWarning },
    ];
  });
  const failed = results.filter(({ failure }) => failure !== undefined);
  const oldest = results.toSorted((one, other) => one.triedAt - other.triedAt)[0];
  return failed.find(({ isWarning }) => !isWarning) ?? failed[0] ?? oldest;
}
