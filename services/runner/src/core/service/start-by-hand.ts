// F3: takes care of a service that is down on its master, where an administrator may start it at any moment, as by a
// deployment. Its status may show that too late. So it is demoted with the others, whatever koi has seen last.
import { LONG_AGO } from '@koi/lib/base/time';
import type { ServiceState } from '@koi/lib/protocol/report';
import type { Service } from './service.ts';

/** The states after a stop and before the next promotion. */
const BETWEEN_PROMOTIONS: ReadonlySet<ServiceState> = new Set([
  'failed',
  'stopped',
  'starting',
  'started',
]);

/** Brings `mayRunByHand` up to date after `wanted` was set, and takes the service down if its host leaves the role. */
export function watchStartByHand(service: Service): void {
  if (service.wanted === 'promoted') service.mayRunByHand = isDownOnMaster(service);
  else assumeStartByHand(service);
  // koi-deadman watches such a service, and needs to know that too.
  if (service.mayRunByHand) service.isOnlyAssumed = hasNeverComeUp(service);
}

function hasNeverComeUp({ epoch, leftover }: Service): boolean {
  return epoch === 0 && leftover === undefined;
}

function isDownOnMaster(service: Service): boolean {
  const { promoted, hasData, state, restarts, probation, isFailureHeld } = service;
  if (promoted || hasData || !BETWEEN_PROMOTIONS.has(state)) return false;
  // A new koi-runner and a restart on request change the stage, but end no start by hand.
  if (service.mayRunByHand) return true;
  // The stage also ends if the host leaves its role. A service without failover may still be down after that, while
  // any other one has come back as a standby.
  const hasFailed = restarts.stage === 'failed' || (service.isOptional && restarts.failure !== '');
  return hasFailed || Boolean(probation?.failure) || isFailureHeld;
}

/**
 * Lets a service that may have been started by hand count as promoted, until its demote or stop has succeeded. It goes
 * the way of a failing service, on which no script can cause a new failure.
 */
export function assumeStartByHand(service: Service): void {
  if (!service.mayRunByHand) return;
  service.mayRunByHand = false;
  if (service.promoted) return;
  const owesFailed = service.state === 'failing' && service.remaining.includes('failed');
  service.remaining = owesFailed ? ['demote', 'stop', 'failed'] : ['demote', 'stop'];
  service.state = 'failing';
  service.promoted = true;
  service.isOnlyAssumed = hasNeverComeUp(service);
  service.promotable = false;
  service.begun = true;
  service.ceiling = 'stopped';
  // It starts again after its pause, or at once if that was over.
  if (service.failure === '' && !service.restarts.waits) service.restarts.dueAt = LONG_AGO;
}
