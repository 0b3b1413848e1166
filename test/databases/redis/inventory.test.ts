// What `add-service` learns from a real Redis from before koi, and what it changes in its files.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import {
  missingNamespaces,
  missingProgram,
  missingRoot,
  skipIfMissing,
} from '@koi/lib/base/needs.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import { freePorts } from '../../daemons/cluster/free-port.ts';
import { SurveyedHost } from '../../programs/setup/adding/surveyed-host.ts';

const test = skipIfMissing(
  anyTest.serial,
  missingRoot(),
  missingNamespaces('mount'),
  missingProgram('/usr/bin/redis-server', 'redis-server'),
);

function redisWith(t: ExecutionContext, lines: string) {
  const host = new SurveyedHost(t, 'redis', 'redis');
  const files = host.files.add({
    'redis.conf': `dir HERE/etc\nport 0\nunixsocket HERE/etc/socket\n${lines}\n`,
  });
  const [configuration, socket] = [files.pathOf('redis.conf'), files.pathOf('socket')];
  const file = join(files.host.folder, 'new-password');
  const settings = { program: 'redis-server', configuration, 'password-file': file };
  return {
    host,
    file,
    socket,
    settings,
    found: () => host.server(settings),
    start: () => host.start(['redis-server', configuration], /ready to accept/i),
    send: (...words: readonly string[]) => host.run(['redis-cli', '-s', socket, ...words]),
  };
}

test('a Redis without a port and without CONFIG is seen to save nothing', async (t) => {
  const { found, start, send } = redisWith(
    t,
    'save ""\nrename-command CONFIG ""\nreplicaof no one',
  );
  t.like(found(), { isRunning: false, data: 'empty' });
  await start();
  send('set', 'key', 'value');
  const running = found();
  t.like(running, { isRunning: true, data: 'own', contents: ['one key'] });
  t.regex(running.obstacle ?? '', /Redis is not saving its data/);
});

test('the logins that a restart under koi would end are named, and spare keys can be moved away', async (t) => {
  const lines = 'dbfilename "my keys"\nappendonly yes\nuser filed on >one\nuser changed on >one';
  const { host, socket, found, start, send } = redisWith(t, lines);
  const stop = await start();
  t.deepEqual(found().losses, []);
  const client = connect(socket);
  await once(client, 'connect');
  send('acl', 'setuser', 'typed', 'on', '>two');
  send('acl', 'setuser', 'changed', '>two');
  t.regex(
    found().losses?.join('\n') ?? '',
    /^the server has no password.*\n.* user changed .*\n.* user typed .*$/,
  );
  client.destroy();
  send('set', 'key', 'value');
  await stop();
  const stopped = found();
  t.like(stopped, { isRunning: false, data: 'own', contents: ['saved keys'] });
  t.regex(`${stopped.losses}`, /has no password/);
  host.moveAway(stopped);
  t.is(found().data, 'empty');
  await start();
  t.is(send('dbsize'), '0\n');
});

test('the clients keep the password that the server itself reads in its file', async (t) => {
  const [port] = await freePorts(1);
  const { host, file, settings, found, start, send } = redisWith(
    t,
    `port ${port}\nbind 127.0.0.1\nrequirepass ab"c d\\x21ü"`,
  );
  await start();
  host.step({ kind: 'make-password', file, agent: 'redis', settings });
  const login = ['-a', readFileSync(file, 'utf8').trimEnd()];
  t.is(send(...login, 'set', 'key', 'value'), 'OK\n');
  const { losses, ...running } = found();
  t.like(running, { isRunning: true, port, contents: ['one key'], obstacle: undefined });
  t.deepEqual(losses, []);
  send(...login, 'config', 'set', 'requirepass', 'other');
  t.regex(found().obstacle ?? '', /koi cannot query Redis.*write its password/);
});

test('a missing directory is named with the command that creates it', (t) => {
  const { host, settings, found } = redisWith(t, 'dir HERE/gone\nbind 127.0.0.1 -192.0.2.1');
  host.run(['sh', '-c', host.inventory(settings).obstacle?.replace(/.*: run /, '') ?? 'false']);
  t.like(found(), { bind: ['127.0.0.1', '192.0.2.1'], bindPlace: `${settings.configuration}:5` });
});
