// Decides whether a copy has to wait for a session of the primary. No copy contains temporary tables, so a standby
// that has lost one would fail again at that session's next statement.
import type { Duration } from '@koi/lib/base/time';

/** A logged statement that depends on its session. */
export interface SessionStatement {
  readonly connection: number;
  readonly text: string;
}

/**
 * The connection that still has the table which the first statement needs. Undefined if it has since dropped more
 * temporary tables than it has created.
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
  /** Undefined if the connection has ended. */
  readonly holder: { readonly idleFor: Duration } | undefined;
  /** Commits of the primary wait for a standby, so the session cannot finish. */
  readonly hasStalledCommits: boolean;
  readonly waited: Duration;
  /** The last copy did not help. */
  readonly hasTriedCopy: boolean;
}

/** A pool's connection outlives its tables, which koi cannot see on the primary. So each wait has a limit. */
const idleMax: Duration = 60_000;
const firstWaitMax: Duration = 5 * 60_000;
const laterWaitMax: Duration = 60 * 60_000;

export function postponesCopy({
  holder,
  hasStalledCommits,
  waited,
  hasTriedCopy,
}: LostTableFacts): boolean {
  if (holder === undefined || holder.idleFor >= idleMax || hasStalledCommits) return false;
  return waited < (hasTriedCopy ? laterWaitMax : firstWaitMax);
}
