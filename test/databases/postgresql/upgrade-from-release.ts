// The steps of the tests of upgrades, each with its checks. The writer writes all the time.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { missingNamespaces } from '@koi/lib/base/needs.fixture';
import type { Duration, Instant } from '@koi/lib/base/time';
import anyTest, { type ExecutionContext } from 'ava';
import { LAST_RELEASE, missingRelease } from '../../booted/released-programs.ts';
import { agentProcesses } from '../../daemons/cluster/host-processes.ts';
import { ReleasedHosts } from '../../daemons/cluster/released-hosts.ts';
import { koiAdmin } from '../../programs/cli/koi-admin.ts';
import { assertWithin } from '../../suite/deadline.ts';
import { DatabaseCluster, HOSTS } from '../common/database-cluster.ts';
import { POSTGRESQL } from '../common/postgresql.ts';
import { testsUnderWriter } from '../common/shared-cluster.ts';

const released = new ReleasedHosts();
export const cluster = new DatabaseCluster(POSTGRESQL, { programsOf: released.programsOf });

anyTest.serial.before('install', () => released.install(HOSTS, LAST_RELEASE));
/** Declares a test of that cluster, which starts on the last release. */
export const test = testsUnderWriter(
  cluster,
  missingNamespaces('mount'),
  missingRelease(LAST_RELEASE),
);
anyTest.after.always('uninstall', () => released.remove());

/** Less than the wait for a dead standby, or for a failover. */
const UPGRADE_GAP_MAX: Duration = 2_000;

/** Long enough for several statuses of the new agent. */
const WATCHED_FOR: Duration = 3_000;

/** Upgrades a host, and checks that no server and no client has noticed. */
export async function upgrade(t: ExecutionContext, host: string): Promise<void> {
  const before = await untilReady();
  const servers = HOSTS.map(cluster.servers.processOf);
  // Listing the processes blocks the writer, so it stays outside the measured time.
  const agents = agentsOf(host);
  await cluster.writer.untilWrites();
  const moment = performance.now();
  await released.upgrade(cluster.koi, host, () => cluster.untilSettled());
  await sleep(WATCHED_FOR);
  const { master, epoch } = await untilReady();
  const gap = await checkRows(t, master, `upgrade of ${host}`, moment);
  t.deepEqual([master, epoch], [before.master, before.epoch], cluster.koi.tell());
  t.deepEqual(HOSTS.map(cluster.servers.processOf), servers, cluster.koi.tell());
  const isNew = agentsOf(host).map((id) => !agents.includes(id));
  t.deepEqual(isNew, [true], `one agent runs, and it is new\n${cluster.koi.tell()}`);
  assertWithin('the longest wait for a row', gap, UPGRADE_GAP_MAX);
}

function agentsOf(host: string): readonly number[] {
  return agentProcesses(cluster.koi.name, host, 'postgres');
}

export async function switchOver(t: ExecutionContext, target: string): Promise<void> {
  const { master } = await untilReady();
  t.not(master, target);
  const moment = performance.now();
  await cluster.switchOver(target);
  await checkRows(t, target, `switchover from ${master} to ${target}`, moment);
}

/** Cuts the master's power, and starts its host again after the failover. Returns the new master. */
export async function failOver(t: ExecutionContext): Promise<string> {
  const { master } = await untilReady();
  const moment = performance.now();
  cluster.killHost(master);
  const next = await cluster.untilReplaced(master);
  await checkRows(t, next, `failover from ${master} to ${next}`, moment);
  cluster.koi.host(master).start();
  await untilReady();
  return next;
}

/** Waits until the cluster is settled, and monitoring is told READY. */
export async function untilReady(): Promise<Cluster> {
  await cluster.untilSettled();
  const words = [
    '--elector',
    `unix:${cluster.koi.socket('a', 'elector')}`,
    'get-cluster',
    '--check',
  ];
  await cluster.koi.untilTrue('it is READY', async () => (await koiAdmin(words)).exit === 0);
  return cluster.untilSettled();
}

/** Checks that the master has every confirmed row. Returns the longest time without one since a moment. */
async function checkRows(
  t: ExecutionContext,
  master: string,
  what: string,
  moment: Instant,
): Promise<Duration> {
  await cluster.writer.untilWrites();
  const gap = cluster.writer.gapSince(moment);
  t.log(`${what}: ${Math.round(gap)} ms without a confirmed row`);
  t.deepEqual(cluster.missingOn(master), []);
  t.deepEqual(cluster.faults(), []);
  return gap;
}
