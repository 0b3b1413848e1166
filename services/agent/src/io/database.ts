// What a database has to provide to the resident agent, and what it gets from it.
import type { Duration } from '@koi/lib/base/time';
import type { Invocation } from '../core/facts/invocation.ts';
import type { AnyStep } from '../core/facts/move.ts';
import type { CallSettings } from './call-settings.ts';

/** The context of one call or background job: its cancellation, its log, and its requests to koi-runner. */
export interface Task {
  /** Aborts when koi interrupts the call or ends the job. Nothing may be changed afterwards. */
  readonly signal: AbortSignal;
  /** Writes a line to koi's log. */
  say(text: string): void;
  /** A5: whether the lease still holds. A job has none. */
  hasLease(): Promise<boolean>;
  /** Asks koi to let the call run for `time` from now on. Resolves with whether that is granted. A job has no limit. */
  needTime(time: Duration): Promise<boolean>;
  /** Orders one of the few steps that only root can take. Resolves with whether that has succeeded. */
  asRoot(name: string, ...words: readonly string[]): Promise<boolean>;
}

/** The work of a small correction that is due (A3). */
export type Chore = (task: Task) => Promise<void>;

/** The services that the resident agent offers to a database's code. */
export interface Agent {
  /** Creates the context for a job that outlasts its call. */
  background(signal: AbortSignal): Task;
  /** Makes the agent observe the server at once, since something has happened. */
  wake(): void;
  /** Asks koi-runner to call `status`. */
  askStatus(): void;
  /** Writes to koi's log outside of a call. */
  log(text: string): void;
}

/** A step has failed before it has changed anything that matters. */
export class Declined extends Error {}

/**
 * The io of one kind of database: observes its server and performs steps on it. `Findings`: what the steps find, beyond
 * their success or failure.
 */
export interface Database<Snapshot, Step extends AnyStep, Findings> {
  /** Takes in the invocation and the settings of a call. They hold until the next one. */
  assign(invocation: Invocation, settings: CallSettings): Promise<void>;
  /**
   * Returns a snapshot of the server. A server that has not answered within the given time counts as silent. Only a
   * thorough snapshot has checks and chores.
   */
  observe(timeout: Duration, isThorough: boolean): Promise<Snapshot>;
  /** Performs a step that a rule has chosen. Rejects with the cause and its remedy if the step fails. */
  perform(step: Step, task: Task): Promise<Findings | undefined>;
  /** Logs what koi would do with this host's data. Rejects with the reason if it would refuse them. */
  dryRun?(task: Task): Promise<void>;
  /** A file that exists while the server runs. */
  readonly runningFile: string;
}
