// Holds the state of one service, and tells which script it needs next. script-transitions.ts and kill-transitions.ts
// change that state. Priorities, leases and other services are not considered here.
import { deepEqual } from '@koi/lib/base/deep-equal';
import type { FailurePolicy, StatusRule } from '@koi/lib/base/service-action';
import { type Duration, type Instant, LONG_AGO } from '@koi/lib/base/time';
import type { ServiceState } from '@koi/lib/protocol/report';
import {
  type InDoubtStep,
  type Leftover,
  type Level,
  mayBeActive,
  type ServiceRecord,
  type SuspensionStage,
  type TakedownTimes,
} from '../facts/record.ts';
import type { Action, ScriptSettings, ServiceDefinition } from '../facts/service-definition.ts';
import { CheckState } from './check-state.ts';
import { Comparison } from './comparison.ts';
import { pendingSettings, settingsInForce, settingsOf } from './held-settings.ts';
import { LastHealth } from './last-health.ts';
import { hasOnlyProcesses } from './only-processes.ts';
import { Probation } from './probation.ts';
import { Restarts } from './restarts.ts';
import type { RunningScript } from './script-outcome.ts';
import { StatusSchedule } from './status-schedule.ts';
import { END_SUSPENSION, lowerLevel, RESTING, RESUME, STEPS, type Step, UP } from './transition.ts';
import { promotable, stepInDoubt } from './unproven-state.ts';

const NO_POLICY: FailurePolicy = {};
const NO_RULE: StatusRule = {};

/** The state of one service on this host. */
export class Service {
  definition: ServiceDefinition;
  state: ServiceState = 'stopped';
  /**
   * Whether the service is or may be promoted: from before promote starts until a script or a kill proves the opposite.
   */
  promoted = false;
  /** F3: whether it is down on the master, and may be started by hand unseen. See start-by-hand.ts. */
  mayRunByHand = false;
  /** Whether it counts as promoted only for that reason: koi has never promoted it here, nor found it promoted. */
  isOnlyAssumed = false;
  /** L1: set while it may still be active because its stop has failed. See leftover.ts. */
  leftover: Leftover | undefined;
  isCleanupDue = false;
  /** L3: the failure of its planned demotion, while its host may yet stay master. */
  heldDemotion: ServiceRecord['heldDemotion'];
  /** L3: whether its next promotion waits until it is promotable, since no election has checked that. */
  awaitsReadiness = false;
  promotable = false;
  /** A sentence about its failure. Empty: it has not failed, or that is forgotten. */
  failure = '';
  running: RunningScript | undefined;
  /** Whether it has left the services directory. Then it is dropped as soon as it is down. */
  removed = false;
  readonly status = new StatusSchedule();
  readonly health = new LastHealth();
  readonly check: CheckState;
  readonly comparison = new Comparison();
  /** How much data it has, by its last report. Empty: it does not report that. */
  data = '';
  /** Whether it has reported how much data it has, or how it replicates them. */
  hasData = false;
  /** Whether its last status has said that it runs, but cannot be promoted. */
  isUnfit = false;
  /** What takes effect only after its restart, by its last status. */
  pendingRestart = '';
  /** See takedown-times.ts. */
  takedownTimes: TakedownTimes | undefined;
  /** See promotion-times.ts. */
  promotionTimes: readonly Duration[] = [];
  /** Whether its `before-demote` has run since it was promoted. */
  isPrepared = false;
  /** The last master that was passed to its scripts. */
  knownMaster: string | undefined;
  /** M14, for a proxy: the key of its last notification, from `notificationKeyOf`. */
  knownNews: string | undefined;
  /** The state that it should reach. `aim` may be lower for the moment. */
  wanted: Level = 'stopped';
  /** Whether its host is master, but could not demote one more service in time. */
  waitsForRoom = false;
  /**
   * The level to which the service must go down before it may be started or promoted again. `promoted`: it need not go
   * down.
   */
  ceiling: Level = 'promoted';
  /** Whether a part of it may run, so that it has to be stopped after a failure. */
  begun = false;
  /**
   * Whether one of its scripts has confirmed its state since the daemon's start and the last maintenance. So a running
   * service is not started twice, and changes that were made by hand are noticed.
   */
  proven = false;
  /** The scripts that it still has to run while it is failing, in order. */
  remaining: readonly Action[] = [];
  /** The epoch under which it was promoted. 0: its status has reported it as promoted. */
  epoch = 0;
  /** Whether it is being killed. When that has succeeded, it is no longer promoted. */
  killing = false;
  /** M6: set while its state is unknown. */
  doubt: InDoubtStep | undefined;
  /** Set from its arrival on a running host until it has worked. */
  probation: Probation | undefined;
  readonly restarts: Restarts;
  /** F5: whether it has failed, and its host will fail as soon as another one can take over. */
  isFailureHeld = false;
  /** F9: set while it has declined, and its host stays master. `retryAt` is undefined during another attempt. */
  heldDecline: { readonly reason: string; readonly retryAt: Instant | undefined } | undefined;
  /** S1: for how long a lost lease would suspend it. Undefined: it would be taken down. */
  suspendFor: Duration | undefined;
  /** S1: why a lost lease would not suspend it, although its scripts can. */
  suspensionObstacle: string | undefined;
  /** F6: why no lost lease would suspend it, if the reason lies in its files or in the other services. */
  lastingObstacle: string | undefined;
  /** F6: whether a lost lease demotes it without waiting for higher priorities. */
  skipsOrder = false;
  /** Set while its primary is frozen. It is `started` then, and not promoted. */
  suspension: SuspensionStage | undefined;
  /** Set while settings wait for its restart: the ones that its scripts get meanwhile. */
  #held: ScriptSettings | undefined;

