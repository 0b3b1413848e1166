// The steps of the tests of upgrades, each with its checks. The client of the written cluster writes all the time.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import type { Duration, Instant } from '@koi/lib/base/time';
import type { ExecutionContext } from 'ava';
import { koiAdmin } from '../cli/koi-admin.ts';
import { agentProcesses } from '../cluster/host-processes.ts';
import { assertWithin, timeoutError } from '../deadline.ts';
import { upgradeHost } from './host-installations.ts';
import {
  cluster,
  cutPower,
  hosts,
  missingRows,
  serverOf,
  untilInSync,
  writer,
} from './written-cluster.ts';

export const patience: Duration = 60_000;

/** Less than the wait for a dead standby, or for a failover. */
const UPGRADE_GAP_MAX: Duration = 2_000;

/** Long enough for several statuses of the new agent. */
const WATCHED_FOR: Duration = 3_000;

/** Upgrades a host, and checks that no server and no client has noticed. */
export async function upgrade(t: ExecutionContext, host: string): Promise<void> {
  const before = await untilReady();
  const servers = hosts.map(serverOf);
  const agents = agentsOf(host);
  const moment = performance.now();
  await upgradeHost(host);
  await sleep(WATCHED_FOR);
  const { master, epoch } = await untilReady();
  t.deepEqual([master, epoch], [before.master, before.epoch], cluster.tell());
  t.deepEqual(hosts.map(serverOf), servers, cluster.tell());
  const isNew = agentsOf(host).map((id) => !agents.includes(id));
  t.deepEqual(isNew, [true], `one agent runs, and it is new\n${cluster.tell()}`);
  const gap = await checkRows(t, `upgrade of ${host}`, moment);
  assertWithin('the longest wait for a row', gap, UPGRADE_GAP_MAX);
}

function agentsOf(host: string): readonly number[] {
  return agentProcesses(cluster.name, host, 'postgres');
}

export async function switchOver(t: ExecutionContext, target: string): Promise<void> {
  const { master } = await untilReady();
  t.not(master, target);
  const moment = performance.now();
  await cluster.admin.of(target).promoteRunner({ runner: target });
  await cluster.untilSettled(target);
  await checkRows(t, `switchover from ${master} to ${target}`, moment);
}

/** Cuts the master's power, and starts its host again after the failover. Returns the new master. */
export async function failOver(t: ExecutionContext): Promise<string> {
  const { master } = await untilReady();
  const moment = performance.now();
  cutPower(master);
  const { master: next } = await cluster.untilSettled();
  await checkRows(t, `failover from ${master} to ${next}`, moment);
  cluster.host(master).start();
  await untilReady();
  return next;
}

/** Waits until each standby can take over, and monitoring is told READY. */
export async function untilReady(): Promise<Cluster> {
  await cluster.untilSettled();
  await untilInSync();
  await cluster.until('each standby can take over', ({ runners }) =>
    runners.every(({ rejected }) => rejected === ''),
  );
  const deadline = performance.now() + patience;
  const words = ['--elector', `unix:${cluster.socket('a', 'elector')}`, 'get-cluster', '--check'];
  for (let end = await koiAdmin(words); end.exit !== 0; end = await koiAdmin(words)) {
    if (performance.now() > deadline) {
      throw timeoutError(`never READY: ${end.out}${end.err}${cluster.tell()}`, cluster.faults());
    }
    await sleep(100);
  }
  return cluster.untilSettled();
}

/** Checks that the master has every confirmed row. Returns the longest time without one since a moment. */
async function checkRows(t: ExecutionContext, what: string, moment: Instant): Promise<Duration> {
  await writer.untilWrites(performance.now(), patience);
  const gap = writer.gapSince(moment);
  t.log(`${what}: ${Math.round(gap)} ms without a confirmed row`);
  t.deepEqual(missingRows((await cluster.untilSettled()).master), []);
  t.deepEqual(cluster.faults(), []);
  return gap;
}
