// Tests that a server behaves under koi as it does without.
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import type { ExecutionContext } from 'ava';
import { test } from './namespaced-test.ts';
import { PostgresTrial } from './postgres-trial.ts';

async function primaryWith(t: ExecutionContext, lines: string): Promise<PostgresTrial> {
  const trial = await PostgresTrial.openFor(t);
  appendFileSync(trial.fileOf('a', 'configuration/postgresql.conf'), lines);
  trial.files.copyTemplate('a');
  trial.run('a', 'start');
  trial.mustPromote('a');
  return trial;
}

test("an extension that logs all statements leaves out koi's questions", async (t) => {
  const trial = await primaryWith(
    t,
    'shared_preload_libraries = auto_explain\nauto_explain.log_min_duration = 0\n',
  );
  trial.run('a', 'status');
  trial.sql('a', "select 'of a user'");
  const log = readFileSync(trial.logFileOf('a'), 'utf8');
  t.regex(log, /of a user/);
  t.notRegex(log, /json_build_object/);
});

test("sessions do not inherit the main process's score for the OOM killer", async (t) => {
  const trial = await primaryWith(t, '');
  const server = Number.parseInt(trial.sql('a', "select pg_read_file('postmaster.pid')"), 10);
  // A container may forbid a score below 0.
  writeFileSync(`/proc/${server}/oom_score_adj`, '7');
  t.is(trial.sql('a', "select pg_read_file('/proc/self/oom_score_adj')::int"), '0');
});