  /** `found`: its record from the previous process (M6). */
  constructor(definition: ServiceDefinition, found?: ServiceRecord) {
    this.definition = definition;
    this.restarts = new Restarts(found?.restarts);
    this.check = new CheckState(found?.check);
    if (found === undefined) return;
    const {
      running,
      probation,
      held,
      restarts: _,
      check: __,
      hasOnlyProcesses: ___,
      ...seen
    } = found;
    Object.assign(this, seen);
    this.probation = probation && new Probation(probation);
    this.#held = held;
    if (running !== undefined) this.running = { ...running, processId: 0, cutting: false };
  }

  /** The record for the next process (M6). */
  get record(): ServiceRecord {
    const { running } = this;
    const { record: restarts } = this.restarts;
    return {
      definition: this.definition,
      state: this.state,
      promoted: this.promoted,
      promotable: this.promotable,
      failure: this.failure,
      removed: this.removed,
      killing: this.killing,
      ceiling: this.ceiling,
      begun: this.begun,
      remaining: this.remaining,
      epoch: this.epoch,
      running: running && { run: running.run, action: running.action, since: running.since },
      ...(this.mayRunByHand && { mayRunByHand: true }),
      ...(this.isOnlyAssumed && { isOnlyAssumed: true }),
      ...(this.leftover && { leftover: this.leftover }),
      ...(this.heldDemotion && { heldDemotion: this.heldDemotion }),
      ...(this.doubt && { doubt: this.doubt }),
      ...(this.knownMaster && { knownMaster: this.knownMaster }),
      ...(this.probation && { probation: this.probation.record }),
      ...(this.takedownTimes && { takedownTimes: this.takedownTimes }),
      ...(this.promotionTimes.length > 0 && { promotionTimes: this.promotionTimes }),
      ...(restarts && { restarts }),
      ...((this.hasChecks || this.check.pastFailure !== '') && { check: this.check.record }),
      ...(this.hasData && { hasData: true }),
      ...(this.held && { held: this.held }),
      ...(this.suspendFor && { suspendFor: this.suspendFor }),
      ...(this.skipsOrder && { skipsOrder: true }),
      ...(hasOnlyProcesses(this) && { hasOnlyProcesses: true }),
      ...(this.suspension && { suspension: this.suspension }),
    };
  }

  get name(): string {
    return this.definition.name;
  }

  /** M2: whether it keeps its host from releasing its epoch. */
  get mayBeActive(): boolean {
    return mayBeActive(this);
  }

  /** M14: whether it passes clients on to the master. */
  get isProxy(): boolean {
    const { extra = [] } = this.definition;
    return extra.includes('before-switchover') || extra.includes('master-promoted');
  }

  /** Whether the host needs this service to be ready, and other services wait for it. */
  get counts(): boolean {
    const { probation } = this;
    if (this.removed || probation === undefined) return !this.removed;
    return (
      probation.hasStoodBy ||
      (probation.isNeeded && probation.failure === '' && this.complaint === '')
    );
  }

  /**
   * F3: the service's failure policy. It is empty for a service with data, which the leader has to compare after a
   * failure.
   */
  get policy(): FailurePolicy {
    return (this.hasData ? undefined : this.definition.onFailure) ?? NO_POLICY;
  }

  /** K1: the keys for its checks. They do not apply to a service with data. */
  get statusRule(): StatusRule {
    return this.hasData ? NO_RULE : (this.definition.status ?? NO_RULE);
  }

  get hasChecks(): boolean {
    return (this.statusRule.master ?? this.statusRule.standby) !== undefined;
  }

  /** K2: whether its promote script has ended, and its promotion still waits for `status.master`. */
  get awaitsCheck(): boolean {
    return (
      this.state === 'promoted' &&
      this.check.stage === 'starting' &&
      this.statusRule.master !== undefined
    );
  }

