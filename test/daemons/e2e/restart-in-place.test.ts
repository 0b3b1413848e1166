// Tests with real daemons that an application is deployed, crashes again and again, and is repaired, while the other
// service of its host runs no script but its status.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { until } from '@koi/lib/base/until.fixture';
import test from 'ava';
import { koiAdmin } from '../../programs/cli/koi-admin.ts';
import { writeExecutable } from '../../programs/cli/trial-host.ts';
import { TestCluster } from '../cluster/test-cluster.ts';

let cluster: TestCluster;
let master = '';
let follower = '';
let settledLines = 0;

/** The service notes its actions, and cannot be promoted while the file `broken` exists. */
function addShop(services: string, folder: string, name: string): void {
  const directory = join(services, folder);
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, 'koi-service.yaml'), 'failed: { restarts: 1, failover: false }\n');
  for (const action of ['start', 'stop', 'promote', 'demote']) {
    const end = action === 'promote' ? `[ ! -e '${services}/../broken' ]` : ':';
    writeExecutable(
      join(directory, action),
      `#!/bin/sh\necho ${action} >>'${services}/../${name}'\n${end}\n`,
    );
  }
}

const fileOf = (name: string, host = master) => join(cluster.servicesOf(host), '..', name);
const admin = (...words: readonly string[]) =>
  koiAdmin([
    ...words,
    '--elector',
    `unix:${cluster.socket(follower, 'elector')}`,
    '--timeout',
    '30s',
  ]);
const get = (path: string) => fetch(`http://${cluster.httpAddress(master)}${path}`);

test.before('start', async () => {
  const addServices = (_host: string, services: string) => {
    addShop(services, '30-shop', 'shop');
    addShop(services, 'web.group/mail', 'mail');
  };
  cluster = await TestCluster.start({
    hosts: ['a', 'b'],
    web: false,
    http: true,
    times: { preset: 'patient', status: 1_000 },
    addServices,
  });
  const settled = await cluster.untilSettled();
  master = settled.master;
  follower = cluster.others(settled.leader)[0] ?? '';
  await cluster.until('both services are promoted', (seen) =>
    [seen, seen.groups[0]].every((group) =>
      group?.runners.some(({ services }) => services.at(-1)?.state === ServiceState.PROMOTED),
    ),
  );
  settledLines = cluster.log().length;
});
test.after.always('remove', () => cluster.close());
test.afterEach.always('the other service is not disturbed', (t) => {
  const later = cluster.log().slice(settledLines);
  t.deepEqual(
    later.filter((line) => line.kind === 'end' && line.action !== 'status'),
    [],
  );
});

test.serial('F7: a follower has one service restarted, on any host and in any group', async (t) => {
  const [standby = ''] = cluster.others(master);
  const { groups } = await cluster.untilSettled();
  for (const [service, host, words, actions] of [
    ['shop', master, [], 'demote stop start promote'],
    ['shop', standby, ['--host', standby], 'stop start'],
    ['mail', groups[0]?.master, [], 'demote stop start promote'],
  ] as const) {
    rmSync(fileOf(service, host));
    const { exit, out, err } = await admin('restart-service', service, ...words);
    t.is(exit, 0, err);
    const result = actions.endsWith('promote') ? 'is running again' : 'is standing by again';
    t.true(out.endsWith(`${service} on ${host} ${result}\n`), out);
    t.is(readFileSync(fileOf(service, host), 'utf8').trim().replaceAll('\n', ' '), actions);
  }
});

test.serial('F4: a crash loop is DOWN, and its host stays master for clients', async (t) => {
  writeFileSync(fileOf('broken'), '');
  const { exit, err } = await admin('restart-service', 'shop');
  t.is(exit, 1);
  t.regex(err, /shop on \w has failed: .*promote/);
  await cluster.until('it has failed three times', ({ runners }) =>
    runners.some(({ services }) => services.some(({ restarts }) => restarts >= 3n)),
  );
  t.regex((await admin('get-cluster', '--check')).out, /^DOWN: .*shop on \w .* keeps failing/);
  await until(async () => (await get('/primary')).ok, { what: 'load balancers find the master' });
  t.regex(
    await (await get('/metrics')).text(),
    /^koi_service_restarts_total\{.*service="shop"\} [1-9]/m,
  );
  t.like(await koiAdmin(['--config', cluster.host(master).runnerFile, 'is-master']), { exit: 0 });
});

test.serial('F4: after a repair nothing is DOWN, and no host has failed', async (t) => {
  rmSync(fileOf('broken'));
  const { exit, err } = await admin('restart-service', 'shop');
  t.is(exit, 0, err);
  await cluster.until('it has run for a while', ({ runners }) =>
    runners.every(({ services }) => services.every(({ checks }) => checks.length === 0)),
  );
  // Two electors are too few for READY.
  t.regex(
    (await admin('get-cluster', '--check')).out,
    /^BLOCKED: no standby .*; cause: only 1 of 2 electors/,
  );
  const { out } = await admin('events');
  t.true((out.match(/UTC +service-restarted /g) ?? []).length >= 3, out);
  t.notRegex(out, /UTC +failed /);
});
