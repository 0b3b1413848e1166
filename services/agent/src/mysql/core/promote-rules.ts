// Decides whether the step that promotes a server goes ahead or refuses. The common rules have already found the host
// eligible.
import { firstRule, type NamedRule } from '../../core/rules/rule-table.ts';
import type { SynchronousStandbys } from '../../core/synchronous/facts/snapshot.ts';
import type { Execution } from './relay-log-fate.ts';

export interface PromotionFacts {
  /** MariaDB or MySQL. */
  readonly server: string;
  /** The hosts for which commits shall wait afterwards. */
  readonly synchronousStandbys: SynchronousStandbys | undefined;
  /** False if the leader names no position that the next primary needs, as with `synchronous: off`. */
  readonly needsPosition: boolean;
  /** Absent until the standby has stopped receiving, and has had time for its relay log. */
  readonly execution?: { readonly state: Execution; readonly error?: string | undefined };
}

interface Refusal {
  readonly kind: 'refuse';
  readonly why: string;
}

export type PromotionMove =
  | Refusal
  | { readonly kind: 'execute-relay-log' }
  /** Promotes, which deletes the relay log. `loss`: why that log still has unexecuted transactions. */
  | {
      readonly kind: 'promote';
      readonly synchronousStandbys: SynchronousStandbys;
      readonly loss?: string;
    };

function refuseIf(isSo: boolean, why: string): Refusal | undefined {
  return isSo ? { kind: 'refuse', why } : undefined;
}

export const PROMOTION_RULES: readonly NamedRule<PromotionFacts, PromotionMove>[] = [
  {
    name: 'commits-cannot-wait',
    about: 'The server waits for one standby at most, so it refuses hosts in sync that need more.',
    move: ({ synchronousStandbys, server }) =>
      refuseIf(
        synchronousStandbys === undefined || synchronousStandbys.needed > 1,
        `${server} cannot make commits wait for this set of in-sync hosts`,
      ),
  },
  {
    name: 'execute-the-relay-log',
    about: 'The standby stops receiving, and executes the rest of its relay log.',
    move: ({ execution }) => (execution === undefined ? { kind: 'execute-relay-log' } : undefined),
  },
  {
    name: 'still-executing',
    about: 'A standby that needs more time for its relay log declines for now.',
    move: ({ execution }) =>
      refuseIf(execution?.state === 'busy', 'it has not executed all transactions yet'),
  },
  {
    name: 'keep-the-rest',
    about: 'A standby that cannot execute its relay log keeps that, and declines.',
    move: ({ execution, needsPosition }) =>
      refuseIf(
        execution?.state === 'stuck' && needsPosition,
        `it cannot execute all transactions: ${execution?.error}. ` +
          'Fix the cause on this server, or skip that transaction: koi will retry within seconds',
      ),
  },
  {
    name: 'lose-the-rest',
    about:
      'If no commit is guaranteed, such a standby deletes its relay log, and becomes the primary.',
    move: ({ execution, synchronousStandbys }) =>
      execution?.state === 'stuck' && synchronousStandbys !== undefined
        ? {
            kind: 'promote',
            synchronousStandbys,
            loss: execution.error ?? 'its SQL thread has stopped',
          }
        : undefined,
  },
  {
    name: 'become-the-primary',
    about: 'A standby that has executed its relay log becomes the primary.',
    move: ({ synchronousStandbys }) =>
      synchronousStandbys && { kind: 'promote', synchronousStandbys },
  },
];

/**
 * Decides the next move of a standby's promotion: refuse, execute the relay log first, or promote. Returns the move
 * with the name of its rule.
 */
export function decidePromotion(facts: PromotionFacts) {
  return firstRule(PROMOTION_RULES, facts);
}

export interface FirstPrimaryFacts {
  readonly wasReplica: boolean;
  readonly hasDatabase: boolean;
  /** The data directory, and the command that creates a database. */
  readonly data: string;
  readonly initialize: string;
}

export const FIRST_PRIMARY_RULES: readonly NamedRule<
  FirstPrimaryFacts,
  Refusal | { readonly kind: 'promote' }
>[] = [
  {
    name: 'first-host-is-a-replica',
    about: 'A replica does not become the first primary, since its own primary may have more.',
    move: ({ wasReplica }) =>
      refuseIf(
        wasReplica,
        'its server is a replica: first-host must be the host that runs its primary',
      ),
  },
  {
    name: 'first-host-has-no-database',
    about: 'koi creates no database on the first host.',
    move: ({ hasDatabase, data, initialize }) =>
      refuseIf(!hasDatabase, `${data} has no database: run ${initialize}`),
  },
  {
    name: 'become-the-first-primary',
    about: 'The first host continues with its present data.',
    move: () => ({ kind: 'promote' }),
  },
];

/**
 * Decides whether this server may become the cluster's first primary: not if it is a replica or has no database.
 * Returns the decision with the name of its rule.
 */
export function decideFirstPrimary(facts: FirstPrimaryFacts) {
  return firstRule(FIRST_PRIMARY_RULES, facts);
}
