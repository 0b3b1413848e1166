// Creates the parts of koi-runner's core, and has the few facts and actions that need several of them.
import { type Instant, NEVER } from '@koi/lib/base/time';
import { isAloneIn } from '@koi/lib/protocol/in-sync-set';
import type { ProxyOrders, RunnerState, SwitchoverOrders } from '@koi/lib/protocol/report';
import type { Effect, Say } from './facts/effect.ts';
import type { RunnerOptions } from './facts/options.ts';
import type { RunnerRecord } from './facts/record.ts';
import { FailedStops } from './failed-stops.ts';
import { KillSurvivors } from './kill-survivors.ts';
import { Declining } from './lease/declining.ts';
import { LeaseGauge } from './lease/lease-gauge.ts';
import { LostRecord } from './lease/lost-record.ts';
import { OwnLease } from './lease/own-lease.ts';
import { LostLeaseSteps } from './lost-lease/lost-lease-steps.ts';
import { BulletinSubscriber } from './report/bulletin-subscriber.ts';
import { ElectorContact } from './report/elector-contact.ts';
import { Reporting } from './report/reporting.ts';
import { stateOf } from './report/runner-state.ts';
import { ApplicationChecks } from './service/application-checks.ts';
import { Recovery, type ServiceFailure } from './service/failure-recovery.ts';
import { HeldDeclines } from './service/held-declines.ts';
import type { Role } from './service/held-failures.ts';
import type { Service } from './service/service.ts';
import { Supervision } from './service/supervision.ts';
import { Shutdown } from './shutdown.ts';

export class RunnerParts {
  /** All parts use this object, so that they see the options that a reload changes. */
  readonly options: RunnerOptions;
  readonly emit: (effect: Effect) => void;
  readonly say: Say;
  readonly ownLease: OwnLease;
  readonly supervision: Supervision;
  readonly checks: ApplicationChecks;
  readonly recovery: Recovery;
  readonly lostRecord: LostRecord;
  readonly lostLease: LostLeaseSteps;
  readonly failedStops: FailedStops;
  readonly killSurvivors: KillSurvivors;
  readonly electorContact: ElectorContact;
  readonly reporting: Reporting;
  readonly shutdown: Shutdown;
  readonly declining = new Declining();
  readonly #heldDeclines: HeldDeclines;
  readonly subscriber = new BulletinSubscriber();
  readonly leaseGauge = new LeaseGauge();
  /** M14: from the last assignment. */
  proxies: ProxyOrders | undefined;
  /** M15: from the last assignment. */
  switchover: SwitchoverOrders | undefined;
  /** D14: from the last assignment. */
  confirms = false;
  /** M19: from the last assignment. */
  isOnTrial = false;
  /** When the services directory is read next, which starts a round of statuses. */
  roundAt: Instant;

  /** Creates the parts. `found` is the record of the previous process (M6). */
  constructor(
    options: RunnerOptions,
    emit: (effect: Effect) => void,
    now: Instant,
    found: RunnerRecord | undefined,
  ) {
    this.options = { ...options };
    this.emit = emit;
    this.say = (level, text) => emit({ kind: 'log', level, text });
    this.roundAt = now;
    this.ownLease = new OwnLease(this.options, this.say, found?.lease);
    this.supervision = new Supervision(this.options, emit, found);
    this.checks = new ApplicationChecks(this.supervision, this.options, emit);
    this.#heldDeclines = new HeldDeclines(this.supervision, this.say);
    this.recovery = new Recovery(this.options, found?.recovery);
    this.lostRecord = new LostRecord(options.heartbeat, this.supervision, now, found);
    this.lostLease = new LostLeaseSteps(this.ownLease, this.supervision, emit);
    this.electorContact = new ElectorContact(options.heartbeat, this.say);
    const { ownLease, recovery, supervision, electorContact: electors } = this;
    this.reporting = new Reporting(
      this.options,
      { ownLease, recovery, supervision, electors },
      now,
    );
    this.shutdown = new Shutdown(options.heartbeat, this.say);
    const { options: own, lostLease, say } = this;
    const mustGo = (at: Instant) =>
      this.shutdown.begun ||
      this.switchover?.forced === true ||
      this.declining.reason(ownLease, at) !== '';
    this.failedStops = new FailedStops({
      options: own,
      ownLease,
      supervision,
      lostLease,
      say,
      mustGo,
    });
    this.killSurvivors = new KillSurvivors({ ownLease, supervision, lostLease, say });
    if (this.supervision.failed) this.recovery.resume(now);
  }

