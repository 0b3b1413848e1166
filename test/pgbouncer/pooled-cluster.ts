// Three hosts with PostgreSQL and PgBouncer, and a host `app` with PgBouncer alone, for tests and measurements.
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { CheckResult, type Service, ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { koiAdmin } from '../cli/koi-admin.ts';
import { writeAgentFolder } from '../cluster/agent-folder.ts';
import type { ClusterOptions } from '../cluster/cluster-options.ts';
import { stayInSync } from '../cluster/in-sync.ts';
import { TestCluster } from '../cluster/test-cluster.ts';
import { TestNetwork } from '../cluster/test-network.ts';
import { PostgresFiles } from '../postgresql/postgres-files.ts';
import { runSql } from '../postgresql/run-sql.ts';
import { PooledClient } from './pooled-client.ts';

export const SERVERS = ['a', 'b', 'c'] as const;
const HOSTS = [...SERVERS, 'app'];

export class PooledCluster {
  readonly files: PostgresFiles;
  readonly network: TestNetwork;
  readonly koi: TestCluster;
  readonly #serviceFiles: ReadonlyMap<string, string>;
  readonly #clients: PooledClient[] = [];

  private constructor(
    files: PostgresFiles,
    network: TestNetwork,
    koi: TestCluster,
    serviceFiles: ReadonlyMap<string, string>,
  ) {
    this.files = files;
    this.network = network;
    this.koi = koi;
    this.#serviceFiles = serviceFiles;
  }

  /** `configuration`: the text of postgresql.conf. */
  static async start(configuration: string, options: ClusterOptions = {}): Promise<PooledCluster> {
    const files = new PostgresFiles(HOSTS);
    const network = await TestNetwork.open(HOSTS);
    const serviceFiles = new Map<string, string>();
    const koi = await TestCluster.start({
      ...options,
      hosts: HOSTS,
      passive: ['app'],
      network: {
        addressOf: (host) => network.addressOf(host),
        enter: (host) => [...network.enter(host), 'unshare', '--mount', '--'],
      },
      patience: 120_000,
      web: false,
      addServices: (host, services) => {
        const place = (name: string) => join(files.folder, host, name);
        rmSync(join(services, '10-store'), { recursive: true });
        files.write(place('configuration/postgresql.conf'), configuration);
        files.write(
          place('configuration/pg_hba.conf'),
          'local all all peer\nhost all app all scram-sha-256\n',
        );
        if (host !== 'app') writeAgentFolder(services, 'postgresql', files.settingsOf(host));
        files.write(place('pgbouncer.ini'), iniOf(place('sockets')));
        files.write(place('userlist.txt'), '"app" "secret"\n');
        const file = join(services, 'pgbouncer/koi-service.yaml');
        mkdirSync(join(services, 'pgbouncer'));
        writeFileSync(file, `agent: pgbouncer\nconfiguration: ${place('pgbouncer.ini')}\n`);
        serviceFiles.set(host, file);
      },
    });
    const cluster = new PooledCluster(files, network, koi, serviceFiles);
    const { master } = await cluster.untilReady();
    cluster.sql(
      master,
      "create role app login password 'secret'; create table row (n int); grant all on row to app",
    );
    cluster.sql(master, 'grant create on schema public to app');
    return cluster;
  }

  sql(host: string, statement: string): string {
    return runSql(join(this.files.folder, host, 'sockets'), statement);
  }

  /** Starts psql or pgbench on a host, with that host's pooler. */
  client(host: string, program: 'psql' | 'pgbench', ...words: readonly string[]): PooledClient {
    const client = new PooledClient(this.network.enter(host), program, words);
    this.#clients.push(client);
    return client;
  }

  /** Rewrites a host's pgbouncer.ini, from its first text. Returns its path. */
  configure(host: string, change: (text: string) => string): string {
    const file = join(this.files.folder, host, 'pgbouncer.ini');
    this.files.write(file, change(iniOf(join(this.files.folder, host, 'sockets'))));
    return file;
  }

  /** Adds a line to the service's file, and waits until the host has read it. */
  async set(host: string, line: string): Promise<void> {
    const changes = () =>
      this.koi
        .host(host)
        .lines('runner')
        .filter((one) => one.includes('settings have changed'));
    const before = changes().length;
    writeFileSync(this.#serviceFiles.get(host) ?? '', `${line}\n`, { flag: 'a' });
    await this.admin('reconfigure', host);
    await this.koi.until(`${host} has read ${line}`, () => changes().length > before);
  }

  /** The number of a host's PgBouncer. */
  poolerOf(host: string): number {
    return Number(readFileSync(`/run/koi-${this.koi.name}-${host}-pgbouncer/server`, 'utf8'));
  }

  async admin(...words: readonly string[]): Promise<string> {
    const { exit, out, err } = await koiAdmin([
      ...words,
      '--elector',
      `unix:${this.koi.socket('app', 'elector')}`,
    ]);
    if (exit !== 0) throw new Error(`${out}${err}`);
    return out;
  }

  untilReady(): Promise<Cluster> {
    const areInSync = stayInSync(SERVERS);
    return this.koi.until(
      'all servers are in sync, and all poolers reach the primary',
      (cluster) => {
        const reaches = (host: string) =>
          poolerIn(cluster, host)?.checks.some(
            ({ name, result }) => name === 'reaches-primary' && result === CheckResult.PASSED,
          );
        const followers = () =>
          this.sql(
            cluster.master,
            "select count(*) from pg_stat_replication where state = 'streaming'",
          );
        const isElectable = cluster.runners.every(
          ({ name, rejected }) => name === 'app' || rejected === '',
        );
        const isSettled =
          areInSync(cluster) && cluster.blocked.length === 0 && cluster.target === '';
        const isPromoted = cluster.runners.some(
          ({ name, services }) =>
            name === cluster.master &&
            services.every(({ state }) => state === ServiceState.PROMOTED),
        );
        return (
          isSettled && isElectable && isPromoted && HOSTS.every(reaches) && followers() === '2'
        );
      },
    );
  }

  /** Makes the next server the primary. */
  async switchOver(): Promise<string> {
    const next = serverAfter((await this.untilReady()).master);
    await this.koi.admin.of('app').promoteRunner({ runner: next, force: true });
    await this.koi.until(`${next} is master`, ({ master }) => master === next);
    return next;
  }

  async close(): Promise<void> {
    for (const client of this.#clients) client.kill();
    await this.koi.close();
    this.network.close();
    this.files.remove();
    for (const name of readdirSync('/run').filter((one) => one.startsWith(`koi-${this.koi.name}-`)))
      rmSync(join('/run', name), { recursive: true, force: true });
  }
}

export function serverAfter(host: string): string {
  return SERVERS.find((name) => name > host) ?? 'a';
}

export function poolerIn({ runners }: Cluster, host: string): Service | undefined {
  return runners
    .find(({ name }) => name === host)
    ?.services.find(({ name }) => name === 'pgbouncer');
}

function iniOf(directory: string): string {
  return `[databases]
* =

[pgbouncer]
listen_addr = 127.0.0.1
unix_socket_dir = ${directory}
logfile = ${directory}/pgbouncer.log
auth_type = md5
auth_file = userlist.txt
pool_mode = transaction
`;
}