  /** Whether its promotion has ended. */
  get isServing(): boolean {
    return this.state === 'promoted' && !this.awaitsCheck;
  }

  /** F2: whether its host can be master or standby without it. */
  get isOptional(): boolean {
    return this.policy.failover === false;
  }

  /** Whether its host stays master although this service may be down. */
  get isContained(): boolean {
    if (this.heldDecline !== undefined || this.heldDemotion !== undefined) return true;
    return this.isOptional || this.restarts.stage !== 'none' || this.isFailureHeld;
  }

  /** F2: whether this is an optional service in trouble, for whose start or promotion no other service waits. */
  get isLeftBehind(): boolean {
    if (!this.isOptional) return false;
    const hasFailed = this.restarts.failure !== '' || Boolean(this.probation?.failure);
    return hasFailed || this.isUnfit || this.complaint !== '';
  }

  /** Whether it has a failure that takes all services of its host down. */
  get failsHost(): boolean {
    if (this.failure === '' || this.probation !== undefined) return false;
    return this.restarts.stage === 'none' && !this.isFailureHeld && this.heldDemotion === undefined;
  }

  /** F4: whether the service has failed as master, and cannot prove a repair because its host is no longer master. */
  get isPastFailure(): boolean {
    const { hasFailedAsMaster, stage } = this.restarts;
    return hasFailedAsMaster && stage === 'none' && this.wanted !== 'promoted';
  }

  /**
   * Treats the service as repaired, and tries it again. A standby cannot prove a repair, so its failure as master is
   * cleared.
   */
  assumeRepaired(): void {
    this.check.forgetFailure();
    if (this.wanted !== 'promoted') this.restarts.hasFailedAsMaster = false;
    this.tryAfresh();
  }

  /** K2, F4: tries the service again, and drops the failures that it would soon repeat. Those as master stay. */
  tryAfresh(): void {
    const { restarts } = this;
    this.retry();
    if (this.removed && !this.promoted) this.leftover = undefined;
    this.check.dueAt = LONG_AGO;
    if (this.wanted === 'promoted' || (restarts.hasFailedAsMaster && this.isOptional)) return;
    restarts.hasFailedAsMaster = false;
    if (restarts.stage === 'none') restarts.endFailure();
  }

  /** Tries the service again at once, and resets its count of quick restarts. */
  retry(): void {
    const { restarts, probation } = this;
    restarts.count = 0;
    restarts.hurry();
    if (probation === undefined) return;
    probation.declines = 0;
    if (this.failure !== '') restarts.dueAt = LONG_AGO;
  }

  /** The settings for its scripts, if some of those in its definition wait for its restart. */
  get held(): ScriptSettings | undefined {
    return this.#held && this.#runsWith(this.#held) ? this.#held : undefined;
  }

  /** The names of the settings that wait for its restart. */
  get pendingSettings(): readonly string[] {
    const { held } = this;
    return held === undefined ? [] : pendingSettings(held, settingsOf(this.definition));
  }

