// Tests with a real server how `koi-setup hand-back` makes Redis save its data before koi stops it.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import { REDIS } from '../../services/setup/src/leaving/redis-release.ts';
import type { Leaver } from '../../services/setup/src/leaving/service-release.ts';
import { freePorts } from '../cluster/free-port.ts';
import { missing, RedisFiles } from './redis-files.ts';

const test = skipIfMissing(anyTest.serial, missing);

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
  /** `before`: a line of shell that runs before each of koi's calls of redis-cli, with the same arguments. */
  const prepare = async (before = '') => {
    const client = `#!/bin/sh\n${before}\nexec redis-cli "$@"\n`;
    writeFileSync(join(files.folder, 'redis-cli'), client, { mode: 0o755 });
    const program = join(files.folder, 'redis-server');
    const setting = (name: string) => (name === 'program' ? program : (settings[name] ?? ''));
    await REDIS.prepare?.({ role: 'primary', setting } as Leaver);
  };
  return { files, ask, prepare };
}

test('a server that cannot save is refused, and still takes writes', async (t) => {
  const { files, ask, prepare } = await startServer(t);
  files.lock('a');
  await t.throwsAsync(prepare, { message: /the server cannot save its data/ });
  t.is(ask('set', 'deed', '2'), 'OK');
});

test('a dump that the server has just begun by itself does not end the hand-back', async (t) => {
  const { files, ask, prepare } = await startServer(t);
  ask('config', 'set', 'rdb-key-save-delay', '500000');
  // A dump begins just before the first one that koi orders.
  const mark = join(files.folder, 'a', 'begun');
  await prepare(`case $* in *bgsave) [ -e ${mark} ] || redis-cli "$@" >${mark} ;; esac`);
  t.regex(ask('info', 'persistence'), /^rdb_saves:2\r$/m);
  t.is(ask('config', 'get', 'save'), 'save\n3600 1');
});

for (const question of ['config get save', 'info']) {
  test(`a server that does not answer "${question}" is refused`, async (t) => {
    const { ask, prepare } = await startServer(t);
    const fails = `case $* in *'${question}') unset REDISCLI_AUTH ;; esac`;
    await t.throwsAsync(prepare(fails), { message: /NOAUTH/ });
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
