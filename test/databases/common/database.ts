// What the cluster must know of a database. Each one has an adapter.
import type { Missing } from '@koi/lib/base/needs.fixture';
import type { TestNetwork } from '../../daemons/cluster/test-network.ts';
import type { Settings } from '../../programs/agents/trial-service.ts';
import type { Client } from './writer.ts';

/** A member of the network without koi. */
export const CLIENT_HOST = 'client';

export const TABLE = 'create table shop.request (id varchar(100) primary key)';

/** A report or a backup that holds up the replay. */
interface StandbyReport {
  /** A client that reads statements from its input, and fails if its session ends. */
  readonly session: readonly string[];
  /** The statements that take its locks. */
  readonly begin: string;
  /** Does something on the master whose replay needs these locks. Absent: any write does. */
  conflictOn?(master: string): void;
}

/** The servers of one cluster. A question to a server that is down may throw. */
export interface Servers {
  readonly files: { readonly folder: string; settingsOf(host: string): Settings; remove(): void };
  /** Runs a statement as an administrator. */
  ask(host: string, statement: string): string;
  /** Creates the applications' account and table. */
  prepare?(master: string): void;
  /** The writer's clients. One is on each of these hosts, so it reaches its server also if that is cut off. */
  clients(hosts: readonly string[]): readonly Client[];
  /** A client on its own host, without timeouts. */
  patientClient?(address: string): Client;
  reportOn?(standby: string): StandbyReport;
  /** The key of each row that was written. */
  keys(host: string): readonly string[];
  /** The end of the master's changes. */
  position(master: string): string;
  /** Whether they follow the master, and have replayed its changes up to that position. */
  haveReplayed(master: string, standbys: readonly string[], position: string): boolean;
  /** The id of the server's main process. */
  processOf(host: string): number;
  /** Gives a host a new disk. */
  wipe(host: string): void;
}

export interface Database<Own extends Servers = Servers> {
  readonly agent: string;
  readonly port: number;
  readonly missing: Missing;
  /** Counts the commits that wait for a standby. Undefined: none ever waits, so a failure may lose the last ones. */
  readonly waitingCommits: string | undefined;
  /** A write that may be repeated. */
  write(key: string): string;
  install(hosts: readonly string[], network: TestNetwork): Own;
}

export interface ForeignData<Own extends Servers> {
  /** Replaces a host's data. Returns a pattern for one of their files, wherever koi may keep them. */
  put(servers: Own, host: string): string;
  /** Absent: koi moves them aside itself. */
  readonly refusal?: RegExp;
}
