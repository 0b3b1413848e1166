// The exceptions from the order of priorities: a restart in place (F1, F5 to F7), a failed service without failover
// (F2), a freeze (F6), and the haste after a lost lease or a database's failure (M4, F8).
import type { Action } from '@koi/lib/base/service-action';
import { RUNNING_CHECK, type ServiceReport } from '@koi/lib/protocol/report';
import type { ServiceDefinition } from '../../../services/runner/src/core/facts/service-definition.ts';
import type { SimRunner } from '../hosts/sim-runner.ts';

export class OrderExcuses {
  /** The services that have begun a restart in place since their host last demoted them with the others. */
  readonly #restarted = new Set<string>();
  /** The services that have begun to start below running ones. If that start is cut short, they are stopped alone. */
  readonly #startingAlone = new Set<string>();

  scriptBegins(runner: SimRunner, service: string, action: Action): void {
    if (action === 'status') return;
    const key = `${runner.name}/${service}`;
    const report = reportOf(runner, service);
    const hasFailed = report?.contained && (report.state === 'failing' || keepsFailing(report));
    if (startsAlone(runner, service, action)) this.#startingAlone.add(key);
    if (hasFailed || report?.restarting) this.#restarted.add(key);
    else if (action === 'demote' && !keepsRole(runner, action)) this.#restarted.delete(key);
  }

  scriptEnded(runner: SimRunner, service: string, action: Action, succeeded: boolean): void {
    if (action === 'stop' || (action === 'start' && succeeded))
      this.#startingAlone.delete(`${runner.name}/${service}`);
  }

  /** Whether a service may go down while those above it stay up. A host that leaves its role keeps the order. */
  mayFallAlone(runner: SimRunner, service: string, action: 'demote' | 'stop'): boolean {
    if (runner.scripts.isFreezing(service) || isInHaste(runner, service, action)) return true;
    // M16: a service that another group gets leaves alone. So does one that fails on probation (F2).
    const { removed, onProbation, state } = reportOf(runner, service) ?? {};
    if (removed) return true;
    if (onProbation && state === 'failing' && keepsRole(runner, action)) return true;
    const key = `${runner.name}/${service}`;
    const isExcused =
      this.#restarted.has(key) || (action === 'stop' && this.#startingAlone.has(key));
    return isExcused && keepsRole(runner, action);
  }
}

/** Whether a service that was found stopped starts again below others. */
function startsAlone({ services, scripts }: SimRunner, service: string, action: Action): boolean {
  const own = services.find(({ name }) => name === service)?.priority;
  if (action !== 'start' || own === undefined) return false;
  return services.some(({ name, priority = own }) => priority > own && scripts.standing(name).up);
}

/** F2, F9: whether the services above this one need not wait for it. An edited one may just have had the key. */
export function isLeftBehind(runner: SimRunner, lower: ServiceDefinition): boolean {
  // M16: a service that waits for another group is not among this group's services yet.
  const report = reportOf(runner, lower.name);
  if (runner.core?.ownLease.bulletin?.homes && (!report || report.removed)) return true;
  const { contained, data, onProbation } = report ?? {};
  // Established services do not wait for a new one.
  if (onProbation) return true;
  if (contained && data !== undefined) return true;
  if (lower.onFailure?.failover !== false && lower.fingerprint === '') return false;
  return keepsFailing(report);
}

/** M4, F6, F8: whether this script has to end a promotion so urgently that it does not wait for slow services. */
function isInHaste(runner: SimRunner, service: string, action: 'demote' | 'stop'): boolean {
  const { core, services } = runner;
  if (core === undefined || !core.promoted) return false;
  const { inSuspension } = services.find(({ name }) => name === service) ?? {};
  const isLeaseLost = core.leaseLeft === undefined;
  if (action === 'demote')
    return isLeaseLost && (inSuspension === 'demoted' || inSuspension === 'needless');
  const hasDatabaseFailed = core.services.some(
    ({ name, failure }) =>
      failure !== '' && (runner.hasReportedData(name) || runner.scripts.hasAgent(name)),
  );
  return reportOf(runner, service)?.state === 'failing' && (isLeaseLost || hasDatabaseFailed);
}

/** Whether the host has no reason to run this script for all its services. */
function keepsRole({ core, deadman }: SimRunner, action: 'demote' | 'stop'): boolean {
  if (core === undefined || deadman.acting) return false;
  if (core.state === 'failed' || core.state === 'stopped') return false;
  return (
    action === 'stop' || (core.leaseLeft !== undefined && core.ownLease.told?.target === 'master')
  );
}

/** F4: whether its check `keeps-running` has failed. */
export function keepsFailing(report: ServiceReport | undefined): boolean {
  return report?.checks?.some(({ name }) => name === RUNNING_CHECK) === true;
}

function reportOf({ core }: SimRunner, service: string): ServiceReport | undefined {
  return core?.services.find(({ name }) => name === service);
}
