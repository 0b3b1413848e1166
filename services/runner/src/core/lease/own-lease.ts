// Holds this runner's lease: whether it may be master, and until when. There is one lease of one epoch, never two.
// Assignments give and renew it. `expire`, which comes first in each step, ends it. `../lost-lease` has what follows.
//
// The lease counts from the sending of the report that it answers (M1). The leader counts from the receipt of that
// report, which is later. It shortens the lease if the report was delayed, or had predecessors without a reply
// (`sent-reports.ts`).
import { type Duration, describeDuration, type Instant, NEVER } from '@koi/lib/base/time';
import type { Assignment, Target } from '@koi/lib/protocol/report';
import type { Say } from '../facts/effect.ts';
import type { RunnerOptions } from '../facts/options.ts';
import {
  type LastAssignment,
  type LeaseRecord,
  LOST_RECORD,
  type Writable,
} from '../facts/record.ts';

/** A lease record with `demoteGrace` filled in. The next process continues from it. */
type FullLeaseRecord = LeaseRecord & { readonly demoteGrace: Duration };

/** This runner's lease, the epochs that it has released, and its last assignment. */
export class OwnLease {
  /** M6: whether a leader was heard. Before that, scripts run only to demote services without a lease. */
  heard = false;
  /** `demoteGrace` applies to new leases. An earlier lease keeps the value with which it was given. */
  readonly #options: Pick<RunnerOptions, 'name' | 'session' | 'demoteGrace'>;
  readonly #say: Say;
  readonly #record: Writable<FullLeaseRecord>;
  #term: number;
  #sequence = 0;
  #refusedEpoch = 0;

  /** `found`: the record of the previous process (M6). */
  constructor(
    options: Pick<RunnerOptions, 'name' | 'session' | 'demoteGrace'>,
    say: Say,
    found: LeaseRecord = LOST_RECORD.lease,
  ) {
    this.#options = options;
    this.#say = say;
    // M7: a leader whose clock has stood still may not know that it was replaced.
    this.#term = found.highestTerm;
    this.#record = { ...found, demoteGrace: found.demoteGrace ?? options.demoteGrace };
  }

  /** The present or last lease and the last assignment, as the next process needs them (M6). */
  get record(): FullLeaseRecord {
    return this.#record;
  }

  get target(): Target {
    return this.#record.told?.target ?? 'standby';
  }

