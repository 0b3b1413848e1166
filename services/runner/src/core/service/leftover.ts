// L1: keeps track of a promoted service whose stop has failed. A kill ends its processes, but not a mount or an
// address, so it may still be active until one of its scripts succeeds. `../failed-stops.ts` decides what the host does
// meanwhile.
import { type Duration, LONG_AGO } from '@koi/lib/base/time';
import type { ServiceState } from '@koi/lib/protocol/report';
import type { ScriptEnd } from '../facts/input.ts';
import type { Action } from '../facts/service-definition.ts';
import type { Orders, OtherServices } from './permission.ts';
import type { Outcome, ScriptResult } from './script-outcome.ts';
import type { Service } from './service.ts';
import type { Step, Transition } from './transition.ts';

/** The time limit of the second try, for which a failover or a switchover waits. */
export const SECOND_TRY_MAX: Duration = 10_000;

/** In these states, a demote or stop script is a cleanup: it changes no state, and does not count as a new failure. */
const CLEANUP_STATES: ReadonlySet<ServiceState> = new Set(['failed', 'stopped', 'started']);

function lacks({ definition }: Service, action: Action): boolean {
  return definition.missing?.includes(action) === true;
}

/**
 * Whether only a successful script can prove that a service is down. There are three exceptions. A service without a
 * demote script behaves the same on every host. One whose state is unknown counts as promoted anyway (M6). And if one
 * has never come up, its scripts probably fail because of a typo in its settings, which must not reset a host.
 */
function needsProof(service: Service): boolean {
  const { promoted, inDoubt, isOnlyAssumed } = service;
  return promoted && !inDoubt && !isOnlyAssumed && !lacks(service, 'demote');
}

/** Whether a missing stop script has just counted as a success, although nothing has ended the promotion. */
export function isEmptyStop(service: Service, action: Action): boolean {
  return action === 'stop' && lacks(service, action) && needsProof(service);
}

/**
 * Records the failure of the script that should have taken a promoted service down. `isLate`: the script only timed
 * out, so an earlier error is more informative, and is kept.
 */
export function markLeftover(service: Service, failure: string, isLate = false): void {
  const { leftover } = service;
  if (!needsProof(service)) return;
  service.leftover = leftover
    ? {
        stage: leftover.stage === 'new' ? 'held' : leftover.stage,
        failure: isLate ? leftover.failure : failure,
      }
    : { stage: 'new', failure };
}

/**
 * Schedules a second stop after the kill, because the service's own processes may have made the first one fail. The
 * service counts as promoted until then. Returns false if it has already had its second try.
 */
export function beginSecondTry(service: Service): boolean {
  const { leftover, promoted, remaining } = service;
  if (leftover?.stage !== 'new' || !promoted) return false;
  service.state = 'failing';
  service.remaining = lacks(service, 'stop') ? [...remaining, 'demote'] : ['stop', ...remaining];
  // A removed service has no failure to recover from. If it has been put back meanwhile, it starts again at once.
  if (service.failure === '' && !service.restarts.waits) service.restarts.dueAt = LONG_AGO;
  return true;
}

/** Whether the running script of a service is that second try. */
export function isSecondTry({ running, leftover }: Service): boolean {
  return isTakedown(running?.action) && leftover?.stage === 'new';
}

/** Whether a script's result proves that nothing is left over: the service is down, or was promoted again. */
export function endsLeftover(service: Service, action: Action, outcome: Outcome): boolean {
  if (outcome !== 'succeeded') return false;
  return action === 'promote' || (isTakedown(action) && !lacks(service, action));
}

const FOUND_AGAIN: Transition = {
  next: 'started',
  promotable: true,
  begun: true,
  reason: 'its status may only reflect what its stop script left behind',
};

/**
 * Returns the transition for a status that finds a service promoted after its stop has failed, or otherwise undefined.
 * That result is expected: a master promotes the service again (L3), and a standby continues its cleanups (L2).
 */
export function transitionOfLeftover(service: Service, outcome: Outcome): Transition | undefined {
  const { leftover, wanted, promoted } = service;
  const isKnown = leftover !== undefined && wanted !== 'stopped' && !promoted;
  return isKnown && outcome === 'found-promoted' ? FOUND_AGAIN : undefined;
}

/**
 * Returns the text for the check `is-down`. A removed service gets its own remedy, since its scripts cannot be
 * repaired.
 */
export function describeFailedStop(failure: string, isRemoved: boolean): string {
  const remedy = 'The service has been removed: if nothing is left of it, run `koi-admin recover`';
  return isRemoved ? `${failure.replace(/\.$/, '')}. ${remedy}` : failure;
}

function isTakedown(action: Action | undefined): boolean {
  return action === 'demote' || action === 'stop';
}

/** Whether the running script of a service is a cleanup. */
export function isCleaningUp({ running, state }: Service): boolean {
  return isTakedown(running?.action) && CLEANUP_STATES.has(state);
}

/**
 * Returns the script that tries again to take down what may be left, if one is due. A master needs none: it promotes
 * the service again, unless that was removed.
 */
export function cleanupStep(
  service: Service,
  { order }: OtherServices,
  orders: Orders,
): Step | undefined {
  const { leftover, promoted, killing, state, removed, isCleanupDue } = service;
  if (leftover === undefined || !isCleanupDue || promoted || killing) return undefined;
  if (orders.scripts !== 'all' || orders.leaving || !CLEANUP_STATES.has(state)) return undefined;
  // A standby keeps running, and a service that is about to start as one is demoted after that.
  if (!removed && orders.level !== (state === 'started' ? 'started' : 'stopped')) return undefined;
  const action = state === 'started' || lacks(service, 'stop') ? 'demote' : 'stop';
  if (!order.mayAct(action, service)) return undefined;
  return { action, during: state, reason: 'it may still be active' };
}

/** Returns why a running cleanup has to end early, or undefined if it may continue or none runs. */
export function reasonToInterruptCleanup(
  service: Service,
  { scripts }: Orders,
): string | undefined {
  const isInTheWay = scripts === 'all' && service.wanted === 'promoted' && isCleaningUp(service);
  return isInTheWay && !service.running?.cutting ? 'this host is master' : undefined;
}

/** Applies the end of a cleanup. `text` says how it has ended, and `failure` adds the script's last line. */
export function endCleanup(
  service: Service,
  end: ScriptEnd,
  outcome: Outcome,
  { text, failure }: { readonly text: string; readonly failure: string },
): ScriptResult {
  const { leftover, removed, state } = service;
  const result = { text, reason: '', moved: false, failed: false, kill: false };
  service.isCleanupDue = false;
  // Nobody could repair the scripts of a service that has been removed together with them.
  const isBeyondReach = removed && (end.kind === 'gone' || end.kind === 'not-started');
  if (outcome === 'succeeded' || isBeyondReach) {
    service.leftover = undefined;
    service.begun &&= state === 'started';
    const reason = isBeyondReach ? 'its scripts are gone' : 'no part of it is active any more';
    return { ...result, moved: true, reason };
  }
  if (leftover !== undefined && end.kind === 'exited') service.leftover = { ...leftover, failure };
  return result;
}
