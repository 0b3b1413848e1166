// Measures idle hosts side by side. Everything that runs in a host's network counts. All subjects run at the same time,
// so other load on the machine concerns each of them alike.
import { mkdirSync, readdirSync, readFileSync, readlinkSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration } from '@koi/lib/base/time';
import type { ClusterOptions } from '../daemons/cluster/cluster-options.ts';
import { TestCluster } from '../daemons/cluster/test-cluster.ts';
import { TestNetwork } from '../daemons/cluster/test-network.ts';
import { median, worst } from './figure.ts';
import { cpuWithChildren } from './host-cost.ts';
import { type PostgresManager, SERVER_HOSTS } from './postgresql/managed-postgres.ts';

/** Node compiles the code that runs often within the first minutes. A host is idle for much longer than that. */
export const WARM_UP: Duration = 300_000;

/** The length of one round. */
const MINUTE: Duration = 60_000;

/** The default of `timing.status`, at which koi-runner reads the services directory. Tests use a shorter time. */
export const STATUS_DEFAULT: Duration = 10_000;

/** The most memory of a host with koi, in MB. It is close to what koi needs, so that a regression shows. */
export const MEMORY_MAX = 145;

/** The same with PostgreSQL's agent. */
export const POSTGRESQL_MEMORY_MAX = 205;

export interface Subject {
  readonly name: string;
  /** Starts it on three hosts. Returns a function that ends it. */
  open(network: TestNetwork): Promise<() => Promise<void>>;
  /** How often the status script of a host has run so far. */
  statusesOf?(host: string): number;
}

/** The dearest host of a subject in one round. With koi, that is the master or the leader. */
export interface IdleCost {
  /** In seconds a minute. */
  readonly cpu: number;
  /** In MB. */
  readonly memory: number;
  /** Status scripts a minute; 0 if they are not counted. */
  readonly statuses: number;
}

/** Starts koi on three hosts, with only the services of `addServices`. Returns a function that ends it. */
export async function openKoi(options: ClusterOptions): Promise<() => Promise<void>> {
  const cluster = await TestCluster.start({
    times: { status: STATUS_DEFAULT },
    ...options,
    web: false,
    addServices: (host, services, folder) => {
      rmSync(join(services, '10-store'), { recursive: true });
      options.addServices?.(host, services, folder);
    },
  });
  await cluster.until('there is a master', ({ master }) => master !== '');
  return () => cluster.close();
}

/** `isOnLeader`: whether the primary runs on the leader's host, which then pays for both roles. */
export function idleSubjectOf(manager: PostgresManager, isOnLeader: boolean): Subject {
  return {
    name: manager.name,
    async open(network) {
      console.log(`  ${manager.name}: ${manager.describe()}`);
      const servers = await manager.open(network);
      await servers.untilReady();
      await servers.placePrimary?.(isOnLeader);
      return () => servers.close();
    },
  };
}

/** The settings of a service whose status runs each second. */
export const EACH_SECOND = { 'koi-service.yaml': 'status: { every: 1s }\n' } as const;

/** Writes a service whose scripts do nothing. `files` adds files, or replaces scripts. */
export function writeService(services: string, files: Readonly<Record<string, string>>): void {
  const folder = join(services, '10-web');
  mkdirSync(folder);
  for (const action of ['start', 'stop', 'promote', 'demote', 'status']) {
    writeFileSync(join(folder, action), '#!/bin/sh\n', { mode: 0o755 });
  }
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
}

/** The processes in a host's network, without the one that keeps the network. */
function processesOf(host: string, network: TestNetwork): readonly number[] {
  const space = network.run(host, 'readlink', '/proc/self/ns/net').trim();
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map(Number)
    .filter((id) => ofProcess(() => readlinkSync(`/proc/${id}/ns/net`)) === space);
}

/** Undefined if the process has ended. */
function ofProcess<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

