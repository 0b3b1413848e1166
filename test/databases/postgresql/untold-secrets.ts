// Tests that koi's log and checks have no secret that a file, a statement or a command has.
import { readFileSync } from 'node:fs';
import { test } from './namespaced-test.ts';
import { settledTrial } from './shared-trial.ts';

const SECRET = /hunter2/;

test('mistakes next to a password are named without it', async (t) => {
  const { trial, b } = await settledTrial(t);
  const rule = 'host all all all ldap ldapserver=a ldapbindpasswd=my hunter2';
  const undo = trial.configure(b, 'pg_hba.conf', rule);
  const warning = await trial.untilCheck(b, 'configuration-starts', 'warning');
  t.regex(warning, /pg_hba\.conf:\d+ contains an error/);
  t.notRegex(warning, SECRET);
  undo();

  t.throws(() => trial.sql(b, "select 'hunter2'::int"));
  trial.kill(b);
  trial.run(b, 'status');
  const file = trial.fileOf(b, 'configuration/postgresql.conf');
  const before = readFileSync(file, 'utf8');
  trial.files.write(file, `${before}archive_command = 'push --key 'hunter2' %p'\n`);
  t.regex(trial.run(b, 'start').said, /syntax error in file ".*postgresql\.conf" line \d+/);
  trial.files.write(file, before);
  t.notRegex(trial.said(b), SECRET);
});

test("the server's answer to the statement with koi's password is not passed on", async (t) => {
  const { trial, a } = await settledTrial(t);
  // This library refuses a password that is the name of its role.
  const undo = trial.configure(a, 'postgresql.conf', "session_preload_libraries = 'passwordcheck'");
  const passfile = trial.fileOf(a, 'weak');
  trial.files.write(passfile, '*:*:*:koi:koi\n', 0o600);
  trial.enter(a, [], { passfile });
  const text = await trial.untilCheck(a, 'role-koi', 'failed');
  trial.enter(a);
  undo();
  t.regex(
    text,
    /^the server rejected the password for the role koi with error code 22023: see \S+ for the reason$/,
  );
});
