// Tests what koi-admin does with the names of hosts: wrong ones in files, and short ones on its command line.
import { readFileSync, writeFileSync } from 'node:fs';
import { koiError } from '@koi/lib/rpc/errors';
import anyTest, { type ExecutionContext } from 'ava';
import { type Answers, startFake } from './fake-elector.ts';
import { koiAdmin, writeElectors } from './koi-admin.ts';
import { TrialHost, writeExecutable } from './trial-host.ts';

// koi-admin waits only a second for an elector, and all tests here share one event loop with theirs.
const test = anyTest.serial;

/** Nobody leads, and app has no vote. */
const CLUSTER = { runners: [{ name: 'pg-1.acme.test' }, { name: 'app.acme.test' }] };

/** A host whose only elector is pg-1.acme.test, with a service of a local agent. */
function hostWith(t: ExecutionContext, settings: string, elector = '127.0.0.1:1'): TrialHost {
  const host = new TrialHost(t);
  const config = readFileSync(host.config, 'utf8');
  const named = config.replaceAll('name: a', 'name: pg-1.acme.test');
  writeFileSync(host.config, named.replace('127.0.0.1:1', elector));
  const agent = `${host.folder}/agents/store`;
  for (const script of ['demote', 'stop']) writeExecutable(`${agent}/${script}`, '#!/bin/sh\n');
  const rules = 'seed: { summary: x, type: text }, copies: { summary: x, type: text, many: true }';
  writeFileSync(`${agent}/agent.yaml`, `summary: x\nexample: x\nsettings: { ${rules} }\n`);
  writeFileSync(`${agent}/hosts.yaml`, 'seed: at-first\ncopies: later\n');
  host.write('50-store/koi-service.yaml', `agent: local/store\n${settings}\n`, 0o644);
  return host;
}

async function checked(t: ExecutionContext, settings: string, cluster: Answers['cluster']) {
  const { address } = await startFake(t, cluster === undefined ? {} : { cluster });
  return await koiAdmin(['check-config', hostWith(t, settings, address).config]);
}

test('check-config and try refuse a short first-host, even without a daemon', async (t) => {
  const host = hostWith(t, 'seed: pg-1.acme.test');
  const service = 'agent: postgresql\nfirst-host: pg-1\npassfile: pass\n';
  host.write('60-db/pass', 'hush', 0o600);
  host.write('60-db/koi-service.yaml', service, 0o644);
  for (const words of [['check-config'], ['try', 'db'], ['try', 'db', '--dry-run']]) {
    const { exit, out, err } = await koiAdmin(['--config', host.config, ...words]);
    t.is(exit, 1);
    t.regex(
      err,
      /yaml:2:13: first-host: there is no host named pg-1 \(the hosts are pg-1\.acme\.test\): did you mean/,
    );
    t.notRegex(out, /\blose\b/);
  }
});

test('check-config knows the hosts without a vote, and only warns of a host that may come', async (t) => {
  const settings = 'seed: app.acme.test\ncopies: [app.acme.test, new.acme.test]';
  const { exit, err } = await checked(t, settings, { cluster: CLUSTER });
  t.is(exit, 0, err);
  t.regex(
    err,
    /warning: .*:3:25: copies\[1\]: there is no host named new\.acme\.test \(the hosts are app\.acme/,
  );
});

test('check-config refuses an unknown first host only until the service has run', async (t) => {
  const fresh = await checked(t, 'seed: gone', { cluster: CLUSTER });
  t.is(fresh.exit, 1);
  t.regex(
    fresh.err,
    /:2:7: seed: there is no host named gone \(the hosts are app\.acme\.test, pg-1\.acme\.test\)/,
  );
  const replicated = [{ service: 'store' }];
  const running = await checked(t, 'seed: gone', { cluster: { ...CLUSTER, replicated } });
  t.is(running.exit, 0, running.err);
  t.notRegex(running.err, /gone/);
});

test('check-config only warns of an unknown name if no elector answers', async (t) => {
  const { exit, err } = await koiAdmin(['check-config', hostWith(t, 'seed: app').config]);
  t.is(exit, 0, err);
  t.regex(
    err,
    /warning: .*no elector answers.*warning: .*seed: koi\.yaml lists no host named app/s,
  );
});

test("check-config refuses a host's own name that is short for that of an elector", async (t) => {
  const { config } = hostWith(t, '');
  writeFileSync(config, readFileSync(config, 'utf8').replace(/^name: .*/m, 'name: pg-1'));
  const { exit, err } = await koiAdmin(['check-config', config]);
  t.is(exit, 1);
  t.regex(err, /:\d+:7: name: this host is pg-1, .*did you mean name: pg-1\.acme\.test\?/);
});

test('check-config refuses an interface that this host lacks', async (t) => {
  const host = new TrialHost(t);
  const service = 'agent: virtual-ip\ninterface: nowhere3\naddresses: 192.0.2.7/32\n';
  host.write('60-address/koi-service.yaml', service, 0o644);
  const { exit, err } = await koiAdmin(['check-config', host.config]);
  t.is(exit, 1);
  t.regex(err, /:2:12: interface: this host has no interface named nowhere3, only lo\b/);
});

test('a command is repeated with the full name of a host, if only one has that short name', async (t) => {
  const runners = [...CLUSTER.runners, { name: 'app.other.test' }];
  const refusal = koiError('RUNNER_UNKNOWN', 'there is no such runner');
  const fake = await startFake(t, { cluster: { cluster: { leader: 'a', runners } } });
  const config = writeElectors(t, fake.address);
  await koiAdmin(['--config', config, 'forget', 'pg-1']);
  fake.answer({ refusal });
  for (const line of ['promote pg-1', 'restart b pg-1', 'stop app'])
    await koiAdmin(['--config', config, ...line.split(' ')]);
  t.deepEqual(fake.commands, [
    'forget pg-1.acme.test',
    ...['promote pg-1', 'promote pg-1.acme.test'],
    ...['restart b pg-1', 'restart b pg-1.acme.test'],
    'stop app',
  ]);
});

for (const word of ['switchover', 'failover']) {
  test(`${word} points to promote`, async (t) => {
    const { exit, err } = await koiAdmin([word, 'b']);
    t.is(exit, 2);
    t.regex(err, /hint: to make another host the master, run `koi-admin promote HOST`/);
  });
}
