// What the resident agent needs of a database's decisions, and those of the databases that confirm commits.
import type { Instant } from '@koi/lib/base/time';
import { decide } from './decide.ts';
import type { Assignment } from './facts/agent-assignment.ts';
import { type Memory, NO_MEMORY, withOutcome } from './facts/agent-memory.ts';
import type { AnyStep, Move, Taken } from './facts/move.ts';
import type { Snapshot } from './facts/snapshot.ts';
import type { Outcome, Step } from './facts/step.ts';

/** The parameters: the snapshot, the steps, what these find, and the memory. */
export interface Decisions<Seen, Act extends AnyStep, Found, Known> {
  readonly noMemory: Known;
  decide(
    snapshot: Seen,
    assignment: Assignment,
    memory: Known,
    now: Instant,
  ): { readonly rule: string; readonly move: Move<Act>; readonly memory: Known };
  withOutcome(memory: Known, outcome: Taken<Act> | (Taken<Act> & Found)): Known;
  /** Whether there is a server of koi to watch. */
  hasServer(snapshot: Seen): boolean;
  /** Whether work is under way that a new process would have to begin anew. */
  hasJob(snapshot: Seen): boolean;
  /** Whether a status reports a failure of this step itself, so that it need not be logged. */
  isReported(step: Act): boolean;
}

export const SQL_DECISIONS: Decisions<
  Snapshot,
  Step,
  Pick<Outcome, 'finding' | 'detail'>,
  Memory
> = {
  noMemory: NO_MEMORY,
  decide,
  withOutcome,
  // Clients wait for the end of a hold.
  hasServer: ({ server, data }) =>
    (server.kind !== 'stopped' && data.mark.state !== 'none') || data.hold !== undefined,
  hasJob: ({ repair }) => repair !== undefined,
  isReported: ({ kind }) => kind === 'chore' || kind === 'set-confirmers',
};
