// Tests that a server behaves under koi as it does without.
import { appendFileSync, readFileSync } from 'node:fs';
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
