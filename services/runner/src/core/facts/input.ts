// Defines the inputs: the facts that the daemon reports to koi-runner's core.

import type { Duration, Instant, WallTime } from '@koi/lib/base/time';
import type { CommitPolicy, ReadReplicaState } from '@koi/lib/protocol/in-sync-set';
import type { Assignment } from '@koi/lib/protocol/report';
import type { Check, Health } from '@koi/lib/protocol/service-health';
import type { ChangeableOptions } from './options.ts';
import type { ServiceDefinition } from './service-definition.ts';

/** How a script ended. The first reason counts: a script that is killed after its time limit has timed out. */
export type ScriptEnd =
  | { readonly kind: 'exited'; readonly code: number }
  | { readonly kind: 'signalled'; readonly signal: string }
  | { readonly kind: 'timed-out'; readonly after: Duration }
  /** koi-runner ended it early, because of a stop or a failure. */
  | { readonly kind: 'cut-short' }
  | { readonly kind: 'not-started'; readonly reason: string }
  /** The service has left the services directory, which koi-runner has not read again yet. */
  | { readonly kind: 'gone'; readonly reason: string }
  /** It ended while koi-runner was not running, so nobody knows how (M6). */
  | { readonly kind: 'unknown'; readonly reason: string };

/** What a script has reported about the replication of its service's data (rules D1 to D5). */
export interface ScriptReplicationReport {
  /** The last record on disk. It is final: the service follows no master any more, or was master and has shut down. */
  readonly position?: string;
  /** The service follows the present master or is it, and has all data up to here on disk. */
  readonly durable?: string;
  /** D15: identifies the server's process. */
  readonly incarnation?: string;
  /** On a master: whether commits wait for replicas, which hosts keep up, and the number of the set in force. */
  readonly commits?: CommitPolicy;
  readonly replicas?: readonly string[];
  readonly inForce?: number;
  readonly acceptsLoss?: boolean;
  readonly readReplica?: ReadReplicaState;
}

/** What a script has reported besides its exit code, through the functions of koi-service.sh. */
export interface ScriptReport {
  /** How much data this host has: whole numbers with dots between them. */
  readonly data?: string | undefined;
  /** Why `promote` wants another host to be master, or `before-demote` wants this one to stay. */
  readonly declined?: string | undefined;
  /** The value that the master's service wants to store in the cluster. */
  readonly value?: string | undefined;
  readonly replication?: ScriptReplicationReport | undefined;
  /** What takes effect only after a restart of the service. */
  readonly pendingRestart?: string | undefined;
  readonly health?: Health | undefined;
  /** The rule of the service that has decided how the script ends. */
  readonly rule?: string | undefined;
  /** For how long the service needs no status, because it asks for one when something changes. */
  readonly rest?: Duration | undefined;
  /** S1: whether `demote` has suspended the primary. */
  readonly isSuspended?: boolean | undefined;
  /** The last lines that the script has printed. */
  readonly output?: string | undefined;
}

/** How the deadman has taken a service down. `stop-failed`: it was killed, but may still be active (L1). */
export type TakenDown = 'demoted' | 'suspended' | 'stopped' | 'killed' | 'stop-failed';

/** What has happened to the processes of a service. */
export type ScriptEvent =
  | { readonly kind: 'script-started'; readonly run: number; readonly processId: number }
  | {
      readonly kind: 'script-ended';
      readonly run: number;
      readonly end: ScriptEnd;
      readonly reported?: ScriptReport | undefined;
    }
  /** A service asks koi-runner to run its status script now. */
  | {
      readonly kind: 'status-wanted';
      readonly service: string;
      /** D16: its writes wait for a lost standby. */
      readonly isStalled?: boolean;
      /** The value that it has stored since its last script ended. */
      readonly value?: string;
    }
  /** A killed service has no processes left, as far as the host can tell. */
  | { readonly kind: 'killed'; readonly service: string; readonly reach?: KillReach | undefined };

/**
 * What a kill has certainly ended. `cgroups`: all processes that the service's scripts have started or named. `server`:
 * also its database server, which a suspension had found there (S1). Absent: detached processes may be left.
 */
export type KillReach = 'cgroups' | 'server';

/** K1: the result of `status.master` or `status.standby`. */
export interface CheckResult {
  /** One line on why the check has failed. Empty: it has passed. */
  readonly problem: string;
  /** Whether the application has answered that it is unavailable only for the moment. */
  readonly isTemporary?: boolean;
}

