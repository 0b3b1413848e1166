// Describes a service in reports to the leader, and the results of its scripts in the log.
import { type Duration, describeDuration, type Instant } from '@koi/lib/base/time';
import type { ReplicationReport } from '@koi/lib/protocol/in-sync-set';
import { DOWN_CHECK } from '@koi/lib/protocol/leftover';
import { PROBATION_CHECK, RUNNING_CHECK, type ServiceReport } from '@koi/lib/protocol/report';
import {
  CHECKS_MAX,
  type Check,
  describeCheck,
  type Readings,
} from '@koi/lib/protocol/service-health';
import type { Say } from '../facts/effect.ts';
import { type CheckChange, worstFirst } from './last-health.ts';
import { describeFailedStop } from './leftover.ts';
import type { ScriptResult } from './script-outcome.ts';
import type { Service } from './service.ts';
import { hasFiles } from './user-services.ts';

/** The reason of a service that is not promoted because enough others are. */
const WAITS =
  'it is waiting to be promoted: this host could not demote any more services within demoteGrace';

const KEYS_IGNORED =
  'failed.restarts and failed.failover do not apply, because it reports data: remove them from its koi-service.yaml';

const CHECKS_IGNORED =
  'status.master and status.standby do not apply, because it reports data: remove them from its koi-service.yaml';

/**
 * Builds a service's entry in the runner's report, for the leader and administrators. `lackOfRoom`: why its host has
 * too many services. `reported`: checks from its status, to which koi-runner adds its own.
 */
export function reportOf(
  service: Service,
  lackOfRoom: string | undefined,
  replication: ReplicationReport | undefined,
  reported: readonly Check[],
): ServiceReport {
  const { definition, isReadyForPromotion, running, data, probation, removed, restarts } = service;
  const pendingRestart = [...service.pendingSettings, service.pendingRestart]
    .filter(Boolean)
    .join(', ');
  const { unlikeHost } = service.comparison;
  const own = ownChecks(service, lackOfRoom);
  const checks =
    own.length === 0 ? reported : [...own, ...reported].sort(worstFirst).slice(0, CHECKS_MAX);
  return {
    name: definition.name,
    priority: definition.priority,
    state: shownState(service),
    promotable: isReadyForPromotion,
    action: running?.action ?? '',
    processId: running?.processId ?? 0,
    failure: service.failure || service.complaint || (service.waitsForRoom ? WAITS : ''),
    ...(data === '' ? {} : { data }),
    ...(replication && { replication }),
    ...(pendingRestart && { pendingRestart }),
    ...(checks.length > 0 && { checks }),
    ...(probation && { onProbation: true }),
    ...(definition.disabled && { disabled: true }),
    ...(removed && { removed }),
    ...(service.isProxy && { proxy: true }),
    ...(service.suspension === 'kept' && { suspended: true }),
    ...(service.isContained && { contained: true }),
    ...(restarts.total > 0 && { restarts: restarts.total }),
    ...(restarts.order > 0 && { restartOrder: restarts.order }),
    ...((restarts.stage === 'stopping' || restarts.stage === 'starting') && { restarting: true }),
    ...(service.lastingObstacle && { noSuspension: service.lastingObstacle }),
    ...(unlikeHost && service.wanted === 'promoted' && { unlikeHost }),
    digests: definition.digests ?? '',
  };
}

/** Returns the readings of a service's status and of koi-runner's own checks, with at most `share` checks and lags. */
export function readingsOf(service: Service, share: number, now: Instant): Readings {
  const { name, definition, health, check, comparison, wanted } = service;
  const readings = check.addTo(health.readings(share, now), share, now);
  if (definition.same === undefined) return { service: name, ...readings };
  const checks = [...readings.checks, ...comparison.readings(wanted !== 'promoted', now)];
  return { service: name, ...readings, checks: checks.slice(0, Math.min(share, CHECKS_MAX)) };
}

/**
 * Returns the state to report. After an interrupted promote, a service only counts as promoted until its demote. It is
 * shown as `demoting`, so that no proxy sends clients there.
 */
function shownState({ state, ceiling, awaitsCheck }: Service): Service['state'] {
  if (awaitsCheck && ceiling === 'promoted') return 'promoting';
  return state === 'promoted' && ceiling !== 'promoted' ? 'demoting' : state;
}

