// A call of koi-runner and the connection to it, as the agent's loop needs them.
import type { End } from '../core/facts/move.ts';
import type { CallOrder } from '../core/loop/loop-events.ts';
import type { CallSettings } from './call-settings.ts';
import type { Task } from './database.ts';

/** Details that are sent with the result of a call. */
export interface EndFacts {
  /** The name of the rule that ended the call. */
  readonly rule?: string;
  /** After a stop, which this process does not outlive: the server needs an agent only if this file exists. */
  readonly runningFile?: string;
}

export interface Call extends CallOrder, Task {
  readonly settings: CallSettings;
  /** Sends the result to koi-runner and closes the call. */
  end(end: End, facts: EndFacts): void;
  /**
   * Ends the call with an error of the agent, which is no fault of the database (A6). Resolves when the error is sent.
   */
  fail(cause: string): Promise<void>;
  /** Ends the call without an answer, and aborts its signal. */
  close(): void;
}

/** The agent's end of its connection to koi-runner. */
export interface RunnerLink {
  listen(onCall: (call: Call) => void): void;
  /** Asks koi-runner to call `status`. */
  askStatus(): void;
  /**
   * Shuts the connection down. Resolves when all answers are sent, and koi-runner knows that the exit of this process
   * needs no status.
   */
  sayGoodbye(): Promise<void>;
  /** Whether another agent has taken the place of this process. */
  readonly isAbandoned: boolean;
}
