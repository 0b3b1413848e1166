// A primary that loses its lease is suspended (S1 to S5). It continues with its sessions if no other host was elected,
// and is killed otherwise. No story judges a time.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ExecutionContext } from 'ava';
import { missingCgroups } from '../../../services/runner/src/io/process/cgroup-need.fixture.ts';
import { addVirtualAddress, VIRTUAL_ADDRESS } from '../../daemons/cluster/agent-folder.ts';
import type { Database } from './database.ts';
import { DatabaseCluster, HOSTS } from './database-cluster.ts';
import { testsUnderWriter } from './shared-cluster.ts';
import { Writer } from './writer.ts';

function isSilenced({ network }: DatabaseCluster, host: string): boolean {
  return ['-4', '-6'].some((family) =>
    network.run(host, 'ip', family, 'rule').includes('blackhole'),
  );
}

function isFrozen(id: number): boolean {
  const cgroup = /^0::(.*)/m.exec(readFileSync(`/proc/${id}/cgroup`, 'utf8'))?.[1];
  const mount = /^\S+ (\S+) cgroup2 /m.exec(readFileSync('/proc/mounts', 'utf8'))?.[1];
  return readFileSync(`${mount}${cgroup}/cgroup.events`, 'utf8').includes('frozen 1');
}

/** Waits until the primary is frozen and silent. */
async function untilSuspended(cluster: DatabaseCluster, host: string): Promise<void> {
  const id = cluster.servers.processOf(host);
  await cluster.koi.untilTrue(
    `${host} is suspended`,
    () => isSilenced(cluster, host) && isFrozen(id),
  );
}

function untilGone({ koi }: DatabaseCluster, id: number): Promise<boolean> {
  return koi.untilTrue(`process ${id} has ended`, () => !existsSync(`/proc/${id}/cwd`));
}

/** Plays a story while a client without timeouts writes to the virtual address. Returns the number of its sessions. */
async function withClient(
  t: ExecutionContext,
  cluster: DatabaseCluster,
  story: (master: string) => Promise<unknown>,
): Promise<number> {
  const { master } = await cluster.untilSettled();
  const client = cluster.servers.patientClient?.(VIRTUAL_ADDRESS);
  const application = new Writer(...(client ? [client] : []));
  t.teardown(() => application.end());
  await application.untilWrites();
  await story(master);
  await application.untilWrites();
  application.end();
  t.log(`${Math.round(application.gapSince(0))} ms without a row`);
  t.deepEqual(await cluster.lost(), []);
  t.deepEqual(
    application.missingIn(cluster.servers.keys((await cluster.untilSettled()).master)),
    [],
  );
  t.deepEqual([...cluster.faults(), ...cluster.network.conflicts(VIRTUAL_ADDRESS)], []);
  t.false(HOSTS.some((host) => isSilenced(cluster, host)));
  return new Set(application.confirmed.map(({ connection }) => connection)).size;
}

