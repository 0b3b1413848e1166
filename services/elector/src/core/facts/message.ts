// The messages that electors send each other, as the core sees them. `io/wire` translates them to and from protobuf.
import type { StandstillReport } from '@koi/lib/base/standstill';
import type { Duration } from '@koi/lib/base/time';
import type { Assignment, Report } from '@koi/lib/protocol/report';
import type { Charter, Version } from './charter.ts';
import type { HostCondition } from './host-condition.ts';

/** D9: a host has reported that its service has everything up to `position` on disk, under the master of `epoch`. */
export interface DurablePosition extends OfGroup {
  readonly service: string;
  readonly host: string;
  readonly epoch: number;
  readonly position: string;
}

/** How many durable positions an elector keeps for a group, and sends in a message. */
export const DURABLE_POSITIONS_MAX = 256;

/** What an elector reports about itself when a stream opens (P1, C4). */
export interface Introduction {
  readonly digest: string;
  /** The whole charter that it holds. */
  readonly charter: Charter | undefined;
  /** D9: the positions that hosts have reported to it. Absent if there are none. */
  readonly durable?: readonly DurablePosition[] | undefined;
}

/** Why a term was not granted or a lease not renewed. Only `term` is permanent (P7). */
export type RefusalReason = 'term' | 'bound' | 'abstaining' | 'digest' | 'list' | 'empty';

/** What an elector would do if a candidate claimed now (P4). */
export interface Prospect {
  readonly probe: number;
  readonly wouldGrant: boolean;
  readonly boundTo: string | undefined;
  /** How much longer it is bound or abstains. 0 if it does neither. */
  readonly boundFor: Duration;
  readonly highestTerm: number;
  /** Why it would not grant the term. Undefined if it would. */
  readonly reason: RefusalReason | undefined;
}

/** The group of services that a message is about. */
export interface OfGroup {
  /** Absent for services in no group. */
  readonly group?: string;
}

/**
 * One start of a runner, identified by a random ID (M7). Each group of its services has its own
 * stream.
 */
export interface RunnerSession extends OfGroup {
  readonly runner: string;
  readonly session: string;
}

/** A report that its runner could not send to the leader directly (M9). */
export interface RelayedReport extends RunnerSession {
  readonly digest: string;
  readonly report: Report;
}

/** The charter and its acknowledgement. They may be sent on either of the two streams between two electors. */
type CharterBody =
  | { readonly kind: 'store'; readonly charter: Charter }
  | { readonly kind: 'stored'; readonly version: Version };

/** Messages that an elector sends on the stream that it opened. */
export type RequestBody =
  | CharterBody
  | ({ readonly kind: 'hello' } & Introduction)
  | {
      readonly kind: 'heartbeat';
      readonly leading: boolean;
      readonly term: number;
      readonly round: number;
      /** The longest recent pause of the sender's loop. */
      readonly standstill?: StandstillReport | undefined;
      /** The condition of the sender's host. Absent: it is not known yet. */
      readonly condition?: HostCondition | undefined;
    }
  | { readonly kind: 'election'; readonly probe: number }
  | { readonly kind: 'coordinator'; readonly term: number; readonly round: number }
  | { readonly kind: 'resign'; readonly term: number }
  | ({ readonly kind: 'relayed-report' } & RelayedReport)
  /** Asks the leader of that term to resign in favour of the sender (P9). */
  | { readonly kind: 'handover'; readonly term: number };

/** Messages that an elector sends on the stream that the other elector opened. */
export type ReplyBody =
  | CharterBody
  | ({ readonly kind: 'welcome' } & Introduction)
  | ({ readonly kind: 'answer' } & Prospect)
  | ({ readonly kind: 'prospect' } & Prospect)
  | {
      readonly kind: 'grant';
      readonly term: number;
      readonly round: number;
      readonly residue: Duration;
      /** Whether this grant answers a Coordinator message. Otherwise `charter` has no meaning (C2). */
      readonly carriesCharter: boolean;
      readonly charter: Charter | undefined;
      /** D9: what the sender has heard from the hosts, if this answers a Coordinator message. Absent: nothing. */
      readonly durable?: readonly DurablePosition[] | undefined;
    }
  | {
      readonly kind: 'refusal';
      readonly term: number;
      readonly round: number;
      readonly reason: RefusalReason;
      readonly boundTo: string | undefined;
      readonly boundFor: Duration;
    }
  /**
   * Replies to a follower's heartbeat, or in place of a grant that is still being written (P6). `fewer`: the sender
   * needs fewer heartbeats now (P11).
   */
  | { readonly kind: 'heard'; readonly round: number; readonly fewer: boolean }
  | ({
      readonly kind: 'relayed-assignment';
      readonly runner: string;
      readonly assignment: Assignment;
    } & OfGroup);

export type Body = RequestBody | ReplyBody;

export interface Message {
  /** The highest term that the sender has granted, claimed or stored. */
  readonly term: number;
  /** Whether the sender holds a charter (C4: every message says so). */
  readonly hasCharter: boolean;
  readonly body: Body;
}
