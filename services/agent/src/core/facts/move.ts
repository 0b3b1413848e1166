// The result of a decision: take a step, observe again in a moment, or end the call with an exit code and reports.
import type { Duration } from '@koi/lib/base/time';
import type { CommitPolicy, ReadReplicaState } from '@koi/lib/protocol/in-sync-set';
import type { Check, Repair } from './check.ts';

/** The exit codes of koi-service(7). */
export const EXIT = {
  ok: 0,
  failed: 1,
  promoted: 90,
  standby: 91,
  stopped: 92,
  live: 93,
  declined: 94,
} as const;

export type Ending = keyof typeof EXIT;

/** A standby's replication lag. */
export interface Lag {
  readonly host: string;
  /** How many bytes it does not have on disk, and how many it has not replayed. */
  readonly unflushed: bigint;
  readonly unreplayed: bigint;
}

/** The lag of a standby that copies files, and so replays nothing. */
interface FileLag extends Omit<Lag, 'unreplayed'> {
  /** The age of the oldest write that it may lack. */
  readonly delay: Duration;
}

/** How long this standby would need if the master's host died now. */
export interface Takeover {
  /** Work that continues by itself, while koi waits for the end of the lease. */
  readonly backlog: Duration;
  readonly promotion: Duration;
  /** The largest part and its remedy, if it is large. */
  readonly text?: string;
}

/** The reports of koi-service(7). Positions are in koi's form. */
export interface Reports {
  readonly data?: string;
  readonly durable?: string;
  readonly incarnation?: string;
  readonly position?: string;
  readonly replicas?: { readonly commits: CommitPolicy; readonly hosts: readonly string[] };
  readonly isSetInForce?: boolean;
  readonly acceptsLoss?: boolean;
  readonly readReplica?: ReadReplicaState;
  /** The value to store in the cluster. */
  readonly keep?: string;
  /** The settings that need a restart. */
  readonly pending?: readonly string[];
  readonly lags?: readonly (Lag | FileLag)[];
  readonly takeover?: Takeover;
  readonly checks?: readonly Check[];
  readonly progress?: Repair;
  /** How long the next status can wait, since nothing is under way. */
  readonly rest?: Duration;
  readonly asksStatus?: boolean;
}

/** The move that ends a call. */
export interface End {
  readonly kind: 'end';
  readonly ending: Ending;
  /** A message for the log. A status logs it only if it differs from that of the previous status. */
  readonly say?: string;
  readonly reports?: Reports;
}

/** What the steps of all databases have. */
export interface AnyStep {
  readonly kind: string;
}

/** What a call does next: take a step, wait and observe again, or end. `say` is a message for the log. */
export type Move<Step extends AnyStep> =
  | {
      readonly kind: 'step';
      readonly step: Step;
      readonly say?: string;
      /** The call asks koi for so much time from now on. */
      readonly needsTime?: Duration;
    }
  | { readonly kind: 'wait'; readonly duration: Duration }
  | End;