export function testSuspensions(database: Database): DatabaseCluster {
  const cluster = new DatabaseCluster(database, {
    store: false,
    addServices: addVirtualAddress,
    // Some status of the address falls into each lease.
    times: { masterLease: 4_000, demoteGrace: 3_000, status: 1_000 },
  });
  const test = testsUnderWriter(cluster, missingCgroups());
  const servers = () => HOSTS.map((host) => cluster.servers.processOf(host));

  async function rideOut(t: ExecutionContext, meanwhile: (master: string) => Promise<unknown>) {
    const { epoch } = await cluster.untilSettled();
    const before = servers();
    const sessions = await withClient(t, cluster, async (master) => {
      const restore = cluster.network.stopSwitch();
      await meanwhile(master).finally(restore);
      await cluster.untilSettled((view) => view.master === master && view.epoch > epoch);
    });
    t.is(sessions, 1);
    t.deepEqual(servers(), before);
    const { failovers } = await cluster.koi.admin.of('a').listEvents({});
    t.true(failovers.at(-1)?.resumed);
  }

  test('the switch is away: no session ends, and no server restarts', (t) =>
    rideOut(t, (master) => untilSuspended(cluster, master)));

  test('the same if the hosts lose their carrier', (t) =>
    rideOut(t, async (master) => {
      for (const host of HOSTS) cluster.network.setCarrier(host, false);
      await untilSuspended(cluster, master).finally(() => {
        for (const host of HOSTS) cluster.network.setCarrier(host, true);
      });
    }));

  test('the same while koi-runner is dead: koi-deadman suspends', (t) =>
    rideOut(t, async (master) => {
      cluster.koi.host(master).signal('runner', 'SIGKILL');
      await untilSuspended(cluster, master).finally(() =>
        cluster.koi.host(master).startDaemon('runner'),
      );
    }));

  test('a report that holds up the replay of a standby outlasts the outage', async (t) => {
    const { koi, network, writer } = cluster;
    const { master, epoch } = await cluster.untilSettled();
    const [standby = ''] = koi.others(master);
    const {
      session: [program = '', ...words] = [],
      begin,
      conflictOn,
    } = cluster.servers.reportOn?.(standby) ?? {};
    const report = spawn(program, words, { cwd: '/' });
    const exit = once(report, 'exit');
    t.teardown(() => void report.stdin.end());
    report.stdin.write(`${begin}; select 1;\n`);
    await once(report.stdout, 'data');
    conflictOn?.(master);
    await writer.untilWrites();
    const restore = network.stopSwitch();
    await untilSuspended(cluster, master).finally(restore);
    await writer.untilWrites();
    // For master-changed and several statuses.
    await sleep(4_000);
    report.stdin.end('select 1;\n');
    t.deepEqual(await exit, [0, null]);
    await cluster.untilSettled((view) => view.master === master && view.epoch > epoch);
    t.deepEqual(await cluster.lost(), []);
  });

  test('the primary is cut off from its peers only: its client is woken, and it is killed', async (t) => {
    const sessions = await withClient(t, cluster, async (master) => {
      const old = cluster.servers.processOf(master);
      for (const host of cluster.koi.others(master)) cluster.network.dropBetween(master, host);
      t.teardown(() => cluster.network.passAll());
      await untilSuspended(cluster, master);
      const next = await cluster.untilReplaced(master);
      await cluster.writer.untilRow(({ host }) => host === next);
      t.true(isFrozen(old));
      cluster.network.passAll();
      await untilGone(cluster, old);
    });
    t.is(sessions, 2);
  });

  test("a boot that keeps the network removes the suspension's rule, and no other", async (t) => {
    const { network, koi } = cluster;
    const { master } = await cluster.untilSettled();
    const others = koi.others(master);
    for (const host of others) network.dropBetween(master, host);
    t.teardown(() => network.passAll());
    await untilSuspended(cluster, master);
    const rules = () => network.run(master, 'ip', '-4', 'rule');
    const port = /sport (\d+)/.exec(rules())?.[1];
    const foreign = `priority 2 iif lo to 192.0.2.1 ipproto tcp sport ${port} blackhole`.split(' ');
    network.run(master, 'ip', 'rule', 'add', ...foreign);
    cluster.cutPower(master);
    network.passAll();
    await cluster.untilReplaced(master);
    t.regex(rules(), /^1:/m);
    cluster.boot(master);
    await cluster.untilSettled();
    network.run(master, 'ip', 'rule', 'del', ...foreign);
    t.false(isSilenced(cluster, master));
  });

  test('without koi-runner, a suspended primary is killed after timing.suspendFor', async (t) => {
    const { koi, servers } = cluster;
    await withClient(t, cluster, async (master) => {
      koi.changeRunnerFile(master, (text) =>
        text.replace(/"timing": ?\{/, '$& "suspendFor": "2s",'),
      );
      await koi.admin.of(master).reconfigure({ runner: master });
      const isReloaded = (line: string) => line.includes('timing.suspendFor');
      await koi.untilTrue('it has the setting', () =>
        koi.host(master).lines('runner').some(isReloaded),
      );
      await cluster.writer.untilWrites();
      const old = servers.processOf(master);
      koi.host(master).signal('runner', 'SIGKILL');
      await untilSuspended(cluster, master);
      await untilGone(cluster, old);
      await koi.untilTrue('its port is no longer silent', () => !isSilenced(cluster, master));
      koi.host(master).startDaemon('runner');
    });
  });

  return cluster;
}
