// What `add-service` learns from a real Redis whose keys are only in its memory.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { keepOutput } from '@koi/lib/base/kept-logs.fixture';
import { missingProgram, missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { DatabaseFiles } from '../configuration/database-files.ts';

const test = skipIfMissing(
  anyTest,
  missingRoot(),
  missingProgram('/usr/bin/redis-server', 'redis-server'),
);

const CONF = `dir HERE/etc
port 0
unixsocket HERE/etc/socket
unixsocketperm 777
save ""
rename-command CONFIG ""
replicaof no one
`;

test('a Redis without a port and without CONFIG is seen to save nothing', async (t) => {
  const files = new DatabaseFiles(t, 'redis', '').lay({ 'redis.conf': CONF });
  const configuration = files.pathOf('redis.conf');
  const settings = {
    program: 'redis-server',
    configuration,
    'password-file': join(files.host.folder, 'password'),
  };
  const question = JSON.stringify({ kind: 'inventory', agent: 'redis', settings, passwords: [] });
  const found = () => JSON.parse(files.host.setup(['add-service-step', question]).out).servers[0];
  t.like(found(), { isRunning: false, data: 'empty' });

  const server = spawn('redis-server', [configuration]);
  keepOutput('redis', server);
  const ended = once(server, 'exit');
  t.teardown(async () => void (server.kill('SIGKILL') && (await ended)));
  await new Promise<void>((resolve) =>
    server.stdout.on('data', (text) => /ready to accept/i.test(`${text}`) && resolve()),
  );
  execFileSync('redis-cli', ['-s', files.pathOf('socket'), 'set', 'key', 'value']);
  const running = found();
  t.like(running, { isRunning: true, data: 'own' });
  t.regex(running.obstacle, /Redis saves nothing/);
});
