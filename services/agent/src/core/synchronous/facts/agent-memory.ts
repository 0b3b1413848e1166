// What the common rules remember from one observation to the next. A new agent process starts without this memory, so
// no guarantee depends on it: it only measures how long a condition has held.
import type { Duration, Instant } from '@koi/lib/base/time';
import type { CallMemory, Outcome } from '../../facts/call-memory.ts';
import type { Source } from './snapshot.ts';
import type { Findings } from './step.ts';

/** What a primary remembers about one of its standbys. */
export interface FollowerMemory {
  /** How many bytes of the log it has got. */
  readonly reached: bigint;
  /** Since when it lacks a part of the log without getting any further. */
  readonly owesSince: Instant | undefined;
  /** An earlier end of the primary's log that it has not reached yet, and when the log ended there. */
  readonly awaited: { readonly offset: bigint; readonly since: Instant } | undefined;
  /** Whether it streams, and gets the log so quickly that commits could begin to wait for it. */
  readonly mayJoin: boolean;
}

/** The measurement of a standby's replay speed: the start of the present sample, and the totals of earlier samples. */
export interface ReplayMemory {
  readonly at: Instant;
  readonly replayed: bigint;
  readonly received: bigint;
  /** How far the replay has got in how much time. Older samples count for less. */
  readonly done: number;
  readonly time: Duration;
  readonly samples: number;
  readonly isHeldUp: boolean;
}

/** What a standby remembers about its replication from its source. */
export interface FollowingMemory {
  readonly source: Source | undefined;
  /** The last source before this one, or before it stopped following. */
  readonly earlierSource: Source | undefined;
  /** When it was told to follow this source; undefined if that was before the agent's first observation. */
  readonly toldAt: Instant | undefined;
  readonly isReceiving: boolean;
  readonly connection: number | undefined;
  /** Since when `isReceiving` and `connection` have not changed. */
  readonly connectionSince: Instant;
  /** When it last followed; undefined if it has not followed this source yet. */
  readonly followedAt: Instant | undefined;
  readonly replayed: bigint;
  /** Since when it receives the log, but replays none of it. */
  readonly stuckSince: Instant | undefined;
  readonly progressedAt: Instant;
}

/** The outcome and findings of a step, which may be a common one or the database's own. */
export interface StepOutcome extends Outcome, Findings {}

export interface CommonMemory extends CallMemory<StepOutcome> {
  /** Only on a standby: the progress of its replication and of its replay. */
  readonly following: FollowingMemory | undefined;
  readonly replay: ReplayMemory | undefined;
  /** The standby's `lineage` when the master was last found to have all its data. */
  readonly compared?: string | undefined;
  /** Only on a primary: the progress of its standbys, by host. */
  readonly followers: ReadonlyMap<string, FollowerMemory>;
  /** The primary's position when commits began to wait for these hosts: they have to get that far (D2). */
  readonly barrier: { readonly hosts: string; readonly offset: bigint } | undefined;
  /** The primary's position, and since when it has not changed. */
  readonly written: { readonly offset: bigint; readonly since: Instant } | undefined;
}

export const NO_MEMORY: CommonMemory = {
  startedAt: 0,
  outcomes: [],
  said: undefined,
  following: undefined,
  replay: undefined,
  followers: new Map(),
  barrier: undefined,
  written: undefined,
};
