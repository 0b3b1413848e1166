// The views: what an elector shows about the cluster. They are made from the core's state on demand, and never
// stored.

import type { StandstillReport } from '@koi/lib/base/standstill';
import type { Duration, Instant, WallTime } from '@koi/lib/base/time';
import type { Exclusion } from '@koi/lib/protocol/exclusion';
import type {
  FailureReport,
  LeaseLow,
  Report,
  RunnerState,
  ScriptTimes,
} from '@koi/lib/protocol/report';
import type { ServiceView } from '@koi/lib/protocol/service-view';
import type { Impact } from '@koi/lib/protocol/verdict-impact';
import type { Charter, Decision, Rejection, Restart, Version } from './charter.ts';
import type { ListedElector } from './options.ts';
import type { Reason, ShownReason } from './reason.ts';
import type { EventRule, WaitRule } from './rule-names.ts';

export type ElectorRole = 'unknown' | 'follower' | 'candidate' | 'claimant' | 'leader';

export interface ElectorView extends ListedElector {
  readonly role: ElectorRole;
  readonly heard: boolean;
  /** Whether it has a charter. */
  readonly charter: boolean;
  /** A sentence that says what prevents it from taking part. Empty if nothing does. */
  readonly problem: string;
  /** The longest recent pause of its loop. */
  readonly standstill: StandstillReport | undefined;
}

/** An elector's view of itself. */
export interface OwnView {
  readonly term: number;
  readonly role: ElectorRole;
  /** The elector to which a grant binds it (P3). Undefined if it is not bound. */
  readonly boundTo: string | undefined;
  readonly boundFor: Duration | undefined;
  /** The version of its charter. Undefined if it has none. */
  readonly charter: Version | undefined;
  readonly leader: string | undefined;
  /** A sentence that says what prevents it from taking part. Empty if nothing does. */
  readonly problem: string;
}

export interface RunnerView {
  readonly name: string;
  /** Its state as this elector sees it: `disconnected` if it is not heard (`Roster.heard`). */
  readonly state: RunnerState;
  /** Its last report, with the last readings of its services. Absent if it has not reported to this elector. */
  readonly report:
    | (Omit<Report, 'services'> & { readonly services: readonly ServiceView[] })
    | undefined;
  readonly reportAge: Duration | undefined;
  /** How long its scripts have taken, as it last reported. */
  readonly scriptTimes?: readonly ScriptTimes[] | undefined;
  readonly stopped: boolean;
  /** Why it cannot become master now. Empty if it can, or is master already. */
  readonly rejected: string;
}

export interface FailureView extends FailureReport {
  readonly runner: string;
}

/** Something that the leader waits for before it chooses a master. */
export interface Waiting {
  /** The kind of wait. It stays the same while the wait lasts, even if the text changes. */
  readonly rule: WaitRule;
  readonly text: string;
  /** When the wait ends by time alone. `NEVER` if something else must happen first. */
  readonly until: Instant;
}

/** The fields that are shown exactly as the charter has them. */
type CharterView = Pick<
  Charter,
  | 'revision'
  | 'master'
  | 'epoch'
  | 'maintenance'
  | 'manual'
  | 'target'
  | 'returnTo'
  | 'decisions'
  | 'reports'
>;

/** A service that replicates its data, and the hosts that together have every confirmed commit. */
export interface ReplicatedService {
  readonly service: string;
  /** The number of the in-sync set. */
  readonly number: number;
  readonly inSync: readonly string[];
  /** Undefined if the timeline no longer shows it. */
  readonly since: WallTime | undefined;
  readonly text: string;
}

/** From best to worst: see `VerdictState` in cluster.proto. */
export const VERDICT_STATES = ['ready', 'blocked', 'down', 'unknown'] as const;

/** The overall health of a cluster or group, with its reason. */
export interface Verdict {
  readonly state: (typeof VERDICT_STATES)[number];
  readonly reason: string;
  /** What is down, one sentence each. */
  readonly outages: readonly string[];
  /** Everything that is wrong, each cause once: first the outages, then what speaks against a failover. */
  readonly findings: readonly ShownReason[];
  /** These are only for `blocked`, and the remedy also for `down`: see `Verdict` in cluster.proto. */
  readonly impact?: Impact;
  readonly meaning?: string;
  readonly reasons?: readonly string[];
  readonly remedy?: string | undefined;
}

