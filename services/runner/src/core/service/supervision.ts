// Runs the services of this host: decides which script starts, which one ends early, and which service is killed.
// `Orders` limits how far the services may go, and priority-order.ts defines which of them wait for others.
import { describeDuration, earliest, type Instant } from '@koi/lib/base/time';
import type { FailureReport, ServiceReport } from '@koi/lib/protocol/report';
import type { Effect, Say } from '../facts/effect.ts';
import type { ScriptEnd, ScriptReport, TakenDown } from '../facts/input.ts';
import { isTimeoutSet, type RunnerOptions, timeoutOf } from '../facts/options.ts';
import type { RunnerRecord } from '../facts/record.ts';
import type { Action, ServiceDefinition } from '../facts/service-definition.ts';
import { DataRound } from './data-round.ts';
import { masterStep, type Orders, permittedStep, reasonToCut, statusStep } from './permission.ts';
import { Replicas } from './replicas.ts';
import type { Service } from './service.ts';
import { ServiceList } from './service-list.ts';
import { judgeDemote, reportOf, sayResult } from './service-report.ts';
import { DIRECTIONS, type Direction, directionOf, StartLimits } from './start-limits.ts';
import type { Step } from './transition.ts';
import { isDownUnseen } from './unproven-state.ts';

export type ServiceFailure = Omit<FailureReport, 'at'>;

export type SupervisionOptions = Pick<
  RunnerOptions,
  'demoteGrace' | 'processors' | 'timeouts' | 'setTimeouts'
>;

export class Supervision {
  /** M8: whether a demotion has started. It is finished even in maintenance. */
  goingDown = false;
  readonly data = new DataRound();
  readonly replicas = new Replicas();
  readonly #list: ServiceList;
  readonly #options: SupervisionOptions;
  readonly #emit: (effect: Effect) => void;
  readonly #say: Say;
  readonly #startLimits: StartLimits;
  /** The services that are not promoted because enough others are. */
  #waiting: ReadonlySet<string> = new Set();
  #run = 0;
  readonly #firstRun: number;
  /** The services to kill, with the reason, as soon as the deadman has finished (M4). */
  readonly #killsDue = new Map<string, string>();

  /** `found`: the services of the previous process, with their states (M6). */
  constructor(
    options: SupervisionOptions,
    emit: (effect: Effect) => void,
    found?: Pick<RunnerRecord, 'goingDown' | 'run' | 'services'>,
  ) {
    this.#options = options;
    this.#emit = emit;
    this.#say = (level, text) => emit({ kind: 'log', level, text });
    this.#startLimits = new StartLimits(options);
    this.#list = new ServiceList(this.#say, found?.services);
    this.#run = found?.run ?? 0;
    this.#firstRun = this.#run;
    this.goingDown = found?.goingDown ?? false;
    // The previous process may have ended before a kill had finished.
    for (const { name, killing } of this.services) {
      if (killing) this.#killsDue.set(name, 'the previous process had not finished that');
    }
  }

  get services(): readonly Service[] {
    return this.#list.all;
  }

