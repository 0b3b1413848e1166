// Tests that no client waits for a busy checkpointer after a host has died (T1).
import { test } from './namespaced-test.ts';
import { holdCheckpointer } from './server-process.ts';
import { settledTrial } from './shared-trial.ts';

const STANDBY_NAMES = 'show synchronous_standby_names';

test('a primary with a busy checkpointer continues after the death of each standby', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  const resume = holdCheckpointer(t, trial, a);
  trial.kill(c);
  await trial.untilInStep(a, b);
  trial.kill(b);
  trial.startClient(
    t,
    a,
    'psql',
    '-Xh',
    trial.fileOf(a, 'sockets'),
    '-c',
    "insert into deed values ('1')",
  );
  await trial.untilAnswers(
    a,
    "select count(*) from pg_stat_activity where wait_event = 'SyncRep'",
    '1',
  );
  await trial.untilInStep(a);
  await trial.untilAnswers(a, 'select count(*) from deed', '1');
  // In maintenance no status would mend that.
  trial.sql(a, 'select pg_terminate_backend(pid, 5000) from pg_stat_replication');
  trial.write(a, '2');
  // D1: when a standby has joined, commits wait for it again.
  await trial.untilFollows(b);
  await trial.untilInStep(a, b);
  t.is(trial.sql(a, 'select application_name from pg_stat_replication'), b);
  trial.kill(b);
  trial.startClient(
    t,
    a,
    'psql',
    '-Xh',
    trial.fileOf(a, 'sockets'),
    '-c',
    "insert into deed values ('3')",
  );
  await trial.untilAnswers(
    a,
    "select count(*) from pg_stat_activity where wait_event = 'SyncRep'",
    '1',
  );
  await trial.untilInStep(a);
  resume();
  await trial.until('commits wait for nobody', () => trial.sql(a, STANDBY_NAMES) === '', [a]);
  await trial.untilAnswers(a, 'select count(*) from pg_stat_replication', '0');
  t.is(trial.rows(a), '1 2 3');
});

test('the last standby takes over while its checkpointer is busy', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  trial.kill(c);
  await trial.untilInStep(a, b);
  holdCheckpointer(t, trial, b);
  trial.kill(a);
  trial.mustPromote(b);
  await trial.untilInStep(b);
  await trial.untilCheck(b, 'commits-wait', 'passed');
  trial.write(b, '1');
  t.is(trial.rows(b), '1');
});
