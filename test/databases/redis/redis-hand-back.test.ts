// Tests with a real server how `koi-setup hand-back` gives Redis to systemd, with its data.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '@koi/lib/base/until.fixture';
import { ReleaseRequest } from '@koi/lib/services/server-release';
import type { ExecutionContext } from 'ava';
import * as v from 'valibot';
import { RedisRelease } from '../../../services/agent/src/redis/release.ts';
import {
  type Driver,
  type DriverFor,
  socketDriverFor,
} from '../../../services/agent/src/redis/session.ts';
import { ReleasedFiles } from '../../../services/agent/src/release/released-files.ts';
import { freePorts } from '../../daemons/cluster/free-port.ts';
import { LeavingHost } from '../../programs/setup/leaving/leaving-host.ts';
import { hosts, test } from './networked-test.ts';
import { ask as askHost, RedisFiles } from './redis-files.ts';
import { RedisTrial } from './redis-trial.ts';

function unitOf(files: RedisFiles, host: string) {
  return `setpriv --reuid=redis --regid=redis --clear-groups redis-server ${files.folder}/${host}.conf`;
}

/** Starts a server with one key that saves nothing. */
async function startServer(t: ExecutionContext, line = '') {
  const files = new RedisFiles(['a'], 'secret');
  const port = String((await freePorts(1))[0]);
  const settings = files.settingsOf('a', { port });
  files.configure('a', `bind 127.0.0.1\nport ${port}\nrequirepass secret\nappendonly no\nsave ""`);
  files.configure('a', line);
  const asRedis = ['--reuid=redis', '--regid=redis', '--clear-groups', '--pdeathsig=KILL'];
  const server = spawn('setpriv', [...asRedis, 'redis-server', join(files.folder, 'a.conf')]);
  const ended = once(server, 'exit');
  t.teardown(async () => {
    server.kill('SIGKILL');
    await ended;
    files.remove();
  });
  const ask = (...command: readonly string[]) =>
    spawnSync('redis-cli', ['-p', port, ...command], { encoding: 'utf8' }).stdout.trim();
  await until(() => ask('set', 'deed', '1') === 'OK');
  /** `before` runs before each of koi's commands, on the same connection. */
  const prepare = async (before = async (_command: string, _driver: Driver) => {}) => {
    const driverFor: DriverFor = (endpoint, onEnd) => {
      const driver = socketDriverFor(endpoint, onEnd);
      const send = (words: readonly string[]) =>
        before(words[0] ?? '', driver).then(() => driver.send(words));
      return { ...driver, send };
    };
    const service = {
      name: 'db',
      agent: 'redis',
      settings: { port: Number(port), minReplicasToWrite: 0 },
    };
    const handover = { primary: 'a', address: '', epoch: 1, hosts: [], keepsStandbys: false };
    const own = { step: 'prepare', host: 'a', role: 'primary', record: '', password: 'secret' };
    const request = v.parse(ReleaseRequest, { ...handover, ...own, service });
    await new RedisRelease(request, new ReleasedFiles(), driverFor).prepare();
  };
  const host = new LeavingHost(t, {
    settings: { agent: 'redis', ...settings },
    start: unitOf(files, 'a'),
  });
  return { files, ask, prepare, host, server, port };
}

test('a hand-back of a00140ec continues, and the password stays', async (t) => {
  t.timeout(300_000);
  const trial = new RedisTrial(t);
  const { files, network } = trial;
  for (const host of hosts) files.configure(host, 'appendonly no\nsave ""');
  await trial.beginBoth();
  askHost(network, 'a', 'set', 'deed', '1');
  const leaving = hosts.map((host) => {
    const settings = files.settingsOf(host, { agent: 'redis' });
    return new LeavingHost(t, { of: [trial, host], settings, start: unitOf(files, host) });
  });
  for (const [index, host] of leaving.entries()) {
    const main = join(files.folder, `${hosts[index]}.conf`);
    host.withdrawWith({ units: ['redis-server.service'], places: { main }, settings: {} });
  }
  trial.run('a', 'demote');
  for (const host of hosts) trial.run(host, 'stop');
  for (const host of leaving)
    t.regex(host.take('release').notes.join(), /clients still need the password/);
  await leaving[1]?.untilFollows();
  t.is(askHost(network, 'a', 'incr', 'deed'), '2');
  await until(() => askHost(network, 'b', 'get', 'deed') === '2');
  t.regex(askHost(network, 'b', 'incr', 'deed'), /READONLY/);
  t.regex(askHost(network, 'a', '-a', 'wrong', 'get', 'deed'), /NOAUTH/);
  t.is(statSync(join(files.folder, 'after-koi.conf')).mode & 0o777, 0o600);
});

test('a server that is busy does not count as one without CONFIG', async (t) => {
  const { ask, host, port } = await startServer(t, 'lua-time-limit 10');
  spawn('redis-cli', ['-p', port, 'eval', 'while true do end', '0'], { stdio: 'ignore' });
  await until(() => ask('ping').startsWith('BUSY'));
  t.throws(() => host.take('check'), { message: /BUSY/ });
});

test('a frozen server is not waited for', async (t) => {
  t.timeout(120_000);
  const { host, server } = await startServer(t);
  server.kill('SIGSTOP');
  t.throws(() => host.take('check'), { message: /no answer within/ });
});

test('a server that cannot save is refused, and still takes writes', async (t) => {
  const { files, ask, prepare } = await startServer(t);
  files.lock('a');
  await t.throwsAsync(prepare, { message: /the server cannot save its data/ });
  t.is(ask('set', 'deed', '2'), 'OK');
});

test('a dump that the server has just begun by itself does not end the hand-back', async (t) => {
  const { ask, prepare } = await startServer(t);
  ask('config', 'set', 'rdb-key-save-delay', '500000');
  // A dump begins just before the first one that koi orders.
  let begun: string | undefined;
  await prepare(async (command) => {
    if (command === 'BGSAVE') begun ??= ask('bgsave');
  });
  t.is(begun, 'Background saving started');
  t.regex(ask('info', 'persistence'), /^rdb_saves:2\r$/m);
  t.is(ask('config', 'get', 'save'), 'save\n3600 1');
});

for (const question of ['CONFIG', 'INFO']) {
  test(`a server that does not answer "${question}" is refused`, async (t) => {
    const { ask, prepare } = await startServer(t);
    const logOut = async (command: string, driver: Driver) => {
      if (command === question) await driver.send(['RESET']);
    };
    await t.throwsAsync(prepare(logOut), { message: /NOAUTH/ });
    t.is(ask('config', 'get', 'save'), 'save');
  });
}

for (const line of ['rename-command CONFIG ""', 'user default on >secret ~* +@all -config']) {
  test(`a server is left to its log with ${line}`, async (t) => {
    const { ask, prepare } = await startServer(t, `appendonly yes\n${line}`);
    await prepare();
    t.regex(ask('info', 'persistence'), /^rdb_saves:0\r$/m);
  });
}
