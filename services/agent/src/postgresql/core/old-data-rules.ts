// Remove or keep: what happens to a host's old data when a complete copy is there. spare-files.ts decides which files
// belong to them.

import type { MarkState } from '../../core/facts/mark.ts';
import { firstRule, type NamedRule } from '../../core/rules/rule-table.ts';

export interface OldDataFacts {
  readonly state: MarkState;
  /** Whether the host has a postgresql.conf. Otherwise it gets the one in the copy. */
  readonly hasOwnConfiguration: boolean;
}

/**
 * What koi keeps moves to a directory next to the data:
 * - keep-all: the old database, its configuration, and the foreign files that the copy has, too. A WAL disk keeps its
 *   old WAL.
 * - keep-displaced: only those foreign files. The old database is removed.
 * - remove: nothing moves, and the old database is removed.
 */
export type OldDataMove = 'keep-all' | 'keep-displaced' | 'remove';

export const OLD_DATA_RULES: readonly NamedRule<OldDataFacts, OldDataMove>[] = [
  {
    name: 'keep-data-from-before-koi',
    about: "Data without koi's mark are never removed: they move to a directory next to the copy.",
    move: ({ state }) => (state === 'none' ? 'keep-all' : undefined),
  },
  {
    name: 'keep-files-of-another-configuration',
    about: "If the host gets the primary's configuration, its files of the same names move aside.",
    move: ({ hasOwnConfiguration }) => (hasOwnConfiguration ? undefined : 'keep-displaced'),
  },
  {
    name: 'remove-the-old-data',
    about: "The copy replaces koi's own old data. Foreign files stay in their places.",
    move: () => 'remove',
  },
];

/** Decides which of a host's old files are kept when a copy replaces its data. Returns the move and the rule's name. */
export function decideOldData(facts: OldDataFacts) {
  return firstRule(OLD_DATA_RULES, facts);
}
