// Three hosts with PostgreSQL and koi, made from nothing before the tests of a file, and a client that writes all the
// time.
import { appendFileSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import anyTest from 'ava';
import { writeAgentFolder } from '../cluster/agent-folder.ts';
import type { ClusterOptions } from '../cluster/cluster-options.ts';
import { stayInSync } from '../cluster/in-sync.ts';
import { TestCluster } from '../cluster/test-cluster.ts';
import { TestNetwork } from '../cluster/test-network.ts';
import { PostgresFiles } from './postgres-files.ts';
import { runSql } from './run-sql.ts';
import { SteadyWriter } from './steady-writer.ts';

export const hosts = ['a', 'b', 'c'] as const;

export let files: PostgresFiles;
export let cluster: TestCluster;
export let writer: SteadyWriter;
export let network: TestNetwork;

/** Further hosts, and the settings of all hosts that make them read replicas. */
interface Replicas {
  readonly hosts: readonly string[];
  readonly settings: Readonly<Record<string, unknown>>;
  /** Further lines for the configuration of all servers. */
  readonly configuration?: string;
}

/** `patience`: the limit of every wait. `hasOwnMounts`: whether each host has mounts of its own. */
export function useWrittenCluster(
  patience: number,
  hasOwnMounts = false,
  options: ClusterOptions = {},
  replicas: Replicas = { hosts: [], settings: {} },
): void {
  anyTest.before('start', async () => {
    await start(patience, hasOwnMounts, options, replicas);
  });
  anyTest.after.always('remove', async () => {
    writer?.end();
    await cluster?.close();
    network?.close();
    files?.remove();
    if (cluster !== undefined) for (const host of cluster.others()) emptyRun(host);
  });
}

/** Removes what the agent remembers until a host boots. */
function emptyRun(host: string): void {
  for (const name of readdirSync('/run')) {
    if (name.startsWith(`koi-${cluster.name}-${host}-`)) {
      rmSync(join('/run', name), { recursive: true, force: true });
    }
  }
}

export function cutPower(host: string): void {
  cluster.host(host).kill();
  emptyRun(host);
}

async function start(
  patience: number,
  hasOwnMounts: boolean,
  options: ClusterOptions,
  replicas: Replicas,
): Promise<void> {
  const all = [...hosts, ...replicas.hosts];
  files = new PostgresFiles(all);
  for (const host of all)
    appendFileSync(
      join(files.folder, host, 'configuration/postgresql.conf'),
      replicas.configuration ?? '',
    );
  network = await TestNetwork.open([...all, 'client']);
  const mounts = hasOwnMounts ? ['unshare', '--mount', '--'] : [];
  const enter = (host: string) => [...network.enter(host), ...mounts];
  cluster = await TestCluster.start({
    ...options,
    hosts: all,
    network: { addressOf: (host) => network.addressOf(host), enter },
    patience,
    web: false,
    addServices: (host, services) => {
      writeAgentFolder(services, 'postgresql', { ...files.settingsOf(host), ...replicas.settings });
    },
  });
  // Read replicas never stand by.
  if (replicas.hosts.length === 0) await cluster.untilSettled();
  const { master } = await untilInSync();
  sql(master, 'create role app login');
  sql(master, 'create table row (number bigint)');
  sql(master, 'grant all on row to app');
  const addresses = hosts.map((host) => network.addressOf(host)).join(',');
  const connection = `host=${addresses} user=app dbname=postgres target_session_attrs=read-write`;
  writer = new SteadyWriter(network.enter('client'), `${connection} connect_timeout=2`);
}

export function sql(host: string, statement: string): string {
  return runSql(join(files.folder, host, 'sockets'), statement);
}

export function untilInSync(): Promise<Cluster> {
  return cluster.until('all hosts are in sync', stayInSync(hosts));
}

/** Replaces a text in the service's file of one host. Resolves with a function that undoes that. */
export async function changeFile(host: string, text: string, instead: string) {
  const file = join(cluster.servicesOf(host), '50-postgresql/koi-service.yaml');
  const before = readFileSync(file, 'utf8');
  const put = async (content: string) => {
    writeFileSync(file, content);
    await cluster.admin.of(host).reconfigure({ runner: host });
  };
  await put(before.replace(text, instead));
  return () => put(before);
}

/** The number of the server's main process. */
export function serverOf(host: string): number {
  return Number.parseInt(readFileSync(join(files.folder, host, 'data/postmaster.pid'), 'utf8'), 10);
}

/** The confirmed rows that this host lacks. */
export function missingRows(host: string): readonly number[] {
  const there = new Set(sql(host, 'select number from row').split('\n').map(Number));
  return writer.confirmed.map(({ row }) => row).filter((row) => !there.has(row));
}
