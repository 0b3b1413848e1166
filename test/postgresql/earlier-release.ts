// Tests the upgrade from the release whose agent stored the hosts in sync itself, next to the database's name.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from './namespaced-test.ts';
import { settledTrial } from './shared-trial.ts';

/** The value that this release stores while all three hosts are in sync. */
function keptBefore(value: string, hosts: readonly string[]): string {
  const [system, timeline, epoch] = value.split(' ');
  return `${system} ${timeline} ${epoch} sync ${hosts.join(' ')}`;
}

test('its hosts in sync become those of the cluster, and no server restarts', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  const serverOf = (host: string) =>
    readFileSync(join(trial.files.folder, host, 'data/postmaster.pid'), 'utf8').split('\n')[0];
  const before = [a, b, c].map(serverOf);
  trial.value = keptBefore(trial.value, [a, b, c]);
  trial.leader.isEarlier = true;
  for (const host of [a, b, c, a]) trial.run(host, 'status');
  t.is(trial.value, keptBefore(trial.value, [a, b, c]));
  t.is(trial.sql(a, 'show synchronous_standby_names'), `ANY 1 ("${b}", "${c}")`);
  trial.leader.isEarlier = false;
  await trial.untilInStep(a, b, c);
  t.regex(trial.value, / sync =$/);
  t.deepEqual([a, b, c].map(serverOf), before);
});

test('its hosts in sync count if the primary dies before the cluster knows them', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  trial.value = keptBefore(trial.value, [a, b, c]);
  trial.leader.isEarlier = true;
  trial.run(a, 'status');
  trial.write(a, 'confirmed');
  trial.kill(a);
  trial.leader.isEarlier = false;
  trial.mustPromote(b);
  t.is(trial.rows(b), 'confirmed');
  await trial.untilFollows(a, c);
  await trial.untilInStep(a, b, c);
});

test('with a leader of that release a primary continues alone when nobody follows it', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  trial.value = keptBefore(trial.value, [a, b, c]);
  trial.leader.isEarlier = true;
  trial.kill(b);
  trial.kill(c);
  const deadline = performance.now() + 30_000;
  while (trial.value.split(' ').slice(4).join(' ') !== a && performance.now() < deadline) {
    trial.run(a, 'status');
  }
  trial.run(a, 'status');
  trial.write(a, 'alone');
  trial.leader.isEarlier = false;
  await trial.untilFollows(b, c);
  await trial.untilInStep(a, b, c);
  t.is(trial.rows(b), 'alone');
});
