// Takes this host's services down after its lease has ended, in steps that get harder as time runs out (M4): take the
// lock, demote, SIGKILL, the self-fence hook. At the end it logs how much time was left. koi-deadman can do the same if
// koi-runner is stuck. The first of them to take the lock of the epoch does it, and the other one starts no scripts.
// README.md in this directory leads through all steps.

import { describeDuration, earliest, type Instant, NEVER } from '@koi/lib/base/time';
import { KILL_SHARE, ORDER_SHARE, READING_SHARE } from '@koi/lib/config/lost-lease-times';
import type { Effect, Say } from '../facts/effect.ts';
import type { Input, KillReach } from '../facts/input.ts';
import type { OwnLease } from '../lease/own-lease.ts';
import type { ServiceFailure } from '../service/failure-recovery.ts';
import { isEndedBy } from '../service/only-processes.ts';
import type { Supervision } from '../service/supervision.ts';
import { type MarginReport, Margins } from './margins.ts';

/** Demotes, kills or fences services that are promoted without a lease. */
export class LostLeaseSteps {
  readonly #ownLease: OwnLease;
  readonly #supervision: Supervision;
  readonly #say: Say;
  readonly #emit: (effect: Effect) => void;
  /** The newest epoch whose lock this process has asked for or the deadman has taken, and the owner of that lock. */
  #lockedEpoch = 0;
  #owner: 'nobody' | 'asked' | 'runner' | 'deadman' = 'nobody';
  /** When this process takes over from a deadman that has the lock and has not finished. */
  #takeoverAt: Instant = NEVER;
  /** Until when the stop scripts of killed services keep their order. */
  #orderEndsAt: Instant = NEVER;
  /** When this process checks that it is on time, shortly before the fence hook. */
  #lastLookAt: Instant = NEVER;
  /** The services that a kill has ended completely since the lease ended. Their stop scripts may still run. */
  readonly #ended = new Set<string>();
  readonly #margins = new Margins();

  constructor(ownLease: OwnLease, supervision: Supervision, emit: (effect: Effect) => void) {
    this.#ownLease = ownLease;
    this.#supervision = supervision;
    this.#emit = emit;
    this.#say = (level, text) => emit({ kind: 'log', level, text });
  }

