// M14: a runner's part in a planned change of master. The master announces it and waits for a bounded time. On every
// host the proxies prepare for it, and learn afterwards which services are promoted.
import { type Duration, describeDuration, type Instant, NEVER } from '@koi/lib/base/time';
import type { Say } from '../facts/effect.ts';
import type { ExtraAction } from '../facts/service-definition.ts';
import { isPlanned, isPreparing, type Orders } from './permission.ts';
import { isFullyPromoted } from './preparation.ts';
import type { Service } from './service.ts';
import { RUNS, type Step } from './transition.ts';

/** The longest time that a master waits for proxies, whatever the time limits of their scripts. */
const ANNOUNCEMENT_MAX: Duration = 30_000;

export class Switchover {
  /** Until when this master waits for the proxies. NEVER: it does not wait. */
  deadline: Instant = NEVER;
  /** The present announcement, if all proxies of this host have prepared for it. */
  prepared: number | undefined;
  /** Whether this master has announced its present demotion, even if the wait is over. */
  hasAnnounced = false;
  readonly #say: Say;
  /** A master waits only once for each demotion. */
  #hasWaited = false;

  constructor(say: Say) {
    this.#say = say;
  }

  /** Whether the demotion waits. */
  get announces(): boolean {
    return this.deadline !== NEVER;
  }

  /**
   * Updates `prepared`, and starts or ends the master's wait for the proxies. `keepsRole`: whether the demotion waits
   * for something else (M15).
   */
  refresh(all: readonly Service[], orders: Orders, keepsRole: boolean, now: Instant): void {
    const { announcement, awaited } = orders.proxies;
    const isBusy = (one: Service) =>
      owesPreparation(one, orders) || one.running?.action === 'before-switchover';
    this.prepared = announcement === 0 || all.some(isBusy) ? undefined : announcement;
    if (orders.level === 'promoted') this.#hasWaited = false;
    if (orders.level === 'promoted' || keepsRole) this.hasAnnounced = false;
    if (this.#hasWaited || keepsRole || !isAboutToDemote(all, orders)) {
      this.deadline = NEVER;
    } else if (!awaited || now >= this.deadline) {
      if (awaited)
        this.#say(
          'warn',
          `not all proxies were ready within ${describeDuration(ANNOUNCEMENT_MAX)}: continuing with the switchover`,
        );
      this.#hasWaited = true;
      this.deadline = NEVER;
    } else if (!this.announces) {
      this.#say('info', 'announcing the switchover, and waiting for the proxies');
      this.hasAnnounced = true;
      this.deadline = now + ANNOUNCEMENT_MAX;
    }
  }
}

/**
 * Whether a planned demotion is ready to be announced. Clients are held only after `before-demote`, which may take
 * long, and only if the master still serves them.
 */
function isAboutToDemote(all: readonly Service[], orders: Orders): boolean {
  if (orders.level === 'promoted' || !isPlanned(orders) || all.some(isPreparing)) return false;
  return isFullyPromoted(all);
}

function mayRun(action: ExtraAction, { definition, state, objection }: Service): boolean {
  return definition.extra?.includes(action) === true && RUNS.has(state) && objection === '';
}

/** Whether a proxy still has to run `before-switchover` for the current announcement. */
function owesPreparation(service: Service, { proxies: { announcement } }: Orders): boolean {
  return (
    announcement !== 0 &&
    service.knownNews !== `${announcement}` &&
    mayRun('before-switchover', service)
  );
}

/**
 * Returns a key for the event of which each proxy has to be notified once: the number of an announced switchover, or
 * else the master's epoch with its promoted services. Empty if there is neither.
 */
export function notificationKeyOf({
  proxies: { announcement, promoted },
  environment,
}: Orders): string {
  if (announcement !== 0) return `${announcement}`;
  return promoted.length === 0
    ? ''
    : [environment.masterEpoch ?? environment.epoch, ...promoted].join('/');
}

/**
 * Returns the script that notifies a proxy of a coming switchover (`before-switchover`) or of a promotion
 * (`master-promoted`). Undefined if the service is no proxy, knows already, or cannot run the script now.
 */
export function proxyStep(service: Service, orders: Orders): Step | undefined {
  const { state: during, isProxy, knownNews, proven } = service;
  if (!isProxy || orders.scripts !== 'all') return undefined;
  if (owesPreparation(service, orders))
    return { action: 'before-switchover', during, reason: 'the master is about to change' };
  const {
    leaving,
    proxies: { promoted },
    environment: { master },
  } = orders;
  if (leaving || !proven || promoted.length === 0 || knownNews === notificationKeyOf(orders))
    return undefined;
  if (!mayRun('master-promoted', service)) return undefined;
  return {
    action: 'master-promoted',
    during,
    reason: `${master} has promoted ${promoted.join(', ')}`,
  };
}

/**
 * Returns why a proxy's running script has to be interrupted: it delays a notification about the master, or delivers an
 * outdated one. Undefined if it may continue.
 */
export function reasonToInterruptProxy(service: Service, orders: Orders): string | undefined {
  const { running, knownNews } = service;
  if (running === undefined || running.cutting || orders.scripts !== 'all') return undefined;
  if (running.action === 'before-switchover')
    return knownNews === notificationKeyOf(orders)
      ? undefined
      : 'the master is no longer waiting for it';
  if (running.action === 'master-promoted')
    return orders.proxies.promoted.length > 0 ? undefined : 'the master is about to change';
  const step = running.action === 'status' ? proxyStep(service, orders) : undefined;
  return step && `${step.action} is more urgent: ${step.reason}`;
}

/**
 * Whether the service is a running proxy that stays up, with its clients, while a failure or a restart stops the other
 * services of its host.
 */
export function keepsClients(service: Service, { stopCause }: Orders): boolean {
  if (!service.isProxy || !service.up) return false;
  const needsRestart = service.pendingRestart !== '' || service.pendingSettings.length > 0;
  return stopCause === 'failure' || (stopCause === 'restart' && !needsRestart);
}
