// M10: each attempt to promote costs an epoch, and only an attempt shows whether a service still declines. So a host
// that declines again and again is asked less often, until anything suggests that the cause has passed.
import type { Duration, Instant } from '@koi/lib/base/time';
import { type Charter, countOf } from '../facts/charter.ts';
import type { RosterEntry } from './roster.ts';
import type { RuleInput } from './rule-input.ts';

/** From this many declines in a row on, a host rests after each. Most causes pass sooner. */
const DECLINES_BEFORE_REST = 3;

/**
 * The time for which such a host is not elected. It counts from the decline, like the runner's own pause of 2 s, so it
 * delays a takeover by the difference at most.
 */
const DECLINE_REST: Duration = 6_000;

/** A decline after this time starts a new streak. */
const STREAK_GAP: Duration = 60_000;

/** The consecutive declines of one host, with the time and reason of the last. */
interface DeclineStreak {
  readonly count: number;
  readonly at: Instant;
  readonly reason: string;
  /** The result of `circumstancesOf` at the election that the host has declined. */
  readonly circumstances: string;
}

/** Counts each host's declines during one term. The next leader starts from zero, which only makes it ask sooner. */
export class RepeatedDeclines {
  readonly #streaks = new Map<string, DeclineStreak>();
  /** The last election, until its host declines. */
  #asked: { readonly name: string; readonly circumstances: string } | undefined;

  elected(entry: RosterEntry, charter: Charter): void {
    this.#asked = { name: entry.name, circumstances: circumstancesOf(entry, charter) };
  }

  /** Counts a decline if the master's last report has one, at most once for each election. */
  update(holder: RosterEntry | undefined, now: Instant): void {
    const reason = holder?.report?.declined;
    if (reason === undefined || this.#asked === undefined) return;
    const { name, circumstances } = this.#asked;
    this.#asked = undefined;
    for (const [host, { at }] of this.#streaks)
      if (now >= at + STREAK_GAP) this.#streaks.delete(host);
    const count = (this.#streaks.get(name)?.count ?? 0) + 1;
    this.#streaks.set(name, { count, at: now, reason, circumstances });
  }

  /** The hosts that are not asked now, with their reasons to decline. */
  resting({ roster, charter, now }: RuleInput): ReadonlyMap<string, string> {
    const resting = new Map<string, string>();
    for (const [name, row] of this.#streaks) {
      const entry = roster.get(name);
      if (now >= restEndOf(row) || entry === undefined || name === charter.target) continue;
      if (circumstancesOf(entry, charter) === row.circumstances) resting.set(name, row.reason);
    }
    return resting;
  }

  deadlines(): readonly Instant[] {
    return [...this.#streaks.values()].map(restEndOf);
  }
}

function restEndOf({ count, at }: DeclineStreak): Instant {
  return count < DECLINES_BEFORE_REST ? at : at + DECLINE_REST;
}

/**
 * Returns a fingerprint of a host's services and of the administrators' orders to it. An attempt to promote does not
 * change it.
 */
function circumstancesOf({ name, session, report }: RosterEntry, charter: Charter): string {
  const services = report?.services.map((service) => [
    service.name,
    service.promotable,
    service.data,
    service.digests,
    service.pendingRestart,
    // The text of a check may contain a time.
    service.checks?.map((check) => [check.name, check.result]),
  ]);
  const { recovery, reconfigure, maintenanceChange } = charter;
  const orders = [countOf(recovery, name), countOf(reconfigure, name), maintenanceChange];
  return JSON.stringify([session, services, orders]);
}