  /** Stores the times of the steps after a lost lease, so that the next process keeps them. A new lease clears them. */
  schedule(times: Partial<Pick<LeaseRecord, 'killAt' | 'fenceAt'>>): void {
    Object.assign(this.#record, times);
  }

  /** When services have to be demoted if the lease is not renewed: at its end, or later after maintenance (M8). */
  get demoteAt(): Instant {
    return Math.max(this.#record.leaseEnd, this.#record.maintenanceEnd);
  }

  /** Whether this runner has an epoch that it has not released, even if the lease is over. */
  get unreleased(): boolean {
    return this.#record.epoch > this.#record.released;
  }

  get deadline(): Instant {
    return this.#leaseMatters ? this.#record.leaseEnd : NEVER;
  }

  /** Whether there is a valid lease of an epoch that is not released. In maintenance, leases do not end (M8). */
  holding(now: Instant): boolean {
    if (!this.unreleased || this.#record.ended) return false;
    return now < this.#record.leaseEnd || this.#record.maintenance.on;
  }

  /** The remaining time of the lease; undefined: there is no valid lease. */
  left(now: Instant): Duration | undefined {
    return this.holding(now) ? Math.max(0, this.#record.leaseEnd - now) : undefined;
  }

  /** Whether this runner has both the target master and a lease. */
  mayBeMaster(now: Instant): boolean {
    const told = this.#record.told;
    return told?.target === 'master' && told.release < this.#record.epoch && this.holding(now);
  }

  /**
   * M4: whether another host is master of a later epoch, although this lease seems to run. The clock has stood still
   * then. The leader asks to release the epochs before the master's.
   */
  isOvertakenBy({ release, master }: Assignment, now: Instant): boolean {
    const isOther = master !== undefined && master !== this.#options.name;
    return isOther && release >= this.#record.epoch && this.holding(now);
  }

  /** Ends the lease if its time is over (P10, M4). True: it has ended with this call. */
  expire(now: Instant): boolean {
    if (!this.#leaseMatters || now < this.#record.leaseEnd) return false;
    this.#record.ended = true;
    return true;
  }

  /** Ends the lease now, even if time remains. False: it was over already, or there is maintenance. */
  cutOff(now: Instant): boolean {
    if (!this.#leaseMatters) return false;
    this.#record.leaseEnd = Math.min(this.#record.leaseEnd, now);
    return this.expire(now);
  }

  /**
   * Applies an assignment. `sentAt` is when the report that it answers was sent; undefined if that is not remembered.
   * Returns false if the assignment was dropped, because it is outdated or for another session. `delays` gets the
   * maintenance that the assignment would start, if any, and returns whether that has to wait.
   */
  accept(
    assignment: Assignment,
    sentAt: Instant | undefined,
    now: Instant,
    delays: (coming: Assignment['maintenance']) => boolean = () => false,
  ): boolean {
    // P7: each leader's term counts, even if the rest of its assignment is not for this runner.
    this.#record.highestTerm = Math.max(this.#record.highestTerm, assignment.term);
    // M7: drops assignments for another session, of a lower term, or not newer than the last.
    if (assignment.session !== this.#options.session) return false;
    if (assignment.term < this.#term) return false;
    if (assignment.term === this.#term && assignment.sequence <= this.#sequence) return false;
    this.#term = assignment.term;
    this.#sequence = assignment.sequence;
    const before = this.#record.told;
    const { target, release, master, reason, resumableFrom } = assignment;
    this.#record.told = {
      target,
      release,
      master,
      reason,
      ...(resumableFrom && { resumableFrom }),
    };
    this.heard = true;
    this.#logTarget(before, assignment);
    const { maintenance } = assignment;
    const { on, change } = this.#record.maintenance;
    const starts = maintenance?.on === true && !on && maintenance.change > change;
    // Any other runner may have a demotion or a promotion before it, which maintenance has to prevent.
    if (!delays(starts && this.mayBeMaster(now) ? maintenance : undefined))
      this.takeMaintenance(maintenance, now);
    if (sentAt !== undefined) this.#takeLease(assignment, sentAt, now);
    return true;
  }

  /** M2: releases the epochs that the leader wants released, as soon as nothing is promoted or suspended any more. */
  release(promoted: boolean): void {
    const told = this.#record.told;
    if (promoted || told === undefined) return;
    if (told.release < this.#record.epoch || told.release <= this.#record.released) return;
    const wasUnreleased = this.#record.epoch > this.#record.released;
    this.#record.released = told.release;
    if (wasUnreleased)
      this.#say('info', `released epoch ${this.#record.epoch}: nothing is promoted here any more`);
  }

  /** Whether there is a lease that can still expire. */
  get #leaseMatters(): boolean {
    return this.#record.epoch > 0 && !this.#record.ended && !this.#record.maintenance.on;
  }

  /** M8: starts or ends maintenance, unless this runner knows a later change. */
  takeMaintenance(maintenance: Assignment['maintenance'], now: Instant): void {
    if (maintenance === undefined || maintenance.change <= this.#record.maintenance.change) return;
    const before = this.#record.maintenance.on;
    this.#record.maintenance = { on: maintenance.on, change: maintenance.change };
    if (maintenance.on && !before) {
      this.#say(
        'info',
        'maintenance has started: no scripts will be run, and leases will not expire',
      );
    }
    if (!maintenance.on && before) {
      this.#record.maintenanceEnd = now;
      // From now on the leader waits, and it may have a shorter demoteGrace.
      this.#record.demoteGrace = Math.min(this.#record.demoteGrace, this.#options.demoteGrace);
      this.#say('info', 'maintenance is over');
    }
  }

  #takeLease(assignment: Assignment, sentAt: Instant, now: Instant): void {
    const { lease } = assignment;
    if (lease === undefined) return;
    const end = sentAt + lease.duration;
    const obstacle = this.#obstacle(lease.epoch);
    if (obstacle !== '') {
      this.#logRefusal(lease.epoch, obstacle);
      return;
    }
    if (lease.epoch === this.#record.epoch) {
      // A renewal never shortens a lease.
      if (end <= this.#record.leaseEnd) return;
      this.#record.leaseEnd = end;
      this.#record.demoteGrace = this.#options.demoteGrace;
      return;
    }
    // Ignores a lease that was over when it arrived.
    if (assignment.target !== 'master' || end <= now) return;
    this.#record.epoch = lease.epoch;
    this.#record.leaseEnd = end;
    this.#record.demoteGrace = this.#options.demoteGrace;
    this.#record.ended = false;
    this.#record.killAt = NEVER;
    this.#record.fenceAt = NEVER;
    const left = describeDuration(end - now);
    this.#say('info', `leased epoch ${lease.epoch} for ${left}, renewed with every report`);
  }

  // Returns why a lease of this epoch is refused, or an empty string if it is acceptable. M2: a runner never accepts an
  // epoch again that it has released, or whose lease has ended.
  #obstacle(epoch: number): string {
    if (epoch <= this.#record.released) return 'this runner has already released that epoch';
    if (epoch < this.#record.epoch) return `this runner holds epoch ${this.#record.epoch}`;
    if (epoch === this.#record.epoch && this.#record.ended)
      return 'its lease has already expired here';
    return '';
  }

  #logRefusal(epoch: number, reason: string): void {
    // Logs this once: a leader that does not know yet offers the lease in answer to every report.
    if (epoch <= this.#refusedEpoch) return;
    this.#refusedEpoch = epoch;
    this.#say('warn', `ignored a lease of epoch ${epoch}: ${reason}`);
  }

  #logTarget(before: LastAssignment | undefined, told: Assignment): void {
    if (before?.target === told.target && before.master === told.master) return;
    const who = told.master === undefined ? 'nobody is master' : `master is ${told.master}`;
    const why = told.reason === '' ? '' : `: ${told.reason}`;
    this.#say('info', `told to be ${told.target}, ${who} (leader of term ${told.term})${why}`);
  }
}
