// Decides which script a service may run now, and whether its running script must end early.
import type { TakedownReason } from '@koi/lib/base/service-action';
import type { Duration, Instant } from '@koi/lib/base/time';
import type { InSyncSet } from '@koi/lib/protocol/in-sync-set';
import type { ProxyOrders, SwitchoverOrders } from '@koi/lib/protocol/report';
import type { ScriptEnvironment } from '../facts/effect.ts';
import type { Level } from '../facts/record.ts';
import type { PriorityOrder } from './priority-order.ts';
import type { Service } from './service.ts';
import { BEFORE_DEMOTE, type Step } from './transition.ts';
import { hasUserScripts } from './user-services.ts';

/** S1, S3, S4: the facts that decide whether a primary may be suspended and resumed. */
export interface SuspensionOrders {
  /** The oldest epoch whose primary the leader would resume, by the last assignment. Undefined: none. */
  readonly resumableFrom: number | undefined;
  /** The reason in the last assignment. */
  readonly told: string;
  /** The end of the lease, and for how long a primary may be suspended after it. */
  readonly since: Instant;
  readonly length: Duration;
}

/**
 * The scheduler's instructions: which state services should reach now, which scripts may run, and with which
 * environment.
 */
export interface Orders {
  readonly level: Level;
  /** Why the level is `stopped`. Undefined: it is not. */
  readonly stopCause: 'order' | 'restart' | 'failure' | undefined;
  readonly proxies: ProxyOrders;
  /** M15: the switchover, if nothing else makes this master step down, and its lease runs. */
  readonly switchover?: SwitchoverOrders | undefined;
  readonly suspension: SuspensionOrders;
  /** D14: whether the master's commits may still wait for this host. */
  readonly confirms: boolean;
  /** Whether this master's demotion waits: for the proxies (M14), or while it may be given up (M15). */
  readonly announces?: boolean;
  /**
   * `demotions`: scripts start only to finish a demotion (M6, M8). `none`: no script starts, because the deadman
   * demotes the services, or may do so (M4).
   */
  readonly scripts: 'none' | 'demotions' | 'all';
  /** Whether this runner has a valid lease. */
  readonly holding: boolean;
  /** Whether the daemon is stopping: then no status is asked for. */
  readonly leaving: boolean;
  readonly reason: TakedownReason;
  /** After a lost lease: the time until promoted services are killed, and then until another host may be master. */
  readonly timeLeft: Duration;
  /**
   * M4, F8. `urgent`: the lease is lost, or a database has failed. `overdue`: the time after a lost lease is nearly
   * over.
   */
  readonly haste: 'none' | 'urgent' | 'overdue';
  /** Whether a service has declined to be promoted: then nobody is master until the next host is asked. */
  readonly declined: boolean;
  /** The other host that is master; undefined: none is, or this one. */
  readonly follows: string | undefined;
  /** The values that the services have stored in the cluster, by service. */
  readonly values: ReadonlyMap<string, Pick<ScriptEnvironment, 'value' | 'kept'>>;
  /** Which hosts have the confirmed commits of each service that replicates its data. */
  readonly inSync: readonly InSyncSet[];
  readonly environment: Omit<
    ScriptEnvironment,
    'promoted' | 'reason' | 'value' | 'kept' | 'seal' | 'inSync' | 'held'
  >;
}

/** What a service may have to wait for among the other services. */
export interface OtherServices {
  readonly order: PriorityOrder;
  /** Whether any `before-demote` script runs, or still has to. */
  readonly arePreparing: boolean;
}

/**
 * Returns the next script that brings a service nearer to the wanted state, or undefined if it needs none or has to
 * wait. `goingDown`: a demotion has started, and is finished even in maintenance.
 */
export function permittedStep(
  service: Service,
  others: OtherServices,
  orders: Orders,
  goingDown: boolean,
): Step | undefined {
  const step = service.next;
  if (step === undefined || orders.scripts === 'none') return undefined;
  // S4: this finishes the demotion after the lost lease.
  const isUrgent = service.suspension === 'ending' || (goingDown && isDemotion(service, step));
  if (orders.scripts !== 'all' && !isUrgent) return undefined;
  if (step.action === 'demote' && isPlanned(orders)) {
    // All services prepare before the first is demoted: clients still work, and a service may need others to prepare.
    if (wantsPreparation(service)) return BEFORE_DEMOTE;
    if (others.arePreparing || orders.announces) return undefined;
  }
  if (step.action === 'stop' && service.promoted && orders.haste !== 'none')
    return mayStopInHaste(service, others, orders) ? step : undefined;
  // F6: a freeze waits for no other service. A slow one would use up its time, and it would be killed.
  const isAfterLease = step.action === 'demote' && orders.reason === 'lost-lease';
  const goesFirst = isAfterLease && (service.suspendFor !== undefined || service.skipsOrder);
  return goesFirst || others.order.mayAct(step.action, service) ? step : undefined;
}

