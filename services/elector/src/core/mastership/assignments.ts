// Writes the assignments that tell each runner what to do: its target state, its lease, which epoch to release, and
// maintenance. They follow from the committed charter alone (C1, M1, M2, M7, M8).

import { deepEqual } from '@koi/lib/base/deep-equal';
import { type Pace, paceOf } from '@koi/lib/base/pace';
import type { Instant } from '@koi/lib/base/time';
import type { Assignment, Lease, Report, RunnerState, Target } from '@koi/lib/protocol/report';
import type { DataQuestion } from '../choice/data-question.ts';
import { confirmsCommits } from '../choice/leaving-members.ts';
import { resumableFrom } from '../choice/resumption.ts';
import type { RosterEntry } from '../choice/roster.ts';
import type { SealRequest } from '../choice/seal-request.ts';
import { describeArrival } from '../choice/service-homes.ts';
import { fullDiskReason, isOnTrial, undoneSwitchoverReason } from '../choice/switchover-trial.ts';
import { type Charter, countOf } from '../facts/charter.ts';
import { leaseFor } from '../facts/lease-lengths.ts';
import { reliedOnFor } from '../leadership/peers.ts';
import type { MastershipDependencies } from '../timeline/timeline-writer.ts';
import { Announcement } from './announcement.ts';
import type { BulletinPublisher } from './bulletin-publisher.ts';
import { LeaderSwitchover } from './leader-switchover.ts';
import { promotionTimesFor } from './promotion-times.ts';
import { RestartOrders } from './restart-orders.ts';

/** A master in one of these states must step down. */
const LOST_STATES: readonly RunnerState[] = ['failed', 'disconnected', 'stopped'];

/** P11, I8: a lease that lacks less than this share of a heartbeat rests on the leader's newest renewal. */
const FULL_LEASE_SLACK = 0.5;

/** What was last sent to a runner. */
interface SentAssignment {
  readonly session: string;
  /** The version of the charter from which it follows. */
  readonly charter: Charter;
  readonly orders: StandingOrders;
  /** P11: whether it was told to send fewer reports. */
  readonly fewer: boolean;
}

/** The part of an assignment that does not change with every report. */
type StandingOrders = Omit<
  Assignment,
  'term' | 'sequence' | 'session' | 'number' | 'lease' | 'maintenance' | 'bulletin' | keyof Pace
> & { readonly maintenanceChange: number };

export class Assignments {
  readonly switchover: LeaderSwitchover;
  readonly restartOrders: RestartOrders;
  readonly #dependencies: MastershipDependencies;
  readonly #publisher: BulletinPublisher;
  readonly #question: DataQuestion;
  readonly #seal: SealRequest;
  readonly #announcement: Announcement;
  #sequence = 0;
  readonly #lastSent = new Map<string, SentAssignment>();

  constructor(
    dependencies: MastershipDependencies,
    publisher: BulletinPublisher,
    question: DataQuestion,
    seal: SealRequest,
  ) {
    this.#dependencies = dependencies;
    this.#publisher = publisher;
    this.#question = question;
    this.#seal = seal;
    this.#announcement = new Announcement(dependencies.replication.term, dependencies.roster);
    this.switchover = new LeaderSwitchover(dependencies.replication.term);
    this.restartOrders = new RestartOrders(dependencies);
  }

  /** M14, M15, F7: brings the orders about a switchover and restarts up to date, before assignments are sent. */
  update(now: Instant): void {
    const {
      replication: { committed },
      roster,
      options,
      peers,
    } = this.#dependencies;
    if (committed === undefined) return;
    this.restartOrders.update(now);
    const stays = this.reasonToGo(roster.get(committed.master)) === undefined;
    this.#announcement.update(committed, stays, now);
    const input = { charter: committed, roster, options, peers, now };
    this.switchover.update(input, committed.target !== undefined && this.#couldStay(committed));
  }

  /** Whether the master would stay if no other runner were wanted. */
  #couldStay({ master, epoch, manual, stopped }: Charter): boolean {
    const { name = '', report } = this.#dependencies.roster.get(master) ?? {};
    if (manual || stopped.includes(name)) return false;
    // A new leader may not have a report yet. Without one the master gets no lease, so it cannot stay for long.
    return report === undefined || reasonInReport(report, epoch) === undefined;
  }

