// The steps that MariaDB and MySQL take differently. Each has a file `*-flavor.ts`, and all others work for both.
import type { Duration } from '@koi/lib/base/time';
import type { JobTask } from '../../io/background-job.ts';
import type { Task } from '../../io/database.ts';
import type { MysqlInstance } from '../server/instance.ts';
import type { Connection, ServerStatus } from '../server/questions.ts';
import type { MysqlSession } from '../server/session.ts';

/** How a standby logs in to its source. Only one with an account of its own confirms commits. */
export interface Login {
  readonly address: string;
  readonly user: string;
  /** What the source's status says about its TLS. */
  readonly source: Pick<ServerStatus, 'hasTls' | 'provesItself'>;
}

/** How a server executes what it receives. Only a read replica does so late, or not at all. */
export interface Pace {
  /** In seconds. */
  readonly delay: number;
  readonly isPaused: boolean;
}

export const AT_ONCE: Pace = { delay: 0, isPaused: false };

/** The operations on this host's server that MariaDB and MySQL implement differently. */
export interface MysqlServer {
  readonly instance: MysqlInstance;
  /** Rejects if the host lacks a program, or has the wrong one. */
  checkPrograms(): Promise<void>;
  /**
   * Returns this flavor's part of the command line. With `rollsBackUnconfirmed` the server rolls back unfinished
   * commits at its start, if it can.
   */
  options(rollsBackUnconfirmed: boolean): readonly string[];
  /** Prepares the files for a start with these options. */
  beforeStart(options: readonly string[], task: Task): Promise<void>;
  /** Returns this flavor's part of the global variables that koi enforces. */
  variables(isPrimary: boolean): Readonly<Record<string, string>>;
  /** Runs `work`, which changes accounts. A MySQL standby has `super_read_only` off meanwhile. */
  withAccounts(work: () => Promise<void>): Promise<void>;

  /**
   * Prepares a server that runs for the first time with a copy, or with the data of a replica made without koi. MariaDB
   * deletes its binary logs.
   */
  adoptData(from: 'copy' | 'replica'): Promise<void>;
  /** Puts a complete copy of the primary's data into an absent directory. */
  fetchCopy(host: string, directory: string, task: JobTask): Promise<void>;

  /** Makes sure that no later start of its threads deletes the relay log. It may stop them for that. */
  keepRelayLog(task: Task): Promise<void>;
  /**
   * Starts to execute the relay log while nothing is received. Flags a log with a gap as incomplete, and may delete one
   * in which it finds nothing to execute.
   */
  executeRelayLog(serverStatus: ServerStatus, task: Task): Promise<void>;
  /** Ends the replication delay, so that the server executes its relay log at once, and loses none of it. */
  endDelay(task: Task): Promise<void>;
  /** Stops replication from the sources that somebody else has given the server, and deletes the relay log. */
  stopFeeds(task: Task): Promise<void>;
  /** Forgets its source, and deletes the relay log. */
  forgetSource(task: Task): Promise<void>;
  /** Follows a source after `forgetSource`. */
  startFollowing(login: Login, executed: string, pace: Pace): Promise<void>;
  /** Whether another server still has its binary log from this position on. */
  hasLogAfter(peer: MysqlSession, executed: string): Promise<boolean>;

  /**
   * Makes a standby's next transactions those of this epoch. Nobody else can write yet. MariaDB first resets a binary
   * log that lacks executed transactions, unless `isFirst`.
   */
  beginHistory(executed: string, isFirst: boolean): Promise<void>;
  /** The statements that write an anchor. After a reset, `offset` is where the position has to continue. */
  anchorStatements(serverStatus: ServerStatus, offset: bigint | undefined): readonly string[];
  /**
   * Makes the primary read-only. Resolves when the commits that have begun are confirmed, and nobody can begin another.
   * MariaDB also kills the clients.
   */
  refuseWrites(limit: Duration, task: Task): Promise<void>;
  /** Ends the wait of commits that a standby has, but has received before it confirmed any. */
  releaseCommits(connections: readonly Connection[]): Promise<void>;
  /** Of a primary: the job for which another host's copy is waiting, if any. */
  awaitedCopy(connections: readonly Connection[]): ((job: JobTask) => Promise<void>) | undefined;
}
