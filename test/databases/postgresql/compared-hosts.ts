// Tests the checks of a standby that differs from the primary in what clients depend on.
import {
  cpSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { hasCode } from '@koi/lib/base/caught-error';
import { HOSTS, type Host } from '../../programs/agents/replicated-trial.ts';
import { test } from './namespaced-test.ts';
import { settledTrial } from './shared-trial.ts';

const SERVES = 'serves-same-clients';
const SAME = 'same-settings';

/** Puts a directory in the place of a file, unless that file exists just now. */
function blocks(path: string): boolean {
  try {
    mkdirSync(path);
    return true;
  } catch (error) {
    if (hasCode(error, 'EEXIST')) return false;
    throw error;
  }
}

test('T5: a line of pg_hba.conf and a setting that a standby lacks are named, without secrets', async (t) => {
  const { trial, a, b } = await settledTrial(t);
  const rule =
    'host all billing all ldap ldapserver=x ldapbasedn=y ldapbinddn=z ldapbindpasswd=hush';
  const undoRule = trial.configure(a, 'pg_hba.conf', rule);
  // The server continues with the line, although its view no longer shows it.
  const file = trial.fileOf(a, 'configuration/pg_hba.conf');
  const published = () => readFileSync(trial.fileOf(a, 'data/pg_stat_tmp/koi.stat'), 'utf8');
  await trial.until('a describes its rules', () => published().includes('billing'), [a]);
  writeFileSync(file, readFileSync(file, 'utf8').replace(`${rule}\n`, ''));
  const undoSetting = trial.configure(b, 'postgresql.conf', "work_mem = '9MB'");
  const text = await trial.untilCheck(b, SERVES, 'failed', [a, b]);
  t.regex(
    text,
    /admits clients through "host all billing all ldap .*pg_hba\.conf:\d+\), but no line on this host/,
  );
  t.notRegex(`${text} ${published()}`, /hush/);
  t.regex(await trial.untilCheck(b, SAME, 'warning'), /^work_mem is 9MB here, and 4MB on /);
  trial.enter(b, [], { differs: 'pg_hba.conf\nwork_mem' });
  await trial.untilCheck(b, SERVES, 'passed');
  await trial.untilCheck(b, SAME, 'passed');
  trial.enter(b);
  undoRule();
  undoSetting();
  await trial.untilCheck(b, SERVES, 'passed', [...HOSTS]);
});

test('T5: an extension and a locale that a standby lacks are named once a database uses them', async (t) => {
  const { trial, a, b } = await settledTrial(t);
  const shared = trial.sql(a, "select setting from pg_config where name = 'SHAREDIR'");
  const [extensions, locales] = [trial.fileOf(b, 'extensions'), trial.fileOf(b, 'locales')];
  cpSync(`${shared}/extension`, extensions, { recursive: true, dereference: true });
  rmSync(`${extensions}/citext.control`);
  // The C library then finds this locale only under its other spelling.
  cpSync('/usr/lib/locale', locales, { recursive: true, dereference: true });
  renameSync(`${locales}/C.utf8`, `${locales}/C.UTF-8`);
  const mounts = `mount --bind ${extensions} ${shared}/extension && mount --bind ${locales} /usr/lib/locale`;
  const restart = async (words: readonly string[]) => {
    trial.run(b, 'stop');
    trial.enter(b, words);
    await trial.untilFollows(b);
  };
  trial.sql(a, 'create extension citext');
  trial.sql(a, "create database unicode template template0 encoding 'UTF8' locale 'C.utf8'");
  await restart(['unshare', '--mount', 'sh', '-c', `${mounts} && exec "$@"`, 'sh']);
  const text = () => trial.health(b).checks.find(({ name }) => name === SERVES)?.text ?? '';
  await trial.until('b names both', () => /unicode.*citext/.test(text()), [a, b]);
  t.regex(text(), /^the database unicode uses the locale C\.utf8, .* Other differences: citext$/);
  // The alarm is true: this server refuses the clients of that database.
  t.throws(() => trial.sql(b, '\\connect unicode'), { message: /locale is incompatible/ });
  trial.sql(a, 'drop database unicode');
  trial.sql(a, 'drop extension citext');
  await restart([]);
});

test('T5: a server that koi cannot describe does not pass, and its last description is withdrawn', async (t) => {
  const { trial, a, b } = await settledTrial(t);
  await trial.untilCheck(b, SERVES, 'passed', [a, b]);
  const fileOf = (host: Host, ending: string) =>
    trial.fileOf(host, `data/pg_stat_tmp/koi.${ending}`);
  for (const host of [b, a]) {
    const file = fileOf(host, 'stat');
    const checks = () => trial.health(host).checks;
    const warns = () => {
      // The agent writes a file again that somebody else has touched.
      utimesSync(file, new Date(), new Date());
      return checks().some(({ text }) =>
        /cannot summarize this server's configuration: .*koi\.tmp/.test(text),
      );
    };
    await trial.until('no draft is being written', () => blocks(fileOf(host, 'tmp')), [host]);
    await trial.until(`${host} warns`, warns, [host]);
    t.false(checks().some(({ name }) => name === SERVES));
  }
  const isWithdrawn = () => statSync(fileOf(a, 'stat')).mtimeMs === 0;
  await trial.until('a withdraws its description', isWithdrawn, [a]);
  for (const host of [a, b]) rmSync(fileOf(host, 'tmp'), { recursive: true });
  await trial.untilCheck(b, SERVES, 'passed', [a, b]);
});
