// Tests what `koi-admin check-config` says about the files that settings name, and about services that are not live.
import { chmodSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import test from 'ava';
import { HostDirectory } from '../setup/host-directory.ts';
import { koiAdmin } from './koi-admin.ts';

const REDIS = 'agent: redis\npassword-file: HERE/secret\n';

function check({ config }: HostDirectory, ...words: readonly string[]) {
  return koiAdmin(['check-config', config, ...words]);
}

for (const [files, complaint] of [
  [{}, 'does not exist: create it, or correct the path'],
  [{ secret: ' \n' }, 'is empty: write the password into it'],
  [{ secret: '\r\nhush\n' }, 'has an empty first line: put the password on that line'],
  [{ 'secret/file': 'x' }, 'is a directory, but must be a file'],
] as const) {
  test(`an error, with its line: the password file ${complaint}`, async (t) => {
    const host = new HostDirectory(t);
    host.write('.', { ...files, 'services/10-cache/koi-service.yaml': REDIS });
    const { exit, err } = await check(host);
    t.is(exit, 1);
    t.true(
      err.includes(`koi-service.yaml:2:16: password-file: ${host.folder}/secret ${complaint}`),
      err,
    );
  });
}

test('a password that everybody can read is only a warning', async (t) => {
  const host = new HostDirectory(t);
  host.write('.', { secret: 'hush', 'services/10-cache/koi-service.yaml': REDIS });
  t.notRegex((await check(host)).err, /secret/);
  chmodSync(join(host.folder, 'secret'), 0o644);
  const { exit, err } = await check(host);
  t.is(exit, 0);
  t.regex(err, /warning: .*any user can read the password in .*: run chmod 600 /);
});

test('a password file that another user can replace is named', async (t) => {
  const host = new HostDirectory(t);
  const service = 'agent: redis\npassword-file: HERE/home/secret\n';
  host.write('.', {
    'home/secret': 'hush',
    empty: '',
    'services/10-cache/koi-service.yaml': service,
  });
  chmodSync(join(host.folder, 'home'), 0o770);
  const { exit, err } = await check(host);
  t.is(exit, 0);
  t.regex(err, /warning: a user other than root can replace .*secret by writing to .*home: move/);
  rmSync(join(host.folder, 'home/secret'));
  symlinkSync('../empty', join(host.folder, 'home/secret'));
  const linked = await check(host);
  t.regex(linked.err, /warning: .*secret is a link that a user other than root could have created/);
  t.notRegex(linked.err, /is empty/);
});

test('a number that is no priority is named', async (t) => {
  const host = new HostDirectory(t);
  const script = '#!/bin/sh\n';
  host.write('services', {
    '100-web': script,
    '20_mail': script,
    '30-dns': script,
    '389ds': script,
  });
  const { err } = await check(host);
  t.deepEqual(err.match(/\S+(?= has no valid priority)/g), ['100-web', '20_mail']);
});

test('--services checks another directory instead of the live one', async (t) => {
  const host = new HostDirectory(t);
  host.write('.', { 'services/10-cache/koi-service.yaml': REDIS, 'next/20-web': '#!/bin/sh\n' });
  const next = ['--services', join(host.folder, 'next')];
  const good = await check(host, ...next);
  t.is(good.exit, 0, good.err);
  t.regex(good.out, /^services: web$/m);
  host.write('next', { '10-cache/koi-service.yaml': REDIS });
  t.regex((await check(host, ...next)).err, /next\/10-cache\/koi-service\.yaml:2:16: /);
  const missing = await check(host, '--services', join(host.folder, 'nothing'));
  t.is(missing.exit, 1);
  t.regex(missing.err, /--services .*nothing does not exist/);
});

test('--services refuses a service that koi would not run, which is otherwise a warning', async (t) => {
  const host = new HostDirectory(t);
  host.write('services', { '20-web/koi-service.yml': 'agent: command\n' });
  t.is((await check(host)).exit, 0);
  const { exit, err } = await check(host, '--services', join(host.folder, 'services'));
  t.is(exit, 1);
  t.regex(err, /error: koi would not run web$/m);
});

const SHOP = 'agent: command\ncommand: [/bin/true]\n';
const KEYS =
  /^every failure of shop makes cache fail over.*`failed: \{ restarts: 3, failover: false \}`/;
const ORDER = /^shop starts before address is up.* above 60$/;

for (const [what, folder, text, expected] of [
  ['after the address', '70-shop', SHOP, [KEYS]],
  ['before the address', '50-shop', SHOP, [KEYS, ORDER]],
  [
    'that is a unit without a priority',
    'shop',
    'agent: systemd-unit\nunit: shop.service\n',
    [KEYS, ORDER],
  ],
  ['whose user has chosen', '50-shop', `${SHOP}failed: { failover: true }\n`, [ORDER]],
  ['in another group', 'web.group/50-shop', SHOP, []],
] as const) {
  test(`advice on an application ${what}`, async (t) => {
    const host = new HostDirectory(t);
    host.write('.', { secret: 'hush' });
    host.write('services', {
      '10-cache/koi-service.yaml': REDIS,
      '60-address/koi-service.yaml': 'agent: virtual-ip\naddresses: 192.0.2.9/32\ninterface: lo\n',
      [`${folder}/koi-service.yaml`]: text,
    });
    // The unit need not exist for services that are not installed yet.
    const { exit, out, err } = await check(
      host,
      '--services',
      join(dirname(host.config), 'services'),
    );
    t.is(exit, 0, err);
    t.regex(out, /^services: .*shop/m);
    const advice = out.match(/(?<=^advice: ).*/gm) ?? [];
    t.is(advice.length, expected.length, out);
    for (const [index, pattern] of expected.entries()) t.regex(advice[index] ?? '', pattern);
  });
}

test('M17: a copy of a service in another group is an error, with its line', async (t) => {
  const host = new HostDirectory(t);
  host.write('services', {
    '10-web/koi-service.yaml': 'agent: systemd-unit\nunit: nginx\n',
    'wiki.group/10-wiki/koi-service.yaml': 'agent: systemd-unit\nunit: nginx.service\n',
  });
  const { exit, err } = await check(host);
  t.is(exit, 1);
  t.regex(err, /10-wiki\/koi-service.yaml:2:7: unit: wiki has the same unit .*10-web, /);
});

test('K6: a compared path that a service manages is named', async (t) => {
  const host = new HostDirectory(t);
  host.write('.', {
    secret: 'hush',
    'services/10-cache/koi-service.yaml': REDIS,
    'services/20-web/koi-service.yaml':
      'agent: command\ncommand: [/bin/true]\nsame: { paths: [/etc/redis] }',
  });
  t.regex((await check(host)).err, /warning: web: \/etc\/redis is neither compared nor copied/);
});
