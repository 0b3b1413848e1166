// Tests with real daemons what koi says when an application works on only some hosts: in a drill, a switchover
// and a failover.
import { chmodSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { until } from '@koi/lib/base/until.fixture';
import test, { type ExecutionContext } from 'ava';
import { openReceiver } from '../../../services/elector/src/io/notify/receiver.fixture.ts';
import { koiAdmin, startKoiAdmin } from '../../programs/cli/koi-admin.ts';
import { writeExecutable } from '../../programs/cli/trial-host.ts';
import { TestCluster } from '../cluster/test-cluster.ts';

/** The shop answers only on a master that has the file `password`, which no comparison looks at. */
function addServices(_host: string, services: string): void {
  const directory = join(services, '30-shop');
  mkdirSync(directory, { recursive: true });
  const text =
    'status: { master: [cat, ./password] }\nfailed: { failover: false }\npromote: { timeout: 12s }';
  writeFileSync(join(directory, 'koi-service.yaml'), text);
  writeFileSync(join(directory, 'password'), '');
  writeExecutable(join(directory, 'promote'), '#!/bin/sh\n');
}

/** Starts three hosts, with a as the master. */
async function start(t: ExecutionContext) {
  t.timeout(400_000);
  const cluster = await TestCluster.start({
    web: false,
    times: { masterLease: 6_000, status: 1_000 },
    addServices,
  });
  t.teardown(() => cluster.close());
  const { leader } = await cluster.untilSettled();
  const via = ['--elector', `unix:${cluster.socket('c', 'elector')}`];
  const admin = (...words: readonly string[]) => koiAdmin([...words, ...via]);
  const untilReady = () =>
    until(async () => (await admin('get-cluster', '--check')).exit === 0, { every: 500 });
  await untilReady();
  await cluster.admin.of(leader).promoteRunner({ runner: 'a' });
  await cluster.untilSettled('a');
  await untilReady();
  const passwordOf = (host: string) => join(cluster.servicesOf(host), '30-shop/password');
  return { cluster, admin, via, untilReady, passwordOf };
}

test.serial(
  'a drill tries each standby and returns, and names the one on which the application fails',
  async (t) => {
    const { cluster, admin, via, untilReady, passwordOf } = await start(t);
    t.regex(
      (await admin('drill')).err,
      /needs --yes\n.*from a to b, then to c, and back to a\n.*3 switchovers/,
    );
    const good = await admin('drill', '--yes', '-o', 'json');
    t.is(good.exit, 0, good.err);
    const legs = ['b', 'c', 'a'].map((host) => ({ host, result: 'passed' }));
    t.like(JSON.parse(good.out), { passed: true, master: 'a', legs });

    await untilReady();
    const running = startKoiAdmin(['drill', '--yes', ...via]);
    await until(() => running.printed.err.includes('switching over to b'));
    running.interrupt();
    t.regex((await running.result).err, /interrupted: .*\n.*koi-admin promote a/);
    await cluster.untilSettled();
    await untilReady();
    await admin('promote', 'a', '--wait');
    await untilReady();

    rmSync(passwordOf('b'));
    const bad = await admin('drill', '--yes');
    t.log(bad.out);
    t.is(bad.exit, 1);
    t.regex(
      bad.out,
      /FAILED\nb: failed: .*shop .*password: No such file.*\nc: not tried.*\nback to a: passed\n.*a is master\n$/s,
    );
    t.deepEqual(cluster.faults(), []);
  },
);

test.serial(
  'after a failover to a host with a broken application, no message sounds like good news',
  async (t) => {
    const { cluster, admin, passwordOf } = await start(t);
    const people = await openReceiver();
    t.teardown(people.close);
    for (const host of cluster.others()) {
      const file = join(cluster.servicesOf(host), '../elector.yaml');
      const notify = { people: people.url, after: '8s' };
      writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), notify }));
      cluster.host(host).signal('elector', 'SIGHUP');
    }
    await until(async () => / protected /.test((await admin('events')).out), { every: 500 });
    for (const host of ['b', 'c']) rmSync(passwordOf(host));
    cluster.host('a').kill();
    const kinds = () => people.notices.map(({ kind }) => kind);
    await people.until(() => kinds().includes('failover'));
    cluster.host('a').start();
    const { master } = await cluster.until(
      'a could take over',
      ({ runners }) => runners[0]?.rejected === '',
    );
    const textOf = (kind: string) => people.notices.find((one) => one.kind === kind)?.text ?? '';
    t.regex(textOf('down'), /Remedy: .*fix that on /);
    t.regex(textOf('down'), /This follows a failover from a to .: a has not responded/);
    t.regex(textOf('failover'), /has taken over from a, but the services are DOWN: .*password/);
    t.true(kinds().indexOf('down') < kinds().indexOf('failover'));
    const { out } = await admin('events', '--failovers');
    t.regex(out, /except shop are promoted\n.*the services are NOT serving\n$/s);
    const advice = /move the services to (.) with "koi-admin (promote .)"/;
    await until(async () => advice.test((await admin('get-cluster')).out), { every: 500 });
    t.false(kinds().includes('protected'));

    writeFileSync(passwordOf(master), '');
    await people.until(() => kinds().includes('up'));
    t.log(people.notices.map(({ text }) => text));
    t.notRegex(people.notices.at(-1)?.text ?? '', /down/i);
  },
);

test.serial('a switchover whose application fails goes back, unless it is forced', async (t) => {
  const { cluster, admin, untilReady, passwordOf } = await start(t);
  rmSync(passwordOf('b'));
  const undone = await admin('promote', 'b', '--wait');
  t.is(undone.exit, 1);
  t.regex(
    undone.err,
    /the role goes back to a .* shop has failed there: .*password: No such file.*\n.*a is master/,
  );
  t.regex(
    (await admin('promote', 'b')).err,
    /b would not serve the clients: .* failed while this host was master/,
  );
  t.regex((await admin('events', '--failovers')).out, /from b to a .*\n.*the role goes back to a/);

  t.is((await admin('promote', 'b', '--force', '--wait')).exit, 1);
  await setTimeout(7_000);
  t.regex(
    (await admin('get-cluster', '--check')).out,
    /^DOWN: shop on b .*; remedy: .*koi-admin promote/,
  );
  writeFileSync(passwordOf('b'), '');
  await untilReady();
  t.deepEqual(cluster.faults(), []);
});

test.serial(
  'a master whose scripts koi will not run is DOWN, whatever the standbys do',
  async (t) => {
    const { cluster, admin } = await start(t);
    for (const host of ['a', 'b', 'c'])
      chmodSync(join(cluster.servicesOf(host), '30-shop/promote'), 0o777);
    const verdict = async () => (await admin('get-cluster', '--check')).out;
    await until(async () => (await verdict()).startsWith('DOWN'), { every: 500 });
    t.regex(
      await verdict(),
      /^DOWN: shop on a fails the check supervised: koi cannot tell whether it is running/,
    );
  },
);
