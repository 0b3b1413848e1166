// What the decisions remember from one look to the next. A new agent process starts without it, so no promise rests
// on it: it only measures how long something has been so.
import type { Instant } from '@koi/lib/base/time';
import type { Taken } from './move.ts';
import type { Source } from './snapshot.ts';
import type { Outcome } from './step.ts';

export interface FollowerMemory {
  /** How many bytes of the log it has got. */
  readonly reached: bigint;
  /** Since when it lacks a part of the log without getting any further. */
  readonly owesSince: Instant | undefined;
}

export interface FollowingMemory {
  readonly source: Source | undefined;
  /** When it was told to follow this source; undefined if that was before the agent's first look. */
  readonly toldAt: Instant | undefined;
  readonly receiver: number | undefined;
  readonly receiverSince: Instant;
  /** When it last followed; undefined if it has not followed this source yet. */
  readonly followedAt: Instant | undefined;
  readonly replayed: bigint;
  /** Since when it receives the log, but replays none of it. */
  readonly stuckSince: Instant | undefined;
  readonly usesArchive: boolean;
  readonly progressedAt: Instant;
}

/** What the decisions of every database remember. */
export interface CallMemory<Result extends Taken = Taken> {
  /** The present call, and the steps that it has taken. */
  readonly startedAt: Instant;
  readonly outcomes: readonly Result[];
  /** What the last status has said. */
  readonly said?: string | undefined;
}

export interface Memory extends CallMemory<Outcome> {
  /** Of a standby. */
  readonly following: FollowingMemory | undefined;
  /** Of a primary. */
  readonly followers: ReadonlyMap<string, FollowerMemory>;
  /** Its position when commits began to wait for these hosts: they have to get that far (D2). */
  readonly barrier: { readonly hosts: string; readonly offset: bigint } | undefined;
  /** Its position, and since when it has had it. */
  readonly written: { readonly offset: bigint; readonly since: Instant } | undefined;
  /** Since when no other host in sync follows it. */
  readonly aloneSince: Instant | undefined;
}

export const NO_MEMORY: Memory = {
  startedAt: 0,
  outcomes: [],
  said: undefined,
  following: undefined,
  followers: new Map(),
  barrier: undefined,
  written: undefined,
  aloneSince: undefined,
};

export function atCallStart<Known extends CallMemory>(memory: Known, now: Instant): Known {
  return { ...memory, startedAt: now, outcomes: [] };
}

export function withOutcome<Known extends CallMemory>(
  memory: Known,
  outcome: Known['outcomes'][number],
): Known {
  return { ...memory, outcomes: [...memory.outcomes, outcome] };
}
