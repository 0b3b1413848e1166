// The rule engine of all databases. Each action has a table of rules, and the first rule that applies decides.
import type { Action } from '@koi/lib/base/service-action';
import type { AnyStep, Move } from '../facts/move.ts';

/** One row of a rule table. `Result` is a move, except in the tables by which a database's job decides about data. */
export interface NamedRule<Facts, Result> {
  /** Users see it in the log and in `koi-admin why`. */
  readonly name: string;
  /** One sentence for the page of the rules: when it applies, and what follows. */
  readonly about: string;
  /** Returns the rule's decision, or undefined if the rule does not apply. */
  readonly move: (facts: Facts) => Result | undefined;
}

/**
 * A rule that decides a call's next move. It fits into the table of each database whose situation has the facts that it
 * reads, and whose steps include its own.
 */
export interface Rule<Situation, Step extends AnyStep> extends NamedRule<Situation, Move<Step>> {
  /** The only kind of server to which it applies. */
  readonly server?: string;
}

/** The rules for each action. An action for which the agent has no script needs no table. */
export type Tables<Situation, Step extends AnyStep> = Readonly<
  Partial<Record<Action, readonly Rule<Situation, Step>[]>>
>;

/**
 * Returns the name and the move of the first rule that applies. Throws if none does, so a table's last rule must always
 * apply.
 */
export function firstRule<Facts, Result>(
  rules: readonly NamedRule<Facts, Result>[],
  facts: Facts,
): { readonly rule: string; readonly move: Result } {
  for (const rule of rules) {
    const move = rule.move(facts);
    if (move !== undefined) return { rule: rule.name, move };
  }
  throw new Error(`no rule decides after ${rules.at(-1)?.name ?? 'an empty table'}`);
}

interface WithServer {
  readonly server: { readonly kind: string };
}

type WithAnyServer<Situation> = Omit<Situation, 'server'> & WithServer;

/**
 * Wraps rules so that they apply only while the server is of this kind, such as `standby`, and fit into a table for any
 * server.
 */
export function ofServer<Situation extends WithServer, Step extends AnyStep>(
  kind: Situation['server']['kind'],
  rules: readonly Rule<Situation, Step>[],
): readonly Rule<WithAnyServer<Situation>, Step>[] {
  const fits = (situation: WithServer): situation is Situation => situation.server.kind === kind;
  return rules.map((rule) => ({
    ...rule,
    server: kind,
    move: (situation) => (fits(situation) ? rule.move(situation) : undefined),
  }));
}