  /** Sends a runner its assignment. It contains a lease if the runner's last report is recent enough. */
  assign(entry: RosterEntry, now: Instant): void {
    const { replication, roster, assumedLease, outputs, group } = this.#dependencies;
    const charter = replication.committed;
    if (charter === undefined || !roster.reaches(entry)) return;
    // M6: a new session of the master's name may have adopted the epoch. Its first report will show that.
    const isAnew = entry.name === charter.master && entry.session !== charter.masterSession;
    if (isAnew && entry.report === undefined) return;
    if (this.#mayBeOutdatedFor(entry, charter)) return;
    const orders = this.#ordersFor(entry, charter, now);
    const lease = this.#lease(entry, charter, now);
    // M2: counted now, because the lease is sent in this step.
    if (lease !== undefined) assumedLease.renewed(lease.duration, entry.heardAt);
    this.#sequence += 1;
    const fewer = entry.name !== charter.master && this.#isCalm(now);
    const calm = this.#maySkipReport(entry, lease, now);
    roster.spare(entry, fewer ? 'fewer' : calm ? 'calm' : undefined, now);
    this.#lastSent.set(entry.name, { session: entry.session, charter, orders, fewer });
    const assignment: Assignment = {
      ...orders,
      term: replication.term,
      sequence: this.#sequence,
      session: entry.session,
      number: entry.report?.number ?? 0,
      lease,
      bulletin: this.#publisher.bulletinFor(entry, charter),
      maintenance: this.#maintenanceNews(entry, charter, orders.release, lease),
      fewer,
      ...(calm && { calm }),
    };
    const { name: runner, via } = entry;
    const told = { runner, assignment, ...(group === undefined ? {} : { group }) };
    if (via === undefined) outputs.add({ kind: 'assign', ...told });
    else outputs.send(via, { kind: 'relayed-assignment', ...told });
  }

  /**
   * D13: whether a runner must get no assignment yet, because this leader may have been replaced while its clock stood
   * still. After a boot, a runner cannot detect that, and its database would follow the old primary. A heartbeat that a
   * majority has granted since the runner's session began rules it out.
   */
  #mayBeOutdatedFor(entry: RosterEntry, charter: Charter): boolean {
    if (charter.inSync.length === 0) return false;
    if (entry.name === charter.master && mayHold(entry, charter)) return false;
    const { leaseEnd, options } = this.#dependencies;
    return leaseEnd() <= entry.knownSince + options.times.leaderLease;
  }

