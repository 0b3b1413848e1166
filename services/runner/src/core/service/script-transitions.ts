// Changes the state of a service when one of its scripts begins or ends, by the tables in transition.ts and
// unproven-state.ts.
import type { Instant } from '@koi/lib/base/time';
import type { ScriptEnd, ScriptReport } from '../facts/input.ts';
import type { Action } from '../facts/service-definition.ts';
import {
  endCleanup,
  endsLeftover,
  isCleaningUp,
  isEmptyStop,
  markLeftover,
  transitionOfLeftover,
} from './leftover.ts';
import {
  describeEnd,
  type Outcome,
  outcomeOf,
  type ScriptResult,
  withLastLine,
} from './script-outcome.ts';
import type { Service } from './service.ts';
import { RUNS, type Step, TRANSITIONS } from './transition.ts';
import { PROVES_NOTHING, transitionInDoubt } from './unproven-state.ts';

/**
 * Updates the state of a service for the start of a step's script, which gets the number `run`. Starts no process. With
 * `promote`, the service counts as promoted in `epoch` from now on.
 */
export function beginScript(
  service: Service,
  step: Step,
  run: number,
  epoch: number,
  now: Instant,
): void {
  const { action } = step;
  service.dropOldSettings();
  service.running = { run, action, since: now, processId: 0, cutting: false };
  service.state = step.during;
  if (action === 'status') service.status.due = false;
  if (action === 'before-demote') service.isPrepared = true;
  if (action === 'start') {
    service.status.reset();
    service.knownNews = undefined;
    service.begun = true;
    service.promotable = false;
  }
  if (action === 'promote') {
    service.promoted = true;
    service.isOnlyAssumed = false;
    service.awaitsReadiness = false;
    service.suspension = undefined;
    service.epoch = epoch;
    // The service follows no master now, so it must be notified of the next one, even if it has followed that one
    // before.
    service.knownMaster = undefined;
    service.check.stage = 'starting';
    service.check.promotingSince = now;
  }
  if (service.state === 'failing') service.remaining = service.remaining.slice(1);
}

/**
 * Updates the state of a service after its running script has ended. Returns whether it has changed state, has failed
 * or must be killed, with texts for the log. In maintenance, start, promote and status cannot fail (M8). `mayDecline`:
 * a promote script that declines gives the role to another host. Otherwise the service fails.
 */