/** K6: the checks of a service's packages and paths, for each role of its host. */
export interface ComparisonChecks {
  readonly master: readonly Check[];
  readonly standby: readonly Check[];
  readonly surveyedAt: Instant;
  /** Set if this host differed from the previous master when it took over, and has not changed since. */
  readonly differsFromPredecessor?: true;
  /** That master, if the difference means that this host's files must not be copied. */
  readonly unlikeHost?: string;
}

/** K2, F4: a `status.master` or a service that has failed while this host was master, and has not passed since. */
export interface PastFailure {
  readonly service: string;
  readonly problem: string;
  /** Set if the service itself has failed, and not only its check. */
  readonly isOutage?: boolean | undefined;
  /** The digest of the host's packages and paths after the failure. Absent: they were not surveyed since. */
  readonly installation?: string | undefined;
}

/** K2: the databases of this host's other groups, on whichever hosts their masters are. */
export interface OtherDatabases {
  /** Whether one of them is known not to serve its clients. */
  readonly areAway: boolean;
  /** How long it may take until this host learns that one of them has failed. */
  readonly noticeTime: Duration;
}

/** K6: a survey has ended. */
export interface Surveyed {
  readonly begunAt: Instant;
  /** Changes with the lists in the services' `same`. */
  readonly scope: string;
  /** Changes with those lists, and with any package or path in them. */
  readonly digest: string;
}

export type Input =
  /** A deadline has passed. */
  | { readonly kind: 'time' }
  /** The current contents of the services directory. */
  | { readonly kind: 'folder'; readonly services: readonly ServiceDefinition[] }
  /** The other service groups of this host have changed: see `loadOf`. */
  | { readonly kind: 'other-groups'; readonly loads: readonly number[] }
  /** M16: the services that the other groups of this host have not stopped. */
  | { readonly kind: 'used-elsewhere'; readonly services: readonly string[] }
  /** K2: the databases of this host's other groups have changed, or have a new master. Undefined: there are none. */
  | { readonly kind: 'other-databases'; readonly databases: OtherDatabases | undefined }
  | { readonly kind: 'folder-failed'; readonly reason: string }
  /** `address`: this host's own address on the stream. */
  | {
      readonly kind: 'elector-connected';
      readonly elector: string;
      readonly address?: string | undefined;
    }
  | { readonly kind: 'elector-lost'; readonly elector: string }
  /** An elector has sent a message without an assignment. `fewer`: it needs fewer reports (P11). */
  | { readonly kind: 'elector-heard'; readonly elector: string; readonly fewer?: boolean }
  | { readonly kind: 'assignment'; readonly elector: string; readonly assignment: Assignment }
  | ScriptEvent
  | ({ readonly kind: 'check-ended'; readonly run: number } & CheckResult)
  | { readonly kind: 'compared'; readonly service: string; readonly checks: ComparisonChecks }
  | ({ readonly kind: 'surveyed' } & Surveyed)
  /** K2: the failures from before the host's boot. */
  | { readonly kind: 'past-failures'; readonly failures: readonly PastFailure[] }
  /**
   * A batch of script events, in order. A step examines all services, so one step per event would be slow with many
   * services.
   */
  | { readonly kind: 'script-events'; readonly events: readonly ScriptEvent[] }
  /** M4: the first to take the lock of an epoch whose lease has ended. Only that program demotes the services. */
  | { readonly kind: 'demotion-claimed'; readonly epoch: number; readonly by: 'runner' | 'deadman' }
  /** The deadman has taken down the promoted services, each with this outcome. */
  | {
      readonly kind: 'deadman-acted';
      readonly epoch: number;
      /** How long after the end of the lease the deadman had finished. */
      readonly after: Duration;
      readonly services: readonly {
        readonly name: string;
        readonly outcome: TakenDown;
      }[];
    }
  /** How far the wall clock is ahead of the core's clock. */
  | { readonly kind: 'wall'; readonly offset: WallTime }
  /** The daemon's event loop has stalled for the time `away`. */
  | { readonly kind: 'late'; readonly away: Duration }
  | { readonly kind: 'options'; readonly options: ChangeableOptions }
  /** A clean stop: demote, stop, then `exit`. `endsHost`: the host is shutting down, so maintenance is no exception. */
  | { readonly kind: 'stop'; readonly endsHost?: boolean }
  /** M6: leave everything as it is, for the next process, then `exit`. */
  | { readonly kind: 'detach' };
