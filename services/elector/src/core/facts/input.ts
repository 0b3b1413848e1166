// The inputs: everything that the elector core can learn from its surroundings. Each input is one fact, and they
// arrive in the order in which the facts became known.
import type { Duration, WallTime } from '@koi/lib/base/time';
import type { Exclusion } from '@koi/lib/protocol/exclusion';
import type { Report } from '@koi/lib/protocol/report';
import type { HostCondition } from './host-condition.ts';
import type { Body, Message, RunnerSession } from './message.ts';
import type { ChangeableOptions } from './options.ts';
import type { ChangeRule } from './rule-names.ts';

/** An administrator's order. */
export type Command =
  /**
   * `force`: even if the runner is held back after a failure, or the switchover is slow. `acceptLoss`: even without
   * commits that only other hosts may have (D7).
   */
  | {
      readonly kind: 'promote';
      readonly runner: string;
      readonly force?: boolean;
      readonly acceptLoss?: boolean;
    }
  /** D11: the same, on the host that the leader chooses, and only if a loss is needed. */
  | { readonly kind: 'accept-loss' }
  | { readonly kind: 'demote' }
  | { readonly kind: 'elect' }
  | { readonly kind: 'maintenance'; readonly on: boolean }
  | { readonly kind: 'start'; readonly runner: string }
  | { readonly kind: 'stop'; readonly runner: string; readonly force?: boolean }
  /** Without runners: all whose services run. */
  | { readonly kind: 'restart'; readonly runners: readonly string[] }
  | { readonly kind: 'cancel-restart' }
  /** F7. Without a runner: on the master of the service's group. */
  | {
      readonly kind: 'restart-service';
      readonly service: string;
      readonly runner?: string | undefined;
    }
  | { readonly kind: 'forget'; readonly runner: string }
  | { readonly kind: 'forget-service'; readonly service: string }
  | ({ readonly kind: 'exclude' } & Exclusion)
  | ({ readonly kind: 'admit' } & Exclusion)
  | { readonly kind: 'recover'; readonly runner: string | undefined }
  | { readonly kind: 'confirm-down'; readonly runner: string }
  /** Read the configuration again, on one runner or on all. */
  | { readonly kind: 'reconfigure'; readonly runner: string | undefined };

/** An event for the timeline: a group's protection, outage or archive has changed its state. */
export interface ProtectionChange {
  /** Absent for the services in no group. */
  readonly group?: string | undefined;
  readonly rule: ChangeRule;
  readonly text: string;
  readonly impact?: string | undefined;
  /** The number of the group's last event of the same topic. 0: there is none. */
  readonly follows: number;
}

export type Input =
  /** The deadline has come, and nothing else has happened. */
  | { readonly kind: 'time' }
  /** Our own stream to an elector is open. Its Welcome follows as a message. */
  | { readonly kind: 'peer-connected'; readonly peer: string }
  /** Our own stream to an elector is broken. */
  | { readonly kind: 'peer-lost'; readonly peer: string }
  | { readonly kind: 'message'; readonly from: string; readonly message: Message }
  /** A runner's stream is open. `digest` is the digest of its protocol times (P1). */
  | ({ readonly kind: 'runner-connected'; readonly digest: string } & RunnerSession)
  | ({ readonly kind: 'runner-lost' } & RunnerSession)
  | ({ readonly kind: 'report'; readonly report: Report } & RunnerSession)
  /** A client, such as a load balancer, asks whether this host is master. Without a name: which host is. */
  | { readonly kind: 'master-asked'; readonly host: string | undefined }
  /** An administrator's order. `id` identifies the call until it is answered. */
  | {
      readonly kind: 'command';
      readonly id: number;
      readonly command: Command;
      /** The group that the order is for. Absent for services in no group, or for a host with all its groups. */
      readonly group?: string;
      /**
       * The administrator who gave the order, such as `admin/alice`. Absent if administrators cannot be told apart.
       */
      readonly orderedBy?: string;
    }
  /** All records up to this number are on disk. */
  | { readonly kind: 'persisted'; readonly number: number }
  | { readonly kind: 'persist-failed'; readonly number: number; readonly reason: string }
  /** How far the wall clock is ahead of our own clock. Reported at the start, and when it changes. */
  | { readonly kind: 'wall'; readonly offset: WallTime }
  /** The loop was paused for this long before the current step. */
  | { readonly kind: 'late'; readonly away: Duration }
  /** The condition of this host. Reported at the start, and when it changes. */
  | { readonly kind: 'condition'; readonly condition: HostCondition }
  /** Notifications were sent for all events up to this number. */
  | { readonly kind: 'notified'; readonly number: number }
  /** The leader has seen for long enough that a group is protected, or is not. */
  | ({ readonly kind: 'protection' } & ProtectionChange)
  /** The configuration was read again. */
  | { readonly kind: 'options'; readonly options: ChangeableOptions }
  /** The elector is stopping normally: resign. */
  | { readonly kind: 'stop' };

/** The messages that electors exchange with each heartbeat. */
const ROUTINE: ReadonlySet<Body['kind']> = new Set(['heartbeat', 'grant', 'heard']);

/**
 * Whether an input is routine traffic: a runner's report, an elector's heartbeat, or its acknowledgement. These mostly
 * repeat the previous one, and anything new in them is marked as a change.
 */
export function isHeartbeatMessage(input: Input): boolean {
  if (input.kind === 'report') return true;
  return input.kind === 'message' && ROUTINE.has(input.message.body.kind);
}
