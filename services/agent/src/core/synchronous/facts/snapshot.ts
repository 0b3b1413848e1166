// What the agent has just seen of its server and of the data, as far as the common rules need it. A database leaves
// out an optional fact that it cannot know, and adds its own facts in its own directory.

import type { Duration } from '@koi/lib/base/time';
import type { Check, Probes, Repair } from '../../facts/check.ts';
import type { Mark } from '../../facts/mark.ts';
import type { Position } from '../../facts/position.ts';
import type { DiskErrorFacts } from '../../rules/disk-errors.ts';

/** The facts about this host's data directory. */
export interface Data {
  readonly directory: string;
  readonly mark: Mark;
  readonly isThere: boolean;
  /** Why the absence of the data may be temporary, such as a file system that is not mounted. */
  readonly absence: string | undefined;
  /** The same in all copies of one database. */
  readonly identity: string | undefined;
  /**
   * The data are a replica of some server, and only a comparison with the primary can show whether `identity` is right.
   */
  readonly isPresumed?: boolean;
  /** Whether a user has created a database there. */
  readonly hasDatabases: boolean;
  /** Whether their server accepts writes, or did so when it last ran. */
  readonly wereWritable: boolean;
  /** The data's newest history, and the position at which it forked from the previous one. */
  readonly history?: number | undefined;
  readonly fork?: Position | undefined;
  /** The last record of a primary that has shut down in order. */
  readonly end?: Position | undefined;
}

/** The synchronous standbys: commits wait for `needed` of these hosts. */
export interface SynchronousStandbys {
  readonly needed: number;
  readonly hosts: readonly string[];
}

/** The host that a standby follows. `epoch` is that of the master for which this was decided, if it is one. */
export interface Source {
  readonly host: string;
  readonly epoch: number | undefined;
}

/** One of koi's own standbys, as its primary sees it. */
export interface Follower {
  readonly host: string;
  /** How far it has the log on disk, and how far it has replayed that. */
  readonly flushed: bigint;
  readonly replayed: bigint;
  /** False while it catches up: then it confirms no commit. */
  readonly isStreaming: boolean;
  readonly isPaused: boolean;
  /** Its connection is still open, but its host answers no packet. */
  readonly isCutOff?: boolean;
  /** Only if offsets count transactions: how many bytes of a log file it has received, and how many it lacks. */
  readonly bytes?: {
    readonly received: bigint;
    readonly unflushed: bigint;
    readonly unreplayed: bigint;
  };
}

/** The facts about any server that answers queries. */
interface Answering {
  /** The end of the log on its disk, which may be within a record. */
  readonly position: Position;
  /**
   * The synchronous standbys, if they are proved to be in force and no ordinary command of an administrator has
   * overridden them.
   */
  readonly synchronousStandbys: SynchronousStandbys | undefined;
  /** The settings that need a restart. */
  readonly pending: readonly string[];
}

export interface Primary extends Answering {
  readonly kind: 'primary';
  readonly followers: readonly Follower[];
  /** For each foreign client that confirms commits under the name of a host: that host. */
  readonly impostors: readonly string[];
  /** The end of a complete record on its disk, as late as one is known. */
  readonly complete: bigint;
  /**
   * Commits wait for this server's own disk, and none for a standby. `position` may then include a transaction that the
   * standbys cannot get yet. Absent: no.
   */
  readonly isLogStuck?: boolean;
}

/** Work that has to end before a promotion does, such as the rollback of a long statement. */
export interface TakeoverWork {
  readonly duration: Duration;
  /** What it is, and what helps. */
  readonly text: string;
}

/** A promotion or a demotion, and the epoch of its call. */
export interface RoleChange {
  readonly to: 'primary' | 'standby';
  readonly epoch: number;
}

export interface Standby extends Answering {
  readonly kind: 'standby';
  readonly replayed: bigint;
  /** Only if offsets count transactions: how many bytes it has received and not replayed. */
  readonly backlogBytes?: bigint;
  readonly work?: readonly TakeoverWork[];
  /** Its replay waits for a client's query or lock, which a takeover would end. */
  readonly isReplayBlocked?: boolean;
  readonly isReceiving: boolean;
  /** Identifies the replication connection, so that a reconnection is noticed. */
  readonly connection?: number | undefined;
  /** Identifies the server's process and the writers of its log. A comparison holds until it changes. */
  readonly lineage?: string | undefined;
  /** A server has run with these data without koi, and this one has not caught up with a master since. */
  readonly isInDoubt?: boolean;
  /** It follows nobody, and `position` is final. */
  readonly isSealed: boolean;
  /** It is sealed, and has replayed every complete record. */
  readonly hasReplayedAll: boolean;
  readonly isPaused: boolean;
  /** Its replay waits until the next change is as old as the delay. Absent: no. */
  readonly isDelaying?: boolean;
  /**
   * Set if the standby confirms commits before they are on its disk, and its host has booted since: the host that has
   * them all.
   */
  readonly mayLackFrom?: string;
  /** Only if a change of the role takes several statements: the last one that koi has begun on this running server. */
  readonly roleChange?: RoleChange;
}

/** A server that runs, but does not answer koi. */
export interface Silent {
  readonly kind: 'silent';
  readonly why: string;
  /** What an administrator can do if this lasts. */
  readonly advice?: string;
  /** koi has only just started it, so no answer is due yet. */
  readonly isStarting?: boolean;
  /** The server answers other clients, and only koi gets no answer. */
  readonly servesOthers: boolean;
  /** How long it has been known to serve nobody, also before this call. */
  readonly silentFor?: Duration;
  /** Only if it is a primary whose processes show that no standby is connected. */
  readonly alone?: { readonly doCommitsWait: boolean };
  /** T3: only if its files show that it is a standby with consistent data, and a rule may need it. */
  readonly standby?: Standby;
}

export interface Stopped {
  readonly kind: 'stopped';
  /** Processes remain that can no longer write, such as an archiver. */
  readonly hasRemains: boolean;
}

export type Server = Primary | Standby | Silent | Stopped;

export interface CommonSnapshot extends Pick<DiskErrorFacts, 'diskError'> {
  readonly data: Data;
  readonly server: Server;
  /** D15: identifies the server's main process, across boots too. Absent: none runs. */
  readonly incarnation?: string | undefined;
  /** Whether koi has started the server, and has not stopped it since. */
  readonly isStartedByKoi: boolean;
  /** Whether koi has ever configured it since the host's boot. */
  readonly isConfigured: boolean;
  /** An earlier call or this one has passed all rules, and has begun a promotion that cannot be taken back (A11). */
  readonly hasPromotionBegun?: boolean;
  /** The host that koi has configured the server to follow. */
  readonly source: Source | undefined;
  readonly repair: Repair | undefined;
  /** Whether koi has copied the data, and has not seen their server follow since. */
  readonly hasUnprovedCopy: boolean;
  readonly probes: Probes;
  /** The checks that only this database has. */
  readonly checks: readonly Check[];
  /** The names of this database's own small corrections that are due, such as the password of koi's account. */
  readonly chores: readonly string[];
  /** The path of the server's log, for messages. */
  readonly log: string;
}
