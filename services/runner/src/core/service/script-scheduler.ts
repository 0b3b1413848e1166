// Decides which script of which service starts, and which one ends early. `Orders` limits how far the services may go,
// and priority-order.ts defines which of them wait for others.
import { earliest, type Instant, NEVER } from '@koi/lib/base/time';
import type { Effect, Say } from '../facts/effect.ts';
import { isTimeoutSet, type RunnerOptions, timeoutOf } from '../facts/options.ts';
import type { RunnerRecord } from '../facts/record.ts';
import type { DataRound } from './data-round.ts';
import type { FailedDatabase } from './failed-database.ts';
import { LeavingStandby } from './leaving-standby.ts';
import {
  cleanupStep,
  isCleaningUp,
  isSecondTry,
  reasonToInterruptCleanup,
  SECOND_TRY_MAX,
} from './leftover.ts';
import type { MaintenanceNotice } from './maintenance-notice.ts';
import {
  isPreparing,
  isWaitingPrimary,
  masterChangedStep,
  type Orders,
  type OtherServices,
  permittedStep,
  reasonToInterrupt,
  statusStep,
} from './permission.ts';
import { Preparation } from './preparation.ts';
import { PriorityOrder } from './priority-order.ts';
import {
  keepsClients,
  notificationKeyOf,
  proxyStep,
  reasonToInterruptProxy,
  Switchover,
} from './proxies.ts';
import type { Replicas } from './replicas.ts';
import type { RunningScript } from './script-outcome.ts';
import { beginScript } from './script-transitions.ts';
import type { Service } from './service.ts';
import type { ServiceList } from './service-list.ts';
import { watchStartByHand } from './start-by-hand.ts';
import { DIRECTIONS, type Direction, directionOf, StartLimits } from './start-limits.ts';
import { explainKill, Suspensions } from './suspension.ts';
import { TakedownCapacity } from './takedown-capacity.ts';
import { takedownReason } from './takedown-reason.ts';
import { RESUME, STOP, type Step } from './transition.ts';

export type SchedulerOptions = Pick<
  RunnerOptions,
  'demoteGrace' | 'processors' | 'timeouts' | 'setTimeouts'
>;

interface SchedulerDependencies {
  readonly options: SchedulerOptions;
  readonly emit: (effect: Effect) => void;
  readonly list: ServiceList;
  readonly data: DataRound;
  readonly replicas: Replicas;
  readonly notice: MaintenanceNotice;
  readonly failedDatabase: FailedDatabase;
}

export class ScriptScheduler {
  /** M8: whether a demotion has started. It is finished even in maintenance. */
  goingDown: boolean;
  /** The services beyond this host's capacity, and a sentence with the remedy. Undefined: there are none. */
  surplus: { readonly services: ReadonlySet<Service>; readonly text: string } | undefined;
  readonly capacity: TakedownCapacity;
  readonly switchover: Switchover;
  readonly preparation: Preparation;
  readonly #options: SchedulerOptions;
  readonly #emit: (effect: Effect) => void;
  readonly #say: Say;
  readonly #list: ServiceList;
  readonly #data: DataRound;
  readonly #replicas: Replicas;
  readonly #notice: MaintenanceNotice;
  readonly #failedDatabase: FailedDatabase;
  readonly #startLimits: StartLimits;
  readonly #suspensions: Suspensions;
  readonly #leaving: LeavingStandby;
  /** The number of the last script. */
  #run: number;
  /** The number of the last script of the previous process. */
  readonly #firstRun: number;

