// What the agent's loop needs of a database's decisions.
import type { Instant } from '@koi/lib/base/time';
import type { Outcome } from './facts/call-memory.ts';
import type { Invocation } from './facts/invocation.ts';
import type { AnyStep, Move } from './facts/move.ts';
import type { Tables } from './rules/rule-table.ts';

/** The next move of a call, and the memory for the next decision. */
export interface Decision<Step extends AnyStep, Memory> {
  /** The name of the rule that has decided. */
  readonly rule: string;
  readonly move: Move<Step>;
  readonly memory: Memory;
}

/** The pure decision logic of one database. `Findings` is what its steps find out, beyond their success or failure. */
export interface Decisions<Snapshot, Step extends AnyStep, Findings, Memory> {
  /** For the page of the rules and for tests. Only `decide` has the situation that a rule needs. */
  readonly tables: Tables<never, Step>;
  /** The memory of a new agent process. */
  readonly noMemory: Memory;
  /** Whether an idle server may be watched less often, since its crash and a change of its settings wake the agent. */
  readonly mayDoze?: true;
  /** Chooses the call's next move from the latest snapshot. */
  decide(
    snapshot: Snapshot,
    invocation: Invocation,
    memory: Memory,
    now: Instant,
  ): Decision<Step, Memory>;
  /** Returns the memory with the outcome of a finished step added. */
  withOutcome(memory: Memory, outcome: Outcome<Step> | (Outcome<Step> & Findings)): Memory;
  /** Whether there is a server of koi to watch. */
  hasServer(snapshot: Snapshot): boolean;
  /**
   * Whether koi's server takes writes, or may start to without another step. A promotion then cannot decline.
   * The answer must not rest on the agent's memory (A6).
   */
  mayTakeWrites(snapshot: Snapshot, invocation: Invocation): boolean;
  /** Whether background work is under way that a new process would have to start again. */
  hasJob(snapshot: Snapshot): boolean;
  /** Whether a status reports a failure of this step itself, so that it need not be logged. */
  isReported(step: Step): boolean;
}
