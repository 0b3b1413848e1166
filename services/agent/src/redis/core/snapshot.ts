// What the agent has just seen of its Redis server.

import type { Duration, Instant } from '@koi/lib/base/time';
import type { DataPoint } from '@koi/lib/protocol/in-sync-set';
import type { Bytes, Check, Probe, Probes, Room } from '../../core/facts/check.ts';
import type { Comparison } from '../../core/rules/differences.ts';
import type { DiskErrorFacts } from '../../core/rules/disk-errors.ts';
import type { Inheritance } from '../../core/rules/turned-roles.ts';
import type { DiskPoint } from './disk-data.ts';
import type { Promotion } from './value.ts';

export interface Endpoint {
  readonly address: string;
  readonly port: number;
}

/** A replica without a master follows this address. Nobody listens there. */
export const NOBODY: Endpoint = { address: '127.0.0.1', port: 0 };

export interface Replica extends Endpoint {
  /** It has its copy of the data. */
  readonly isOnline: boolean;
  readonly offset: bigint;
  /** The seconds since it has last answered its master. */
  readonly lag: number;
}

/** A server's answer to INFO. */
export interface Info {
  /** The server that it replicates from; undefined if it is a master. */
  readonly source: Endpoint | undefined;
  /** Whether its link to its master is up. */
  readonly isLinked: boolean;
  /** It has followed a master since its start, and has lost it. */
  readonly wasLinked: boolean;
  /** The seconds since its master has last sent anything, or since the link went down. */
  readonly unheardFor: number;
  readonly offset: bigint;
  /** The bytes that it has received from its master, and has not applied. */
  readonly unapplied: bigint;
  /**
   * Whether any client is blocked. A paused replica counts its master as one. A replica that waits for the end of a
   * transaction does not.
   */
  readonly hasBlockedClients: boolean;
  /** The id of its stream of replication, and of the stream that this one continues. */
  readonly replicationId: string;
  readonly formerReplicationId: string;
  /** The first offset that it has not got from that former stream; 0 without one. */
  readonly formerEnd: bigint;
  readonly replicas: readonly Replica[];
  readonly hasKeys: boolean;
  /** Its keys have changed since it has loaded or saved them. */
  readonly hasUnsavedWrites: boolean;
  /** The number of keys in each database that has any, such as db0. */
  readonly keys: ReadonlyMap<string, bigint>;
  /** It is a replica, and yet takes the writes of clients. */
  readonly isWritableReplica: boolean;
  /** How many commands of its master or its log have ended with an error. */
  readonly failedWrites: bigint;
  /** Changes when a client writes or reads a key. A dump lowers it. */
  readonly keyAccesses: bigint;
  /** How many more connections `maxclients` allows. */
  readonly freeConnections: number;
  /** How far it has got, while it loads data or receives a copy. */
  readonly loading: Bytes | undefined;
  readonly copying: Bytes | undefined;
  readonly writesAof: boolean;
  readonly isRewritingAof: boolean;
  readonly hasRewriteFailed: boolean;
  readonly isSaving: boolean;
  readonly hasSaveFailed: boolean;
}

export interface Answer extends Info {
  /** The server's error message if it refuses writes because it cannot save them. */
  readonly refusal: string | undefined;
}

export interface Answering extends Answer {
  readonly kind: 'answering';
  /** Its settings; undefined without the command CONFIG. */
  readonly config: ReadonlyMap<string, string> | undefined;
  /** Whether it can write a dump to its directory; undefined if that is not known. */
  readonly hasRoom: boolean | undefined;
}

/**
 * Why a server gives no answer:
 * - denied, full: it does not let koi in, or has no connection left. It may serve others.
 * - error: it answers koi with another error. That is an answer, so it may serve others too (T6).
 * - closed: nobody listens at its port.
 * - busy: it runs a script.
 * - mute: it says nothing.
 */
export type Silence = 'denied' | 'full' | 'error' | 'closed' | 'busy' | 'mute';

export interface Unanswered {
  readonly kind: 'silent';
  readonly silence: Silence;
  readonly why: string;
  /** Its process was stopped, or has waited for a disk, during the whole observation. */
  readonly isStalled: boolean;
}

export interface NotRunning {
  readonly kind: 'stopped';
  /** Whether the server has ended by itself: koi has started it, and has not stopped it. */
  readonly hasEnded: boolean;
}

export type RedisServer = Answering | Unanswered | NotRunning;

/** The settings in agents/redis/agent.yaml, with what follows from them. */
export interface ServerSettings {
  readonly passwordFile: string;
  /** The password in that file. */
  readonly password: string;
  /** Empty for Redis' user `default`. */
  readonly user: string;
  readonly differs: readonly string[];
  readonly program: string;
  readonly port: number;
  readonly minReplicasToWrite: number;
  /** The server's configuration file, and whether the setting names it. Otherwise it is the package's. */
  readonly configuration: string;
  readonly isConfigurationNamed: boolean;
}

/** The data that a server has loaded from its disk. `age` is the time since its start. */
export interface Loaded {
  readonly age: Duration;
  readonly isFromAof: boolean;
  /** Undefined if it was not noted at the server's start. */
  readonly point: DiskPoint | undefined;
}

export interface RedisSnapshot extends DiskErrorFacts {
  /** What waits for a restart of the server, apart from a password. */
  readonly pending: readonly string[];
  /** The disk of its files, and the last time that it was short of room. Absent: not measured, and never. */
  readonly room?: Room | undefined;
  readonly lackedRoomAt?: Instant | undefined;
  /** The warnings about its addresses. */
  readonly warnings: readonly Check[];
  readonly settings: ServerSettings;
  /** The data that the master needs (D4), as koi has them: Redis' positions have forms of their own. */
  readonly needed: DataPoint | undefined;
  /** In `before-demote`: the host that will take over; empty if koi has not chosen one. */
  readonly successor: string;
  readonly server: RedisServer;
  /** While the server has only the data that it has loaded from its disk. */
  readonly loaded: Loaded | undefined;
  /** The last promotion that koi has begun on this host. */
  readonly promotion: Promotion | undefined;
  /** The epoch of the last master that has not answered, and the time since then. */
  readonly unreachedMaster: { readonly epoch: number; readonly age: Duration } | undefined;
  /** The address that koi has last told it to follow; empty if that is not known. */
  readonly lastSource: string;
  /** It has copied a server that is not koi's, or has own writes as a replica, and has copied none of koi's since. */
  readonly hasForeignData: boolean;
  /** It was writable as a replica, and has not dropped its history since. */
  readonly mayHaveOwnWrites: boolean;
  /** Whether the configuration has `appendonly yes`. */
  readonly wantsAof: boolean;
  /** The values of `dir` and of the files' names that the next start would use; empty if they were not read. */
  readonly nextFiles: ReadonlyMap<string, string>;
  /** In the promotion of a server without keys: the directories with its files from before a rebuild. */
  readonly setAside?: readonly string[] | undefined;
  /**
   * The state of the password. `given`: the server has the file's. `new`: it was not given that one yet. `both`: it
   * still accepts an earlier one, too.
   */
  readonly password: 'given' | 'new' | 'both';
  readonly probes: Pick<Probes, 'client' | 'logins'> & {
    /** Whether koi's user may run the commands of a takeover; undefined if the server cannot tell. */
    readonly rights: Probe | undefined;
    /** The master's answer at the last login. */
    readonly master: Info | undefined;
    /** How this replica differs from its master; absent until it has had one. */
    readonly comparison?: Comparison | undefined;
    /** The differences that this master had when it took over. */
    readonly inheritance?: Inheritance | undefined;
  };
}
