// A cluster whose database can be aged, and what each database supplies for that and for the week's work.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { WAIT_MAX } from '@koi/lib/base/until.fixture';
import type { DatabaseOptions } from '../../common/database-cluster.ts';
import type { Client } from '../../common/writer.ts';
import { addApplication } from '../site/application.ts';
import type { ServerAccess } from '../site/server-access.ts';
import { ServerSite } from '../site/server-site.ts';

/** The owner of the application's tables. It is no administrator, since servers and koi treat those differently. */
export const CLERK = 'clerk';

/** How many further tables and accounts an aged database has. */
export const TABLE_COUNT = 300;
export const ACCOUNT_COUNT = 300;

/** The week has small logs, long leases and an application. The bench has the default sizes and times. */
type Purpose = 'week' | 'bench';

const FOR_BUSY_MACHINES: DatabaseOptions = {
  times: { preset: 'patient' },
  tls: false,
  hasNames: true,
  lookEvery: 300,
  // An application that has failed twice within a minute counts as down for up to two minutes.
  patience: 180_000,
};

export interface Scene {
  readonly site: AgedSite;
  readonly primary: string;
  readonly standby: string;
  /** Differs each time, for the names of new objects. */
  readonly tag: number;
}

export type Job = (scene: Scene) => Promise<unknown>;

export interface AgedDatabase {
  readonly access: ServerAccess;
  readonly ownDisk?: string;
  /** The setting `may-lose`, without which its tables would block planned work or READY. */
  readonly mayLose?: string;
  /** A statement that only shows that a session lives. */
  readonly ping: string;
  /** The errors of a standby for a write, and of a full server for a connection. */
  readonly readOnly: RegExp;
  readonly tooMany: RegExp;
  /** The statements of an import, before the one that waits for the standbys. */
  readonly load: readonly string[];
  readonly commit: string;
  readonly jobs: Readonly<
    Record<'migration' | 'batch' | 'accounts' | 'housekeeping' | 'report' | 'reload', Job>
  >;
  furnish(folder: string, purpose: Purpose): void;
  /** Creates the objects and accounts of some years. */
  age(site: AgedSite, primary: string): Promise<void>;
  /** Brings the logs of all hosts near their full size. */
  fillLogs(site: AgedSite, primary: string): Promise<void>;
  /** A number that changes with each full copy. It does not depend on koi's messages. */
  copyMark(site: AgedSite, host: string): number;
  /** Runs the database's dump program. Returns data, definitions and accounts, in a form that is equal on all hosts. */
  dump(site: AgedSite, host: string): Promise<string>;
  /** Ends the server's own writes. */
  quiesce?(site: AgedSite, primary: string): Promise<void>;
  readonly archive?: {
    backUp(site: AgedSite, primary: string): Promise<void>;
    /** Returns the dump of the restored server. */
    restore(site: AgedSite, primary: string): Promise<string>;
  };
}

export class AgedSite extends ServerSite {
  readonly aged: AgedDatabase;
  readonly purpose: Purpose;

  constructor(aged: AgedDatabase, purpose: Purpose) {
    super(aged.access, {
      store: false,
      ownDisk: aged.ownDisk,
      ...(aged.mayLose && { settings: { 'may-lose': aged.mayLose } }),
      ...(purpose === 'week' && { ...FOR_BUSY_MACHINES, addServices: addApplication }),
      // The scripts get koi's default time limits, as in production, instead of the short ones of tests.
      runnerFile: (text) => JSON.stringify({ ...JSON.parse(text), services: undefined }),
      furnish: (host, { files }) => aged.furnish(join(files.folder, host), purpose),
    });
    this.aged = aged;
    this.purpose = purpose;
  }

  /** Runs statements in one session of the application. */
  work(host: string, ...statements: readonly string[]): Promise<string> {
    return this.askAs(CLERK, host, ...statements);
  }

  /** One client for each server, so that a host's rows and errors are those of one session. */
  hostClients(): readonly Client[] {
    return this.servers.clients(this.members).filter(({ name }) => this.members.includes(name));
  }

  untilReady(): Promise<Cluster> {
    return this.untilSettled(({ blocked }) => blocked.length === 0);
  }

  /** Asks only the servers, so it works in maintenance too. */
  async untilReplayed(primary: string): Promise<void> {
    const end = this.servers.position(primary);
    await this.koi.untilTrue('the standbys have replayed', () =>
      this.servers.haveReplayed(primary, this.koi.others(primary), end),
    );
  }
}

/** Runs a program without blocking the writer. */
export async function outputOf(program: string, ...words: readonly string[]): Promise<string> {
  const options = { cwd: '/', timeout: WAIT_MAX, maxBuffer: 2 ** 28 };
  return (await promisify(execFile)(program, words, options)).stdout;
}

export function numbered(count: number, textOf: (number: number) => string): readonly string[] {
  return Array.from({ length: count }, (_, index) => textOf(index + 1));
}
