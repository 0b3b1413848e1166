// Tests the commands of koi-admin with local agents, and types the script example of the manual.
import { spawnSync } from 'node:child_process';
import { chmodSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { ROOT } from '../../../packaging/bundles.ts';
import { builtPrograms } from '../../daemons/cluster/built-programs.ts';
import { MarkedPage } from '../../static/man/marked-page.ts';
import { HostDirectory } from '../setup/host-directory.ts';
import { koiAdmin } from './koi-admin.ts';
import { TrialHost, writeExecutable } from './trial-host.ts';

const PAGE = new MarkedPage('guides/writing-an-agent.md');

const AGENT = {
  'agent.yaml': 'summary: my own\nexample: "agent: local/redis"\n',
  demote: '#!/bin/sh\n',
  stop: '#!/bin/sh\n',
};

/** A host with a local agent that has the name of one of koi's. */
function hostWithAgent(t: ExecutionContext) {
  const host = new HostDirectory(t);
  host.write('agents/redis', AGENT);
  host.write('services', { 'shop.group/10-cache/koi-service.yaml': 'agent: local/redis\n' });
  const admin = (...words: readonly string[]) => koiAdmin(['--config', host.config, ...words]);
  return { host, admin };
}

test('a local agent is listed, described, completed and checked', async (t) => {
  const { host, admin } = hostWithAgent(t);
  t.regex((await admin('agents')).out, /^redis +(?!my own).*^local\/redis +my own$/ms);
  t.regex(
    (await admin('agents', 'local/redis')).out,
    /^example: .*\/20-redis\/koi-service\.yaml$/m,
  );
  const typed = ['completion', '--words', '--config', host.config, 'agents', 'lo'];
  t.regex((await koiAdmin(typed)).out, /^local\/redis\b/m);
  t.regex((await admin('check-config')).out, /^services: cache \(local\/redis\)$/m);
});

test('an error in a local agent is shown with its line', async (t) => {
  const { host, admin } = hostWithAgent(t);
  host.write('agents/redis', { 'traits.yaml': '\nrestrat: []\n' });
  const problem = `${host.folder}/agents/redis/traits.yaml:2:1: restrat: is not a known key: did you mean "restart"?\n`;
  const all = await admin('agents');
  t.like(all, {
    exit: 0,
    err: 'koi-admin: warning: an agent has errors: run `koi-admin agents local/redis` to see them\n',
  });
  for (const words of [['agents', 'local/redis'], ['check-config']]) {
    const { exit, err } = await admin(...words);
    t.is(exit, 1);
    t.true(err.includes(problem), err);
    t.regex(err, /error: .*agent.* has errors\n$/);
  }
});

test("a later release's key in traits.yaml is only a warning", async (t) => {
  const { host, admin } = hostWithAgent(t);
  host.write('agents/redis', { 'traits.yaml': 'restart: []\nlater-key: { part: frozen }\n' });
  const { exit, err } = await admin('check-config');
  t.is(exit, 0);
  t.regex(err, /warning: .*traits\.yaml:2:1: later-key: is ignored/);
});

test('agents names scripts that cannot start, and files that others can change', async (t) => {
  const { host, admin } = hostWithAgent(t);
  host.write('agents/redis', { stop: '#!/bin/sh\r\n', 'lib/helper.py': '' });
  chmodSync(join(host.folder, 'agents/redis/lib/helper.py'), 0o664);
  const { exit, err } = await admin('agents', 'local/redis');
  t.is(exit, 1);
  t.regex(err, /stop: has Windows line endings/);
  t.regex(err, /helper\.py is writable by its group/);
});

/** Tries a service whose agent has this shell script as its program. */
function tryResident(t: ExecutionContext, program: string) {
  const host = new TrialHost(t);
  const write = (name: string, text: string) => host.write(`../agents/own/${name}`, text);
  write('agent.yaml', AGENT['agent.yaml']);
  write('resident', `#!/bin/sh\n${program}\n`);
  write('fallback', '#!/bin/sh\n[ "$1" != status ] || exit 92\n');
  for (const name of ['start', 'demote', 'stop', 'status'])
    write(name, '#!/bin/bash\n. "$KOI_RESIDENT"\n');
  host.write('web/koi-service.yaml', 'agent: local/own\n', 0o644);
  return koiAdmin(['--config', host.config, 'try', 'web']);
}

test('try shows why a program does not start', async (t) => {
  const { exit, out } = await tryResident(t, 'echo no module grpc >&2');
  t.is(exit, 1);
  t.regex(out, /^ {2}start .*failed to start or is not responding.*\n {4}\| no module grpc$/m);
});

test('try finds a program that koi has to replace', async (t) => {
  const fake = join(ROOT, 'services/runner/src/io/script/fake-agent.fixture.ts');
  const { exit, out } = await tryResident(t, `CALLS_MAX=1 '${process.execPath}' '${fake}'; exit`);
  t.is(exit, 1);
  t.regex(out, /^- the agent's program exited or hung, and koi had to replace it/m);
  t.notRegex(out, /survive/, 'the child of a wrapper is a part of the agent');
});

test('check-config takes the agents next to --services, or those of --agents', async (t) => {
  const { host, admin } = hostWithAgent(t);
  host.write('next/services', { '10-cache/koi-service.yaml': 'agent: local/redis\n' });
  const check = ['check-config', '--services', join(host.folder, 'next/services')];
  t.regex((await admin(...check)).err, /local agents are directories in .*\/next\/agents\)/);
  t.is((await admin(...check, '--agents', join(host.folder, 'agents'))).exit, 0);
  t.regex((await admin(...check, '--agents', '/nothing')).err, /--agents \/nothing does not exist/);
});

test('the script agent of the manual passes its trial', (t) => {
  const { folder, config } = new TrialHost(t);
  const here = (text: string) => text.replaceAll(/\/(etc\/koi|root|run)\//g, `${folder}/`);
  for (const mark of ['description', 'traits', 'script']) {
    const text = here(PAGE.block(mark));
    writeExecutable(/^# (\/.*)$/m.exec(text)?.[1] ?? '', text, 0o644);
  }
  const admin = `#!/bin/sh\nexec '${process.execPath}' '${builtPrograms.admin}' "$@"\n`;
  writeExecutable(join(folder, 'bin/koi-admin'), admin);
  const { status, stdout, stderr } = spawnSync('sh', ['-euc', here(PAGE.block('try'))], {
    env: { PATH: `${folder}/bin:${process.env['PATH']}`, KOI_CONFIG: config },
    encoding: 'utf8',
  });
  t.is(status, 0, stdout + stderr);
  t.regex(stdout, /^ {2}promote +succeeded.*flag has passed\n$/ms);
  t.false(existsSync(join(folder, 'master')));
});
