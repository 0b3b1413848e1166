// Tests that the server and the command `restore` get Debian's file `environment`, and that koi's connections do not.
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { HOSTS } from '../../programs/agents/replicated-trial.ts';
import { test } from './namespaced-test.ts';
import { PostgresTrial } from './postgres-trial.ts';

const FOR_CLIENTS =
  "PGHOST = '/nowhere'\nPGHOSTADDR = '127.0.0.9'\nPGPASSWORD = hunter2\nPGTARGETSESSIONATTRS = standby\n";

test("commands get the server's variables, and standbys follow in spite of them", async (t) => {
  const trial = await PostgresTrial.openFor(t);
  const note = 'printenv PGDATA PGPASSWORD >$NOTE.new && mv $NOTE.new $NOTE';
  for (const host of HOSTS) {
    const file = (name: string) => trial.fileOf(host, `configuration/${name}`);
    writeFileSync(file('clients'), FOR_CLIENTS);
    writeFileSync(
      file('environment'),
      `include 'clients'\nNOTE = '${trial.fileOf(host, 'note')}'\n`,
    );
    appendFileSync(file('postgresql.conf'), `archive_mode = on\narchive_command = '${note}'\n`);
  }
  trial.enter('b', [], { restore: `${note}; false` });
  await trial.settle();
  trial.sql('a', 'select pg_switch_wal()');
  await trial.untilSeen('a archives', () => existsSync(trial.fileOf('a', 'note')));
  t.is(readFileSync(trial.fileOf('a', 'note'), 'utf8'), `${trial.fileOf('a', 'data')}\nhunter2\n`);
  t.regex(readFileSync(trial.fileOf('b', 'note'), 'utf8'), /\/b\/data.+\nhunter2\n$/);
  for (const host of HOSTS) t.notRegex(trial.said(host), /hunter2/);
});