  /** M2: whether anything is or may be promoted. */
  get promoted(): boolean {
    return this.supervision.promoted || this.lostRecord.unread;
  }

  /** D16: the services for which this host alone is in sync, according to the last bulletin. */
  get servicesAlone(): readonly string[] {
    const sets = this.subscriber.inSync.filter((set) => isAloneIn(set, this.options.name));
    return sets.map(({ service }) => service);
  }

  get maintenance(): boolean {
    return this.ownLease.record.maintenance.on;
  }

  /** Whether the end of the daemon must not kill services. */
  get keepsServices(): boolean {
    return this.maintenance || this.lostLease.yieldsToDeadman;
  }

  state(now: Instant): RunnerState {
    const keepsRole = this.supervision.preparation.keepsRole && this.ownLease.holding(now);
    return stateOf({
      supervision: this.supervision,
      ownLease: this.ownLease,
      master: this.ownLease.mayBeMaster(now) || keepsRole,
      leaving: this.shutdown.begun,
      inTouch: this.electorContact.open,
    });
  }

  /**
   * When this runner forgets its failures. F10: a failed master waits until it has released its role or lost its lease,
   * since the leader would otherwise leave the role with it. In maintenance, nobody asks for a release.
   */
  recoveryAt(now: Instant): Instant {
    const owesRole = this.supervision.failed && this.ownLease.holding(now) && !this.maintenance;
    return this.supervision.forgettable && !owesRole ? this.recovery.forgetAt : NEVER;
  }

  /** Adds a problem to the list that administrators see. This runner does not fail because of it. */
  noteProblem(problem: ServiceFailure, now: Instant): void {
    this.recovery.note(now + this.reporting.wallOffset, problem);
  }

  /**
   * Marks this runner as failed because these services have failed, unless a failure is contained or deferred (F1 to
   * F6, L3).
   */
  fail(failures: readonly ServiceFailure[], now: Instant): void {
    this.#applyFailures(
      failures.filter((one) => !this.failedStops.hold(one, now)),
      now,
    );
  }

  #applyFailures(failures: readonly ServiceFailure[], now: Instant): void {
    const { containment, heldFailures } = this.supervision;
    const isLeaseLost = this.ownLease.record.ended && this.ownLease.unreleased;
    for (const failure of failures) {
      if (this.isOnTrial) this.checks.onFailedTrial(failure, now);
      const consequence = containment.contain(failure, isLeaseLost, now);
      if (consequence === 'contained') this.noteProblem(failure, now);
      if (consequence === 'host-fails' && !heldFailures.hold(failure, this.#role(now), now))
        this.#failHost(failure, now);
    }
  }

  /** M10: gives up the role because a service has declined its promotion, unless that is deferred (F9). */
  decline(service: Service, reason: string, now: Instant): void {
    const isRepeated = this.declining.since(now) !== undefined;
    if (this.#heldDeclines.hold(service, reason, this.#role(now), isRepeated, now)) return;
    this.declining.note(`${service.name}: ${reason}`, this.ownLease.record.epoch, now);
  }

  /** F5, F9, L3: lets the deferred failures and declines take effect whose wait is over. */
  releaseFailures(now: Instant): void {
    this.#applyFailures(this.failedStops.release(now), now);
    for (const failure of this.supervision.heldFailures.release(this.#role(now), now))
      this.#failHost(failure, now);
    const declined = this.#heldDeclines.release(this.#role(now), now);
    if (declined !== undefined) this.declining.note(declined, this.ownLease.record.epoch, now);
  }

  #failHost(failure: ServiceFailure, now: Instant): void {
    this.say('warn', this.recovery.fail(now, now + this.reporting.wallOffset, failure));
  }

  #role(now: Instant): Role {
    const { options, ownLease, subscriber } = this;
    const epoch = ownLease.mayBeMaster(now) ? ownLease.record.epoch : undefined;
    return { host: options.name, epoch, inSync: subscriber.inSync };
  }
}
