// Defines the record that lets the next koi-runner process continue where the last one ended (M6). The core only
// builds the record; io/record-store.ts stores it under /run, with times since boot.
import type { CheckedRole } from '@koi/lib/base/service-action';
import { type Duration, type Instant, LONG_AGO, NEVER } from '@koi/lib/base/time';
import type { Assignment, FailureReport, ServiceState } from '@koi/lib/protocol/report';
import type { Action, ScriptSettings, ServiceDefinition } from './service-definition.ts';

/** A record that may be changed, for the class that owns it. */
export type Writable<Record> = { -readonly [Key in keyof Record]: Record[Key] };

/** The state that a service should reach. */
export type Level = 'stopped' | 'started' | 'promoted';

/**
 * The next step for a service whose state is unknown. First its status is asked for. If the status does not tell, the
 * service is demoted, or stopped if it has no demote script or that has failed. Then it is started, since nobody knows
 * whether it runs. `promote`: the only unknown is whether its last promote script had started.
 */
export type InDoubtStep = 'status' | 'demote' | 'stop' | 'start' | 'promote';

/** A runner's lease, and the last assignment that it received. */
export interface LeaseRecord {
  readonly epoch: number;
  /** Long ago if there never was a lease. */
  readonly leaseEnd: Instant;
  /**
   * M4: how long after the end of the lease everything has to be demoted. It is the value from the time when the lease
   * was given, even if the configuration has changed, because other hosts rely on it. Absent: the configuration's.
   */
  readonly demoteGrace?: Duration | undefined;
  /** Whether the lease ended outside maintenance. This stays true until a higher epoch is leased. */
  readonly ended: boolean;
  /** The newest epoch that this runner has released. */
  readonly released: number;
  readonly highestTerm: number;
  readonly maintenance: { readonly on: boolean; readonly change: number };
  /** M8: a lease that ended in maintenance, and is not renewed, counts as ended from this moment. */
  readonly maintenanceEnd: Instant;
  /** M4: if services are still promoted after a lease has ended, when they are killed, and when the fence hook runs. */
  readonly killAt: Instant;
  readonly fenceAt: Instant;
  readonly told: LastAssignment | undefined;
}

/** The part of an assignment that holds until the next one. */
export type LastAssignment = Pick<
  Assignment,
  'target' | 'release' | 'master' | 'reason' | 'resumableFrom'
>;

export interface RunRecord {
  readonly run: number;
  readonly action: Action;
  readonly since: Instant;
}

/** The stored fields of a `Probation`. */
export interface ProbationRecord {
  readonly hasStoodBy: boolean;
  readonly isNeeded: boolean;
  readonly failure: string;
}

/** F1, F2, F7: the stored fields of `Restarts`. */
export interface RestartsRecord {
  readonly count: number;
  readonly total: number;
  readonly failure: string;
  /** Absent: it has never failed. */
  readonly failedAt?: Instant | undefined;
  readonly hasFailedAsMaster: boolean;
  readonly installation?: string | undefined;
  readonly proofTime: Duration;
  readonly stage: RestartStage;
  readonly order: number;
}

/** `failed`: it is restarted after a failure. `stopping` and `starting`: it is restarted on an order. */
export type RestartStage = 'none' | 'failed' | 'stopping' | 'starting';

/** S1: a frozen primary is `kept` for a new lease. One that is `ending` is killed next, and never thawed. */
export type SuspensionStage = 'kept' | 'ending';

/**
 * K2, for `status.master`. `starting`: the promotion waits for its first pass. `new`: it was written while the service
 * was promoted, and has not passed since, so the check itself may be wrong. `in-force`: its failures count.
 */
export type CheckStage = 'starting' | 'new' | 'in-force';

/** The stored fields of a `CheckState`. */
export interface CheckRecord {
  readonly stage: CheckStage;
  readonly role?: CheckedRole | undefined;
  readonly problem?: string | undefined;
  readonly pastFailure: string;
  readonly hasOverrun?: boolean;
  readonly installation?: string | undefined;
}

/**
 * L1: a service that may still be active because its stop has failed. `new`: it gets a second try after its
 * kill. `held`: that has failed too. `abandoned`: its host has given up the role without it (L2).
 */
export interface Leftover {
  readonly stage: 'new' | 'held' | 'abandoned';
  /** How its last script has ended, with the last line of the output. */
  readonly failure: string;
}

/** M4: how long a service's scripts last took to end its promotion. Absent: that script has not done so yet. */
export interface TakedownTimes {
  readonly demote?: Duration;
  readonly stop?: Duration;
}

/** K7: the times of a service that its host remembers across boots. */
export interface MeasuredTimes {
  readonly service: string;
  readonly promotionTimes: readonly Duration[];
  readonly takedownTimes?: TakedownTimes | undefined;
}

