// Supervises the services of this host as a whole: applies events to them, and sums up their states. Its
// `ScriptScheduler` starts and ends their scripts, and `Kills` kills them.
import { describeDuration, earliest, type Instant } from '@koi/lib/base/time';
import type { ServiceReport, SlowTakedown } from '@koi/lib/protocol/report';
import type { Health, Readings } from '@koi/lib/protocol/service-health';
import type { Effect, Say } from '../facts/effect.ts';
import type { ComparisonChecks, ScriptEnd, ScriptReport, TakenDown } from '../facts/input.ts';
import type { RunnerOptions } from '../facts/options.ts';
import type { RunnerRecord } from '../facts/record.ts';
import type { ServiceDefinition } from '../facts/service-definition.ts';
import { Admission } from './admission.ts';
import { Containment } from './containment.ts';
import { DataRound } from './data-round.ts';
import { FailedDatabase } from './failed-database.ts';
import type { ServiceFailure } from './failure-recovery.ts';
import { HeldFailures } from './held-failures.ts';
import { applyDeadmanOutcome } from './kill-transitions.ts';
import { Kills } from './kills.ts';
import { ENTRIES_MAX } from './last-health.ts';
import { MaintenanceNotice } from './maintenance-notice.ts';
import { NewServices } from './new-services.ts';
import type { Orders } from './permission.ts';
import type { Preparation } from './preparation.ts';
import type { Switchover } from './proxies.ts';
import { RenamedDatabases } from './renamed-databases.ts';
import { Replicas } from './replicas.ts';
import { reasonToDecline } from './script-outcome.ts';
import { type SchedulerOptions, ScriptScheduler } from './script-scheduler.ts';
import { endScript } from './script-transitions.ts';
import type { Service } from './service.ts';
import { ServiceList } from './service-list.ts';
import {
  logCheckChange,
  logScriptResult,
  readingsOf,
  reportOf,
  warnOfSlowDemote,
} from './service-report.ts';
import { assumeStartByHand } from './start-by-hand.ts';
import { explainKill } from './suspension.ts';
import type { TakedownCapacity } from './takedown-capacity.ts';
import { noteTakedown, slowTakedownOf } from './takedown-times.ts';
import { isTakedownUnverified } from './unproven-state.ts';

const NO_HEALTH: Health = { checks: [], lags: [], progress: undefined };

export class Supervision {
  readonly data = new DataRound();
  readonly replicas = new Replicas();
  readonly notice = new MaintenanceNotice();
  readonly admission: Admission;
  readonly renamedDatabases: RenamedDatabases;
  readonly kills: Kills;
  readonly newServices: NewServices;
  readonly containment: Containment;
  readonly heldFailures: HeldFailures;
  readonly failedDatabase: FailedDatabase;
  readonly #list: ServiceList;
  readonly #scheduler: ScriptScheduler;
  readonly #options: SchedulerOptions;
  readonly #say: Say;

