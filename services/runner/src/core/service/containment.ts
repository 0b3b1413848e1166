// Keeps the failure of a service from failing its host, and restarts the service in place: on probation, by its own
// failure policy (F1, F2), or next to a suspended primary (F6). Only the host's failure is withheld. A service counts
// as promoted until its scripts or a kill prove the opposite, as after any failure (F3).
import {
  type Duration,
  describeDuration,
  earliest,
  type Instant,
  LONG_AGO,
  NEVER,
} from '@koi/lib/base/time';
import type { RestartOrder } from '@koi/lib/protocol/report';
import type { Say } from '../facts/effect.ts';
import type { RunnerOptions } from '../facts/options.ts';
import type { ServiceFailure } from './failure-recovery.ts';
import type { Probation } from './probation.ts';
import { withLastLine } from './script-outcome.ts';
import type { Service } from './service.ts';
import type { ServiceList } from './service-list.ts';
import { maySuspend } from './suspension.ts';

/**
 * The effect of a service's failure on its host. `repeated`: like `contained`, but administrators know this failure
 * already.
 */
export type Consequence = 'host-fails' | 'contained' | 'repeated';

export class Containment {
  readonly #list: ServiceList;
  readonly #options: Pick<RunnerOptions, 'recovery'>;
  readonly #say: Say;

  constructor(list: ServiceList, options: Pick<RunnerOptions, 'recovery'>, say: Say) {
    this.#list = list;
    this.#options = options;
    this.#say = say;
    // The record of the previous process lacks the time of the next attempt.
    for (const { state, failure, failsHost, restarts, heldDemotion } of list.all) {
      // One that may have been started by hand goes the same way without a failure.
      const isDown = failure !== '' || state === 'failing' || state === 'failed';
      if (isDown && !failsHost && heldDemotion === undefined) restarts.dueAt = LONG_AGO;
    }
  }

  get deadline(): Instant {
    let next = NEVER;
    for (const service of this.#list.all) {
      const { statusDueAt, dueAt, waits } = service.restarts;
      if (statusDueAt !== NEVER) next = earliest(next, statusDueAt);
      if (waits && isTakenDown(service)) next = earliest(next, dueAt);
    }
    return next;
  }

  /**
   * Decides whether a service's failure fails its host, and otherwise schedules a restart. `isLeaseLost`: the services
   * go down because the lease has ended.
   */
  contain(failure: ServiceFailure, isLeaseLost: boolean, now: Instant): Consequence {
    const service = this.#list.find(failure.service);
    if (service === undefined) return 'host-fails';
    if (service.probation?.hasStoodBy && !service.promoted && failure.action !== 'promote')
      service.probation = undefined;
    // F1: a restart that hangs until its timeout does not count as time without failures.
    if (service.restarts.stage === 'failed') service.restarts.failedAt = now;
    const isOnRequest = service.restarts.stage === 'stopping' && service.wanted === 'promoted';
    service.restarts.stage = 'none';
    const text = withLastLine(failure.text, failure.output);
    if (service.probation) return this.#retryLater(service, service.probation, text, now);
    if (isOnRequest && failure.action === 'demote' && service.complaint === '') {
      // L3: an administrator's restart is planned work, so a busy mount does not get its host reset.
      service.restarts.fail(text, true, this.#options.recovery.reset, now);
      this.restartAtOnce(service, now);
      return 'contained';
    }
    const isLate = isLeaseLost && (failure.action === 'demote' || service.killing);
    if (!isLate || service.hasData || !this.#list.all.some(maySuspend))
      return this.#applyPolicy(service, text, now);
    // F6: the failure of the host would end the suspension.
    this.#restartAfter(service, 0, now);
    this.#say('warn', `restarting ${service.name}, so that the primary can stay suspended`);
    return 'contained';
  }

  /** Whether the host would continue if this promoted service failed now. */
  wouldContain(
    { probation, isOptional, restarts, policy, complaint }: Service,
    now: Instant,
  ): boolean {
    if (probation !== undefined || isOptional) return true;
    const calm = restarts.stage === 'failed' ? 0 : now - (restarts.failedAt ?? LONG_AGO);
    const used = calm >= this.#options.recovery.reset ? 0 : restarts.count;
    return used < (policy.restarts ?? 0) && complaint === '';
  }

  /** Schedules the next attempt of a service that has failed on probation. */
  #retryLater({ name, restarts }: Service, probation: Probation, text: string, now: Instant) {
    const { attempts, delay } = this.#options.recovery;
    const isRepeated = probation.failure === text;
    probation.fail(text);
    restarts.dueAt = attempts === 0 ? NEVER : now + delay;
    const when =
      attempts === 0 ? 'when its files change, or on request' : `in ${describeDuration(delay)}`;
    this.#say(
      'warn',
      `${name} has never worked here, so the other services keep running: it will be tried again ${when}`,
    );
    return isRepeated ? 'repeated' : 'contained';
  }

