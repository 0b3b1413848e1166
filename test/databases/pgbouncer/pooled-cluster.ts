// Three hosts with PostgreSQL and PgBouncer, and a host `app` with PgBouncer alone, for tests and measurements.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { CheckResult, type Service } from '@koi/gen/koi/cluster/v1/service_pb';
import type { ClusterOptions } from '../../daemons/cluster/cluster-options.ts';
import { koiAdmin } from '../../programs/cli/koi-admin.ts';
import { DatabaseCluster } from '../common/database-cluster.ts';
import { POSTGRESQL, type PostgresServers } from '../common/postgresql.ts';
import type { PostgresFiles } from '../postgresql/postgres-files.ts';
import { PooledClient } from './pooled-client.ts';

export const SERVERS = ['a', 'b', 'c'] as const;
const HOSTS = [...SERVERS, 'app'];
const FILE = 'pgbouncer/koi-service.yaml';
const ACCOUNT = `create role app login password 'secret'; grant create on schema public to app;
  create table row (n int); grant all on row to app`;

export class PooledCluster extends DatabaseCluster<PostgresServers> {
  readonly #clients: PooledClient[] = [];

  /** `configuration`: the text of postgresql.conf. */
  constructor(configuration: string, times: ClusterOptions['times'] = {}) {
    const inis = new Map<string, string>();
    super(POSTGRESQL, {
      times,
      hosts: HOSTS,
      passive: ['app'],
      hasOwnMounts: true,
      store: false,
      furnish(host, { files }) {
        const place = (name: string) => join(files.folder, host, name);
        const rules = 'local all all peer\nhost all app all scram-sha-256\n';
        files.write(place('configuration/postgresql.conf'), configuration);
        files.write(place('configuration/pg_hba.conf'), rules);
        files.write(place('pgbouncer.ini'), iniOf(place('sockets')));
        files.write(place('userlist.txt'), '"app" "secret"\n');
        inis.set(host, place('pgbouncer.ini'));
      },
      addServices(host, services) {
        mkdirSync(join(services, 'pgbouncer'));
        writeFileSync(join(services, FILE), `agent: pgbouncer\nconfiguration: ${inis.get(host)}\n`);
      },
    });
  }

  override async start(): Promise<Cluster> {
    const view = await super.start();
    this.servers.ask(view.master, ACCOUNT);
    return view;
  }

  get files(): PostgresFiles {
    return this.servers.files;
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
    writeFileSync(join(this.koi.servicesOf(host), FILE), `${line}\n`, { flag: 'a' });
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

  /** All poolers must reach the primary, too. */
  override untilSettled(also = (_: Cluster) => true): Promise<Cluster> {
    return super.untilSettled((view) => {
      const reaches = (host: string) =>
        poolerIn(view, host)?.checks.some(
          ({ name, result }) => name === 'reaches-primary' && result === CheckResult.PASSED,
        );
      return view.blocked.length === 0 && HOSTS.every(reaches) && also(view);
    });
  }

  /** Makes the next server the primary. */
  async switchToNext(): Promise<string> {
    const next = serverAfter((await this.untilSettled()).master);
    await this.koi.admin.of('app').promoteRunner({ runner: next, force: true });
    await this.koi.until(`${next} is master`, ({ master }) => master === next);
    return next;
  }

  override async close(): Promise<void> {
    for (const client of this.#clients) client.kill();
    await super.close();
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
