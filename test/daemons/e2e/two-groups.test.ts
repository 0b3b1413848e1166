// Tests two service groups on three hosts: each has its own master, and a failure in one does not affect the other.

import { appendFileSync, statSync } from 'node:fs';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { until } from '@koi/lib/base/until.fixture';
import test from 'ava';
import { koiAdmin } from '../../programs/cli/koi-admin.ts';
import { GroupFolders, RENAMED } from '../cluster/group-folders.ts';
import { describeOverlap, overlapsIn, scriptsRunIn } from '../cluster/overlap.ts';
import { killedLine } from '../cluster/promotion-log.ts';
import { TestCluster } from '../cluster/test-cluster.ts';

let cluster: TestCluster;
const folders = new GroupFolders();

test.before('start', async () => {
  cluster = await TestCluster.start({
    http: true,
    // All hosts must be running when the masters are chosen, even on a busy machine.
    times: { initialPromotion: 5_000 },
    addServices(host, directory, folder) {
      folders.note(host, directory, folder);
      folders.write();
    },
  });
});
test.after.always('remove', () => cluster.close());
test.afterEach.always('one master at a time, of each', (t) => {
  t.deepEqual(cluster.faults(), []);
  t.deepEqual(overlapsIn(folders.log()).map(describeOverlap), []);
});

/** Waits until both groups have a master, and every running runner reports to both. */
async function untilBothSettled(): Promise<{ main: string; group: string; cluster: Cluster }> {
  const { master: main } = await cluster.untilSettled();
  const found = await cluster.until('the group has a master too', ({ groups }) => {
    const [group] = groups;
    const promoted = group?.runners.find(({ state }) => state === RunnerState.MASTER);
    return promoted !== undefined && promoted.name === group?.master && promoted.promoted;
  });
  return { main, group: found.groups[0]?.master ?? '', cluster: found };
}

test.serial(
  'the masters are on different hosts, and the groups share one count of epochs',
  async (t) => {
    const { main, group, cluster: found } = await untilBothSettled();
    t.not(main, group);
    t.not(found.epoch, found.groups[0]?.epoch);
    t.deepEqual(found.warnings, []);
    t.deepEqual(
      found.groups[0]?.runners.map(({ name, services }) => [name, services[0]?.name]),
      [
        ['a', 'site'],
        ['b', 'site'],
        ['c', 'site'],
      ],
    );
  },
);

test.serial('load balancers and Prometheus can ask about a group', async (t) => {
  const { main, group } = await untilBothSettled();
  const ask = async (host: string, path: string) => {
    const { status } = await fetch(`http://${cluster.httpAddress(host)}${path}`);
    return status === 200;
  };
  // M12: a new master is reported as master a little later.
  await until(() => ask(group, '/groups/web/primary'), { every: 50 });
  await until(() => ask(main, '/primary'), { every: 50 });
  for (const host of ['a', 'b', 'c']) {
    t.is(await ask(host, '/groups/web/primary'), host === group, host);
    t.is(await ask(host, '/groups/web/replica'), host !== group, host);
    t.is(await ask(host, '/primary'), host === main, host);
  }
  t.true(await ask(main, `/groups/web/hosts/${group}/primary`));
  t.false(await ask(group, '/groups/wep/primary'));
  const metrics = await (await fetch(`http://${cluster.httpAddress(group)}/metrics`)).text();
  t.regex(metrics, /^koi_master\{[^}]*group="web"[^}]*\} 1$/m);
  t.regex(metrics, /^koi_service_state\{[^}]*group="web"[^}]*state="promoted"\} 1$/m);
});

test.serial('the jobs of every user can ask whether their host is master', async (t) => {
  const { main, group } = await untilBothSettled();
  for (const name of ['a', 'b', 'c']) {
    const { runnerFile, stateDirectory } = cluster.host(name);
    const ask = async (...words: readonly string[]) =>
      (await koiAdmin(['is-master', '--config', runnerFile, ...words])).exit;
    t.is(await ask(), name === main ? 0 : 1);
    t.is(await ask('--group', 'web'), name === group ? 0 : 1);
    t.is(statSync(`${stateDirectory}.role`).mode & 0o777, 0o666);
  }
});

test.serial('the master of one group dies: the other group is not affected', async (t) => {
  const { main, group } = await untilBothSettled();
  const since = cluster.host(main).kill();
  appendFileSync(folders.logFile, killedLine(main, since));
  const after = await untilBothSettled();
  t.not(after.main, main);
  t.is(after.group, group);
  t.deepEqual(scriptsRunIn(folders.log(), group, since), []);
  cluster.host(main).start();
  await cluster.untilSettled();
});

test.serial('commands are for one group, or for a host with all groups', async (t) => {
  const { main, group, cluster: found } = await untilBothSettled();
  const admin = cluster.admin.of(found.leader);
  await admin.promoteRunner({ runner: main, group: 'web' });
  await cluster.until('both are on one host', ({ groups, master }) => {
    return groups[0]?.master === main && master === main;
  });
  await untilBothSettled();
  await admin.stopRunner({ runner: main });
  const after = await cluster.until('none is on it any more', ({ groups, master }) => {
    return ![master, groups[0]?.master].some((name) => name === main || name === '');
  });
  t.true([after.master, after.groups[0]?.master].includes(group) || after.master !== main);
  await admin.startRunner({ runner: main });
  await t.throwsAsync(admin.promoteRunner({ runner: main, group: 'wep' }), {
    message: /there is no group named wep; known groups: web/,
  });
});

test.serial(
  'M16: a group that is renamed in maintenance passes its service on afterwards',
  async (t) => {
    const { group, cluster: found } = await untilBothSettled();
    const admin = cluster.admin.of(found.leader);
    await admin.setMaintenance({ on: true });
    await cluster.until('the group is in maintenance', ({ groups }) =>
      groups.every(({ runners }) => runners.every(({ maintenance }) => maintenance)),
    );
    const since = Date.now();
    folders.rename();
    await cluster.until(
      'all hosts have the new group',
      ({ groups }) => groups[1]?.runners.length === 3,
    );
    await admin.setMaintenance({ on: false });
    await cluster.until(
      'only the new group is left, and serves',
      ({ groups: [first] }) =>
        first?.name === RENAMED &&
        first.runners.some(({ services }) => services[0]?.state === ServiceState.PROMOTED),
    );
    t.deepEqual(scriptsRunIn(folders.log(), group, since).slice(0, 2), [
      'site demote',
      'site stop',
    ]);
  },
);

test.serial('a group whose folder is removed is stopped', async (t) => {
  const { group } = await untilBothSettled();
  const since = Date.now();
  folders.remove();
  await cluster.until('no runner reports it', ({ groups }) => {
    return groups.every(({ runners }) =>
      runners.every(({ state }) => state === RunnerState.DISCONNECTED),
    );
  });
  t.deepEqual(scriptsRunIn(folders.log(), group, since), ['site demote', 'site stop']);
});
