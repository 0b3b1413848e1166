// Tests the configuration that a file results in: defaults, presets, ranks.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { scriptTimeouts } from './config.ts';
import { ConfigError } from './config-error.ts';
import { loadConfig, parseConfig } from './config-file.ts';
import { configWarnings } from './config-safety.ts';

const MINIMAL = `cluster: shop
electors:
  - { name: a, address: "127.0.0.1:42012" }
`;

const THREE = `cluster: shop
name: a
electors:
  - { name: a, address: "127.0.0.1:42011", priority: 1 }
  - { name: b, address: "127.0.0.1:42012", priority: 3 }
  - { name: c, address: "127.0.0.1:42013", priority: 1 }
`;

test('the shortest file gets every default', (t) => {
  t.deepEqual(parseConfig(MINIMAL, '/etc/koi/koi.yaml', 'a'), {
    file: '/etc/koi/koi.yaml',
    cluster: 'shop',
    name: 'a',
    electors: [{ name: 'a', address: '127.0.0.1:42012', priority: 0 }],
    preempt: false,
    elector: {
      listen: '127.0.0.1:42012',
      stateDirectory: '/var/lib/koi',
      socket: '/run/koi-elector/elector.sock',
    },
    runner: {
      mode: 'active',
      priority: 0,
      groups: {},
      differs: [],
      servicesDirectory: '/etc/koi/services',
      workingDirectory: '/etc/koi/services',
      stateDirectory: '/run/koi',
      socket: '/run/koi/runner.sock',
      fence: undefined,
      watchdog: undefined,
    },
    timing: {
      heartbeat: 200,
      leaderLease: 800,
      masterLease: 1_600,
      demoteGrace: 1_000,
      drift: 0.03,
      status: 10_000,
      suspendFor: 60_000,
      initialPromotion: 10_000,
      forgetAfter: 1_800_000,
    },
    services: {},
    recovery: {
      delay: 10_000,
      factor: 1,
      reset: 1_800_000,
      promotionHold: 60_000,
    },
    http: '127.0.0.1:42080',
    notify: undefined,
    tls: 'absent',
  });
});

test('every key of the documented example is accepted', (t) => {
  const config = parseConfig(
    `cluster: shop
name: c
electors:
  - { name: a, address: "10.0.0.1:42012", priority: 3 }
  - { name: b, address: "[fd00::2]:42012", priority: 2 }
preempt: true
elector: { listen: "10.0.0.3:1", stateDirectory: /s, socket: /e.sock }
runner: { mode: passive, priority: -4, servicesDirectory: /x, workingDirectory: /w,
          stateDirectory: /r, socket: /r.sock, fence: ./fence }
timing: { preset: default, heartbeat: 100ms, leaderLease: 0.9s, masterLease: 1800 ms, demoteGrace: 2s,
          drift: 2.5%, status: 1m, initialPromotion: 0s, forgetAfter: 1h, suspendFor: 0s }
services: { startTimeout: 1s, stopTimeout: 2s, statusTimeout: 3s, promoteTimeout: 4s, demoteTimeout: 5s,
            failedTimeout: 6s }
recovery: { attempts: 0, delay: 1s, factor: 1.5, reset: 2m, promotionHold: 3s }
tls: { ca: ca.pem, certificate: /c.pem, key: /k.pem }
`,
    '/etc/koi/koi.yaml',
    'unused',
  );
  t.is(config.name, 'c');
  t.true(config.preempt);
  t.deepEqual(config.elector, { listen: '10.0.0.3:1', stateDirectory: '/s', socket: '/e.sock' });
  t.is(config.runner.mode, 'passive');
  t.is(config.runner.priority, -4);
  t.is(config.runner.workingDirectory, '/w');
  t.is(config.runner.fence, '/etc/koi/fence', 'a relative path counts from the file');
  t.deepEqual(config.timing, {
    heartbeat: 100,
    leaderLease: 900,
    masterLease: 1_800,
    demoteGrace: 2_000,
    drift: 0.025,
    status: 60_000,
    initialPromotion: 0,
    forgetAfter: 3_600_000,
    suspendFor: 0,
  });
  t.deepEqual(scriptTimeouts(config), {
    timeouts: {
      start: 1_000,
      stop: 2_000,
      status: 3_000,
      promote: 4_000,
      demote: 5_000,
      failed: 6_000,
    },
    setTimeouts: ['start', 'stop', 'promote', 'demote', 'status', 'failed'],
  });
  t.deepEqual(config.recovery, {
    attempts: 0,
    delay: 1_000,
    factor: 1.5,
    reset: 120_000,
    promotionHold: 3_000,
  });
  t.deepEqual(config.tls, {
    ca: '/etc/koi/ca.pem',
    certificate: '/c.pem',
    key: '/k.pem',
  });
});