  /** When `expire` has to be called next. The end of the lease itself is a deadline of OwnLease. */
  get deadline(): Instant {
    // While the deadman takes services down, it does the remaining steps too.
    if (this.#owner === 'deadman') return this.#takeoverAt;
    if (this.yieldsToDeadman) return NEVER;
    const { killAt, fenceAt } = this.#ownLease.record;
    return earliest(killAt, this.#orderEndsAt, this.#lastLookAt, fenceAt);
  }

  /** Whether the lease has ended, and nothing is left that needs the fence hook or the watchdog. */
  get isDown(): boolean {
    return this.#ownLease.record.ended && !this.#needsFence;
  }

  /** Whether a service may still act as master. */
  get #needsFence(): boolean {
    return this.#supervision.services.some((one) => one.mayBeActive && !this.#ended.has(one.name));
  }

  /** Whether the deadman takes services down, or may do so: then this process runs no scripts and kills nothing. */
  get yieldsToDeadman(): boolean {
    if (this.#owner === 'deadman') return true;
    return this.isLosing && this.#supervision.promoted && !this.#holds(this.#ownLease.record.epoch);
  }

  /** Whether a lease has ended whose epoch is not released yet. */
  get isLosing(): boolean {
    return this.#ownLease.record.ended && this.#ownLease.unreleased;
  }

  /** Whether so little time is left that no stop script may wait for another service. */
  get isOverdue(): boolean {
    return this.isLosing && this.#ownLease.record.killAt === NEVER && this.#orderEndsAt === NEVER;
  }

  /** Whether this process has the lock of an epoch, and may demote its services. */
  #holds(epoch: number): boolean {
    return this.#lockedEpoch === epoch && this.#owner === 'runner';
  }

  /** Does the steps that are due. Returns the services that have failed because they were killed. */
  expire(now: Instant): readonly ServiceFailure[] {
    const { record: lease } = this.#ownLease;
    if (this.#ownLease.expire(now)) this.#begin(now);
    if (this.isLosing && this.#supervision.promoted && this.#lockedEpoch !== lease.epoch) {
      this.#claim(lease.epoch, false);
    }
    if (this.#owner === 'deadman' && now >= this.#takeoverAt) {
      this.#say('error', 'koi-deadman has not reported in time: koi-runner is taking over from it');
      this.#claim(this.#lockedEpoch, true);
      // Nobody knows what the deadman had done by then.
      this.#supervision.requireProof();
    }
    // The deadman may have demoted the services already. The answer about the lock arrives in a moment.
    if (this.yieldsToDeadman) return [];
    const failures = now < lease.killAt ? [] : this.#kill(now);
    if (now >= this.#orderEndsAt) this.#orderEndsAt = NEVER;
    if (now >= this.#lastLookAt) this.#awaitReports(now);
    if (now >= lease.fenceAt) this.#fence(now);
    return failures;
  }

  /** The lease has just ended: starts the demotion, and sets the times of the later steps. */
  #begin(now: Instant): void {
    this.#ended.clear();
    this.#supervision.goDown();
    if (!this.#ownLease.unreleased) return;
    const { demoteAt, record: lease } = this.#ownLease;
    const killAt = demoteAt + KILL_SHARE * lease.demoteGrace;
    this.#ownLease.schedule({ killAt, fenceAt: demoteAt + lease.demoteGrace });
    const ago = describeDuration(now - lease.leaseEnd);
    this.#say('warn', `the lease of epoch ${lease.epoch} ended ${ago} ago`);
  }

  /** Asks for the lock of an epoch. `onClaimed` receives the answer. */
  #claim(epoch: number, force: boolean): void {
    this.#lockedEpoch = epoch;
    this.#owner = 'asked';
    this.#emit({ kind: 'claim-demotion', epoch, force });
  }

  /**
   * Records who owns the demotion lock. The deadman may have taken it before this process asked, because the lease
   * ended by the deadman's clock.
   */
  onClaimed(epoch: number, by: 'runner' | 'deadman', now: Instant): void {
    if (by === 'deadman') this.cutOff(epoch, now);
    const isAnswer = epoch === this.#lockedEpoch && this.#owner === 'asked';
    const isUnasked = by === 'deadman' && epoch > this.#lockedEpoch;
    if (!isAnswer && !isUnasked) return;
    this.#lockedEpoch = epoch;
    this.#owner = by;
    if (by === 'runner') return;
    this.#takeoverAt = now + this.#ownLease.record.demoteGrace;
    const text = `koi-deadman is demoting the services of epoch ${epoch}, so koi-runner is not starting any scripts`;
    this.#say('warn', text);
  }

  /** Notes a service of which a kill has left nothing. */
  onKilled(name: string, reach: KillReach | undefined): void {
    const service = this.#supervision.services.find((one) => one.name === name);
    if (service !== undefined && isEndedBy(reach, service)) this.#ended.add(name);
  }

  /** Applies the deadman's result. Returns the failures of the services that the deadman had to kill. */
  onActed(
    { epoch, services, after }: Omit<Extract<Input, { kind: 'deadman-acted' }>, 'kind'>,
    now: Instant,
  ): readonly ServiceFailure[] {
    this.cutOff(epoch, now);
    // The result is outdated.
    if (epoch < this.#lockedEpoch || this.#holds(epoch)) return [];
    this.#lockedEpoch = epoch;
    this.#owner = 'runner';
    const failures = services.flatMap(
      ({ name, outcome }) => this.#supervision.takenDown(name, outcome) ?? [],
    );
    // This process demotes the services that the deadman has left promoted. Only a status can tell their state.
    if (this.#supervision.promoted) this.#supervision.requireProof();
    else this.#margins.wereDown(this.#ownLease.demoteAt + after);
    return failures;
  }

  /** Once for each lost lease, when everything is down: logs and returns how much time was left. */
  margin(now: Instant): MarginReport | undefined {
    if (!this.isLosing) return undefined;
    if (this.isDown && this.#supervision.promoted) this.#margins.wereDown(now);
    const report = this.#margins.measure(this.#ownLease, this.#supervision, now);
    if (report !== undefined) this.#say(report.lostLease.late ? 'error' : 'warn', report.text);
    return report;
  }

  /** Ends the lease because another host is master of a later epoch. */
  onOvertaken(now: Instant): void {
    if (!this.#ownLease.cutOff(now)) return;
    this.#margins.overtaken(this.#ownLease.record.epoch);
    this.#begin(now);
  }

  /** L2: ends the lease at once, so that the steps lead to the reset of this host. */
  giveUp(now: Instant): void {
    const { epoch } = this.#ownLease.record;
    this.cutOff(epoch, now);
    this.#claim(epoch, false);
  }

  /** Ends the lease of `epoch` now, because it is over by the deadman's clock, which is coarser. */
  cutOff(epoch: number, now: Instant): void {
    if (epoch === this.#ownLease.record.epoch && this.#ownLease.cutOff(now)) this.#begin(now);
  }

  /**
   * Kills the promoted services, only once, and returns the resulting failures. Even after a late kill, the fence hook
   * waits for the kill to take effect.
   */
  #kill(now: Instant): readonly ServiceFailure[] {
    const { leaseEnd, demoteGrace, fenceAt } = this.#ownLease.record;
    this.#ownLease.schedule({ killAt: NEVER });
    if (now >= fenceAt) this.#ownLease.schedule({ fenceAt: now + (1 - KILL_SHARE) * demoteGrace });
    if (this.#supervision.promoted) {
      const end = this.#ownLease.record.fenceAt;
      this.#orderEndsAt = end - (1 - ORDER_SHARE) * demoteGrace;
      this.#lastLookAt = end - READING_SHARE * demoteGrace;
    }
    const ago = describeDuration(now - leaseEnd);
    return this.#supervision.kills.killPromoted(
      `it is still promoted ${ago} after its lease expired`,
    );
  }

  /**
   * Puts the fence hook off if this process has stood still. The stop scripts may have ended meanwhile, and a late loop
   * reads their reports only after its deadlines (P10).
   */
  #awaitReports(now: Instant): void {
    const { demoteGrace, fenceAt } = this.#ownLease.record;
    this.#lastLookAt = NEVER;
    this.#ownLease.schedule({ fenceAt: Math.max(fenceAt, now + READING_SHARE * demoteGrace) });
  }

  /** Runs the fence hook if a service may still act as master. */
  #fence(now: Instant): void {
    const { demoteAt, record: lease } = this.#ownLease;
    const { epoch } = lease;
    this.#ownLease.schedule({ fenceAt: NEVER });
    if (!this.#needsFence) return;
    const late = describeDuration(now - demoteAt);
    const reason = `a service is still promoted ${late} after the lease of epoch ${epoch} ended`;
    this.#say('error', reason);
    this.#emit({ kind: 'fence', epoch, reason });
  }
}