  constructor(
    { options, emit, list, data, replicas, notice, failedDatabase }: SchedulerDependencies,
    found?: Pick<RunnerRecord, 'goingDown' | 'run'>,
  ) {
    this.#options = options;
    this.#emit = emit;
    this.#say = (level, text) => emit({ kind: 'log', level, text });
    this.switchover = new Switchover(this.#say);
    this.preparation = new Preparation(this.#say);
    this.#list = list;
    this.#data = data;
    this.#replicas = replicas;
    this.#notice = notice;
    this.#failedDatabase = failedDatabase;
    this.capacity = new TakedownCapacity(options);
    this.#startLimits = new StartLimits(options);
    this.#suspensions = new Suspensions(this.#say);
    this.#leaving = new LeavingStandby(this.#say);
    this.#run = found?.run ?? 0;
    this.#firstRun = this.#run;
    this.goingDown = found?.goingDown ?? false;
  }

  get record(): Pick<RunnerRecord, 'goingDown' | 'run'> {
    return { goingDown: this.goingDown, run: this.#run };
  }

  /** When a waiting script may start. */
  get deadline(): Instant {
    const parts = [this.#startLimits, this.switchover, this.#suspensions, this.#leaving];
    return earliest(...parts.map(({ deadline }) => deadline));
  }

  onStarted({ run, since }: RunningScript, now: Instant): void {
    // The scripts of a previous process are not measured: nobody knows how long they took to start.
    if (run > this.#firstRun) this.capacity.started(since, now);
  }

  /** Lets each service start or end one script. True: a script has started, so other services may act now. */
  schedule(given: Orders, now: Instant): boolean {
    const isPromoted = this.#list.all.some(({ promoted }) => promoted);
    if (!isPromoted || given.level === 'promoted') this.goingDown = false;
    this.#setWanted(given);
    this.#suspensions.refresh(this.#list.all, given, now);
    this.#leaving.refresh(this.#list.all.filter(this.#replicates), given, now);
    this.preparation.refresh(this.#list.all, given, this.switchover.hasAnnounced);
    const { keepsRole } = this.preparation;
    this.switchover.refresh(this.#list.all, given, keepsRole, now);
    const orders = keepsRole || this.switchover.announces ? whileWaiting(given) : given;
    this.#startLimits.refresh(this.#list.all, now);
    this.#replicas.refresh(orders.inSync, this.#list.all);
    for (const service of this.#list.all) service.status.refresh(service.definition.status, now);
    let changed = false;
    for (const direction of DIRECTIONS) {
      const { all } = this.#list;
      const others = { order: new PriorityOrder(all), arePreparing: all.some(isPreparing) };
      for (const service of all) {
        changed = this.#act(service, others, direction, orders, now) || changed;
      }
    }
    return changed;
  }

  /** A standby of Redis reports only its data, until it has to seal for the first time. */
  readonly #replicates = (service: Service) => service.hasData || this.#replicas.has(service);

  #setWanted(orders: Orders): void {
    const { level, environment } = orders;
    this.#findSurplus();
    for (const service of this.#list.all) {
      const isSurplus = this.surplus?.services.has(service) === true;
      service.waitsForRoom = isSurplus && level === 'promoted' && !service.promoted;
      const isHeld = level === 'promoted' && service.heldDecline?.retryAt !== undefined;
      const highest =
        service.waitsForRoom || isHeld || keepsClients(service, orders) ? 'started' : level;
      service.want(isExcluded(service) ? 'stopped' : highest, environment.epoch);
      watchStartByHand(service);
    }
  }

  /**
   * Finds the services beyond this host's capacity. Promoted services keep their places. The others get theirs in the
   * order in which they start.
   */
  #findSurplus(): void {
    const { all } = this.#list;
    const rising = all.filter((service) => !service.promoted && !isExcluded(service));
    const queue = [...all.filter(({ promoted }) => promoted), ...rising];
    const definitions = queue.map(({ definition }) => definition);
    const count = this.capacity.countOf(definitions);
    if (count === queue.length) {
      this.surplus = undefined;
      return;
    }
    const cause =
      `this host can demote only ${count} of ${queue.length} services in time, ` +
      'so it will not promote any more';
    const text = `${cause}. Set timing.demoteGrace to ${this.capacity.graceFor(definitions)}ms on all hosts`;
    if (this.surplus === undefined) this.#say('warn', text);
    this.surplus = { services: new Set(queue.slice(count)), text };
  }

  /**
   * Interrupts a service's script if necessary, or starts its next one if that goes in `direction`. Returns true if a
   * script has started.
   */
  #act(
    service: Service,
    others: OtherServices,
    direction: Direction,
    orders: Orders,
    now: Instant,
  ): boolean {
    if (service.running !== undefined) {
      if (direction !== 'down') return false;
      const reason =
        reasonToInterrupt(service, others, orders, this.goingDown) ??
        reasonToInterruptCleanup(service, orders) ??
        this.#replicas.cut(service) ??
        this.#notice.cut(service) ??
        reasonToInterruptProxy(service, orders);
      if (reason !== undefined) this.#cutShort(service, reason);
      return false;
    }
    const step =
      cleanupStep(service, others, orders) ??
      permittedStep(service, others, orders, this.goingDown) ??
      masterChangedStep(service, orders) ??
      proxyStep(service, orders) ??
      statusStep(service, orders);
    if (step === undefined || directionOf(step.action) !== direction) return false;
    if (step === STOP && this.#leaving.isWaiting && this.#replicates(service)) return false;
    if (!this.#startLimits.admit(direction, now)) return false;
    this.#begin(service, step, orders, now);
    return true;
  }

  #begin(service: Service, step: Step, orders: Orders, now: Instant): void {
    const { action } = step;
    const reason = takedownReason(step, service, this.#list.all, orders);
    const mayFreeze = action === 'demote' && reason === 'lost-lease';
    if (mayFreeze) explainKill(this.#say, service);
    this.#run += 1;
    beginScript(service, step, this.#run, orders.environment.epoch, now);
    if (action === 'demote') this.goingDown = true;
    if (action === 'status') this.#data.begins(service.name);
    if (action === 'master-changed') service.knownMaster = orders.follows;
    if (action === 'before-switchover' || action === 'master-promoted')
      service.knownNews = notificationKeyOf(orders);
    const isCleanup = isCleaningUp(service);
    const isAwaited = isSecondTry(service);
    if (action !== 'status' && !isCleanup)
      this.#say('info', `${service.name}: ${action}: ${step.reason}`);
    const timeout = Math.min(
      timeoutOf(action, service.definition, this.#options),
      isAwaited ? SECOND_TRY_MAX : NEVER,
    );
    const isTimeSet = isAwaited || isTimeoutSet(action, service.definition, this.#options);
    const isHurried = this.#failedDatabase.hurries(service);
    const mayStepDown =
      action === 'status' && service.aim === 'promoted' && this.#data.awaits(service.name);
    const time = Math.min(
      timeout,
      reason === 'lost-lease' ? orders.timeLeft : NEVER,
      isHurried ? this.#failedDatabase.deadline - now : NEVER,
    );
    this.#emit({
      kind: 'run',
      run: this.#run,
      service: service.name,
      action,
      timeout,
      environment: {
        ...orders.environment,
        ...(action === 'status' && isWaitingPrimary(service, orders) && { state: 'master' }),
        time,
        ...(isHurried && { isHurried }),
        ...(mayStepDown && { mayStepDown }),
        ...(action === 'status' && this.#notice.begins(service) && { beginsMaintenance: true }),
        ...(action === 'failed' && orders.reason === 'lost-lease' && { isUrgent: true }),
        ...(isTimeSet && { isTimeSet }),
        promoted: service.promoted || isCleanup,
        ...(service.isProxy && { masterPromoted: orders.proxies.promoted }),
        ...(service.held && { held: service.held }),
        reason,
        ...(mayFreeze && service.suspendFor && { suspendFor: service.suspendFor }),
        ...(step === RESUME && { resumes: true }),
        ...(action === 'before-demote' && { successor: orders.switchover?.successor }),
        ...this.#replicas.begins(service, action, orders),
        ...(orders.values.get(service.name) ?? NOTHING_KEPT),
      },
    });
  }

  #cutShort(service: Service, reason: string): void {
    const { running } = service;
    if (running === undefined) return;
    running.cutting = true;
    this.#say('info', `${service.name}: interrupting ${running.action}: ${reason}`);
    this.#emit({ kind: 'cut-short', run: running.run });
  }
}

function isExcluded({ removed, definition }: Service): boolean {
  return removed || definition.disabled;
}

/**
 * Returns the orders for the time in which a demotion waits (M14, M15). Nothing is demoted yet, so for its scripts this
 * host is still the master.
 */
function whileWaiting(orders: Orders): Orders {
  return { ...orders, announces: true, environment: { ...orders.environment, state: 'master' } };
}

/** The environment of a service that has no value in the cluster. */
const NOTHING_KEPT = { value: '', kept: false };
