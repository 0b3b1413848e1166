// What PostgreSQL adds to the common facts and steps, and the form of its own rules.
import type { Duration } from '@koi/lib/base/time';
import type { Move } from '../../core/facts/move.ts';
import type { Position } from '../../core/facts/position.ts';
import type { Rule } from '../../core/rules/rule-table.ts';
import type { Situation } from '../../core/synchronous/facts/agent-situation.ts';
import type {
  CommonSnapshot,
  Data,
  Primary,
  Silent,
  Standby,
  Stopped,
} from '../../core/synchronous/facts/snapshot.ts';
import type { CommonStep } from '../../core/synchronous/facts/step.ts';

/** koi-setup works on the data, or keeps them as they are. The agent neither starts nor promotes their server. */
export interface Hold {
  /** Why, and what ends it. */
  readonly text: string;
  /** How long ago other data have replaced these; undefined if none have. */
  readonly replacedFor: Duration | undefined;
}

export interface PostgresData extends Data {
  readonly hold?: Hold | undefined;
  /** How far a rewound server has to replay before it answers. */
  readonly consistentAt: Position | undefined;
}

interface Recovering {
  /** It is in recovery, but the process that replays the WAL is gone. */
  readonly isRecoveryDead?: boolean;
}

export interface PostgresStandby extends Standby, Recovering {
  /** The setting without which it cannot continue to replay, and which only a restart gives it. */
  readonly lackingSetting: string | undefined;
  /** The setting for which it needs a restart, since it has become a read replica or has ceased to be one. */
  readonly outdatedStart?: string | undefined;
  /** A timeline whose WAL the replay may wait for, although the primary's history leaves it out. */
  readonly abandonedTimeline?: number | undefined;
  /** It had its present timeline when it started, so no source has led it there since. */
  readonly hadTimelineAtStart?: boolean;
  /** It ignores reloads, and so keeps a source that koi has told it to leave. */
  readonly keepsOldSource?: boolean;
  /** Whether it can fetch WAL from an archive, and whether it does. */
  readonly archive: 'none' | 'unused' | 'used';
}

/**
 * T3: a standby that gives koi no session, as its files and processes show it. `position` is the end of the last
 * complete record on its disk. It has replayed at least up to `replayed`.
 */
export interface Sessionless extends PostgresStandby {
  /** How long its WAL has not grown. */
  readonly stillFor: Duration;
}

/** The WAL that a server has to replay before its data are consistent. Its replay waits for a part of it. */
interface LackedWal extends Pick<Sessionless, 'archive' | 'stillFor'> {
  readonly from: bigint;
  readonly to: Position;
}

export interface PostgresSilent extends Silent, Recovering {
  readonly lackedWal?: LackedWal;
  readonly standby?: Sessionless;
}

export type PostgresServer = Primary | PostgresStandby | PostgresSilent | Stopped;

export interface PostgresSnapshot extends CommonSnapshot {
  readonly data: PostgresData;
  readonly server: PostgresServer;
}

export type PostgresStep =
  | CommonStep
  /** Lets a standby take from the archive what the master has removed. */
  | { readonly kind: 'use-archive' }
  | { readonly kind: 'leave-archive' };

export interface PostgresSituation<Kind extends PostgresServer = PostgresServer>
  extends Situation<Kind> {
  readonly data: PostgresData;
}

export type PostgresMove = Move<PostgresStep>;

export type PostgresRule<Kind extends PostgresServer = PostgresServer> = Rule<
  PostgresSituation<Kind>,
  PostgresStep
>;