export function isPostgres(id: number): boolean {
  return ofProcess(() => readFileSync(`/proc/${id}/comm`, 'latin1')) === 'postgres\n';
}

/** The CPU time so far of all hosts without PostgreSQL's servers, in seconds. */
export function managerCpuOf(network: TestNetwork): number {
  return SERVER_HOSTS.flatMap((host) => network.processesOf(host))
    .filter((id) => !isPostgres(id))
    .reduce((all, id) => all + (ofProcess(() => cpuWithChildren(id)) ?? 0), 0);
}

/**
 * Memory in MB as on a host of its own: the processes' own pages, and once those that they share. PostgreSQL's servers
 * do not count, nor do the libraries that they have in memory anyway.
 */
export function memoryOf(processes: readonly number[]): number {
  let own = 0;
  const shared = new Map<string, number>();
  const ofServers = new Map<string, number>();
  for (const id of processes) {
    const isServer = isPostgres(id);
    const maps = ofProcess(() => readFileSync(`/proc/${id}/smaps`, 'latin1')) ?? '';
    const parts = new Map<string, number>();
    let file = '';
    for (const line of maps.split('\n')) {
      const [, name] = /^[0-9a-f]+-[0-9a-f]+ \S+ \S+ \S+ \S+ *(.*)$/.exec(line) ?? [];
      file = name ?? file;
      const [, kind, size] = /^(Private|Shared)_(?:Clean|Dirty): +(\d+) kB$/.exec(line) ?? [];
      if (kind === 'Private' && !isServer) own += Number(size);
      if (kind === 'Shared') parts.set(file, (parts.get(file) ?? 0) + Number(size));
    }
    const all = isServer ? ofServers : shared;
    for (const [name, size] of parts) all.set(name, Math.max(size, all.get(name) ?? 0));
  }
  for (const [name, size] of shared) own += Math.max(0, size - (ofServers.get(name) ?? 0));
  return (own * 1_024) / 1_000_000;
}

/** A subject that runs. */
interface Running extends Subject {
  readonly network: TestNetwork;
}

/** The totals of each host so far. */
function totalsOf({ network, statusesOf }: Running) {
  return SERVER_HOSTS.map((host) => {
    const times = processesOf(host, network).map((id) => ofProcess(() => cpuWithChildren(id)));
    const cpu = times.reduce<number>((all, time) => all + (time ?? 0), 0);
    return { cpu, statuses: statusesOf?.(host) ?? 0 };
  });
}

async function measureRound(all: readonly Running[]): Promise<readonly IdleCost[]> {
  const before = all.map(totalsOf);
  await sleep(MINUTE);
  const after = all.map(totalsOf);
  return all.map(({ network }, at) => {
    const growth = (key: 'cpu' | 'statuses') =>
      after[at]?.map((host, index) => host[key] - (before[at]?.[index]?.[key] ?? 0)) ?? [];
    const memory = worst(SERVER_HOSTS.map((host) => memoryOf(processesOf(host, network))));
    return { cpu: worst(growth('cpu')), memory, statuses: median(growth('statuses')) };
  });
}

/** Starts the subjects, warms them up, and measures them. Returns for each round the costs, in the subjects' order. */
export async function measureIdle(
  subjects: readonly Subject[],
  rounds: number,
): Promise<readonly (readonly IdleCost[])[]> {
  const all: Running[] = [];
  const closes: (() => unknown)[] = [];
  try {
    for (const subject of subjects) {
      const network = await TestNetwork.open([...SERVER_HOSTS, 'client']);
      closes.unshift(() => network.close());
      closes.unshift(await subject.open(network));
      all.push({ ...subject, network });
    }
    console.log(`  ${WARM_UP / 1_000} s to warm up, then a minute for each round`);
    await sleep(WARM_UP);
    const found = [];
    while (found.length < rounds) found.push(await measureRound(all));
    return found;
  } finally {
    for (const close of closes) await close();
  }
}