export interface ClusterView extends CharterView {
  readonly replicated: readonly ReplicatedService[];
  readonly restart?: Restart;
  readonly exclusions?: readonly Exclusion[];
  readonly term: number;
  readonly leader: string | undefined;
  /** The highest rank comes first. */
  readonly electors: readonly ElectorView[];
  /** Sorted by name. */
  readonly runners: readonly RunnerView[];
  /** A sentence that says what the leader waits for before it can choose a master. Empty if it waits for nothing. */
  readonly waiting: string;
  readonly waitingFor: Duration | undefined;
  /** Why there would be no automatic failover if the master's host died now, the worst reason first. */
  readonly reasons: readonly Reason[];
  /** Their sentences, each once. */
  readonly blocked: readonly string[];
  /** The runner that would take over, and about how long that would take. Absent if anything blocks it. */
  readonly successor?: string | undefined;
  readonly takeover?: Duration | undefined;
  /** Why the last switchover was given up. Absent: it was not. */
  readonly givenUp?: string | undefined;
  /** M19: why koi has undone the last switchover. Absent: it has not. */
  readonly undone?: string | undefined;
  /** What an administrator should put right on the hosts, one sentence each. Absent: nothing. */
  readonly warnings?: readonly string[];
  /** Sorted by the runners' wall clocks, the oldest first. */
  readonly failures: readonly FailureView[];
  /** The groups of services that have their own master, sorted by name. Absent if there are none. */
  readonly groups?: readonly GroupView[];
}

/** One group of services, shown like a cluster that has only this group. */
export type GroupView = { readonly name: string } & Omit<ClusterView, 'groups'>;

/**
 * A runner as the rules see it, with the rule that rejects it or decides its rank. The rule is empty if there is
 * none.
 */
export interface CandidateView extends Pick<Report, 'trackRecord'> {
  readonly runner: string;
  readonly rule: Rejection['rule'] | EventRule;
  readonly reason: string;
  readonly master: boolean;
  readonly electable: boolean;
  /** When this came to be so, by the leader's wall clock. Undefined if that is not known. */
  readonly since: WallTime | undefined;
  /** 1 for the runner that would be chosen first. 0 if it cannot be master. */
  readonly rank: number;
  /** Those of its services that have checks or readings. */
  readonly services: readonly ServiceView[];
}

/** What protects a host if it hangs or lacks memory, as far as its daemons are heard. */
export interface SafeguardsView extends Pick<Report, 'fenceHook' | 'watchdog'> {
  readonly host: string;
  readonly runnerMemoryProblem: string | undefined;
  readonly electorMemoryProblem: string | undefined;
}

/** The lowest point of all runners' leases. */
export interface LeaseReserve extends LeaseLow {
  readonly runner: string;
  readonly lease: Duration;
  readonly tight: boolean;
  readonly text: string;
}

/**
 * The explanation of `koi-admin why`: why the cluster is in its present state, or what happened in an earlier epoch.
 */
export interface ExplainView
  extends Pick<ClusterView, 'master' | 'epoch' | 'waiting' | 'blocked' | 'takeover' | 'warnings'> {
  readonly kind: 'explained';
  /** For the present epoch only. */
  readonly verdict?: Verdict;
  /** The decision that started the epoch. Undefined if the timeline no longer has it. */
  readonly decision: Decision | undefined;
  /** The other events of that epoch, and the event that ended it. */
  readonly events: readonly Decision[];
  /** For the present epoch only: the master first, then the others by rank. */
  readonly candidates: readonly CandidateView[];
  /** For the present epoch only. */
  readonly safeguards?: readonly SafeguardsView[];
  readonly leaseReserve?: LeaseReserve | undefined;
  /** Why other times would suit this cluster better. Empty or absent: there is no sign of that. */
  readonly advice?: string;
  readonly replicated: readonly ReplicatedService[];
  readonly text: string;
}

/** The answer if there is nothing to explain: the runner or the epoch is unknown. */
export interface ExplainRefusal {
  readonly kind: 'refused';
  readonly reason: 'RUNNER_UNKNOWN' | 'EPOCH_UNKNOWN';
  readonly text: string;
}
