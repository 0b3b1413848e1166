// Tests with real daemons that an application's own errors reach the verdict (K1 to K3), without a status script.
import { once } from 'node:events';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { until } from '@koi/lib/base/until.fixture';
import test from 'ava';
import { koiAdmin } from '../../programs/cli/koi-admin.ts';
import { writeExecutable } from '../../programs/cli/trial-host.ts';
import { TestCluster } from '../cluster/test-cluster.ts';

test('K2, K3: a broken standby is BLOCKED, a bad deployment is DOWN, and the master stays', async (t) => {
  let code = 200;
  const site = createServer((_, response) => response.writeHead(code).end('<p>no table</p>'));
  await once(site.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => void site.close());
  const url = `http://localhost:${(site.address() as AddressInfo).port}/`;
  const addServices = (_host: string, services: string) => {
    const directory = join(services, '30-shop');
    mkdirSync(directory, { recursive: true });
    const text = `status: { master: "${url}", standby: [cat, ./settings] }\nfailed: { failover: false }`;
    writeFileSync(join(directory, 'koi-service.yaml'), text);
    writeFileSync(join(directory, 'settings'), '');
    writeExecutable(join(directory, 'promote'), '#!/bin/sh\n');
  };
  const times = { preset: 'patient', status: 1_000 } as const;
  const cluster = await TestCluster.start({ hosts: ['a', 'b'], web: false, times, addServices });
  t.teardown(() => cluster.close());
  const { master, leader } = await cluster.untilSettled();
  const [standby = ''] = cluster.others(master);
  const admin = async (...words: readonly string[]) => {
    const { out, err } = await koiAdmin([
      ...words,
      '--elector',
      `unix:${cluster.socket(leader, 'elector')}`,
    ]);
    return `${out}${err}`;
  };
  const shows = (text: RegExp) =>
    until(async () => text.test(await admin('get-cluster', '--check')), { every: 500 });

  rmSync(join(cluster.servicesOf(standby), '30-shop/settings'));
  await shows(/^BLOCKED: .*status-standby: cat exited with code 1: cat: \.\/settings: No such/);
  t.regex(await admin('promote', standby), /--force/);
  t.notRegex(await admin('why', '-o', 'wide'), /is waiting for the check/);
  code = 500;
  await shows(/^DOWN: .*koi is restarting it: .*answers 500: no table/);
  code = 200;
  await shows(/^BLOCKED/);
  t.is((await cluster.untilSettled()).master, master);
});

test('K2, K7: after a switchover, a new master waits only as long as the old one has needed', async (t) => {
  t.timeout(100_000);
  const addServices = (_host: string, services: string) => {
    const directory = join(services, '30-shop');
    mkdirSync(directory, { recursive: true });
    const text = 'status: { master: [cat, ./settings] }\nfailed: { restarts: 1 }';
    writeFileSync(join(directory, 'koi-service.yaml'), text);
    writeFileSync(join(directory, 'settings'), '');
    writeExecutable(join(directory, 'promote'), '#!/bin/sh\n');
  };
  const times = { preset: 'patient', status: 1_000 } as const;
  const cluster = await TestCluster.start({ hosts: ['a', 'b'], web: false, times, addServices });
  t.teardown(() => cluster.close());
  const { master, leader } = await cluster.untilSettled();
  const [standby = ''] = cluster.others(master);
  const admin = (...words: readonly string[]) =>
    koiAdmin([...words, '--elector', `unix:${cluster.socket(leader, 'elector')}`]);

  rmSync(join(cluster.servicesOf(standby), '30-shop/settings'));
  const since = performance.now();
  await admin('promote', standby, '--no-wait');
  const isGivenUp = async () => /raise promote.timeout/.test((await admin('failures')).out);
  await until(isGivenUp, { every: 1_000, limit: 60_000 });
  t.true(performance.now() - since >= 20_000);
});
