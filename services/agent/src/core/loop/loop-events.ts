// The inputs and the effects of the agent's loop.
import type { Duration } from '@koi/lib/base/time';
import type { Invocation } from '../facts/invocation.ts';
import type { End } from '../facts/move.ts';

/** What the loop reads of a call. Its effects name the same object that it was given. */
export interface CallOrder {
  /** A dry run has the invocation of a status. */
  readonly invocation: Invocation;
  readonly isDryRun: boolean;
  /** An upgrade or a build has replaced this program. */
  readonly isProgramReplaced: boolean;
}

export interface Failure {
  readonly cause: string;
  /** A step has failed before it has changed anything that matters. */
  readonly isHarmless?: boolean;
  /** The system has refused something, such as a file. It would refuse that to a new process, too. */
  readonly isSystemError?: boolean;
}

/** How an effect with a ticket has ended. Each gets exactly one result, even after an interruption. */
export type WorkResult<Snapshot, Findings> =
  /** The result of `assign`, `take-root-step` and `dry-run`. */
  | { readonly kind: 'done' }
  | { readonly kind: 'observed'; readonly snapshot: Snapshot }
  | { readonly kind: 'performed'; readonly findings: Findings | undefined }
  | ({ readonly kind: 'failed' } & Failure);

export type AgentInput<Call, Snapshot, Findings> =
  | { readonly kind: 'call'; readonly call: Call }
  /** koi-runner no longer waits for the answer. */
  | { readonly kind: 'interrupted'; readonly call: Call }
  | {
      readonly kind: 'result';
      readonly ticket: number;
      readonly result: WorkResult<Snapshot, Findings>;
    }
  /** A job in the background needs a step of root, which only a call can order. */
  | { readonly kind: 'root-needed'; readonly request: number }
  /** Something has happened to the server. */
  | { readonly kind: 'wake' }
  /** Another agent has taken the place of this process, or koi's files are gone. */
  | { readonly kind: 'dismissed' };

export type AgentEffect<Call, Step> =
  /** Gives the call's invocation and settings to the database. */
  | { readonly kind: 'assign'; readonly ticket: number; readonly call: Call }
  | { readonly kind: 'dry-run'; readonly ticket: number; readonly call: Call }
  | {
      readonly kind: 'take-root-step';
      readonly ticket: number;
      readonly call: Call;
      readonly request: number;
    }
  | {
      readonly kind: 'observe';
      readonly ticket: number;
      readonly timeout: Duration;
      readonly isThorough: boolean;
    }
  | { readonly kind: 'perform'; readonly ticket: number; readonly call: Call; readonly step: Step }
  | { readonly kind: 'say'; readonly call: Call; readonly text: string }
  | { readonly kind: 'need-time'; readonly call: Call; readonly time: Duration }
  | {
      readonly kind: 'answer';
      readonly call: Call;
      readonly end: End;
      readonly rule?: string;
      /** The service is stopped, and this process leaves. */
      readonly isStopped?: boolean;
    }
  /** A6: answers that the agent has a fault. If that is fatal, the process ends as soon as the answer is sent. */
  | {
      readonly kind: 'fail';
      readonly call: Call;
      readonly cause: string;
      readonly isFatal: boolean;
    }
  /** Ends the call without an answer, and interrupts its step. */
  | { readonly kind: 'close'; readonly call: Call }
  | { readonly kind: 'ask-status' }
  /** Checks whether this process was replaced or uninstalled. If so, the input `dismissed` follows. */
  | { readonly kind: 'check-dismissal' }
  /** Tells koi-runner that the end of this process needs no status, and ends it. */
  | { readonly kind: 'leave' }
  /** Ends the process at once. */
  | { readonly kind: 'exit' };
