// Rewind or copy: how a repair brings this host's data back to the primary's history. The job asks again after each
// move, with what that move has shown.

import type { MarkState } from '../../core/facts/mark.ts';
import { firstRule, type NamedRule } from '../../core/rules/rule-table.ts';
import type { Obstacle } from './spare-files.ts';

/** What a dry run of pg_rewind has shown. */
export interface RewindTrial {
  /** `master-lost`: it has failed, and the master no longer accepts writes in the same timeline. */
  readonly finding: 'needless' | 'possible' | 'impossible' | 'master-lost';
  readonly errors: string;
  /** Files that a possible rewind would remove, or could not move. */
  readonly obstacle?: Obstacle | undefined;
  /** Names a disk on which a possible rewind may run out of room, with the remedy. */
  readonly shortage?: string | undefined;
}

export interface RepairFacts {
  /** The mark at the start of the repair. */
  readonly state: MarkState;
  /** The server was promoted, and killed before its first checkpoint. */
  readonly isPromotionUnfinished: boolean;
  /** A promotion by hand has taken the number of a timeline that the master's history has, too. */
  readonly isTimelineReused: boolean;
  readonly trial?: RewindTrial;
  readonly rewind?: { readonly succeeded: boolean; readonly errors: string };
}

export type RepairMove =
  /** Runs pg_rewind as a dry run, and adds `trial` to the facts. It discards no commit. */
  | { readonly kind: 'try-rewind' }
  /** Marks the data as broken, runs pg_rewind, and adds `rewind` to the facts. */
  | { readonly kind: 'rewind' }
  /** Marks the data as rewound. */
  | { readonly kind: 'accept' }
  | { readonly kind: 'copy'; readonly why?: string }
  /** The data stay as they are until the next repair. */
  | { readonly kind: 'give-up'; readonly why: string };

export const REPAIR_RULES: readonly NamedRule<RepairFacts, RepairMove>[] = [
  {
    name: 'copy-unusable-data',
    about:
      'Only diverged data are rewound. Missing, foreign, outdated and broken data need a copy.',
    move: ({ state }) => (state === 'diverged' ? undefined : { kind: 'copy' }),
  },
  {
    name: 'copy-after-an-unfinished-promotion',
    about: 'pg_rewind overlooks a promotion that no checkpoint has followed, so koi copies.',
    move: ({ isPromotionUnfinished }) => (isPromotionUnfinished ? { kind: 'copy' } : undefined),
  },
  {
    name: 'copy-a-reused-timeline',
    about: 'pg_rewind confuses two timelines with the same number, so koi makes a full copy.',
    move: ({ isTimelineReused }) => (isTimelineReused ? { kind: 'copy' } : undefined),
  },
  {
    name: 'try-the-rewind',
    about: 'A dry run of pg_rewind comes before any change of the data.',
    move: ({ trial }) => (trial === undefined ? { kind: 'try-rewind' } : undefined),
  },
  {
    name: 'nothing-to-rewind',
    about: 'If the master has all that is here, the data stay.',
    move: ({ trial }) => (trial?.finding === 'needless' ? { kind: 'accept' } : undefined),
  },
  {
    name: 'keep-the-data-without-a-master',
    about: 'A dry run that has lost the master says nothing about the data, so they stay (A7).',
    move: ({ trial }) =>
      trial?.finding === 'master-lost' ? { kind: 'give-up', why: trial.errors } : undefined,
  },
  {
    name: 'copy-what-cannot-be-rewound',
    about: 'If the dry run fails although the master works, koi copies.',
    move: ({ trial }) =>
      trial?.finding === 'impossible' ? { kind: 'copy', why: trial.errors } : undefined,
  },
  {
    name: 'keep-foreign-files',
    about: 'If pg_rewind would harm foreign files, koi copies, or waits until they are moved.',
    move: ({ trial }) => {
      if (trial?.obstacle === undefined) return undefined;
      const { allowsCopy, text } = trial.obstacle;
      return { kind: allowsCopy ? 'copy' : 'give-up', why: text };
    },
  },
  {
    name: 'wait-for-room',
    about: 'A rewind that fills the disk would leave mixed data, so koi waits for room.',
    move: ({ trial }) => (trial?.shortage ? { kind: 'give-up', why: trial.shortage } : undefined),
  },
  {
    name: 'rewind',
    about: 'pg_rewind removes the changes that the master does not have.',
    move: ({ rewind }) => (rewind === undefined ? { kind: 'rewind' } : undefined),
  },
  {
    name: 'copy-after-a-failed-rewind',
    about: 'A rewind that fails leaves mixed data, so koi copies.',
    move: ({ rewind }) =>
      rewind?.succeeded === false ? { kind: 'copy', why: rewind.errors } : undefined,
  },
  {
    name: 'rewound',
    about: 'The rewound data can follow the master.',
    move: () => ({ kind: 'accept' }),
  },
];

/** Returns the next move of a repair, with the rule's name: try a rewind, rewind, accept the data, copy, or give up. */
export function decideRepair(facts: RepairFacts) {
  return firstRule(REPAIR_RULES, facts);
}