  /** `found`: the services of the previous process, with their states (M6). */
  constructor(
    options: SchedulerOptions & Pick<RunnerOptions, 'recovery' | 'pastTimes'>,
    emit: (effect: Effect) => void,
    found?: RunnerRecord,
  ) {
    this.#options = options;
    this.#say = (level, text) => emit({ kind: 'log', level, text });
    this.#list = new ServiceList(this.#say, found?.services);
    this.#list.pastTimes = options.pastTimes ?? [];
    this.admission = new Admission(this.#list, this.#say);
    this.renamedDatabases = new RenamedDatabases(this.#list, this.#say);
    this.kills = new Kills(this.#list, emit);
    this.newServices = new NewServices(this.#list, this.#say);
    this.containment = new Containment(this.#list, options, this.#say);
    this.heldFailures = new HeldFailures(this.#list, this.replicas, this.#say, found?.lease.epoch);
    this.failedDatabase = new FailedDatabase(this.#list, this.kills, options);
    const { data, replicas, notice, failedDatabase } = this;
    this.#scheduler = new ScriptScheduler(
      { options, emit, list: this.#list, data, replicas, notice, failedDatabase },
      found,
    );
  }

  /** M8: whether a demotion has started. It is finished even in maintenance. */
  get goingDown(): boolean {
    return this.#scheduler.goingDown;
  }

  get switchover(): Pick<Switchover, 'announces' | 'prepared'> {
    return this.#scheduler.switchover;
  }

  get preparation(): Pick<Preparation, 'keepsRole' | 'declined' | 'giveUp'> {
    return this.#scheduler.preparation;
  }

  get capacity(): Pick<TakedownCapacity, 'otherLoads'> {
    return this.#scheduler.capacity;
  }

  get services(): readonly Service[] {
    return this.#list.all;
  }

  /** The record for the next process (M6). */
  get record(): Pick<RunnerRecord, 'goingDown' | 'run' | 'services'> {
    const services = this.services.map((service) => service.record);
    return { ...this.#scheduler.record, services };
  }

  get reports(): readonly ServiceReport[] {
    const share = this.#healthShare;
    const { surplus } = this.#scheduler;
    // One failed check is enough for all surplus services.
    const [first] = surplus?.services ?? [];
    return this.services.map((one) => {
      const checks = one.health.notPassed(share);
      return reportOf(
        one,
        one === first ? surplus?.text : undefined,
        this.replicas.reportOf(one),
        checks,
      );
    });
  }

  get slowTakedown(): SlowTakedown | undefined {
    return slowTakedownOf(this.services, this.#options.demoteGrace);
  }

  /** How many checks and lags each service may report. */
  get #healthShare(): number {
    const reporting = this.services.filter(({ health }) => health.version > 0);
    return Math.max(1, Math.floor(ENTRIES_MAX / Math.max(1, reporting.length)));
  }

  get readingsVersion(): number {
    return this.services.reduce(
      (sum, { health, check, comparison }) =>
        sum + health.version + check.results + comparison.version,
      0,
    );
  }

  readings(now: Instant): readonly Readings[] {
    const share = this.#healthShare;
    return this.services
      .filter(({ health }) => health.version > 0)
      .map((service) => readingsOf(service, share, now));
  }

  /** When a waiting script may start, or a status is due. */
  get deadline(): Instant {
    const statuses = this.services.map(({ status }) => status.deadline);
    const parts = [
      this.#scheduler,
      this.newServices,
      this.containment,
      this.heldFailures,
      this.failedDatabase,
    ];
    return earliest(...parts.map(({ deadline }) => deadline), ...statuses);
  }

  /** M2: whether anything is or may be promoted, or may still be active after a failed stop (L1). */
  get promoted(): boolean {
    return this.services.some(({ mayBeActive }) => mayBeActive);
  }

  /** M8: whether a service is about to get its first status since the daemon's start or the last maintenance. */
  get awaitsStatus(): boolean {
    const isAwaited = ({ proven, wantsStatus, running }: Service) =>
      !proven && (wantsStatus || running?.action === 'status');
    return !this.#list.known || this.services.some(isAwaited);
  }

  /** S1: the names of the services whose primaries are frozen, and wait for a new lease. */
  get suspended(): readonly string[] {
    return this.services.filter(({ suspension }) => suspension === 'kept').map(({ name }) => name);
  }

  /** M4: the names of services that may not be down, because no script has checked that. */
  get unseen(): readonly string[] {
    return this.services
      .filter(({ definition }) => isTakedownUnverified(definition))
      .map(({ name }) => name);
  }

  /** Whether a service is disabled, or has a failure that is not contained: then the runner counts as failed. */
  get failed(): boolean {
    return this.services.some(({ failsHost, definition }) => failsHost || definition.disabled);
  }

  /** Whether all services run, apart from new, removed and contained ones. */
  get up(): boolean {
    return this.services.every((one) => one.up || !one.counts || one.isContained);
  }

  /** Whether all services that this host needs are promoted or could be now. */
  get promotable(): boolean {
    if (this.newServices.wouldDecline || this.admission.holdsAll) return false;
    return (
      this.#list.known &&
      this.services.every((one) => one.isReadyForPromotion || !one.counts || one.isOptional)
    );
  }

  /** Whether all services are down and no script runs. */
  get down(): boolean {
    return this.services.every(({ down, running }) => down && running === undefined);
  }

  /**
   * Applies the contents of the services directory, and starts a round of statuses. Returns new problems with scripts,
   * as sentences.
   */
  onFolder(definitions: readonly ServiceDefinition[], now: Instant): readonly string[] {
    const admitted = this.admission.admit(this.renamedDatabases.admit(definitions));
    const objections = this.#list.update(admitted, now, this.admission.waiting);
    this.demandStatus(now);
    return objections;
  }

  onStarted(run: number, processId: number, now: Instant): void {
    const { running, proven } = this.serviceOfRun(run) ?? {};
    if (running === undefined) return;
    running.processId = processId;
    // The first script of a service waits for a new wrapper, unlike those of a takedown.
    if (proven) this.#scheduler.onStarted(running, now);
  }

  /** The service whose script has this number. Undefined: no service waits for that script any more. */
  serviceOfRun(run: number): Service | undefined {
    return this.services.find(({ running }) => running?.run === run);
  }

  /** Applies the end of a script to its service. Returns the failure, if the service has failed. */
  onEnded(
    run: number,
    { end, reported }: { readonly end: ScriptEnd; readonly reported?: ScriptReport | undefined },
    {
      maintenance,
      hasRunInCluster,
    }: { readonly maintenance: boolean; readonly hasRunInCluster: boolean },
    now: Instant,
  ): ServiceFailure | undefined {
    const service = this.serviceOfRun(run);
    if (service?.running === undefined) return undefined;
    const { name } = service;
    const { action, since } = service.running;
    const took = now - since;
    if (action === 'demote') warnOfSlowDemote(this.#say, service, took, this.#options.demoteGrace);
    noteTakedown(service, action, took, end);
    // If the service's directory was removed just before the script started, the service has not failed.
    if (end.kind === 'gone') this.#list.lose(service);
    const mayDecline = !service.isOptional && this.newServices.mayDecline(service, hasRunInCluster);
    const result = endScript(service, end, maintenance, reported, mayDecline);
    this.replicas.ended(name, reported?.replication, service.promotable);
    service.status.rest(
      service.isReadyForPromotion ? reported?.rest : 0,
      service.definition.status,
      now,
    );
    const declined = action === 'before-demote' ? reasonToDecline(end, reported) : undefined;
    if (declined !== undefined) this.#scheduler.preparation.decline(service, declined);
    if (action === 'status') this.data.ended(name);
    if (action === 'status' && this.replicas.owesSeal(service)) service.status.due = true;
    if (action === 'status') {
      // The readings also carry the results of koi-runner's own checks.
      const hasOwnChecks = service.hasChecks || service.definition.same !== undefined;
      const health = reported?.health ?? (hasOwnChecks ? NO_HEALTH : undefined);
      const changes = service.health.note(health, end.kind === 'exited', now);
      for (const change of changes) logCheckChange(this.#say, service, change);
    } else if (result.moved) {
      service.health.endWork();
    }
    if (end.kind === 'exited') service.health.noteRule(action, reported?.rule, now);
    logScriptResult(this.#say, service, result, describeDuration(took));
    if (result.kill) this.kills.request(name, result.text);
    const { output } = reported ?? {};
    if (result.failed)
      return { service: name, action, text: result.text, ...(output && { output }) };
    const isGood = end.kind === 'exited' && result.doubtful !== true;
    if (action === 'status') service.check.onStatus(isGood, since, service.statusRule);
    this.newServices.onEnded(service, action, isGood, now);
    if (action === 'status' && isGood) this.containment.onGoodStatus(service, now);
    return undefined;
  }

  /** K6: stores the comparison of a service's packages and paths, and logs what is new in it. */
  onCompared(name: string, checks: ComparisonChecks): void {
    const service = this.#list.find(name);
    if (service === undefined) return;
    for (const change of service.comparison.note(checks, service.wanted !== 'promoted'))
      logCheckChange(this.#say, service, change);
  }

  /** Records that the deadman has taken down a service. Returns the failure, if the deadman had to kill it. */
  takenDown(name: string, outcome: TakenDown): ServiceFailure | undefined {
    const service = this.#list.find(name);
    if (service === undefined || !service.promoted) return undefined;
    if (outcome === 'demoted') explainKill(this.#say, service);
    applyDeadmanOutcome(service, outcome);
    const deed = outcome === 'stop-failed' ? 'failed to stop' : outcome;
    this.#say('warn', `${name}: koi-deadman has ${deed} it, and it is now ${service.state}`);
    if (outcome !== 'killed' && outcome !== 'stop-failed') return undefined;
    return { service: name, action: 'demote', text: service.failure };
  }

  /**
   * Makes a status due for each service that has no interval of its own and has not asked for a pause. Also queues
   * unfinished kills and cleanups again.
   */
  demandStatus(now: Instant): void {
    for (const service of this.services) {
      service.status.demandRound(now);
      service.isCleanupDue = service.leftover !== undefined;
    }
    this.kills.repeatUnfinished();
  }

  demandStatusOf(name: string): void {
    const service = this.#list.find(name);
    if (service !== undefined) service.status.due = true;
  }

  /**
   * Lets services start only after a status has confirmed their state. In maintenance, they may have been changed by
   * hand.
   */
  requireProof(): void {
    for (const service of this.services) service.requireProof();
  }

  /** Demotes all promoted services from now on, even in maintenance. */
  goDown(): void {
    for (const service of this.services) {
      // L1: a service whose stop has failed gets another try, in the same way.
      service.mayRunByHand ||= service.mayBeActive;
      assumeStartByHand(service);
    }
    if (this.promoted) this.#scheduler.goingDown = true;
  }

  /** Whether there are failures, and all scripts and kills because of them have ended. */
  get forgettable(): boolean {
    const services = this.#uncontained;
    // During a kill, old processes may still run, and the service must not start again next to them.
    if (services.some(({ state, killing }) => state === 'failing' || killing)) return false;
    // L2: a host that fails does not come back before it has given up its role.
    if (services.some(({ mayBeActive, promoted }) => mayBeActive && !promoted)) return false;
    return services.some(({ state }) => state === 'failed');
  }

  /** Clears the failures of the services that recover together with their host. */
  forget(): void {
    for (const service of this.#uncontained) service.forget();
  }

  /** The services that recover together with their host. */
  get #uncontained(): readonly Service[] {
    return this.services.filter((one) => one.failsHost || (!one.probation && !one.isContained));
  }

  /** Runs the kills that are due, and starts or ends scripts. True: a script has started, so others may start now. */
  settle(orders: Orders, now: Instant): boolean {
    if (orders.scripts !== 'none') this.kills.killDue();
    this.#list.dismiss();
    return this.#scheduler.schedule(orders, now);
  }
}
