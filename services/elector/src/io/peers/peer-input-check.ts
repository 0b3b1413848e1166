// Decides which numbers of other daemons an elector accepts. A certificate proves who a daemon is, not that it tells
// the truth: a stolen one must not push the cluster's counts to their limit, or make the leader resign all the time.
import type { Clock, Duration, Instant } from '@koi/lib/base/time';
import type { Report } from '@koi/lib/protocol/report';
import { koiError } from '@koi/lib/rpc/errors';
import type { Elector } from '../../core/elector.ts';
import type { Input } from '../../core/facts/input.ts';

/** How far a received count may be ahead of the known ones: more than any cluster counts in its life. */
export const AHEAD_MAX = 100_000_000;

/** The highest count that an elector without a charter accepts: it may join a cluster that was pushed far. */
export const COUNT_MAX = 2 ** 48;

/**
 * How often an unknown term (P7) or an unknown change of maintenance (M8) is accepted from a runner that is not master.
 * An honest runner reports one only if electors have forgotten it, and the first such report is accepted at once.
 */
export const FORGOTTEN_EVERY: Duration = 60_000;

/** The counts that all members share. In a charter every number is one, except moments. */
const COUNTS = ['term', 'highestTerm', 'epoch', 'released', 'maintenanceChange'];

type Claim = Pick<Report, 'highestTerm' | 'maintenanceChange'>;

export class PeerInputCheck {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #known: () => Elector['known'];
  /** By runner: the last claim that was accepted although it was not known here. */
  readonly #accepted = new Map<string, Claim & { readonly at: Instant }>();

  constructor(clock: Pick<Clock, 'now'>, known: () => Elector['known']) {
    this.#clock = clock;
    this.#known = known;
  }

  /** Returns the plausible part of an input. Throws if no honest daemon could send it. */
  check(input: Input): Input {
    if (input.kind !== 'report' && input.kind !== 'message') return input;
    const { term, epoch, maintenanceChange } = this.#known();
    const most = term === 0 ? COUNT_MAX : Math.max(term, epoch, maintenanceChange) + AHEAD_MAX;
    refuseAbove(most, input, input.kind);
    if (input.kind === 'message') return input;
    return { ...input, report: { ...input.report, ...this.#claimOf(input.runner, input.report) } };
  }

  /**
   * Returns the term and maintenance count to accept from a report. They are capped if the runner raises them too
   * often.
   */
  #claimOf(runner: string, { highestTerm, maintenanceChange }: Report): Claim {
    const told = { highestTerm, maintenanceChange };
    const known = this.#known();
    const before = this.#accepted.get(runner);
    // A claim that was accepted may be repeated, because the leader may not have been able to act on it at first.
    const term = Math.max(known.term, before?.highestTerm ?? 0);
    const change = Math.max(known.maintenanceChange, before?.maintenanceChange ?? 0);
    // The master's claim is always accepted, because it obeys no leader of a lower term than it reports.
    const isKnown = highestTerm <= term && maintenanceChange <= change;
    if (isKnown || known.masters.includes(runner)) return told;
    const now = this.#clock.now();
    if (before === undefined || now >= before.at + FORGOTTEN_EVERY) {
      this.#accepted.set(runner, { ...told, at: now });
      return told;
    }
    return {
      highestTerm: Math.min(highestTerm, term),
      maintenanceChange: Math.min(maintenanceChange, change),
    };
  }
}

/** Throws if a count in this part of a message is too high. `name`: what the part is called. */
function refuseAbove(most: number, part: object, name: string, isCharter = false): void {
  for (const key in part) {
    const value: unknown = Reflect.get(part, key);
    // No count continues from these, and a margin or an outage may be days long.
    if (key === 'lostLease' || key === 'reports') continue;
    if (typeof value === 'object' && value !== null) {
      refuseAbove(most, value, key, isCharter || key === 'charter');
    }
    // Texts can look like numbers: a session such as 3000128e82136863 would be infinite.
    if (typeof value !== 'number' || value <= most) continue;
    if (isCharter ? key === 'at' : !COUNTS.includes(key)) continue;
    const field = `${name}.${key.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)}`;
    const known = Math.max(0, most - AHEAD_MAX);
    const text = `${field} is ${value}, but the highest that this elector knows is ${known}`;
    throw koiError(
      'REQUEST_INVALID',
      `${text}: a correctly working daemon cannot be that far ahead`,
    );
  }
}
