// Tests that the hosts which the stored value lists count as in sync until the leader has an in-sync set.
import { hosts, network, test } from './networked-test.ts';
import { ask, infoOf } from './redis-files.ts';
import { RedisTrial } from './redis-trial.ts';

const processes = (): readonly string[] => hosts.map((host) => infoOf(network, host, 'process_id'));

test('the hosts that keep up become those in sync, and no server restarts', async (t) => {
  const trial = new RedisTrial(t);
  await trial.beginBoth();
  ask(network, 'a', 'set', 'deed', '1');
  const before = processes();
  trial.leader.keepsSets = false;
  trial.value = '1 + a b';
  for (const host of hosts) trial.run(host, 'status');
  t.is(trial.value, '1 + a b');
  trial.leader.keepsSets = true;
  await trial.untilSettled();
  t.is(trial.leader.set?.commits, 'off');
  t.is(trial.value, '1 + a b', 'the list stays');
  t.deepEqual(processes(), before);
});

test('the hosts that kept up count if the master dies before the cluster knows them', async (t) => {
  const trial = new RedisTrial(t);
  await trial.beginBoth();
  ask(network, 'a', 'set', 'deed', '1');
  await trial.untilSeen('b has the write', () => ask(network, 'b', 'get', 'deed') === '1');
  trial.leader.keepsSets = false;
  trial.cut('a');
  trial.leader.lose('a');
  trial.value = '1 + a -b';
  t.is(trial.run('b', 'promote').code, 94, 'nothing shows that b has kept up');
  trial.leader.keepsSets = true;
  t.regex(trial.promote('b').said, /^trial is waiting for a: /);
  trial.value = '1 + a b';
  t.deepEqual(trial.promote('b'), { code: 0, said: '' });
  t.is(ask(network, 'b', 'get', 'deed'), '1');
});
