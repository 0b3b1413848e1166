// Tests `koi-admin agents`, and `check-config` with services that use agents.
import { chmodSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseServiceFile } from '@koi/lib/settings/service-file';
import test, { type ExecutionContext } from 'ava';
import { koiAdmin, writeConfig } from './koi-admin.ts';

const AGENTS = fileURLToPath(new URL('../../../agents', import.meta.url));
/** Some directories only have scripts that agents share. */
const NAMES = readdirSync(AGENTS)
  .filter((name) => !['earlier', 'mysql-family', 'resident'].includes(name))
  .toSorted();

test('agents lists all agents with their purpose', async (t) => {
  const { exit, out } = await koiAdmin(['agents']);
  t.is(exit, 0);
  const names = out.split('\n').map((line) => line.split(' ')[0]);
  t.deepEqual(names.filter(Boolean), NAMES);
  t.regex(out, /^systemd-unit {3}an existing systemd unit /m);
});

test('agents NAME explains the settings, and its example is valid', async (t) => {
  const { out } = await koiAdmin(['agents', 'systemd-unit']);
  t.regex(out, /^ {2}unit +text +required$/m);
  t.regex(out, /^ {4}the service that is active only on the master$/m);
  t.regex(out, /^ {4}such as nginx\.service$/m);
  const [, example = ''] = out.split(/^example: .*\n/m);
  const { agent, variables } = await parseServiceFile(example, '/x/koi-service.yaml', {
    shipped: AGENTS,
  });
  t.is(agent, join(AGENTS, 'systemd-unit'));
  t.is(variables['KOI_SET_UNIT'], 'nginx.service');
});

test('-o json has the same, with every key of each setting', async (t) => {
  const { out } = await koiAdmin(['agents', 'command', '-o', 'json']);
  const { name, settings } = JSON.parse(out);
  t.is(name, 'command');
  t.deepEqual(settings[1], {
    name: 'when',
    summary: 'whether the program runs only on the master or on every host',
    type: 'choice',
    many: false,
    prefix: false,
    choices: ['master', 'always'],
    required: false,
    default: 'master',
    example: null,
  });
  const all = JSON.parse((await koiAdmin(['agents', '-o', 'json'])).out);
  t.is(all.agents.length, NAMES.length);
});

test('the error for an unknown agent lists the known ones', async (t) => {
  const { exit, err } = await koiAdmin(['agents', 'apache']);
  t.is(exit, 1);
  t.regex(
    err,
    /there is no agent named "apache"; the available agents are: command, .*virtual-ip$/m,
  );
});

/** Writes a configuration and a services directory with these files. */
function withServices(t: ExecutionContext, files: Readonly<Record<string, string>>): string {
  const config = writeConfig(
    t,
    'cluster: shop\nname: a\nelectors: [{ name: a, address: "127.0.0.1:1" }]\n' +
      'runner: { servicesDirectory: services }\n',
  );
  for (const [name, text] of Object.entries(files)) {
    const file = join(dirname(config), 'services', name);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
    if (!name.endsWith('.yaml')) chmodSync(file, 0o755);
  }
  return config;
}

test('check-config lists the services and their agents', async (t) => {
  const config = withServices(t, {
    '20-web/koi-service.yaml': 'agent: command\ncommand: /bin/true\n',
    '10-disk/start': '#!/bin/sh\n',
    '10-disk/disabled': '',
  });
  const { exit, out, err } = await koiAdmin(['check-config', config]);
  t.is(exit, 0, err);
  t.regex(out, /^services: disk \(disabled\), web \(command\)$/m);
  const json = JSON.parse((await koiAdmin(['check-config', config, '-o', 'json'])).out);
  t.deepEqual(json.services[1], {
    name: 'web',
    priority: 20,
    disabled: false,
    agent: 'command',
  });
});

test('check-config refuses an invalid koi-service.yaml, and shows the warnings of koi-runner', async (t) => {
  const config = withServices(t, {
    '20-web/koi-service.yaml': 'agent: systemd-unit\nunti: nginx.service\n',
    'mail/demote': '',
  });
  const folder = join(dirname(config), 'services');
  const { exit, err } = await koiAdmin(['check-config', config]);
  t.is(exit, 1);
  const file = join(folder, '20-web/koi-service.yaml');
  t.true(err.includes(`\n${file}:2:1: unti: is not a known key: did you mean "unit"?\n`), err);
  t.regex(err, /^koi-admin: warning: mail: it will not be promoted, .*demote is empty: delete it/m);
  t.true(err.endsWith(`koi-admin: error: ${config} is valid, but a koi-service.yaml has errors\n`));
  const json = JSON.parse((await koiAdmin(['check-config', config, '-o', 'json'])).out);
  t.like(json.problems[1], { file, line: 2, column: 1, key: 'unti' });
});
