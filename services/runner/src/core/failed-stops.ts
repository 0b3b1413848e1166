// L2, L3: decides what a master does if a service may still be active because its stop has failed. In planned work it
// keeps its lease, so that it can serve again. After a failure it lets the lease end, so that the watchdog or the fence
// hook resets it. Without either, it can only give up the role and say what it has left behind.
import { type Instant, NEVER } from '@koi/lib/base/time';
import { FENCE_TIMEOUT } from '@koi/lib/config/lost-lease-times';
import { describeLeftover } from '@koi/lib/protocol/leftover';
import type { Say } from './facts/effect.ts';
import type { RunnerOptions } from './facts/options.ts';
import type { OwnLease } from './lease/own-lease.ts';
import type { LostLeaseSteps } from './lost-lease/lost-lease-steps.ts';
import type { ServiceFailure } from './service/failure-recovery.ts';
import type { Service } from './service/service.ts';
import type { Supervision } from './service/supervision.ts';
import { hasUserScripts } from './service/user-services.ts';

interface FailedStopsDependencies {
  readonly options: Pick<RunnerOptions, 'name' | 'hasFence'>;
  readonly ownLease: OwnLease;
  readonly supervision: Supervision;
  readonly lostLease: LostLeaseSteps;
  readonly say: Say;
  /** Whether this master must step down regardless: it is shutting down, has declined, or the switchover is forced. */
  readonly mustGo: (now: Instant) => boolean;
}

export class FailedStops {
  /** When this host stops waiting for its reset. */
  deadline: Instant = NEVER;
  readonly #parts: FailedStopsDependencies;
  /** Whether this master demoted all its other services, and then could not step down. */
  #wasStuck = false;

  constructor(parts: FailedStopsDependencies) {
    this.#parts = parts;
  }

  /** The services that keep this host from releasing its epoch, although they are not promoted. */
  get #leftovers(): readonly Service[] {
    return this.#parts.supervision.services.filter((one) => one.mayBeActive && !one.promoted);
  }

  /** Whether a service may still be active, and this host has not decided yet what to do about it. */
  get isUndecided(): boolean {
    return this.#parts.supervision.services.some(({ leftover }) => leftover?.stage === 'held');
  }

  /** Whether all services are down, except those whose stop failed again after they were killed. */
  get #isStuck(): boolean {
    return !this.#parts.supervision.services.some(({ promoted }) => promoted) && this.isUndecided;
  }

  /** L3: whether this master needs a new epoch to serve again, because a database is promoted only once in each. */
  awaitsEpoch(now: Instant): boolean {
    const { ownLease, supervision } = this.#parts;
    if (!ownLease.holding(now) || !this.#isStuck) return false;
    return supervision.services.some((one) => one.hasData && one.epoch === ownLease.record.epoch);
  }

  /**
   * Whether the leader has asked this master to step down, but it could still stay. A failure of `failing` is ignored.
   */
  #isPlanned(now: Instant, failing?: Service): boolean {
    const { ownLease, supervision, mustGo } = this.#parts;
    if (!ownLease.holding(now) || ownLease.mayBeMaster(now) || mustGo(now)) return false;
    return !supervision.services.some(
      (one) => one.definition.disabled || (one.failsHost && one !== failing),
    );
  }

  /**
   * Defers the failure of a planned demotion until the service's stop script has ended, and returns whether it did. It
   * never does for a service that cannot be restarted in place: one of koi's databases, or one with invalid files.
   */
  hold(failure: ServiceFailure, now: Instant): boolean {
    const service = this.#parts.supervision.services.find(({ name }) => name === failure.service);
    if (service === undefined || failure.action !== 'demote' || !service.promoted) return false;
    const isDatabase = service.hasData && !hasUserScripts(service);
    if (isDatabase || service.complaint !== '' || !this.#isPlanned(now, service)) return false;
    service.heldDemotion = failure;
    return true;
  }

  /** Removes and returns the deferred failures that take effect now. A master that stays restarts those services. */
  release(now: Instant): readonly ServiceFailure[] {
    const { ownLease, supervision } = this.#parts;
    return supervision.services.flatMap((service) => {
      const { heldDemotion, state, killing, leftover } = service;
      if (heldDemotion === undefined) return [];
      const stays = ownLease.mayBeMaster(now);
      const isOpen = stays ? this.awaitsEpoch(now) : leftover !== undefined;
      if ((state === 'failing' || killing || isOpen) && (stays || this.#isPlanned(now))) return [];
      service.heldDemotion = undefined;
      if (!stays) return heldDemotion;
      supervision.containment.restartAtOnce(service, now);
      return [];
    });
  }

  /** Takes the next step for the services that may still be active. */
  review(now: Instant): void {
    const { ownLease, options } = this.#parts;
    if (ownLease.mayBeMaster(now) && !this.awaitsEpoch(now)) this.#serveAgain();
    else this.#wasStuck = ownLease.holding(now) && (this.#wasStuck || this.#isStuck);
    const isIdle = ownLease.mayBeMaster(now) || ownLease.record.maintenance.on;
    if (isIdle || !this.isUndecided) this.deadline = NEVER;
    else if (ownLease.holding(now)) this.#stepDown(now);
    else if (options.hasFence && ownLease.unreleased) this.#awaitReset(now);
    else this.#abandon();
  }

  /** Prepares the services of a host that is master, or stays so. */
  #serveAgain(): void {
    for (const service of this.#parts.supervision.services) {
      const { leftover } = service;
      // This host is master again, so it is responsible again for a service that it had abandoned.
      if (leftover?.stage === 'abandoned') service.leftover = { ...leftover, stage: 'held' };
      if (!this.#wasStuck || leftover !== undefined || service.promoted) continue;
      // A demotion may have stopped a server, which has to be found and started first.
      service.requireProof();
      service.awaitsReadiness = service.hasData;
    }
    this.#wasStuck = false;
  }

  /** Decides what a master does that was asked to step down, and still has its lease. */
  #stepDown(now: Instant): void {
    const { supervision, lostLease, options, say } = this.#parts;
    if (!this.#isStuck) return;
    const causes = this.#leftovers.map(({ name, leftover }) => `${name}: ${leftover?.failure}`);
    if (this.#isPlanned(now)) {
      supervision.preparation.giveUp(`${options.name} cannot take down ${causes.join('; ')}`);
    } else if (options.hasFence) {
      say(
        'error',
        `this host is giving up its lease so that it will be reset: ${causes.join('; ')}`,
      );
      lostLease.giveUp(now);
    } else {
      this.#abandon();
    }
  }

  /**
   * Waits for the watchdog or the fence hook to reset this host. If that does not happen in time, abandons the
   * services.
   */
  #awaitReset(now: Instant): void {
    const { fenceAt, demoteGrace } = this.#parts.ownLease.record;
    if (fenceAt !== NEVER) return;
    this.deadline = Math.min(this.deadline, now + demoteGrace + FENCE_TIMEOUT);
    if (now < this.deadline) return;
    this.deadline = NEVER;
    this.#abandon();
  }

  /** L2: lets the host give up its role without these services. */
  #abandon(): void {
    const { options, say } = this.#parts;
    for (const service of this.#leftovers) {
      const { failure = '' } = service.leftover ?? {};
      service.leftover = { failure, stage: 'abandoned' };
      say('error', describeLeftover(service.name, options.name, failure));
    }
  }
}
