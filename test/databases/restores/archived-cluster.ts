// The cluster of the guide to backups: a and b have PostgreSQL and one archive, and c is a witness.
import { execFileSync } from 'node:child_process';
import { appendFileSync, globSync, mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { until } from '@koi/lib/base/until.fixture';
import { DatabaseCluster } from '../common/database-cluster.ts';
import { POSTGRESQL, type PostgresServers } from '../common/postgresql.ts';
import { asPostgres, BIN } from '../postgresql/postgres-files.ts';
import { type BackupTool, type InstalledTool, OWN, placesOf } from './backup-tool.ts';
import { askRestored } from './restored-server.ts';

export const PAIR = ['a', 'b'] as const;

/** Small segments make a backlog cheap. But a few must exceed the 16 MB by which koi advances a slot. */
const SEGMENT_MB = 4;

export const KEPT_SEGMENTS = 2;

export class ArchivedCluster {
  readonly cluster: DatabaseCluster<PostgresServers>;
  /** The confirmed rows, in order. */
  readonly rows: string[] = [];
  /** `start` sets it. */
  tool!: InstalledTool;
  /** The segments that `write` has completed. */
  readonly #segments: string[] = [];

  constructor(tool: BackupTool) {
    this.cluster = new DatabaseCluster(POSTGRESQL, {
      witnesses: ['c'],
      store: false,
      ownDisk: OWN,
      lookEvery: 500,
      // The stories name the master, so a busy machine must not end its lease.
      times: { masterLease: 8_000, demoteGrace: 3_000 },
      furnish: (host, servers) => {
        if (host === 'a') this.#install(tool, servers);
      },
    });
  }

  /** Starts the cluster, and takes a base backup. */
  async start(): Promise<void> {
    await this.cluster.start();
    this.tool.prepare?.();
    this.cluster.servers.ask('a', 'create table deed (id int)');
    this.write('a', 1);
    // Barman refuses a backup before it has filed some WAL.
    await this.untilArchived();
    this.tool.backUp();
    // Barman removes the WAL from before its first backup.
    this.#segments.length = 0;
    // The backup blocks this process, so the electors may have closed its connections for lack of a sign of life.
    await this.cluster.untilSettled();
  }

  connectArchive(...hosts: readonly string[]): void {
    const { archive } = placesOf(this.cluster.servers.files);
    for (const host of hosts) symlinkSync(archive, this.#linkOf(host));
  }

  disconnectArchive(...hosts: readonly string[]): void {
    for (const host of hosts) rmSync(this.#linkOf(host));
  }

  /** Confirms a row, and leaves its segment open. */
  insert(host: string): void {
    const row = String(this.rows.length + 1);
    this.cluster.servers.ask(host, `insert into deed values (${row})`);
    this.rows.push(row);
  }

  /** Completes segments with a row in each. */
  write(host: string, segments: number): void {
    for (let count = 0; count < segments; count += 1) {
      this.insert(host);
      this.#segments.push(
        this.cluster.servers.ask(host, 'select pg_walfile_name(pg_switch_wal())'),
      );
    }
  }

  /** The written segments that the tool has not stored. */
  unarchived(): readonly string[] {
    const paths = globSync(`${this.tool.wal}/**/0*`);
    // pgBackRest appends a checksum.
    const stored = paths.map((path) => basename(path).replace(/-\w{40}$/, ''));
    return this.#segments.filter((name) => !stored.includes(name));
  }

  async untilArchived(): Promise<void> {
    const isArchived = () => {
      this.tool.cron?.();
      return this.unarchived().length === 0;
    };
    const explain = () => `it lacks ${this.unarchived().join(', ')}`;
    await until(isArchived, { what: 'the archive is complete', every: 6_000, explain });
  }

  async restoredRows(): Promise<readonly string[]> {
    this.tool.cron?.();
    this.tool.restore();
    const { restored } = placesOf(this.cluster.servers.files);
    return (await askRestored(restored, 'select id from deed order by id')).split('\n');
  }

  #linkOf(host: string): string {
    return join(this.cluster.servers.files.folder, host, OWN, 'archive');
  }

  #install(tool: BackupTool, { files, configure }: PostgresServers): void {
    const { folder } = files;
    const { archive, restored } = placesOf(files);
    execFileSync('install', ['-d', '-o', 'postgres', archive, dirname(restored)]);
    for (const host of PAIR) mkdirSync(join(folder, host, OWN));
    this.connectArchive(...PAIR);
    this.tool = tool.install(files, PAIR);
    for (const host of PAIR) {
      configure(host, `wal_keep_size = ${KEPT_SEGMENTS * SEGMENT_MB}MB\narchive_mode = on`);
      configure(host, `archive_command = '${this.tool.archiveCommand}'`);
      configure(host, `restore_command = '${this.tool.restoreCommand}'`);
      appendFileSync(
        join(folder, host, 'configuration/pg_hba.conf'),
        'local replication all peer\n',
      );
    }
    asPostgres(
      `${BIN}/initdb`,
      '-Nk',
      '-A',
      'peer',
      `--wal-segsize=${SEGMENT_MB}`,
      join(folder, 'a/data'),
    );
  }
}