  /** Sends an assignment at once if the orders have changed. Without a lease it needs no report. */
  assignIfChanged(entry: RosterEntry, now: Instant): void {
    const charter = this.#dependencies.replication.committed;
    if (charter === undefined || !this.#dependencies.roster.reaches(entry)) return;
    const told = this.#lastSent.get(entry.name);
    // P11: a standby whose reports matter again learns that at once.
    const same = told?.session === entry.session && (!told.fewer || this.#isCalm(now));
    // This runs in every step. Except for the master and a host that leaves, no order is urgent that does not follow
    // from the charter, so they need no comparison.
    const asked =
      (told?.orders.confirms === true && entry.report?.state !== 'standby') ||
      told?.orders.dataRound !== this.#question.number ||
      told.orders.seal !== this.#seal.number ||
      !deepEqual(told.orders.proxies, this.#announcement.ordersFor(entry.name, charter));
    if (same && told.charter === charter && entry.name !== charter.master && !asked) return;
    const isUpToDate = same && !awaitsSets(entry, told.charter, charter);
    if (isUpToDate && deepEqual(told.orders, this.#ordersFor(entry, charter, now))) return;
    this.assign(entry, now);
  }

  /** P11: whether the standbys' reports decide nothing at present, because there is a healthy master. */
  #isCalm(now: Instant): boolean {
    const { roster, replication, options } = this.#dependencies;
    const master = roster.get(replication.committed?.master);
    if (master?.report?.state !== 'master') return false;
    const isHeard = now < master.heardAt + reliedOnFor(options.times);
    return isHeard && this.reasonToGo(master) === undefined;
  }

  /** P11: whether a master that gets this lease may leave out its next report. M12: not while clients rely on them. */
  #maySkipReport(entry: RosterEntry, lease: Lease | undefined, now: Instant): boolean {
    const { options, publicRoles } = this.#dependencies;
    const { heartbeat, masterLease } = options.times;
    if (lease === undefined || paceOf(options.times).calm === heartbeat) return false;
    const isFull = lease.duration > masterLease - FULL_LEASE_SLACK * heartbeat;
    return isFull && this.#isCalm(now) && !publicRoles.needsAll(entry, now);
  }

  #ordersFor(entry: RosterEntry, charter: Charter, now: Instant): StandingOrders {
    const { roster, options } = this.#dependencies;
    const input = { charter, roster, options, now };
    const holds = entry.name === charter.master && mayHold(entry, charter);
    const reason = holds ? this.reasonToGo(entry) : undefined;
    const stopped = charter.stopped.includes(entry.name);
    const stays = holds && reason === undefined;
    const target: Target = stopped ? 'stopped' : stays ? 'master' : 'standby';
    const proxies = this.#announcement.ordersFor(entry.name, charter);
    const { orders: switchover } = this.switchover;
    const restartOrders = this.restartOrders.ordersFor(entry);
    const promotionTimes = holds && promotionTimesFor(entry, input);
    return {
      target,
      // M7: a master that must step down releases its epoch. All others release the one before.
      // M16: a database that has just arrived may have been promoted in a later epoch than this group's.
      release:
        holds && !stays ? charter.epoch : Math.max(1, charter.epoch, charter.promotedIn ?? 0) - 1,
      master: charter.master,
      recovery: countOf(charter.recovery, entry.name),
      reconfigure: countOf(charter.reconfigure, entry.name),
      maintenanceChange: charter.maintenanceChange,
      dataRound: this.#question.number,
      seal: this.#seal.number,
      ...(proxies && { proxies }),
      ...(restartOrders && { restartOrders }),
      ...(promotionTimes && { promotionTimes }),
      ...(holds && switchover && { switchover }),
      resumableFrom: resumableFrom(entry, input),
      confirms: confirmsCommits(entry, input) || undefined,
      onTrial: (holds && isOnTrial(charter)) || undefined,
      reason: reason ?? describeStay(entry.name, charter, holds, stopped),
    };
  }

  /** Why the master must step down. Undefined if it stays. */
  reasonToGo(entry: RosterEntry | undefined): string | undefined {
    const { draft, committed } = this.#dependencies.replication;
    const holder = committed?.master;
    if (committed === undefined || holder === undefined) return undefined;
    if (draft.master !== holder || draft.epoch !== committed.epoch) return 'its epoch is over';
    if (committed.manual) return 'an administrator demoted it';
    if (committed.stopped.includes(holder)) return 'an administrator stopped it';
    if (committed.target !== undefined && committed.target !== holder) {
      if (undoneSwitchoverReason(committed.decisions))
        return `the role goes back to ${committed.target}`;
      return (
        fullDiskReason(committed.decisions) ??
        `an administrator requested ${committed.target} as master`
      );
    }
    // M8: during maintenance no report makes a master step down.
    const report = entry?.name === holder ? entry.report : undefined;
    if (report === undefined || committed.maintenance) return undefined;
    return reasonInReport(report, committed.epoch) ?? describeArrival(committed);
  }

  /** Whether this runner's last report would earn a lease now. */
  renewable(entry: RosterEntry | undefined, now: Instant): boolean {
    const charter = this.#dependencies.replication.committed;
    if (entry === undefined || charter === undefined) return false;
    return this.#lease(entry, charter, now) !== undefined;
  }

  /** M1, M2, M7: the lease that this runner gets now. */
  #lease(entry: RosterEntry, charter: Charter, now: Instant): Lease | undefined {
    const { options, roster, leaseEnd } = this.#dependencies;
    const { draft } = this.#dependencies.replication;
    const { report } = entry;
    if (report === undefined || entry.name !== charter.master) return undefined;
    if (!roster.reaches(entry)) return undefined;
    if (draft.master !== charter.master || draft.epoch !== charter.epoch) return undefined;
    if (entry.digest !== options.timesDigest) return undefined;
    if (!mayHold(entry, charter) || report.released >= charter.epoch) return undefined;
    const holding = report.epoch === charter.epoch;
    if (holding && report.leaseEnded) return undefined;
    // The runner's epoch is newer than this charter, which is an old copy. It would not accept our lease.
    if (report.epoch > charter.epoch) return undefined;
    // A runner that was never leased has nothing to demote. If it must step down, it needs no lease.
    if (!holding && this.reasonToGo(entry) !== undefined) return undefined;
    const duration = leaseFor({ ...entry, report }, leaseEnd(), options.times, now);
    return duration === undefined ? undefined : { epoch: charter.epoch, duration };
  }

  /**
   * Returns the state of maintenance for an assignment, or undefined to withhold it. M8: a master that has not
   * acknowledged the end of maintenance learns of it only with a lease or a release.
   */
  #maintenanceNews(
    entry: RosterEntry,
    charter: Charter,
    release: number,
    lease: Lease | undefined,
  ): Assignment['maintenance'] {
    const maintenance = { on: charter.maintenance, change: charter.maintenanceChange };
    const owes = charter.maintenanceAcknowledged < charter.maintenanceChange;
    const holds = entry.name === charter.master && mayHold(entry, charter);
    if (charter.maintenance || !owes || !holds) return maintenance;
    return lease !== undefined || release >= charter.epoch ? maintenance : undefined;
  }
}

