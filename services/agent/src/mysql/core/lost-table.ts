// Decides whether a copy has to wait for a session of the primary. No copy contains temporary tables, so a standby
// that has lost one would fail again at that session's next statement.
import type { Duration } from '@koi/lib/base/time';

/** A logged statement that depends on its session. */
export interface SessionStatement {
  readonly connection: number;
  readonly text: string;
}

/**
 * Returns the id of the primary's connection that still has the temporary table which the first statement needs.
 * Undefined if there is no statement, or if the connection has since dropped more temporary tables than it has created.
 */
export function holderOfTable(statements: readonly SessionStatement[]): number | undefined {
  const holder = statements[0]?.connection;
  let open = 1;
  for (const { text } of statements.filter(({ connection }) => connection === holder)) {
    if (/^\s*create\s+(or\s+replace\s+)?temporary\s/i.test(text)) open += 1;
    // The server writes this statement itself.
    if (/^DROP (\/\*!\d+ )?TEMPORARY /.test(text)) open -= 1;
    if (open === 0) return undefined;
  }
  return holder;
}

export interface LostTableFacts {
  /** The primary's connection that has the temporary table, or undefined if it has ended. */
  readonly holder: { readonly idleFor: Duration } | undefined;
  /** Commits of the primary wait for a standby, so the session cannot finish. */
  readonly hasStalledCommits: boolean;
  readonly waited: Duration;
  /** The last copy did not help. */
  readonly hasTriedCopy: boolean;
}

/** A pool's connection outlives its tables, which koi cannot see on the primary. So each wait has a limit. */
const IDLE_MAX: Duration = 60_000;
const FIRST_WAIT_MAX: Duration = 5 * 60_000;
const LATER_WAIT_MAX: Duration = 60 * 60_000;

/**
 * Whether a standby's copy should keep waiting for the primary's session whose temporary table the standby has lost.
 * False once the session has ended or is idle for long, if commits are stalled, or after the time limit.
 */
export function postponesCopy({
  holder,
  hasStalledCommits,
  waited,
  hasTriedCopy,
}: LostTableFacts): boolean {
  if (holder === undefined || holder.idleFor >= IDLE_MAX || hasStalledCommits) return false;
  return waited < (hasTriedCopy ? LATER_WAIT_MAX : FIRST_WAIT_MAX);
}