for (const name of ['01', '1e3', '0x10', '1_000', '1.10', 'true', 'yes', 'off', '2026-12-21']) {
  test(`a cluster, a host and a group may be called ${name}, without quotes`, (t) => {
    const group = name.replace('.', '');
    const text = `cluster: ${name}
name: ${name}
electors: [{ name: ${name}, address: "127.0.0.1:42012" }]
runner: { groups: { ${group}: { priority: 3 } } }
`;
    for (const version of ['', '%YAML 1.1\n---\n']) {
      const config = parseConfig(`${version}${text}`, 'koi.yaml', 'a');
      t.deepEqual([config.cluster, config.name, config.electors[0]?.name], [name, name, name]);
      t.deepEqual(config.runner.groups, { [group]: { priority: 3 } });
    }
  });
}

test('a boolean may be written in any of the usual words', (t) => {
  const isSet = (word: string) => parseConfig(`${MINIMAL}preempt: ${word}\n`, 'x', 'a').preempt;
  t.deepEqual(['yes', 'On', 'true'].map(isSet), [true, true, true]);
  t.deepEqual(['no', 'off', 'False'].map(isSet), [false, false, false]);
});

test('a number may be in quotes, as templates write it', (t) => {
  const { runner, recovery } = parseConfig(
    `${MINIMAL}runner: { priority: "5" }\nrecovery: { factor: "1.5" }\n`,
    'koi.yaml',
    'a',
  );
  t.deepEqual([runner.priority, recovery.factor], [5, 1.5]);
});

test('electors are sorted by rank: priority, then the greater name', (t) => {
  const { electors } = parseConfig(THREE, 'koi.yaml', 'x');
  t.deepEqual(
    electors.map(({ name }) => name),
    ['b', 'c', 'a'],
  );
});

test('a host that is not in the list listens nowhere and may still run runners', (t) => {
  const config = parseConfig(THREE.replace('name: a\n', 'name: r1\n'), 'koi.yaml', 'x', {
    daemon: 'runner',
  });
  t.is(config.elector.listen, undefined);
});

test('`timing: fast` names a preset, and single keys override it', (t) => {
  const fast = { heartbeat: 50, leaderLease: 250, masterLease: 500, demoteGrace: 250, drift: 0.03 };
  t.like(parseConfig(`${MINIMAL}timing: fast\n`, 'f', 'a').timing, fast);
  const patient = { heartbeat: 500, leaderLease: 8_000, masterLease: 10_000, demoteGrace: 1_000 };
  t.like(parseConfig(`${MINIMAL}timing: patient\n`, 'f', 'a').timing, patient);
  const text = `${MINIMAL}timing: { preset: fast, heartbeat: 60ms }\n`;
  t.like(parseConfig(text, 'f', 'a').timing, { ...fast, heartbeat: 60 });
});

test('a file that cannot be read is refused with the reason', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'koi-config-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'koi.yaml');
  await t.throwsAsync(loadConfig(file), {
    instanceOf: ConfigError,
    message: `${file}: cannot be read: there is no such file`,
  });
  await t.throwsAsync(loadConfig(folder), {
    message: `${folder}: cannot be read: it is a directory`,
  });
  writeFileSync(file, MINIMAL);
  t.is((await loadConfig(file)).cluster, 'shop');
});

test('the settings for HTTP and notifications', (t) => {
  const read = (more: string) => parseConfig(`${MINIMAL}\n${more}`, '/etc/koi/koi.yaml', 'a');
  t.is(read('http: { listen: "10.0.0.1:42080" }').http, '10.0.0.1:42080');
  for (const off of ['off', 'false', '"off"']) t.is(read(`http: ${off}`).http, undefined);
  const program = { kind: 'program', file: '/etc/koi/tell' } as const;
  const webhook = { kind: 'webhook', url: 'https://chat.example/hook' } as const;
  for (const [written, notify] of [
    ['tell', { decisions: [program] }],
    [`{ webhook: "${webhook.url}" }`, { decisions: [webhook] }],
    [`{ people: "${webhook.url}" }`, { people: webhook }],
    ['{ people: /etc/koi/tell, after: 2m }', { people: program, after: 120_000 }],
    [`{ people: "${webhook.url}", program: tell }`, { people: webhook, decisions: [program] }],
  ] as const) {
    const unset = { people: undefined, after: 30_000, decisions: [] };
    t.deepEqual(read(`notify: ${written}`).notify, { ...unset, ...notify });
  }
  t.regex(configWarnings(read('notify: { after: 1m }')).join(), /^notify has no recipient/);
  t.throws(() => read('notify: { people: chat.example/secret }'), {
    message: /notify.people: must be an address that begins .* full path of a program$/,
  });
  const refusal = t.throws(() => read('notify: { webhook: chat.example/secret }'));
  t.regex(refusal.message, /notify.webhook: must be an address that begins with https:/);
  t.notRegex(refusal.message, /secret/);
});
