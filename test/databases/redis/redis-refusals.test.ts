// Tests that the agent `redis` explains problems, and never replaces data that koi does not know.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Settings, settingVariables } from '../../programs/agents/trial-service.ts';
import { network, test } from './networked-test.ts';
import { ask, infoOf } from './redis-files.ts';
import { RedisTrial } from './redis-trial.ts';

test('wrong settings are refused at the start', (t) => {
  const trial = new RedisTrial(t);
  const empty = join(trial.files.folder, 'empty');
  writeFileSync(empty, '');
  const closed = join(trial.files.folder, 'closed.conf');
  writeFileSync(closed, `include "${trial.files.folder}/a.conf"\nuser default off\n`);
  const refusals: readonly (readonly [Settings, RegExp])[] = [
    [
      { program: 'valkey-server' },
      /^valkey-server is not installed on this host: run apt install valkey-server$/,
    ],
    [{ 'password-file': empty }, /^\S+ has no password in its first line$/],
    [{ configuration: '/none' }, /^redis cannot read \/none$/],
    [{ configuration: closed }, /^the server failed to start: its ACLs .*: user: NAME$/m],
  ];
  for (const [settings, sentence] of refusals) {
    const { code, said } = trial.run('a', 'start', settingVariables(settings));
    t.is(code, 1);
    t.regex(said, sentence);
  }
  t.is(trial.run('a', 'start').code, 0);
  const second = new RedisTrial(t).run('a', 'start');
  t.is(second.code, 1);
  t.regex(second.said, /^port 6379 is already in use /);
});

test('a line that Redis refuses is named, and no password in it is repeated', async (t) => {
  const trial = new RedisTrial(t);
  const { folder } = trial.files;
  const file = join(folder, 'wrong.conf');
  for (const [lines, sentence] of [
    ['requirepass hunter hunter', /wrong\.conf:2: Redis rejects this line: wrong number of /],
    ['user app on hunter', /wrong\.conf:2: Redis rejects this line\. Correct it/],
    ['user app on >pass +hunter', /koi has omitted a line about ACLs/],
    ['user app on >pass +hunter\nlogfile /dev/stdout', /koi has omitted a line about ACLs/],
  ] as const) {
    writeFileSync(file, `include ${folder}/a.conf\n${lines}\n`);
    const before = trial.said('a').length;
    t.is(trial.run('a', 'start', { KOI_SET_CONFIGURATION: file }).code, 1);
    await trial.untilSeen(`${sentence}`, () => sentence.test(trial.said('a').slice(before)));
  }
  t.notRegex(trial.said('a'), /hunter/);
  trial.files.configure('a', 'logfile ""');
  t.is(trial.run('a', 'start').code, 0);
  await trial.untilSeen('its log is there', () => /Ready to accept/.test(trial.said('a')));
  t.is(trial.run('a', 'stop').code, 0);
  await trial.untilSeen('no process is left', () => trial.processesOf('a').length === 0);
});

test('a server that runs with the same configuration on another port is refused', async (t) => {
  const trial = new RedisTrial(t);
  trial.files.configure('a', 'port 6380');
  const old = network.start('a', 'redis-server', join(trial.files.folder, 'a.conf'));
  t.teardown(() => old.kill('SIGKILL'));
  await trial.untilSeen('it answers', () => ask(network, 'a', '-p', '6380', 'ping') === 'PONG');
  const { code, said } = trial.run('a', 'start');
  t.is(code, 1);
  t.regex(said, new RegExp(`^process ${old.pid} is a server for .* that koi did not start`));
});

test('a host with another password logs that', (t) => {
  const trial = new RedisTrial(t);
  trial.begin();
  const other = join(trial.files.folder, 'other');
  writeFileSync(other, 'other\n');
  const settings = { KOI_SET_PASSWORD_FILE: other };
  t.is(trial.run('b', 'start', settings).code, 0);
  trial.run('b', 'status', settings);
  const { code, said } = trial.run('b', 'status', settings);
  t.is(code, 93);
  t.regex(said, /^cannot replicate from a: .*WRONGPASS.*\n\S+ must be the same on all hosts$/);
});

test('data that koi does not know are replaced only if an administrator accepts that', async (t) => {
  const trial = new RedisTrial(t);
  t.is(trial.run('b', 'start').code, 0);
  ask(network, 'b', 'replicaof', 'no', 'one');
  ask(network, 'b', 'set', 'deed', '1');
  t.is(trial.run('b', 'demote').code, 0);
  trial.begin();
  const { code, said } = trial.run('b', 'status');
  t.is(code, 93);
  t.regex(said, /^has data of its own, .*: accept-loss: 1$/);
  t.is(ask(network, 'b', 'get', 'deed'), '1');
  trial.run('b', 'status', { KOI_SET_ACCEPT_LOSS: '1' });
  await trial.untilSeen('b follows', () => infoOf(network, 'b', 'master_link_status') === 'up');
  t.is(ask(network, 'b', 'get', 'deed'), '');
});

test('a host that is behind waits for the others, even with a forgotten accept-loss in its settings', (t) => {
  const trial = new RedisTrial(t);
  trial.begin();
  trial.run('a', 'status');
  t.is(trial.run('b', 'start').code, 0);
  trial.cut('a');
  trial.leader.lose('a');
  t.regex(trial.promote('b').said, /^trial is waiting for a: /);
  t.is(trial.promote('b', { KOI_SET_ACCEPT_LOSS: '1' }).code, 94);
});