/** The stored fields of a `Service`, where they are described. */
export interface ServiceRecord {
  readonly definition: ServiceDefinition;
  readonly state: ServiceState;
  readonly promoted: boolean;
  readonly promotable: boolean;
  readonly failure: string;
  readonly removed: boolean;
  readonly ceiling: Level;
  readonly begun: boolean;
  readonly remaining: readonly Action[];
  readonly epoch: number;
  readonly killing: boolean;
  readonly running: RunRecord | undefined;
  /** F3: whether a lost lease demotes it although it is not `promoted`. */
  readonly mayRunByHand?: boolean;
  /** L1: whether it has never been promoted here, so that a failed stop leaves nothing behind. */
  readonly isOnlyAssumed?: boolean;
  /** Absent: no stop has failed, or a later script has succeeded. */
  readonly leftover?: Leftover | undefined;
  /** L3: the failure of its planned demotion, for as long as that failure is deferred. */
  readonly heldDemotion?: Omit<FailureReport, 'at'> | undefined;
  /** Set while the state of the service is unknown. */
  readonly doubt?: InDoubtStep | undefined;
  /** The last master that was passed to the service's scripts. Absent: none. */
  readonly knownMaster?: string | undefined;
  /** Absent: it is not on probation. */
  readonly probation?: ProbationRecord | undefined;
  /** These two are absent if nothing was measured. */
  readonly takedownTimes?: TakedownTimes | undefined;
  readonly promotionTimes?: readonly Duration[];
  /** Absent: it has reported no data. */
  readonly hasData?: boolean | undefined;
  /** Absent: it has neither `status.master` nor `status.standby`. */
  readonly check?: CheckRecord | undefined;
  /** Absent: it was never restarted in place. */
  readonly restarts?: RestartsRecord | undefined;
  /** The settings that its scripts get until its restart. Absent: those of its definition. */
  readonly held?: ScriptSettings | undefined;
  /** S1: for how long a lost lease would suspend it. Absent: it would be taken down. */
  readonly suspendFor?: Duration | undefined;
  /** F6: whether a lost lease demotes it without waiting for higher priorities. */
  readonly skipsOrder?: boolean;
  /** M4, for koi-deadman: whether a kill of its cgroups ends all that it does as master. */
  readonly hasOnlyProcesses?: boolean;
  /** Absent: it is not suspended. */
  readonly suspension?: SuspensionStage | undefined;
}

/** M2: whether a service keeps its host from releasing its epoch: it is promoted, or its stop has failed (L1). */
export function mayBeActive({ promoted, leftover }: Pick<ServiceRecord, 'promoted' | 'leftover'>) {
  return promoted || (leftover !== undefined && leftover.stage !== 'abandoned');
}

export interface RecoveryRecord {
  /** The number of automatic recoveries in a row. */
  readonly count: number;
  /** The time of the last failure. */
  readonly last: Instant;
  /** Whether there was a failure since the last `koi-admin recover`. */
  readonly remembered: boolean;
  readonly forgetAt: Instant;
  /** The leader's count of `recover` commands. Undefined before the first assignment. */
  readonly counter: number | undefined;
  readonly failures: readonly FailureReport[];
}

/** Everything that a new process needs to know about the previous one. */
export interface RunnerRecord {
  /** The record of an earlier process was lost, and the services directory has not been read since. */
  readonly lost?: true | undefined;
  readonly lease: LeaseRecord;
  /** Whether a demotion has started. */
  readonly goingDown: boolean;
  /** The number of the last script. */
  readonly run: number;
  readonly services: readonly ServiceRecord[];
  readonly recovery: RecoveryRecord;
}

/**
 * Returns the record with its lease extended to the latest renewal, or unchanged if the renewal is for another epoch.
 * The lease is stored separately, since it changes with each renewal. A lease that ended in maintenance gets the end of
 * maintenance, which is past as well.
 */
export function withLease(
  record: RunnerRecord,
  renewal: { readonly epoch: number; readonly end: Instant },
): RunnerRecord {
  const { lease } = record;
  if (renewal.epoch !== lease.epoch) return record;
  return { ...record, lease: { ...lease, leaseEnd: Math.max(renewal.end, lease.leaseEnd) } };
}

/** Converts the record's times to another clock, which is ahead by `by`. */
export function shiftRecord(record: RunnerRecord, by: Duration): RunnerRecord {
  const { lease, recovery } = record;
  return {
    ...record,
    lease: {
      ...lease,
      leaseEnd: lease.leaseEnd + by,
      maintenanceEnd: lease.maintenanceEnd + by,
      killAt: lease.killAt + by,
      fenceAt: lease.fenceAt + by,
    },
    services: record.services.map((service) => shiftService(service, by)),
    recovery: { ...recovery, last: recovery.last + by, forgetAt: recovery.forgetAt + by },
  };
}

function shiftService(service: ServiceRecord, by: Duration): ServiceRecord {
  const { running, restarts } = service;
  if (running === undefined && restarts === undefined) return service;
  return {
    ...service,
    ...(running && { running: { ...running, since: running.since + by } }),
    ...(restarts?.failedAt !== undefined && {
      restarts: { ...restarts, failedAt: restarts.failedAt + by },
    }),
  };
}

/**
 * Replaces the record of an earlier process if that record is lost. Only the existence of that process is known then.
 * The first process on a host starts with the same `lease` and `recovery`.
 */
export const LOST_RECORD: RunnerRecord = {
  lost: true,
  lease: {
    epoch: 0,
    leaseEnd: LONG_AGO,
    ended: false,
    released: 0,
    highestTerm: 0,
    maintenance: { on: false, change: 0 },
    maintenanceEnd: LONG_AGO,
    killAt: NEVER,
    fenceAt: NEVER,
    told: undefined,
  },
  goingDown: false,
  run: 0,
  services: [],
  recovery: {
    count: 0,
    last: LONG_AGO,
    remembered: false,
    forgetAt: NEVER,
    counter: undefined,
    failures: [],
  },
};