/** The checks that koi-runner itself makes. */
function ownChecks(service: Service, lackOfRoom: string | undefined): readonly Check[] {
  const { probation, complaint, hasData } = service;
  const { remark, onFailure, status, same } = service.definition;
  const checks: Check[] = [];
  const { leftover, wanted, removed } = service;
  if (leftover !== undefined && leftover.stage !== 'new' && wanted !== 'promoted')
    checks.push({
      name: DOWN_CHECK,
      result: 'failed',
      text: describeFailedStop(leftover.failure, removed),
    });
  const cause = probation && !probation.hasStoodBy ? complaint || probation.failure : '';
  if (cause !== '') {
    const text = `it has never worked on this host, so the other services keep running without it: ${cause}`;
    checks.push({ name: PROBATION_CHECK, result: 'failed', text });
  }
  if (service.objection !== '' && service.promoted && probation === undefined) {
    const text = `koi cannot tell whether it is running: ${service.objection}`;
    checks.push({ name: 'supervised', result: 'failed', text, prevents: 'serving' });
  }
  const outage = probation ? undefined : outageOf(service);
  if (outage !== undefined)
    checks.push({ name: RUNNING_CHECK, result: 'failed', text: outage, prevents: 'serving' });
  if (onFailure !== undefined && hasData)
    checks.push({ name: 'failure-keys', result: 'warning', text: KEYS_IGNORED });
  checks.push(...service.check.notPassed(wanted !== 'promoted'));
  if (same !== undefined && !removed)
    checks.push(...service.comparison.notPassed(wanted !== 'promoted'));
  if ((status?.master ?? status?.standby) !== undefined && hasData)
    checks.push({ name: 'status-keys', result: 'warning', text: CHECKS_IGNORED });
  if (lackOfRoom !== undefined)
    checks.push({ name: 'demotes-in-time', result: 'failed', text: lackOfRoom });
  if (remark !== undefined) checks.push({ name: 'service-files', result: 'warning', text: remark });
  return checks;
}

/**
 * F4: returns why a service does not serve, or may not, although its host has not failed. Undefined if there is no such
 * problem.
 */
function outageOf(service: Service): string | undefined {
  const { failure, proofTime } = service.restarts;
  if (service.heldDecline !== undefined)
    return `it has declined to be promoted: ${service.heldDecline.reason}`;
  if (service.isFailureHeld)
    return `${service.failure}. Another host will take over as soon as it has all the data`;
  if (failure !== '' && service.isPastFailure)
    return `it failed while this host was master: ${failure}. Repair it, then run \`koi-admin recover\``;
  if (failure !== '')
    return `it ${proofTime > 0 ? 'keeps failing' : 'has failed'}, and koi is restarting it: ${failure}`;
  if (!service.isOptional || service.state === 'promoted') return undefined;
  return service.isUnfit
    ? 'its status says that it cannot be promoted'
    : service.complaint || undefined;
}

/** Logs the result of a script, if it has failed or has changed the state of its service. */
export function logScriptResult(
  say: Say,
  service: Service,
  result: ScriptResult,
  took: string,
): void {
  const { name } = service;
  const state = service.suspension === 'kept' ? 'suspended' : service.state;
  if (result.doubtful === true) {
    say('warn', `${name}: ${result.text} after ${took}: ${result.reason}`);
  } else if (result.failed) {
    say('error', `${name} has failed: ${result.text} after ${took}; ${result.reason}`);
  } else if (result.moved) {
    say('info', `${name} is ${state} after ${took}: ${result.reason} (${result.text})`);
  }
}

/** Logs that a health check of a service has a new result, or is no longer reported. */
export function logCheckChange(say: Say, { name }: Service, change: CheckChange): void {
  if (!('result' in change)) say('info', `${name}: check ${change.name} is no longer reported`);
  else
    say(
      change.result === 'passed' || change.untried ? 'info' : 'warn',
      `${name}: ${describeCheck(change)}`,
    );
}

/** M4: logs a warning if a demote script took longer than `grace`, since it would be killed after a lost lease. */
export function warnOfSlowDemote(
  say: Say,
  service: Service,
  took: Duration,
  grace: Duration,
): void {
  if (took <= grace || hasFiles(service)) return;
  const text = `its demote took ${describeDuration(took)}, but demoteGrace is ${describeDuration(grace)}`;
  say('warn', `${service.name}: ${text}: after a lost lease, it would be killed`);
}