  /** The record for the next process (M6). */
  get record(): Pick<RunnerRecord, 'goingDown' | 'run' | 'services'> {
    const services = this.services.map((service) => service.record);
    return { goingDown: this.goingDown, run: this.#run, services };
  }

  get reports(): readonly ServiceReport[] {
    const waits = ({ name }: Service) => this.#waiting.has(name);
    return this.services.map((one) => reportOf(one, waits(one), this.replicas.reportOf(one)));
  }

  /** When a waiting script may start, or a status is due. */
  get deadline(): Instant {
    const statuses = this.services.map(({ status }) => status.deadline);
    return earliest(this.#startLimits.deadline, ...statuses);
  }

  /** M2: whether anything is or may be promoted. */
  get promoted(): boolean {
    return this.services.some(({ promoted }) => promoted);
  }

  /** M4: the names of services that may not be down, because no script has checked that. */
  get unseen(): readonly string[] {
    return this.services
      .filter(({ state, definition }) => isDownUnseen(state, definition))
      .map(({ name }) => name);
  }

  /** Whether a service has failed or is disabled: then the runner counts as failed. */
  get failed(): boolean {
    return this.services.some(({ failure, definition }) => failure !== '' || definition.disabled);
  }

  /** Whether all services run, apart from removed ones. */
  get up(): boolean {
    return this.services.every(({ up, removed }) => up || removed);
  }

  get promotable(): boolean {
    return this.#list.known && this.services.every(({ mayRise }) => mayRise);
  }

  /** Whether all services are down and no script runs. */
  get down(): boolean {
    return this.services.every(({ down, running }) => down && running === undefined);
  }

  /**
   * Takes in the contents of the services directory, and starts a round of statuses. Returns new problems with scripts,
   * as sentences.
   */
  onFolder(definitions: readonly ServiceDefinition[], now: Instant): readonly string[] {
    const objections = this.#list.update(definitions);
    this.demandStatus(now);
    return objections;
  }

  onStarted(run: number, processId: number, now: Instant): void {
    const running = this.whose(run)?.running;
    if (running === undefined) return;
    running.processId = processId;
    // The scripts of a previous process are not measured: nobody knows how long they took to start.
    if (run > this.#firstRun) this.#startLimits.started(running.since, now);
  }

  /** The service whose script has this number. Undefined: no service waits for that script any more. */
  whose(run: number): Service | undefined {
    return this.services.find(({ running }) => running?.run === run);
  }

  /** Takes in the end of a script. Returns the failure, if the service has failed. */
  onEnded(
    run: number,
    { end, reported }: { readonly end: ScriptEnd; readonly reported?: ScriptReport | undefined },
    maintenance: boolean,
    now: Instant,
  ): ServiceFailure | undefined {
    const service = this.whose(run);
    if (service?.running === undefined) return undefined;
    const { name } = service;
    const { action, since } = service.running;
    const took = now - since;
    if (action === 'demote') judgeDemote(this.#say, service, took, this.#options.demoteGrace);
    // If the service's directory was removed just before the script started, the service has not failed.
    if (end.kind === 'gone') this.#list.lose(service);
    const result = service.end(end, maintenance, reported);
    this.replicas.ended(name, reported?.replication);
    service.status.rest(service.mayRise ? reported?.rest : 0, service.definition.status, now);
    if (action === 'status') this.data.ended(name);
    if (action === 'status' && this.replicas.owesSeal(service)) service.status.due = true;
    sayResult(this.#say, service, result, describeDuration(took));
    if (result.kill) this.#killsDue.set(name, result.text);
    return result.failed ? { service: name, action, text: result.text } : undefined;
  }

  /** Takes in that the deadman has taken down a service. Returns the failure, if it had to kill it. */
  takenDown(name: string, outcome: TakenDown): ServiceFailure | undefined {
    const service = this.#list.find(name);
    if (service === undefined || !service.promoted) return undefined;
    service.takenDown(outcome);
    this.#say('warn', `${name}: the deadman has ${outcome} it, it is ${service.state}`);
    if (outcome !== 'killed') return undefined;
    return { service: name, action: 'demote', text: service.failure };
  }

  onKilled(name: string): void {
    const service = this.#list.find(name);
    if (service === undefined) return;
    const { promoted } = service;
    service.killed();
    if (!promoted) return;
    const left = service.promoted ? 'its stop script must succeed too' : 'it is not promoted';
    this.#say('info', `${name}: no process of it is left, ${left}`);
  }

  /** Asks every service for its status as soon as it has nothing else to do. */
  demandStatus(now: Instant): void {
    for (const service of this.services) service.status.demandRound(now);
    // A kill that has not finished is repeated: the processes may be gone now, or it may succeed now.
    for (const service of this.services) {
      if (!service.unfinishedKill) continue;
      this.#killsDue.set(service.name, 'the last kill has not ended it');
    }
  }

  demandStatusOf(name: string): void {
    const service = this.#list.find(name);
    if (service !== undefined) service.status.due = true;
  }

  /** After maintenance, services start only when their status is known, since they may have been changed by hand. */
  doubt(): void {
    for (const service of this.services) service.doubt();
  }

  /** Demotes all promoted services from now on, even in maintenance. */
  goDown(): void {
    if (this.promoted) this.goingDown = true;
  }

  /** M4: kills all services that may be promoted. Returns those that have failed because of that. */
  killPromoted(reason: string): readonly ServiceFailure[] {
    const failures: ServiceFailure[] = [];
    for (const service of this.services) {
      if (!service.promoted) continue;
      const action = service.running?.action ?? 'demote';
      const text = `${service.name} had to be killed: ${reason}`;
      if (service.kill(text)) failures.push({ service: service.name, action, text });
      this.#kill(service, reason);
    }
    return failures;
  }

  killAll(reason: string): void {
    for (const service of this.services) {
      if (service.state === 'stopped' && service.running === undefined) continue;
      service.kill(reason);
      this.#kill(service, reason);
    }
  }

  /** Whether there are failures, and all scripts and kills because of them have ended. */
  get forgettable(): boolean {
    const { services } = this;
    // During a kill, old processes may still run, and the service must not start again next to them.
    if (services.some(({ state, killing }) => state === 'failing' || killing)) return false;
    return services.some(({ state }) => state === 'failed');
  }

  forget(): void {
    for (const service of this.services) service.forget();
  }

  /** Lets each service start or end one script. True: a script has started, so other services may act now. */
  settle(orders: Orders, now: Instant): boolean {
    if (orders.scripts !== 'none') this.#killDue();
    this.#list.dismiss();
    if (!this.promoted || orders.level === 'promoted') this.goingDown = false;
    this.#setWanted(orders);
    this.#startLimits.look(this.services, now);
    this.replicas.look(orders.inSync, this.services);
    for (const service of this.services) service.status.look(service.definition.status, now);
    let changed = false;
    for (const direction of DIRECTIONS) {
      for (const service of this.services) {
        changed = this.#act(service, direction, orders, now) || changed;
      }
    }
    return changed;
  }

  #setWanted({ level, environment }: Orders): void {
    const waiting = new Set<string>();
    let room =
      this.#startLimits.promotedMax - this.services.filter(({ promoted }) => promoted).length;
    for (const service of this.services) {
      const barred = service.removed || service.definition.disabled;
      const rises = !barred && level === 'promoted' && !service.promoted;
      if (rises) room -= 1;
      if (rises && room < 0) waiting.add(service.name);
      const highest = rises && room < 0 ? 'started' : level;
      service.want(barred ? 'stopped' : highest, environment.epoch);
    }
    if (waiting.size > 0 && this.#waiting.size === 0) {
      const why = 'this host could not demote more services within demoteGrace';
      this.#say('warn', `${waiting.size} services wait to be promoted: ${why}`);
    }
    this.#waiting = waiting;
  }

  #killDue(): void {
    for (const [name, reason] of this.#killsDue) {
      const service = this.#list.find(name);
      if (service?.killing === true) this.#kill(service, reason);
    }
    this.#killsDue.clear();
  }

  #act(service: Service, direction: Direction, orders: Orders, now: Instant): boolean {
    if (service.running !== undefined) {
      if (direction !== 'down') return false;
      const reason =
        reasonToCut(service, this.services, orders, this.goingDown) ?? this.replicas.cut(service);
      if (reason !== undefined) this.#cutShort(service, reason);
      return false;
    }
    const step =
      permittedStep(service, this.services, orders, this.goingDown) ??
      masterStep(service, orders) ??
      statusStep(service, orders);
    if (step === undefined || directionOf(step.action) !== direction) return false;
    if (!this.#startLimits.admit(direction, now)) return false;
    this.#begin(service, step, orders, now);
    return true;
  }

  #begin(service: Service, step: Step, orders: Orders, now: Instant): void {
    const { action } = step;
    this.#run += 1;
    service.begin(step, this.#run, orders.environment.epoch, now);
    if (action === 'demote') this.goingDown = true;
    if (action === 'status') this.data.begins(service.name);
    if (action === 'master-changed') service.knownMaster = orders.follows;
    if (action !== 'status') this.#say('info', `${service.name}: ${action}: ${step.reason}`);
    const timeout = timeoutOf(action, service.definition, this.#options);
    const reason = FALLS.has(action) ? orders.reason : undefined;
    const time = reason === 'lost-lease' ? Math.min(timeout, orders.timeLeft) : timeout;
    this.#emit({
      kind: 'run',
      ...{ run: this.#run, service: service.name, action, timeout },
      environment: {
        ...orders.environment,
        time,
        ...(isTimeoutSet(action, service.definition, this.#options) && { isTimeSet: true }),
        promoted: service.promoted,
        reason,
        ...this.replicas.begins(service, action, orders),
        ...(orders.values.get(service.name) ?? NOTHING_KEPT),
      },
    });
  }

  #cutShort(service: Service, reason: string): void {
    const { running } = service;
    if (running === undefined) return;
    running.cutting = true;
    this.#say('info', `${service.name}: ${running.action} is cut short: ${reason}`);
    this.#emit({ kind: 'cut-short', run: running.run });
  }

  #kill(service: Service, reason: string): void {
    this.#say('error', `${service.name} is killed: ${reason}`);
    this.#emit({ kind: 'kill', service: service.name, reason });
    // If the service survives this, the self-fence hook runs at the end of demoteGrace (M4).
  }
}

const NOTHING_KEPT = { value: '', kept: false };

/** The scripts that take a service down, or prepare that. */
const FALLS: ReadonlySet<Action> = new Set(['before-demote', 'demote', 'stop']);
