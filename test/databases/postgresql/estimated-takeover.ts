// Tests the time that a standby gives for its takeover, and a switchover that cannot be quick.
import { signalProcess } from '../../daemons/cluster/host-processes.ts';
import { test } from './namespaced-test.ts';
import { settledTrial } from './shared-trial.ts';

test('a switchover gives up if no checkpoint ends, and leaves no session waiting', async (t) => {
  const { trial, a } = await settledTrial(t);
  const activity = 'from pg_stat_activity where';
  const checkpointer = Number(trial.sql(a, `select pid ${activity} backend_type = 'checkpointer'`));
  const planned = { KOI_REASON: 'planned', KOI_TIME: '4000', KOI_TIME_SET: '1' };
  signalProcess(checkpointer, 'SIGSTOP');
  const { code, said } = trial.run(a, 'before-demote', planned);
  await trial.untilAnswers(a, `select count(*) ${activity} wait_event ~ '^Checkpoint[SD]'`, '0');
  trial.write(a, '1');
  signalProcess(checkpointer, 'SIGCONT');
  t.is(code, 94);
  t.regex(said, /has not caught up with the server's writes/);
  t.is(trial.run(a, 'before-demote', planned).code, 0);
});

test('a standby tells how long its takeover would take, also behind a replay that stands still', async (t) => {
  const { trial, a, b } = await settledTrial(t);
  const total = () => {
    const { backlog = Number.NaN, promotion = 0 } = trial.health(b).takeover ?? {};
    return backlog + promotion;
  };
  await trial.until('b needs only its promotion', () => total() === 200, [b]);
  const startup = trial.sql(b, "select pid from pg_stat_activity where backend_type = 'startup'");
  signalProcess(Number(startup), 'SIGSTOP');
  trial.sql(a, "select pg_logical_emit_message(true, 'load', repeat('x', 60000000))");
  const end = trial.sql(a, 'select pg_current_wal_flush_lsn()');
  await trial.untilAnswers(b, `select pg_last_wal_receive_lsn() >= '${end}'`, 't');
  await trial.until('b counts its replay', () => total() > 1_800, [b]);
  const { text = '' } = trial.health(b).takeover ?? {};
  signalProcess(Number(startup), 'SIGCONT');
  t.regex(text, /^it needs about 2 s to replay 57\.\d MiB\./);
  await trial.until('b has replayed it', () => total() === 200, [b]);
});
