// M4: measures how much time was left when all services were down after a lost lease.
import { type Duration, describeDuration, type Instant, NEVER } from '@koi/lib/base/time';
import { type FailureReport, LOST_LEASE_ACTION } from '@koi/lib/protocol/report';
import type { OwnLease } from '../lease/own-lease.ts';
import type { Supervision } from '../service/supervision.ts';

/** The entry for a lost lease in the runner's list of failures. */
export type MarginReport = Required<Omit<FailureReport, 'at' | 'output'>>;

export class Margins {
  /** When the services were down, if that was before the end of their last script here. Otherwise never. */
  #downAt: Instant = NEVER;
  /** The last epoch whose lease ended with services promoted. */
  #lostEpoch = 0;
  #reportedEpoch = 0;
  /** The last epoch whose lease still ran by this host's clock when another host was master. */
  #overtakenEpoch = 0;
  /** The services that were still promoted at the end of demoteGrace. */
  #late: readonly string[] | undefined;

  /** Records that another host was master while the lease of this epoch still seemed to run. */
  overtaken(epoch: number): void {
    this.#overtakenEpoch = epoch;
  }

  /** Records that the deadman had finished, or that a kill had left nothing of the last services. */
  wereDown(at: Instant): void {
    this.#downAt = Math.min(this.#downAt, at);
  }

  /** Called in each step while a lease is over and not released. Returns a report once, when everything is down. */
  measure(
    { demoteAt, record: { epoch, demoteGrace } }: OwnLease,
    services: Pick<Supervision, 'services' | 'promoted' | 'unseen' | 'suspended'>,
    now: Instant,
  ): MarginReport | undefined {
    if (services.promoted) {
      if (this.#lostEpoch !== epoch) this.#late = undefined;
      this.#lostEpoch = epoch;
      if (now >= demoteAt + demoteGrace)
        this.#late ??= services.services.filter((one) => one.mayBeActive).map(({ name }) => name);
      return undefined;
    }
    const down = Math.min(now, this.#downAt) - demoteAt;
    this.#downAt = NEVER;
    if (this.#lostEpoch !== epoch || this.#reportedEpoch === epoch) return undefined;
    this.#reportedEpoch = epoch;
    const left = services.services.filter(({ leftover }) => leftover).map(({ name }) => name);
    const timed =
      epoch === this.#overtakenEpoch ? withoutMargin(down) : withMargin(down, demoteGrace);
    const { margin, late, clause } = left.length > 0 ? withLeftovers(left) : timed;
    const frozen = services.suspended.map((name) => `; ${name} was only suspended`).join('');
    const names = left.length > 0 ? [] : (this.#late ?? []);
    const isPartlyLate = late && names.length > 0 && names.length < services.services.length;
    const culprits = isPartlyLate ? `; late: ${names.join(', ')}` : '';
    const summary = `${clause}${culprits}${frozen}${describeUnseen(services.unseen)}`;
    return {
      service: '',
      action: LOST_LEASE_ACTION,
      text: `epoch ${epoch}: ${summary}`,
      lostLease: { epoch, margin, late, summary },
    };
  }
}

/** Returns by how much a takedown that took `down` has met or missed `demoteGrace`, with a clause for the log. */
function withMargin(down: Duration, demoteGrace: Duration) {
  const late = down > demoteGrace;
  const margin = Math.abs(demoteGrace - down);
  const took = `down ${describeDuration(down)} after the lease ended`;
  const side = late ? 'after somebody else could be' : 'before anybody else could be';
  const clause = `${took}, ${describeDuration(margin)} ${side} promoted`;
  return { margin: Math.round(margin), late, clause };
}

/** Describes a takedown as late by an unknown time, because this host's clock has stood still. */
function withoutMargin(down: Duration) {
  const took = `down ${describeDuration(down)} after it learned of its successor`;
  const clause = `${took}, which may have been promoted long before`;
  return { margin: undefined, late: true, clause };
}

/** L2: describes a takedown that has not succeeded. */
function withLeftovers(names: readonly string[]) {
  const clause = `${names.join(', ')} could not be stopped, and may still be active`;
  return { margin: undefined, late: true, clause };
}

/**
 * Names the services that may not be down. A kill ends processes only, and a missing script counts as a success, so an
 * address or a systemd unit may still be active.
 */
function describeUnseen(names: readonly string[]): string {
  if (names.length === 0) return '';
  const [are, they] = names.length === 1 ? ['is', 'it has'] : ['are', 'they have'];
  return `; it is not known whether ${names.join(', ')} ${are} down: ${they} no stop script`;
}