/**
 * M7: whether this session of a runner may hold the charter's epoch: the epoch was committed for it, or it reports
 * holding the epoch. The runner's name is not checked.
 */
export function mayHold(entry: RosterEntry | undefined, charter: Charter): boolean {
  if (entry === undefined) return false;
  return entry.session === charter.masterSession || entry.report?.epoch === charter.epoch;
}

/** D16: whether a runner has stalled writes, and the in-sync sets have changed since its last assignment. */
function awaitsSets({ report }: RosterEntry, sent: Charter, charter: Charter): boolean {
  if (sent === charter || !report?.services.some(({ replication }) => replication?.stalled))
    return false;
  return !deepEqual(sent.inSync, charter.inSync);
}

/** Returns why a master must step down according to its own report, or undefined if it may stay. */
function reasonInReport(report: Report, epoch: number): string | undefined {
  if (report.epoch === epoch && report.leaseEnded) return 'its lease expired';
  if (report.declined !== undefined) return `it has declined: ${report.declined}`;
  if (report.mode === 'passive') return 'it became passive';
  if (!LOST_STATES.includes(report.state)) return undefined;
  const failed = report.services.find((service) => service.failure !== '' && !service.contained);
  if (report.state === 'failed' && failed !== undefined)
    return `${failed.name} failed: ${failed.failure}`;
  return `it is ${report.state}`;
}

/** Returns the reason in the assignment of a runner that does not have to step down. */
function describeStay(name: string, charter: Charter, holds: boolean, stopped: boolean): string {
  const { epoch, master } = charter;
  if (stopped) return 'an administrator stopped it';
  if (master === undefined) return 'nobody is master';
  if (master !== name) return `${master} is master`;
  if (holds) return `master in epoch ${epoch}`;
  return `an earlier koi-runner process on ${name} holds the lease of epoch ${epoch}: waiting for that lease to expire`;
}
