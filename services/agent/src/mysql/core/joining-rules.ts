// Keep or copy: what happens to the data that koi finds on a host. A start and a dry run go by the same rules.

import { firstRule, type NamedRule } from '../../core/rules/rule-table.ts';
import type { Role } from './role-text.ts';

export interface JoiningFacts {
  readonly data: string;
  /** The cluster has had no primary yet, and this is its first host. */
  readonly isFirst: boolean;
  /** Undefined if the data are not this cluster's. */
  readonly role: Role['role'] | undefined;
  readonly wasReplica: boolean;
  /** A copy has started to replace the data. */
  readonly isHalfPlaced: boolean;
  /** The databases that users have made. */
  readonly databases: readonly string[];
}

export interface JoiningMove {
  readonly kind: 'keep' | 'copy' | 'refuse';
  readonly text: string;
}

export const JOINING_RULES: readonly NamedRule<JoiningFacts, JoiningMove>[] = [
  {
    name: 'refuse-a-replica-as-first-host',
    about: 'The first host must not be a replica.',
    move: ({ isFirst, wasReplica }) =>
      isFirst && wasReplica
        ? {
            kind: 'refuse',
            text: 'its server is a replica: set first-host to the host that runs its primary',
          }
        : undefined,
  },
  {
    name: 'keep-the-data',
    about: "The first host keeps its data, and so does a host with the cluster's data.",
    move: ({ isFirst, role, data }) =>
      isFirst || (role !== undefined && role !== 'broken')
        ? { kind: 'keep', text: `koi uses the data in ${data}` }
        : undefined,
  },
  {
    name: 'keep-a-replica',
    about: 'A replica from before koi continues, if the primary has all its transactions.',
    move: ({ role, wasReplica, data }) =>
      role === undefined && wasReplica
        ? {
            kind: 'keep',
            text: `the replica in ${data} keeps its data, provided that the primary has all its transactions`,
          }
        : undefined,
  },
  {
    name: 'refuse-other-databases',
    about: "A host with databases that are not the cluster's is refused.",
    move: ({ role, isHalfPlaced, databases, data }) =>
      role === undefined && !isHalfPlaced && databases.length > 0
        ? {
            kind: 'refuse',
            text: `${data} contains databases that a copy would replace: ${databases.join(' ')}. Move them elsewhere`,
          }
        : undefined,
  },
  {
    name: 'copy-the-primary',
    about: 'Any other host gets a copy of the primary.',
    move: ({ data }) => ({
      kind: 'copy',
      text: `a copy of the primary will replace the server's files in ${data}`,
    }),
  },
];

/**
 * Decides whether a joining host keeps its data, gets a copy of the primary, or is refused. Returns the decision with
 * the name of its rule.
 */
export function decideJoining(facts: JoiningFacts) {
  return firstRule(JOINING_RULES, facts);
}