/**
 * M4, F8: whether a service that has failed or was killed may run the stop script that ends its promotion. At most it
 * waits as a demotion would, so never for another service's diagnostics, or for the stop of one that is demoted.
 */
function mayStopInHaste(service: Service, { order }: OtherServices, { haste }: Orders): boolean {
  return haste === 'overdue' || !hasUserScripts(service) || order.mayAct('demote', service);
}

/**
 * F8: whether this is a primary that still serves while the services above it go down for a failure. They may have
 * failed because it has crashed, which only its status shows.
 */
export function isWaitingPrimary(service: Service, { reason, declined }: Orders): boolean {
  const { hasData, state, ceiling } = service;
  return (
    hasData && state === 'promoted' && ceiling === 'promoted' && reason === 'failure' && !declined
  );
}

/** Whether the demotion is planned, so that there is time to prepare it. */
export function isPlanned({ reason, declined, holding, scripts }: Orders): boolean {
  if (!holding || declined || scripts !== 'all') return false;
  return reason === 'planned' || reason === 'shutdown';
}

/** Whether a service's `before-demote` script still has to run. */
function wantsPreparation({ definition, state, isPrepared }: Service): boolean {
  if (definition.extra?.includes('before-demote') !== true) return false;
  return state === 'promoted' && !isPrepared;
}

/** Whether a service's `before-demote` script is running, or still has to run for a pending demotion. */
export function isPreparing(service: Service): boolean {
  if (service.running?.action === 'before-demote') return true;
  return service.aim !== 'promoted' && wantsPreparation(service);
}

/**
 * Returns the step that runs `master-changed`, if the service is an idle standby that has this script and does not know
 * the current master. Otherwise returns undefined.
 */
export function masterChangedStep(service: Service, orders: Orders): Step | undefined {
  const { scripts, leaving, follows } = orders;
  const { definition, state, objection, next, knownMaster } = service;
  if (scripts !== 'all' || leaving || follows === undefined || follows === knownMaster)
    return undefined;
  if (definition.extra?.includes('master-changed') !== true) return undefined;
  if (state !== 'started' || objection !== '' || next !== undefined) return undefined;
  return { action: 'master-changed', during: state, reason: `${follows} is master now` };
}

/**
 * Returns the step that runs the status script if it is due and the service has nothing else to do, or else undefined.
 */
export function statusStep(service: Service, orders: Orders): Step | undefined {
  const { scripts, leaving, announces } = orders;
  if (!service.wantsStatus || scripts !== 'all' || leaving) return undefined;
  // M14: a master that waits for proxies must notice a failure as soon as at other times.
  if (service.next !== undefined && !announces && !isWaitingPrimary(service, orders))
    return undefined;
  return { action: 'status', during: service.state, reason: '' };
}

// Whether a step belongs to a demotion, which is always finished (M8). If demote fails, the scripts failed and stop
// belong to it. They run even if the service is no longer promoted, because services with a lower priority wait for
// them.
function isDemotion({ promoted, state }: Service, { action }: Step): boolean {
  if (action === 'demote') return true;
  return (promoted || state === 'failing') && (action === 'failed' || action === 'stop');
}

/** Returns why the running script of a service has to be interrupted, or undefined if it may continue or none runs. */
export function reasonToInterrupt(
  service: Service,
  others: OtherServices,
  orders: Orders,
  goingDown: boolean,
): string | undefined {
  const { running } = service;
  if (running === undefined || running.cutting || orders.scripts === 'none') return undefined;
  if (orders.scripts !== 'all' && !(goingDown && service.promoted)) return undefined;
  // M4: taking down a service that is promoted without a lease comes before everything else.
  const uncovered = service.promoted && !orders.holding;
  switch (running.action) {
    case 'before-demote':
      if (service.aim === 'promoted') return 'this host stays master';
      return isPlanned(orders) ? undefined : 'it must be taken down immediately';
    case 'before-switchover':
    case 'master-promoted': {
      const step = permittedStep(service, others, orders, goingDown);
      return step && `${step.action} is more urgent: ${step.reason}`;
    }
    case 'master-changed':
    case 'status': {
      if (orders.leaving) return 'the daemon is shutting down';
      // A service that has not followed any master yet must report its state first.
      const follow =
        service.knownMaster === undefined ? undefined : masterChangedStep(service, orders);
      const step = permittedStep(service, others, orders, goingDown) ?? follow;
      return step && `${step.action} is more urgent: ${step.reason}`;
    }
    case 'start':
      return service.aim === 'stopped' ? 'it should not run' : undefined;
    case 'promote':
      if (uncovered) return 'this host no longer has a lease for it';
      return service.aim === 'stopped' ? 'it should not run' : undefined;
    case 'failed':
      return uncovered ? 'a service is promoted without a lease' : undefined;
    case 'demote':
    case 'stop':
      return undefined;
  }
}
