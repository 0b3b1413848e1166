// Tests which standbys must confirm commits while standbys come and go, and which may be promoted then: a returning
// standby never replaces commits that only the primary has.
import { setTimeout as sleep } from 'node:timers/promises';
import { test } from './namespaced-test.ts';
import { settledTrial } from './shared-trial.ts';

const STANDBY_NAMES = 'show synchronous_standby_names';

test('a primary without standbys continues alone, and then no other host is promoted', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  const both = [b, c].map((host) => `"${host}"`);
  t.true([both, both.toReversed()].some((names) => trial.sql(a, STANDBY_NAMES) === anyOf(names)));
  trial.kill(b);
  await trial.untilInStep(a, c);
  t.is(trial.sql(a, STANDBY_NAMES), anyOf([`"${c}"`]));
  trial.kill(c);
  await trial.untilInStep(a);
  await trial.until('commits wait for nobody', () => trial.sql(a, STANDBY_NAMES) === '', [a]);
  trial.write(a, 'alone');
  trial.kill(a);
  trial.master = '';
  for (const host of [b, c]) {
    await trial.untilStatus(host, 91);
    const { code, said } = trial.promote(host);
    t.is(code, 94);
    t.regex(said, new RegExp(`is waiting for ${a}: `));
  }
  await trial.untilStatus(a, 91);
  trial.mustPromote(a);
  await trial.untilFollows(b, c);
  await trial.untilInStep(a, b, c);
  t.is(trial.rows(b), 'alone');
});

test('strict never continues without a standby', async (t) => {
  const { trial, a, b, c } = await settledTrial(t, { synchronous: 'strict' });
  trial.kill(b);
  await trial.untilInStep(a, c);
  trial.kill(c);
  // A standby may be away for this long.
  await sleep(2_000);
  for (const _ of [1, 2, 3]) trial.run(a, 'status');
  t.deepEqual(trial.leader.set?.members.toSorted(), [a, c].toSorted());
  t.is(trial.sql(a, STANDBY_NAMES), anyOf([`"${c}"`]));
  await trial.untilFollows(b, c);
  trial.write(a, '1');
  await trial.untilInStep(a, b, c);
  t.is(trial.rows(a), '1');
});

test('a standby with much WAL to replay is not chosen before it has replayed it', async (t) => {
  const { trial, a, b } = await settledTrial(t);
  trial.sql(b, 'select pg_wal_replay_pause()');
  trial.sql(a, 'create table big as select generate_series(1, 500000) as number');
  await trial.untilStatus(b, 93);
  trial.sql(b, 'select pg_wal_replay_resume()');
  await trial.untilStatus(b, 91);
  // The last records may arrive later.
  await trial.untilAnswers(b, "select count(*) from pg_class where relname = 'big'", '1');
  t.is(trial.sql(b, 'select count(*) from big'), '500000');
  trial.sql(a, 'drop table big');
});

/** One of these standbys has to confirm a commit. */
function anyOf(names: readonly string[]): string {
  return `ANY 1 (${names.join(', ')})`;
}
