// Changes the state of a service that goes down without koi-runner's scripts: by a kill, or by koi-deadman (M4).
import type { KillReach, TakenDown } from '../facts/input.ts';
import { beginSecondTry } from './leftover.ts';
import { isEndedBy } from './only-processes.ts';
import type { Service } from './service.ts';

/** For each outcome, the basic one that changes the service's state in the same way. */
const BASIC_OUTCOME = {
  demoted: 'demoted',
  suspended: 'demoted',
  stopped: 'stopped',
  killed: 'killed',
  'stop-failed': 'killed',
} as const;

/**
 * Updates the state of a service that koi-deadman has demoted, suspended, stopped or killed in place of this process.
 */
export function applyDeadmanOutcome(service: Service, outcome: TakenDown): void {
  const failure = service.leftover?.failure ?? 'its stop script failed when koi-deadman ran it';
  service.leftover = outcome === 'stop-failed' ? { stage: 'held', failure } : undefined;
  applyTakedown(service, BASIC_OUTCOME[outcome]);
  // The scripts of a service that has failed meanwhile end the suspension.
  if (outcome === 'suspended' && service.state === 'started') service.suspend();
}

function applyTakedown(service: Service, outcome: (typeof BASIC_OUTCOME)[TakenDown]): void {
  // The deadman has ended the running script, or has waited for it without reporting the result.
  const stopping = service.running?.action === 'stop' && outcome === 'demoted';
  service.running = undefined;
  service.promoted = false;
  // A promoted service is now as after our own demote script. Otherwise nobody knows what our script had done.
  if (outcome === 'demoted' && service.state === 'promoted') service.status.due = true;
  else service.requireProof();
  // A demoted service still runs. If its stop had failed, it still has to be killed.
  if (outcome !== 'demoted') service.killing = false;
  service.ceiling = 'promoted';
  if (outcome !== 'demoted') service.begun = false;
  if (outcome === 'killed') {
    service.state = 'failed';
    service.promotable = false;
    service.remaining = [];
    service.failure = `${service.name} had to be killed by koi-deadman`;
  } else if (service.state === 'failing') {
    // The service had failed before, and still runs.
    const left = service.remaining.filter((action) =>
      action === 'stop' ? service.begun : action !== 'demote',
    );
    service.remaining = stopping ? ['stop', ...left] : left;
    if (service.remaining.length === 0) service.state = 'failed';
  } else if (service.state !== 'failed') {
    service.state = outcome === 'demoted' ? 'started' : 'stopped';
  }
}

/**
 * M4: marks a service as being killed because it did not go down in time. Returns true if this makes it fail, with
 * `text` as the reason, and false if it had failed before.
 */
export function beginKill(service: Service, text: string): boolean {
  service.killing = true;
  // A killed stop script may not have finished its work, so it runs again. No other script delays it.
  if (isStopAhead(service))
    service.remaining = ['stop', ...service.remaining.filter((action) => action === 'failed')];
  if (service.state === 'failing' || service.state === 'failed') return false;
  service.state = 'failing';
  service.promotable = false;
  // Stop runs before failed, because a kill does not remove an IP address, for example, and that is urgent.
  service.fail(text, ['stop', 'failed']);
  return true;
}

/**
 * Updates the state of a killed service once none of its processes is left. It no longer counts as promoted, unless its
 * stop script still has to succeed or its state is unknown. L1: after a failed stop it may still be active, unless the
 * kill has reached all of it.
 */
export function endKill(service: Service, reach?: KillReach): void {
  if (!service.killing) return;
  service.killing = false;
  // M2: an address or a mount has no process to kill, so the result of its stop script decides.
  // M6: if the record was lost, nobody knows which processes belonged to it.
  if (isStopAhead(service) || (service.inDoubt && !service.removed)) return;
  if (isEndedBy(reach, service)) service.leftover = undefined;
  if (beginSecondTry(service)) return;
  service.promoted = false;
  // A service without a failure was killed because it had left the services directory. It may have returned since.
  if (service.state !== 'failing' || service.failure !== '') return;
  service.state = 'stopped';
  service.begun = service.leftover !== undefined;
  service.ceiling = 'promoted';
}

/** Whether a failing service still has to run its stop script, or is running it. */
function isStopAhead(service: Service): boolean {
  if (service.state !== 'failing') return false;
  return service.remaining.includes('stop') || service.running?.action === 'stop';
}

/** Whether a kill has not finished, or its end was not reported, so that it should be repeated. */
export function isKillUnfinished(service: Service): boolean {
  return (
    service.killing && service.running === undefined && service.state !== 'stopped' && service.down
  );
}
