// Tests that the hosts which the stored value lists count as in sync until the leader has an in-sync set.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from './namespaced-test.ts';
import { settledTrial } from './shared-trial.ts';

/** Returns the value with a list of these hosts, as ef68232 stored it. */
function withList(value: string, hosts: readonly string[]): string {
  const [system, timeline, epoch] = value.split(' ');
  return `${system} ${timeline} ${epoch} sync ${hosts.join(' ')}`;
}

test('the listed hosts become the in-sync set, and no server restarts', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  const serverOf = (host: string) =>
    readFileSync(join(trial.files.folder, host, 'data/postmaster.pid'), 'utf8').split('\n')[0];
  const before = [a, b, c].map(serverOf);
  trial.value = withList(trial.value, [a, b, c]);
  trial.leader.keepsSets = false;
  for (const host of [a, b, c, a]) trial.run(host, 'status');
  t.is(trial.value, withList(trial.value, [a, b, c]));
  t.is(trial.sql(a, 'show synchronous_standby_names'), `ANY 1 ("${b}", "${c}")`);
  trial.leader.keepsSets = true;
  await trial.untilInStep(a, b, c);
  t.regex(trial.value, / sync =$/);
  t.deepEqual([a, b, c].map(serverOf), before);
});

test('the listed hosts count if the primary dies before the leader has a set', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  trial.value = withList(trial.value, [a, b, c]);
  trial.leader.keepsSets = false;
  trial.run(a, 'status');
  trial.write(a, 'confirmed');
  trial.kill(a);
  trial.leader.keepsSets = true;
  trial.mustPromote(b);
  t.is(trial.rows(b), 'confirmed');
  await trial.untilFollows(a, c);
  await trial.untilInStep(a, b, c);
});

test('while the leader has no set no standby is promoted, and the primary stays', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  trial.value = withList(trial.value, [a, b, c]);
  trial.leader.keepsSets = false;
  const refused = trial.run(b, 'promote');
  t.is(refused.code, 94, refused.said);
  t.is(trial.run(a, 'status').code, 90);
  trial.write(a, 'confirmed');
  trial.leader.keepsSets = true;
  await trial.untilInStep(a, b, c);
});