  /**
   * Restarts a failed service as far as its `failed.restarts` and `failed.failover` allow. Otherwise its host fails.
   */
  #applyPolicy(service: Service, text: string, now: Instant): Consequence {
    const { name, restarts, policy, wanted } = service;
    const { restarts: allowed = 0 } = policy;
    const isRepeated = restarts.failure === text;
    if (allowed > 0 || service.isOptional)
      restarts.fail(text, wanted === 'promoted', this.#options.recovery.reset, now);
    // A service with a fault in its files would not be promoted again, and so would never fail again.
    if (restarts.count < allowed && service.complaint === '') {
      restarts.count += 1;
      this.#restartAfter(service, 0, now);
      this.#say('warn', `restarting ${name} in place: ${restarts.count} of ${allowed} restarts`);
      return 'contained';
    }
    if (!service.isOptional) {
      restarts.dueAt = NEVER;
      restarts.endFailure();
      return 'host-fails';
    }
    const pause = restarts.nextPause();
    this.#restartAfter(service, pause, now);
    const when = describeDuration(pause);
    this.#say(
      'warn',
      `${name} has "failover: false", so the other services keep running: it will be tried again in ${when}`,
    );
    return isRepeated ? 'repeated' : 'contained';
  }

  /** L3: restarts a service whose planned demotion has failed, because its host stays master. */
  restartAtOnce(service: Service, now: Instant): void {
    // Its status comes first: a start may fail for the same reason as its stop.
    service.requireProof();
    this.#restartAfter(service, 0, now);
    this.#say('warn', `restarting ${service.name} in place, because this host stays master`);
  }

  #restartAfter({ restarts }: Service, pause: Duration, now: Instant): void {
    restarts.stage = 'failed';
    restarts.dueAt = now + pause;
    restarts.total += 1;
  }

  /** Lets the services start whose pause is over, and notes which ones are back. */
  expire(now: Instant): void {
    for (const service of this.#list.all) {
      if (service.restarts.waits && isTakenDown(service)) this.#retry(service, now);
      if (service.restarts.stage !== 'none' && !service.awaitsCheck) advance(service);
      if (service.restarts.failure !== '') this.#watch(service, now);
    }
  }

  #retry(service: Service, now: Instant): void {
    const { restarts, state, probation } = service;
    if (now >= restarts.dueAt) {
      restarts.dueAt = NEVER;
      // Somebody may have started it in the pause.
      if (state === 'stopped') service.requireProof();
      service.forget();
      if (probation) this.#say('info', `retrying ${service.name}`);
    } else if (state === 'promoted') {
      restarts.dueAt = NEVER;
    } else if (probation === undefined && state === 'failed') {
      // F3: its status runs in the pause. Otherwise nobody would demote it after a start by hand, or a failed stop.
      service.forget();
      // The status waits for its usual time: if it finds the service up, the same failure may follow at once.
      service.status.due = false;
    }
  }

  /** F4: ends the failure of a service that is back, or asks for the status that has to show that. */
  #watch(service: Service, now: Instant): void {
    const { restarts, isServing } = service;
    const needsMaster = restarts.hasFailedAsMaster && service.isOptional;
    const isBack = restarts.stage === 'none' && (needsMaster ? isServing : service.up);
    restarts.noteRunning(isBack, now);
    const isOld = now >= (restarts.failedAt ?? now) + this.#options.recovery.reset;
    if (isBack ? restarts.proofTime === 0 : isOld && service.isPastFailure) restarts.endFailure();
    if (now < restarts.statusDueAt) return;
    restarts.statusDueAt = NEVER;
    service.status.due = true;
  }

  /** Handles a good status: clears the service's failure if it has run steadily for long enough. */
  onGoodStatus({ name, restarts, isReadyForPromotion }: Service, now: Instant): void {
    if (restarts.failure === '' || !isReadyForPromotion || !restarts.isSteady(now)) return;
    this.#say(
      'info',
      `${name} has run for ${describeDuration(restarts.proofTime)} without a failure`,
    );
    restarts.endFailure();
  }

  /**
   * F7: starts the restarts that the leader has newly ordered. A service that is down after a failure is only tried
   * again.
   */
  hear(orders: readonly RestartOrder[]): void {
    for (const { service: name, number } of orders) {
      const service = this.#list.find(name);
      if (service === undefined || service.restarts.order === number) continue;
      service.restarts.order = number;
      if (service.hasData || service.failsHost || service.isFailureHeld) continue;
      this.#say('info', `restarting ${name} on request`);
      service.retry();
      service.restarts.stage = service.up ? 'stopping' : 'starting';
    }
  }

  /** Treats all services as repaired and retries them, after `koi-admin recover`. */
  retryAll(): void {
    for (const service of this.#list.all) service.assumeRepaired();
  }
}

/**
 * F3: whether all scripts and kills for a service's failure have ended. The service must not start again next to old
 * processes.
 */
function isTakenDown({ state, killing }: Service): boolean {
  return state !== 'failing' && !killing;
}

/** Moves a restart to its next stage if the service has reached the state for that. */
function advance({ restarts, state, wanted, isOptional, isUnfit }: Service): void {
  // F2: such a service is never promoted, so its restart ends here.
  const isLeftOut = state === 'started' && isOptional && isUnfit;
  if (restarts.stage === 'stopping') {
    if (state === 'stopped') restarts.stage = 'starting';
  } else if ((state === wanted || isLeftOut) && !restarts.waits) {
    restarts.stage = 'none';
  }
}
