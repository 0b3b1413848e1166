// Ways in which confirmed commits would be lost if the leader did not know which host has everything. Each needs an
// accident at the right moment, with real servers.
import { wakeWithLease } from '../../programs/agents/woken-primary.ts';
import { test } from './namespaced-test.ts';
import { holdCheckpointer } from './server-process.ts';
import { settledTrial } from './shared-trial.ts';
import { socketClient } from './socket-client.ts';

test('after a power cut a host without the last row gets it before it is promoted', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  trial.network.dropBetween(a, c);
  trial.write(a, 'confirmed');
  for (const host of [a, b, c]) trial.kill(host);
  trial.network.passAll();
  trial.master = '';
  await trial.untilStatus(c, 91);
  const { code, said } = trial.promote(c);
  t.is(code, 94);
  t.regex(said, new RegExp(`is waiting for .*${b}`));
  await trial.untilStatus(b, 91);
  trial.mustPromote(c);
  t.is(trial.rows(c), 'confirmed');
  await trial.untilFollows(a, b);
  await trial.untilInStep(a, b, c);
});

test('a standby that is not in sync yet does not become primary, also after a shutdown in order', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  trial.kill(c);
  await trial.untilInStep(a, b);
  trial.run(c, 'start');
  trial.run(a, 'demote', { KOI_REASON: 'planned' });
  const { code, said } = trial.promote(c);
  t.is(code, 94);
  t.regex(said, /may lack confirmed commits/);
  trial.mustPromote(b);
  await trial.untilFollows(a, c);
  await trial.untilInStep(a, b, c);
});

test('a standby is in sync only when the checkpointer makes commits wait for it', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  trial.kill(b);
  trial.kill(c);
  await trial.untilInStep(a);
  const isOff = () => trial.sql(a, 'show synchronous_standby_names') === '';
  await trial.until('commits wait for nobody', isOff, [a]);
  const resume = holdCheckpointer(t, trial, a);
  await trial.untilFollows(c);
  for (const _ of [1, 2, 3, 4]) trial.run(a, 'status');
  t.deepEqual(trial.leader.set?.members, [a]);
  resume();
  await trial.untilInStep(a, c);
  await trial.untilFollows(b);
  await trial.untilInStep(a, b, c);
});

test('I11: a woken primary confirms nothing, although its agent believes in its lease', async (t) => {
  const hosts = await settledTrial(t);
  await wakeWithLease(t, hosts, socketClient(hosts.trial.fileOf(hosts.a, 'sockets')));
});
