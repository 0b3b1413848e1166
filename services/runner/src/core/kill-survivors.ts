// F8: ends the lease of a master whose database has failed, if processes survive their kill. They are waiting in the
// kernel, usually for the disk that has failed, so this host would never finish its demotion.
import { type Duration, describeDuration, type Instant, NEVER } from '@koi/lib/base/time';
import type { Say } from './facts/effect.ts';
import type { OwnLease } from './lease/own-lease.ts';
import type { LostLeaseSteps } from './lost-lease/lost-lease-steps.ts';
import type { Supervision } from './service/supervision.ts';

export const SURVIVORS_TIME: Duration = 5_000;

interface KillSurvivorsDependencies {
  readonly ownLease: OwnLease;
  readonly supervision: Supervision;
  readonly lostLease: LostLeaseSteps;
  readonly say: Say;
}

export class KillSurvivors {
  /** When this host stops waiting for the killed processes to end. */
  deadline: Instant = NEVER;
  readonly #parts: KillSurvivorsDependencies;

  constructor(parts: KillSurvivorsDependencies) {
    this.#parts = parts;
  }

  review(now: Instant): void {
    const { ownLease, supervision, lostLease, say } = this.#parts;
    const survivors = supervision.services.filter(({ promoted, killing }) => promoted && killing);
    const isHeldUp = survivors.length > 0 && supervision.failedDatabase.awaitsFailover;
    this.deadline =
      isHeldUp && ownLease.holding(now) ? Math.min(this.deadline, now + SURVIVORS_TIME) : NEVER;
    if (now < this.deadline) return;
    this.deadline = NEVER;
    const names = survivors.map(({ name }) => name).join(', ');
    const cause = `processes of ${names} have survived their kill for ${describeDuration(SURVIVORS_TIME)}`;
    say('error', `this host is giving up its lease so that another one can take over: ${cause}`);
    lostLease.giveUp(now);
  }
}
