// Tests that a switchover waits for a slow checkpoint while clients write, and gives up if that does not end.
import { signalProcess } from '../cluster/host-processes.ts';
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
  t.regex(said, /has not taken the changed pages/);
  t.is(trial.run(a, 'before-demote', planned).code, 0);
});
