// Tests what administrators do to running servers: koi corrects it, or a check fails with a remedy.
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { checkBoundNames, checkListening } from '../common/listening.ts';
import { network, test } from './networked-test.ts';
import { ask, infoOf } from './redis-files.ts';
import { RedisTrial } from './redis-trial.ts';

const password = (): string => process.env['REDISCLI_AUTH'] ?? '';

test('settings that koi decides are put back, and the agent asks for that status itself', async (t) => {
  const trial = new RedisTrial(t);
  await trial.beginBoth();
  const changes = [
    ['replica-read-only', 'no'],
    ['replica-ignore-maxmemory', 'no'],
    ['masterauth', 'wrong'],
    ['replica-announce-ip', '192.0.2.9'],
    ['replica-announce-port', '1'],
    ['min-replicas-to-write', '5'],
  ] as const;
  for (const [name, value] of changes) {
    const before = ask(network, 'b', 'config', 'get', name);
    trial.run('b', 'status');
    trial.hasAskedForStatus('b');
    t.is(ask(network, 'b', 'config', 'set', name, value), 'OK');
    await trial.untilSeen('a status is asked for', () => trial.hasAskedForStatus('b'));
    await trial.untilSeen(`${name} is back`, () => {
      trial.run('b', 'status');
      return ask(network, 'b', 'config', 'get', name) === before;
    });
    t.regex(trial.said('b'), new RegExp(`${name} was changed outside of koi, `));
  }
  t.false(trial.said('b').includes(password()));
});