  /** Whether anything may run that was started with these settings. */
  #runsWith(settings: ScriptSettings): boolean {
    const wanted = settingsOf(this.definition);
    const isIdle =
      settings.isIdleStandby && wanted?.isIdleStandby && settings.agent === wanted.agent;
    return isIdle ? this.promoted : this.begun;
  }

  /** Replaces the definition. Settings that need a restart keep their old values. */
  redefine(definition: ServiceDefinition): void {
    const before = this.held ?? settingsOf(this.definition);
    const wanted = settingsOf(definition);
    const { role = 'master' } = this.check;
    if (!deepEqual(this.definition.status?.[role], definition.status?.[role])) {
      this.check.reset();
      if (this.isServing) this.check.stage = 'new';
    }
    // Another check may take longer to pass.
    if (!deepEqual(this.definition.status?.master, definition.status?.master))
      this.promotionTimes = [];
    this.definition = definition;
    const waits = before !== undefined && pendingSettings(before, wanted).length > 0;
    this.#held = waits ? settingsInForce(before, wanted) : undefined;
  }

  /** Drops the held settings if nothing runs with them. Called before each script, since it may start something. */
  dropOldSettings(): void {
    this.#held = this.held;
  }

  get up(): boolean {
    return UP.has(this.state);
  }

  /** Whether it is down, or as far down as its scripts can bring it. Other services do not wait for it then. */
  get down(): boolean {
    if (this.state === 'failing') return this.next === undefined && this.running === undefined;
    return (this.state === 'stopped' && !this.inDoubt) || this.state === 'failed';
  }

  /** M6: whether its state is unknown, because an earlier process may have left it in any state. */
  get inDoubt(): boolean {
    return this.doubt !== undefined && this.doubt !== 'promote';
  }

  /** M6: marks the service's state as unknown, because the record of an earlier process is lost. */
  suspect(): void {
    this.state = 'stopped';
    this.ceiling = 'promoted';
    this.doubt = 'status';
    this.begun = true;
    this.promoted = promotable(this.definition);
  }

  /**
   * M6: schedules a demotion if the service's state is still unknown, because there is no more time for its status
   * script.
   */
  hurry(): void {
    if (this.doubt === 'status' && this.state === 'stopped') this.doubt = 'demote';
  }

  /** Whether the service is promoted or could be now. Only then is its host `standby`, and can be chosen as master. */
  get isReadyForPromotion(): boolean {
    // M6: a promotion waits for the first status after the daemon's start, which may take long or be bad.
    const seen = this.proven || this.promoted;
    return this.up && this.promotable && seen && this.complaint === '';
  }

  /**
   * Why its scripts are unsafe: other users could change them. Then it stays as it is until it has to go down. If the
   * scripts have not been changed by then, they take it down. Otherwise it is killed, as after a failed stop.
   * Empty: its scripts are safe.
   */
  get objection(): string {
    return this.definition.objection ?? '';
  }

  /** Any problem with its scripts, even if they are run. Empty: none. */
  get complaint(): string {
    return this.objection || (this.definition.noWayDown ?? '');
  }

  /** The level that the service moves to now: `wanted`, unless it has to go down first. */
  get aim(): Level {
    return this.restarts.stage === 'stopping' ? 'stopped' : lowerLevel(this.wanted, this.ceiling);
  }

  /** Sets the state that it should reach. `epoch` is the one under which it would be promoted. */
  want(level: Level, epoch: number): void {
    // F2: it may have failed only for lack of a master.
    if (level === 'promoted' && this.wanted !== level && this.isOptional) this.restarts.hurry();
    this.wanted = level;
    // Not if the service has to go down first, as after an interrupted promote.
    if (this.aim === 'promoted') this.isPrepared = false;
    if (level !== 'promoted' || !this.promoted) return;
    // M3: a service that was promoted under an older epoch is demoted before it is promoted under a new one.
    if (this.epoch === 0) this.epoch = epoch;
    if (this.epoch !== epoch) this.ceiling = lowerLevel(this.ceiling, 'started');
  }

  /** The script that has to run next, except for status, and regardless of other services. Undefined: none. */
  get next(): Step | undefined {
    if (this.state === 'failing') {
      const action = this.remaining[0];
      return action && { action, during: 'failing', reason: 'it failed' };
    }
    if (this.suspension === 'ending') return END_SUSPENSION;
    if (this.suspension === 'kept') return this.aim === 'promoted' ? RESUME : undefined;
    const doubt = this.state === 'stopped' ? this.doubt : undefined;
    const step =
      doubt === undefined
        ? STEPS[this.state]?.[this.aim]
        : stepInDoubt(doubt, this.aim, this.definition);
    const rises = step?.action === 'start' || step?.action === 'promote';
    if (rises && (this.objection !== '' || this.restarts.waits)) return undefined;
    if (step?.action === 'promote' && this.isOptional && this.isUnfit) return undefined;
    if (step?.action === 'promote' && this.complaint !== '') return undefined;
    // Its host may have become master without it, while it was not ready.
    const mayBeUnready = this.probation?.isNeeded || this.awaitsReadiness;
    if (step?.action === 'promote' && mayBeUnready && !this.promotable) return undefined;
    return rises && !this.proven ? undefined : step;
  }

  /** M8: requires the status script to confirm the service's state, as after maintenance. */
  requireProof(): void {
    this.proven = false;
    this.status.due = true;
  }

  /** S1: records that the demotion has only frozen the service's primary. */
  suspend(): void {
    this.suspension = 'kept';
    this.promotable = false;
    this.status.due = true;
    this.status.reset();
  }

  get wantsStatus(): boolean {
    if (this.suspension !== undefined) return false;
    return this.objection === '' && this.status.due && RESTING.has(this.state);
  }

  /** Clears the service's failure, if all scripts that follow a failure have run. */
  forget(): void {
    if (this.state !== 'failed') return;
    this.failure = '';
    this.status.due = true;
    // L1: parts of it may still be running after the failed stop, so its status must run before it starts.
    if (this.leftover !== undefined) this.requireProof();
    // A service that could not be killed counts as promoted, so that it is demoted first.
    this.state = this.promoted ? 'promoted' : 'stopped';
    this.ceiling = this.promoted ? 'started' : 'promoted';
    // The end of an earlier kill proves nothing about a later promotion.
    this.killing = false;
    if (this.inDoubt) this.suspect();
    else this.doubt = undefined;
  }

  /** Notes its failure, and the scripts that have to run because of it. */
  fail(text: string, remaining: readonly Action[]): void {
    this.failure = text;
    this.suspension = undefined;
    this.remaining = remaining.filter((action) => action !== 'stop' || this.begun);
  }
}
