// Tests `npm install git+file://…` with these sources: it installs all programs and no tests.
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { VERSION } from '@koi/lib/base/version';
import test from 'ava';
import { copySources } from '../../booted/source-copy.ts';

const place = mkdtempSync(join(tmpdir(), 'koi-npm-'));
const sources = join(place, 'koi.git');
const user = join(place, 'user');
const bin = join(user, 'node_modules/.bin');

test.before('install', (t) => {
  t.timeout(300_000);
  mkdirSync(user);
  mkdirSync(sources);
  copySources(sources);
  const author = ['-c', 'user.name=koi', '-c', 'user.email=koi@localhost'];
  for (const words of [
    ['init', '-q'],
    ['add', '.'],
    [...author, 'commit', '-qm', 'koi'],
  ]) {
    execFileSync('git', words, { cwd: sources });
  }
  // Without the variables of the npm that may run this test: they would make it install into the checkout. Others may
  // be necessary to reach the registry.
  const variables = Object.entries(process.env).filter(([name]) => !/^(npm_|INIT_CWD$)/.test(name));
  const install = ['install', '--prefer-offline', '--no-audit', `git+file://${sources}`];
  execFileSync('npm', install, { cwd: user, env: Object.fromEntries(variables), stdio: 'pipe' });
});
test.after.always(() => rmSync(place, { recursive: true, force: true }));

test('it installs every program, and no test', (t) => {
  const programs = ['koi-admin', 'koi-demo', 'koi-elector', 'koi-runner', 'koi-setup'];
  t.deepEqual(
    readdirSync(bin).filter((name) => name.startsWith('koi-')),
    programs,
  );
  for (const name of ['koi-admin', 'koi-elector', 'koi-runner', 'koi-setup']) {
    const said = execFileSync(join(bin, name), ['--version'], { encoding: 'utf8' });
    t.is(said.replace(/^koi-\w+ /, ''), `${VERSION}\n`);
  }
  const files = readdirSync(join(user, 'node_modules/koi'), { recursive: true, encoding: 'utf8' });
  t.deepEqual(
    files.filter((file) => /(^|\/)test(\/|$)|\.ts$/.test(file)),
    [],
  );
});

test('the launcher of the resident agent finds a Node that runs its bundle', (t) => {
  const agent = join(user, 'node_modules/koi/services/agent');
  const bundle = join(agent, 'dist/koi-agent.js');
  const { stderr } = spawnSync(join(agent, 'bin/koi-agent'), [bundle], { encoding: 'utf8' });
  t.regex(stderr, /^koi-agent is started by an agent's scripts/);
});

test('koi-demo runs a cluster', async (t) => {
  t.timeout(60_000);
  const demo = spawn(join(bin, 'koi-demo'), { stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(demo, 'exit');
  const seen: string[] = [];
  for await (const line of createInterface(demo.stdout)) {
    seen.push(line);
    if (/ is master/.test(line)) demo.kill('SIGTERM');
  }
  t.deepEqual(await ended, [0, null], seen.join('\n'));
  t.regex(seen.join('\n'), / is master/);
});