test('writes that only one server has end READY, or are dropped', async (t) => {
  const trial = new RedisTrial(t);
  trial.files.configure('b', 'rename-command FLUSHDB ""');
  await trial.beginBoth();
  const untilB = (key: string, value: string) =>
    trial.untilSeen(`b has ${key} ${value}`, () => {
      trial.run('b', 'status');
      return ask(network, 'b', 'get', key) === value;
    });
  ask(network, 'a', 'set', 'deed', '1');
  await untilB('deed', '1');
  ask(network, 'b', 'config', 'set', 'replica-read-only', 'no');
  t.is(ask(network, 'b', 'set', 'deed', '2'), 'OK');
  await untilB('deed', '1');
  await trial.untilCheck('b', 'own-history', 'passed');

  ask(network, 'a', 'eval', "redis.set_repl(redis.REPL_NONE) redis.call('set', 'own', 1)", '0');
  t.regex(await trial.untilCheck('b', 'has-all-writes', 'failed'), /^db0 has 1 keys here, but 2 /);
  const [program = '', ...words] = [...network.enter('b'), 'redis-cli'];
  spawnSync(program, words, { input: 'MULTI\nREPLICAOF NO ONE\nREPLICAOF 127.0.0.1 0\nEXEC\n' });
  await untilB('own', '1');
  await trial.untilCheck('b', 'has-all-writes', 'passed');

  ask(network, 'a', '-n', '1', 'flushdb');
  t.regex(await trial.untilCheck('b', 'has-all-writes', 'failed'), /^1 of the master's writes /);
});

test('a demoted server takes no writes, whatever replica-read-only was', (t) => {
  for (const reason of ['planned', 'lost-lease']) {
    const trial = new RedisTrial(t);
    trial.begin();
    ask(network, 'a', 'set', 'deed', '1');
    ask(network, 'a', 'config', 'set', 'replica-read-only', 'no');
    t.deepEqual(trial.run('a', 'demote', { KOI_REASON: reason }), { code: 0, said: '' });
    t.regex(ask(network, 'a', 'set', 'deed', '2'), /^READONLY/);
    t.is(ask(network, 'a', 'get', 'deed'), '1');
    trial.cut('a');
  }
});

test('a password that is set by hand fails checks until the file has it', async (t) => {
  const trial = new RedisTrial(t);
  await trial.beginBoth();
  await trial.untilCheck('b', 'logs-in-to-peers', 'passed');
  ask(network, 'a', 'config', 'set', 'requirepass', 'other');
  ask(network, 'a', '-a', 'other', 'config', 'set', 'masterauth', 'other');
  t.regex(
    await trial.untilCheck('a', 'accepts-clients', 'failed'),
    /WRONGPASS.* or write the new password to that file$/,
  );
  t.regex(
    await trial.untilCheck('b', 'logs-in-to-peers', 'warning'),
    /^cannot log in to a: .* on all hosts$/,
  );
  t.is(trial.run('a', 'status').code, 90);
  t.is(ask(network, 'a', '-a', 'other', 'config', 'get', 'masterauth'), 'masterauth\nother');
  writeFileSync(join(trial.files.folder, 'password'), 'other\n');
  await trial.untilCheck('a', 'accepts-clients', 'passed');
  await trial.untilCheck('b', 'logs-in-to-peers', 'passed');
});

test('a replica that is told to follow nobody, or is promoted, follows the master again', async (t) => {
  const trial = new RedisTrial(t);
  await trial.beginBoth();
  ask(network, 'a', 'set', 'deed', '1');
  await trial.untilSeen('b has it', () => ask(network, 'b', 'get', 'deed') === '1');
  ask(network, 'b', 'replicaof', 'no', 'one');
  ask(network, 'b', 'set', 'deed', '2');
  t.is(trial.run('b', 'status').code, 90);
  t.is(trial.run('b', 'demote').code, 0);
  trial.run('b', 'status');
  await trial.untilSeen("b has the master's data", () => ask(network, 'b', 'get', 'deed') === '1');
  ask(network, 'b', 'replicaof', network.addressOf('a'), '1');
  t.regex(
    trial.run('b', 'status').said,
    /^the server is replicating from \S+ port 1, which koi does not manage/,
  );
  t.is(infoOf(network, 'b', 'master_port'), '6379');
});

test('a replica that has copied a foreign server is not promoted', async (t) => {
  const trial = new RedisTrial(t);
  await trial.beginBoth();
  ask(network, 'a', 'set', 'deed', '1');
  const words = [
    '--port',
    '6380',
    '--requirepass',
    password(),
    '--repl-diskless-sync-delay',
    '0',
    '--save',
    '',
  ];
  const foreign = network.start(
    'b',
    'redis-server',
    '--dir',
    trial.files.folder,
    '--logfile',
    'log',
    ...words,
  );
  t.teardown(() => foreign.kill('SIGKILL'));
  await trial.untilSeen(
    'it runs',
    () => ask(network, 'b', '-p', '6380', 'set', 'deed', 'foreign') === 'OK',
  );
  ask(network, 'b', 'replicaof', '127.0.0.1', '6380');
  await trial.untilSeen('b has copied it', () => ask(network, 'b', 'get', 'deed') === 'foreign');
  t.is(trial.run('a', 'demote').code, 0);
  trial.seek(true);
  await trial.untilCheck('b', 'own-history', 'failed');
  const { code, said } = trial.run('b', 'promote', { KOI_EPOCH: '2' });
  t.deepEqual([code, said], [94, 'it has data from a server that koi does not manage']);
  t.deepEqual(trial.promote('a'), { code: 0, said: '' });
  await trial.untilCheck('b', 'own-history', 'passed');
  t.is(ask(network, 'b', 'get', 'deed'), '1');
});

test('without the command CONFIG a new password is taken, and appears in no log', (t) => {
  const trial = new RedisTrial(t);
  trial.files.configure('a', 'rename-command CONFIG ""');
  trial.begin();
  writeFileSync(join(trial.files.folder, 'password'), 'very-new\n');
  t.is(trial.run('a', 'status').code, 90);
  t.is(ask(network, 'a', '-a', 'very-new', 'ping'), 'PONG');
  t.notRegex(`${trial.said('a')}${trial.told('a', 'health')}`, /very-new/);
});

test('an included file that can no longer be read does not keep a host from taking over', (t) => {
  const trial = new RedisTrial(t);
  trial.files.configure('a', 'appendonly no');
  t.is(trial.run('a', 'start').code, 0);
  const included = join(trial.files.folder, 'closed.conf');
  writeFileSync(included, '', { mode: 0o600 });
  trial.files.configure('a', `include ${included}`);
  t.is(trial.run('a', 'status').code, 91);
});

test('a server that is configured for loopback listens only where koi needs it', async (t) => {
  const trial = new RedisTrial(t);
  for (const host of ['a', 'b']) trial.files.configure(host, 'bind 127.0.0.1 -::1');
  await trial.beginBoth();
  await checkListening(t, trial, 'b', 6379);
});

test('a server that is bound to a name starts, and listens only there', async (t) => {
  const trial = new RedisTrial(t);
  await trial.beginBoth();
  const bindTo = (entry: string) => trial.files.configure('b', `bind ${entry} 127.0.0.1`);
  await checkBoundNames(t, trial, 'b', 6379, bindTo);
});

test('a master that is cut off stops confirming writes, but not one whose replica has ended', async (t) => {
  const trial = new RedisTrial(t);
  await trial.beginBoth();
  const write = () => ask(network, 'a', 'set', 'deed', '1');
  await trial.until('a needs its replica', () =>
    /\b1$/.test(ask(network, 'a', 'config', 'get', 'min-replicas-to-write')),
  );
  network.unplug('a');
  await trial.untilSeen('a refuses writes', () => write().includes('NOREPLICAS'));
  network.plug('a');
  await trial.untilSettled();
  trial.kill('b');
  await trial.until('a goes on alone', () => write() === 'OK', ['a']);
  t.regex(ask(network, 'a', 'config', 'get', 'min-replicas-to-write'), /\b0$/);
});
