// Tests that a replica which koi calls ready serves the master's clients, and that only data can stop a takeover.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fillDirectory } from '../../programs/agents/full-directory.ts';
import { hosts, network, test } from './networked-test.ts';
import { ask, infoOf } from './redis-files.ts';
import { RedisTrial } from './redis-trial.ts';

const SERVES = 'serves-same-clients';

test('T2, T4: a paused replica gets no switchover, but takes over with its writes after a failure', async (t) => {
  const trial = new RedisTrial(t);
  await trial.beginBoth();
  // After a copy, the master may send nothing until the replica's next acknowledgement.
  ask(network, 'a', 'set', 'deed', '0');
  await trial.untilSeen('b has the write', () => ask(network, 'b', 'get', 'deed') === '0');
  ask(network, 'b', 'client', 'pause', '60000', 'write');
  ask(network, 'a', 'set', 'deed', '1');
  const planned = { KOI_REASON: 'planned', KOI_SUCCESSOR: 'b', KOI_TIME: '2000' };
  const { code, said } = trial.run('a', 'before-demote', planned);
  t.is(code, 94);
  t.regex(said, /b needs more than 1 s/);
  t.is(ask(network, 'a', 'incr', 'deed'), '2');
  trial.leader.lose('a');
  t.is(trial.promote('b').code, 0);
  t.is(ask(network, 'b', 'incr', 'deed'), '3');
});

test('T2: a script and the readers of a full replica give way to a takeover', async (t) => {
  const trial = new RedisTrial(t);
  trial.files.configure('b', 'lua-time-limit 100\nmaxclients 6');
  await trial.beginBoth();
  const clients = [network.start('b', 'redis-cli', 'eval', 'while true do end', '0')];
  t.teardown(() => {
    for (const client of clients) client.kill('SIGKILL');
  });
  await trial.untilSeen('b runs the script', () => ask(network, 'b', 'ping').startsWith('BUSY'));
  t.is(trial.run('b', 'status').code, 93);
  trial.cut('a');
  trial.leader.lose('a');
  trial.seek();
  t.is(trial.run('b', 'status').code, 91);
  await trial.untilSeen('b is full', () => {
    if (infoOf(network, 'b', 'role') === '') return true;
    clients.push(network.start('b', 'redis-cli', '-r', '-1', '-i', '60', 'ping'));
    return false;
  });
  t.is(trial.promote('b').code, 0);
  t.is(ask(network, 'b', 'set', 'deed', '1'), 'OK');
});

test('T1, A11: a promotion is noted although /run is full', async (t) => {
  const trial = new RedisTrial(t);
  await trial.beginBoth();
  t.teardown(fillDirectory(trial.recordOf('b')));
  trial.cut('a');
  trial.leader.lose('a');
  const { code, said } = trial.promote('b');
  t.is(code, 0, said);
  t.regex(readFileSync(join(trial.recordOf('b'), 'promotion'), 'utf8'), /^2\b/);
});

test('a demotion disconnects subscribers, also without the agent', async (t) => {
  const trial = new RedisTrial(t);
  const subscribers = () => ask(network, 'a', 'client', 'list', 'type', 'pubsub');
  trial.begin();
  for (const reason of ['planned', 'lost-lease']) {
    const subscriber = network.start('a', 'redis-cli', 'subscribe', 'news');
    t.teardown(() => void subscriber.kill('SIGKILL'));
    await trial.untilSeen('it has subscribed', () => subscribers() !== '');
    t.is(trial.run('a', 'demote', { KOI_REASON: reason }).code, 0);
    t.is(infoOf(network, 'a', 'role'), 'slave');
    t.is(subscribers(), '', reason);
  }
});

test('T5: an address that a replica could not bind is named, even by its next agent', async (t) => {
  const trial = new RedisTrial(t);
  const address = ['192.0.2.99/32', 'dev', 'lo'];
  network.run('a', 'ip', 'address', 'add', ...address);
  t.teardown(() => void network.run('a', 'ip', 'address', 'del', ...address));
  for (const host of hosts)
    trial.files.configure(host, `bind ${network.addressOf(host)} -192.0.2.99`);
  await trial.beginBoth();
  t.regex(
    await trial.untilCheck('b', SERVES, 'failed'),
    /^bind includes 192\.0\.2\.99 both here and on a, but /,
  );

  // The alarm is true: after a takeover, the clients of that address are refused.
  t.is(ask(network, 'a', '-h', '192.0.2.99', 'ping'), 'PONG');
  trial.kill('a');
  trial.mustPromote('b');
  network.run('b', 'ip', 'address', 'add', ...address);
  t.teardown(() => void network.run('b', 'ip', 'address', 'del', ...address));
  t.throws(() => network.run('b', 'redis-cli', '-h', '192.0.2.99', 'ping'), {
    message: /Connection refused/,
  });

  const inherited = /^this host has taken over although bind includes/;
  t.regex(await trial.untilCheck('b', SERVES, 'failed'), inherited);
  const agent = trial.agentOf('b');
  process.kill(agent, 'SIGKILL');
  await trial.until(
    'b has a new agent',
    () => trial.agentOf('b') > 0 && trial.agentOf('b') !== agent,
    ['b'],
  );
  t.regex(await trial.untilCheck('b', SERVES, 'failed'), inherited);
});
