// Tests that no role of the database gets the rights of a superuser through koi, and that postgres does not get root's.
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { test } from './namespaced-test.ts';
import { asPostgres } from './postgres-files.ts';
import type { PostgresTrial } from './postgres-trial.ts';
import { settledTrial } from './shared-trial.ts';

/** The path of a file that only root can create. */
function fileOfRoot(t: ExecutionContext, trial: PostgresTrial): string {
  const directory = join(trial.files.folder, 'private');
  mkdirSync(directory, { mode: 0o700 });
  t.teardown(() => rmSync(directory, { recursive: true, force: true }));
  return join(directory, 'file');
}

test("the objects and settings of the database's owner do not affect koi", async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  trial.sql(
    a,
    `create role tenant; alter database postgres owner to tenant; set role tenant;
    create schema tenant;
    create function tenant.pg_is_in_recovery() returns boolean language plpgsql
      as $$ begin raise 'the function of tenant runs'; end $$;
    alter database postgres set search_path = tenant, pg_catalog, public;
    alter database postgres set standard_conforming_strings = off;
    alter database postgres set role = tenant`,
  );
  await trial.untilAnswers(b, 'select current_user', 'tenant');
  t.deepEqual(trial.run(a, 'status'), { code: 90, said: '' });
  t.deepEqual(trial.run(b, 'status'), { code: 91, said: '' });
  // A copy asks the primary as the role koi.
  trial.kill(c);
  trial.files.write(join(trial.files.folder, c, 'data.koi'), 'broken\n');
  await trial.untilSaid(c, /the copy is complete/);
  t.notRegex(readFileSync(trial.files.logOf(a), 'utf8'), /the function of tenant runs/);
  trial.sql(
    a,
    `set role none; alter database postgres reset all; alter database postgres owner to postgres;
    drop owned by tenant; drop role tenant`,
  );
});

test('text in place of a number, from a server or from the cluster, is no command', async (t) => {
  const { trial, a, b } = await settledTrial(t);
  const file = fileOfRoot(t, trial);
  const text = `PATH[$(id>${file})]`;
  trial.sql(
    a,
    `set allow_system_table_mods = on;
    alter function pg_control_system rename to real_control_system;
    create function pg_catalog.pg_control_system() returns table (system_identifier text) language sql
      as $$ select system_identifier || case when pg_is_in_recovery() then ' t 1 ${text} 0 f' else '' end
        from real_control_system() $$`,
  );
  await trial.untilAnswers(b, "select to_regproc('real_control_system') is not null", 't');
  // The agent's present session has planned its statement with the real function.
  trial.sql(
    b,
    "select pg_terminate_backend(pid, 5000) from pg_stat_activity where application_name = 'koi-agent'",
  );
  const { code, said } = trial.run(b, 'status');
  t.is(code, 93);
  t.regex(said, /such as text where koi expects a number/);
  trial.sql(
    a,
    'drop function pg_control_system; alter function real_control_system rename to pg_control_system',
  );
  for (const value of [`1 1 1 sync a ended=a:${text}:0/1`, `1 1 1 sync a ended=a:1:0+${text}/1`]) {
    trial.run(b, 'failed', { KOI_VALUE: value, KOI_IN_SYNC_NUMBER: '', KOI_MASTER_EPOCH: '2' });
  }
  t.false(existsSync(file));
});

test('postgres cannot choose what root runs or writes', async (t) => {
  const { trial, b } = await settledTrial(t);
  const file = fileOfRoot(t, trial);
  const place = (name: string) => join(trial.files.folder, b, name);
  const settings = place('configuration/postgresql.conf');
  const before = readFileSync(settings, 'utf8');
  const rules = place('configuration/pg_hba.conf');
  const ownRules = readFileSync(rules, 'utf8');

  // A link in a directory that postgres has closed to itself.
  writeFileSync(rules, 'local all all peer\n');
  asPostgres('ln', '-s', file, `${rules}.koi-new`);
  writeFileSync(file, 'of root');
  asPostgres('chmod', '555', place('configuration'));
  trial.run(b, 'status');
  t.is(readFileSync(file, 'utf8'), 'of root');
  asPostgres('chmod', '755', place('configuration'));
  rmSync(`${rules}.koi-new`);
  writeFileSync(rules, ownRules);

  trial.run(b, 'stop');
  const refusals: readonly (readonly [string, RegExp])[] = [
    [`hba_file = '${rules}\\n/tmp\\n/tmp'`, /hba_file contains a control character/],
    [`data_directory = '${file}.d'`, /^postgres cannot create /],
  ];
  for (const [line, sentence] of refusals) {
    writeFileSync(settings, `${before}${line}\n`);
    t.regex(trial.run(b, 'start', { KOI_SET_DATA: '' }).said, sentence);
  }
  writeFileSync(settings, before);
});
