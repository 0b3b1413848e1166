// Tests systemd credentials as values of the configuration: their paths, their contents, and every refusal.

import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { ConfigError } from './config-error.ts';
import { parseConfig } from './config-file.ts';
import { unsafeFileProblems } from './config-safety.ts';
import { CREDENTIAL_BYTES_MAX } from './config-value.ts';

/** The directory that systemd would provide. */
function credentials(t: ExecutionContext, contents: Readonly<Record<string, string>>): string {
  const directory = mkdtempSync(join(tmpdir(), 'koi-credentials-'));
  t.teardown(() => rmSync(directory, { recursive: true, force: true }));
  for (const [name, content] of Object.entries(contents)) {
    writeFileSync(join(directory, name), content);
    // systemd uses an access list for the unit's user, which shows as the group's permission.
    chmodSync(join(directory, name), 0o440);
  }
  process.env['CREDENTIALS_DIRECTORY'] = directory;
  t.teardown(() => {
    delete process.env['CREDENTIALS_DIRECTORY'];
  });
  return directory;
}

const ELECTORS = 'electors:\n  - { name: a, address: "127.0.0.1:42012" }\n';

function problems(text: string): readonly string[] {
  const error = { message: '' };
  try {
    parseConfig(text, 'koi.yaml', 'a');
  } catch (caught) {
    if (!(caught instanceof ConfigError)) throw caught;
    error.message = caught.message;
  }
  return error.message.split('\n');
}

test.serial(
  'a key with a path gets that of the credential, every other one its content',
  async (t) => {
    const directory = credentials(t, {
      ca: 'pem',
      certificate: 'pem',
      key: 'pem',
      cluster: ' shop \n',
      priority: '-7\n',
      preempt: 'true',
      heartbeat: '100ms',
      drift: '4%',
      factor: '1.5',
      address: '127.0.0.1:42012',
      preset: 'fast',
      hook: '#!/bin/sh\n',
    });
    const config = parseConfig(
      `cluster: credential:cluster
preempt: credential:preempt
electors:
  - { name: a, address: "credential:address", priority: credential:priority }
runner: { priority: credential:priority, fence: "credential:hook" }
timing: { preset: credential:preset, status: 10s, drift: credential:drift }
recovery: { factor: credential:factor }
tls: { ca: credential:ca, certificate: "credential:certificate", key: credential:key }
`,
      '/etc/koi/koi.yaml',
      'a',
    );
    t.deepEqual(config.tls, {
      ca: join(directory, 'ca'),
      certificate: join(directory, 'certificate'),
      key: join(directory, 'key'),
    });
    t.is(config.cluster, 'shop');
    t.true(config.preempt);
    t.deepEqual(config.electors, [{ name: 'a', address: '127.0.0.1:42012', priority: -7 }]);
    t.deepEqual([config.runner.priority, config.runner.fence], [-7, join(directory, 'hook')]);
    t.is(config.recovery.factor, 1.5);
    t.is(config.timing.drift, 0.04);
    // Mode 0440 is allowed for this key, since systemd decides who may open it.
    const keys = (await unsafeFileProblems(config, 'runner')).map(({ key }) => key);
    t.false(
      keys.some((key) => key.startsWith('tls') || key === 'runner.fence'),
      keys.join(),
    );
  },
);

test.serial('without credentials the message explains how the unit gets them', (t) => {
  t.deepEqual(problems(`cluster: credential:cluster\n${ELECTORS}`), [
    'koi.yaml:1:10: cluster: needs the credential "cluster", which was not found in ' +
      '/run/credentials/koi-elector.service or /run/credentials/koi-runner.service: ' +
      'add LoadCredential=cluster:/path to the systemd unit',
  ]);
});

test.serial('a missing credential is reported at its place, once', (t) => {
  const directory = credentials(t, {});
  const text = `cluster: shop\n${ELECTORS}tls: { ca: credential:ca, certificate: b, key: credential:k }\n`;
  t.deepEqual(
    problems(text),
    [
      ['4:12: tls.ca', 'ca'],
      ['4:48: tls.key', 'k'],
    ].map(
      ([place, name]) =>
        `koi.yaml:${place}: needs the credential "${name}", which was not found in ` +
        `${directory}: add LoadCredential=${name}:/path to the systemd unit`,
    ),
  );
});

for (const name of ['../key', 'a/b', '', '.', '..', 'a b', `${'x'.repeat(256)}`, 'a\\u001b[2J']) {
  test.serial(`credential:${name.slice(0, 10)} names no credential`, (t) => {
    credentials(t, {});
    const [problem = '', ...more] = problems(`cluster: "credential:${name}"\n${ELECTORS}`);
    t.regex(
      problem,
      /^koi\.yaml:1:10: cluster: must be a credential name that contains only letters, digits, /,
    );
    t.deepEqual(more, []);
  });
}

test.serial('a credential that is too large, empty, or no single value is refused', (t) => {
  const directory = credentials(t, {
    large: 'x'.repeat(CREDENTIAL_BYTES_MAX + 1),
    empty: ' \n',
    chained: 'credential:large',
  });
  mkdirSync(join(directory, 'folder'));
  const of = (name: string) => problems(`cluster: credential:${name}\n${ELECTORS}`)[0] ?? '';
  t.regex(of('large'), /which has 4097 bytes, but at most 4096 are allowed$/);
  t.regex(of('empty'), /the credential "empty" contains something else$/);
  t.regex(of('folder'), /which was not found in /);
  t.regex(of('chained'), /the credential "chained" contains something else$/);
});

test.serial('the content of a credential is checked, and never shown', (t) => {
  credentials(t, { secret: 'hunter2 \u001b]0;x', number: 'hunter2' });
  const text = `cluster: credential:secret
electors:
  - { name: a, address: "credential:secret", priority: credential:number }
timing: { heartbeat: credential:secret }
recovery: { factor: credential:secret }
`;
  const found = problems(text);
  t.is(found.length, 5, found.join('\n'));
  for (const problem of found) {
    t.false(problem.includes('hunter2') || problem.includes('\u001b'));
    t.regex(problem, /the credential "(secret|number)" contains something else$/);
  }
});