export function endScript(
  service: Service,
  end: ScriptEnd,
  maintenance: boolean,
  reported: ScriptReport = {},
  mayDecline = true,
): ScriptResult {
  const action = service.running?.action ?? 'status';
  const { state: before, promotable: wasPromotable, proven: wasProven } = service;
  let outcome = outcomeOf(action, end, reported);
  const isCleanup = isCleaningUp(service);
  service.running = undefined;
  const isRefusal = outcome === 'declined' && !mayDecline;
  const isEmpty = isEmptyStop(service, action);
  let text = isRefusal ? `promote has declined: ${reported.declined}` : describeEnd(action, end);
  if (isEmpty) text = 'it has no stop script';
  if (isRefusal || isEmpty) outcome = 'failed';
  const failure = withLastLine(text, reported.output);
  if (isCleanup) return endCleanup(service, end, outcome, { text, failure });
  if (endsLeftover(service, action, outcome)) service.leftover = undefined;
  if (outcome === 'declined' && service.probation) service.probation.declines += 1;
  const telling = !PROVES_NOTHING.has(action) && outcome !== 'cut-short' && outcome !== 'unknown';
  service.proven ||= !maintenance && telling;
  if (maintenance && outcome === 'failed') {
    if (action === 'status') outcome = 'cut-short';
    if (action === 'start' || action === 'promote') outcome = 'succeeded';
  }
  const nothing = { text, reason: '', moved: false, failed: false, kill: false };
  const wasEnding = service.suspension === 'ending';
  if (wasEnding && outcome === 'unknown') {
    service.state = 'started';
    return nothing;
  }
  service.suspension = undefined;
  const removal = endOfRemoved(service, action, outcome, text);
  if (removal !== undefined) {
    if (end.kind !== 'gone' && end.kind !== 'not-started')
      markLeftover(service, failure, end.kind === 'timed-out');
    else service.leftover = undefined;
    return removal;
  }
  if (action === 'before-demote') return nothing;
  if (action === 'before-switchover' || action === 'master-promoted') {
    if (end.kind === 'cut-short') service.knownNews = undefined;
    const isGood = end.kind === 'cut-short' || (end.kind === 'exited' && end.code === 0);
    return isGood ? nothing : { ...nothing, reason: 'its clients may get errors', doubtful: true };
  }
  if (action === 'master-changed' && outcome !== 'failed') return nothing;
  service.data = reported.data ?? service.data;
  service.hasData ||= service.data !== '' || reported.replication !== undefined;
  if (action === 'status' && telling) service.isUnfit = outcome === 'found-live';
  if (action === 'status') service.pendingRestart = reported.pendingRestart ?? '';
  const asked = action === 'status' || action === 'master-changed';
  const isBad = asked && outcome === 'failed' && RUNS.has(before);
  if (isBad && !service.status.bad(service.definition.status)) {
    // If it was not seen running since maintenance, it could not be promoted again after a demotion.
    if (before === 'started' || !wasProven) service.promotable = false;
    // A result that does not count yet proves nothing either, so services that need this one do not start.
    service.proven = wasProven;
    return { ...nothing, reason: 'checking again before this counts as a failure', doubtful: true };
  }
  // F3: this was the demotion of a service that may have been started by hand.
  if (before === 'failing' && action === 'demote' && outcome === 'succeeded' && !service.killing)
    service.promoted = false;
  const isLast = action === 'stop' && (service.remaining[0] !== 'stop' || outcome === 'succeeded');
  if (before === 'failing' && service.remaining.length > 0 && !isLast) return nothing;
  const row =
    transitionInDoubt(service.doubt, before, outcome) ??
    transitionOfLeftover(service, outcome) ??
    TRANSITIONS[before][outcome];
  if (row === undefined) return nothing;
  // If stop ran first, the failed script still has to run.
  service.state = service.remaining.length > 0 && before === 'failing' ? before : row.next;
  service.promoted = row.promoted ?? service.promoted;
  service.promotable = row.promotable ?? service.promotable;
  if (action === 'status' && service.promotable) {
    const isProved = service.status.good(service.definition.status);
    // After a restart of koi-runner, the service keeps the good results from before.
    service.promotable = isProved || wasPromotable || before === 'promoted';
  }
  service.begun = row.begun ?? service.begun;
  service.ceiling = row.ceiling ?? service.ceiling;
  service.status.due = row.statusDue ?? service.status.due;
  const settled = row.promoted !== undefined || before === 'starting';
  const doubt = row.doubt ?? (settled ? 'none' : service.doubt);
  service.doubt = doubt === 'none' ? undefined : doubt;
  if (outcome === 'found-promoted') service.epoch = before === 'promoted' ? service.epoch : 0;
  if (outcome === 'found-promoted') service.isOnlyAssumed = false;
  if (outcome === 'found-promoted' && before !== 'promoted') service.check.onStartByHand();
  const failed = row.next === 'failing';
  if (failed) service.fail(failure, row.remaining ?? []);
  const isSuspended = reported.isSuspended && before === 'demoting' && outcome === 'succeeded';
  if (isSuspended && !wasEnding) service.suspend();
  const { reason, kill = false } = row;
  service.killing ||= kill;
  if (kill) markLeftover(service, failure, end.kind === 'timed-out');
  return { text, reason, moved: service.state !== before, failed, kill };
}

// Marks a removed service for a kill if its script has failed; returns undefined in other cases. Often its scripts are
// gone too, and a runner must not count as failed because of a service that it no longer has.
function endOfRemoved(
  service: Service,
  action: Action,
  outcome: Outcome,
  text: string,
): ScriptResult | undefined {
  if (!service.removed || outcome !== 'failed' || service.failure !== '') return undefined;
  if (action === 'status' && service.state === 'stopped') return undefined;
  service.state = 'failing';
  service.remaining = [];
  service.killing = true;
  const reason = 'it was removed from the services directory: killing its remaining processes';
  return { text, reason, moved: true, failed: false, kill: true };
}
