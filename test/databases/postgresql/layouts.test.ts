// Tests that koi finds PostgreSQL where the packages of Red Hat's family put it. Each host sees this machine's programs
// in other places, and has neither Debian's configuration nor its logs.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import type { Host } from '../../programs/agents/replicated-trial.ts';
import { test } from './namespaced-test.ts';
import { BIN, VERSION } from './postgres-files.ts';
import { PostgresTrial } from './postgres-trial.ts';

/** $1: a directory for /var/lib/pgsql, which is also the home of postgres. The other lines add the programs. */
const ENTER = `
mount -t tmpfs tmpfs /mnt
for place in etc usr; do
  mkdir -p /mnt/$place/upper /mnt/$place/work
  mount -t overlay overlay -o lowerdir=/$place,upperdir=/mnt/$place/upper,workdir=/mnt/$place/work /$place
done
rm /etc/debian_version
sed -i s,/var/lib/postgresql,/var/lib/pgsql, /etc/passwd
mount -t tmpfs tmpfs /var/log
mkdir -p /mnt/lib/pgsql
mount --bind /mnt/lib /var/lib
mount --bind "$1" /var/lib/pgsql
`;

/** PGDG's package of a version. */
const pgdg = (version: string) =>
  `mkdir -p /usr/pgsql-${version} && ln -s ${BIN} /usr/pgsql-${version}/bin\n`;

/** The distribution's own package. Its unit starts the server by the second link. */
const OWN = `ln -sf ${BIN}/* /usr/bin/ && ln -sf postgres /usr/bin/postmaster\n`;

/** Gives a host such places. Returns a function that runs a command there as postgres. */
async function move(t: ExecutionContext, trial: PostgresTrial, host: Host, programs: string) {
  const home = join(trial.files.folder, host, 'pgsql');
  mkdirSync(home);
  spawnSync('chown', ['postgres:', home]);
  const script = `set -e${ENTER}${programs}echo ready; exec sleep infinity`;
  const words = ['--mount', 'sh', '-c', script, 'sh', home];
  const holder = spawn('unshare', words, { stdio: ['ignore', 'pipe', 'inherit'] });
  t.teardown(() => holder.kill('SIGKILL'));
  const [event] = await Promise.race([once(holder.stdout, 'data'), once(holder, 'exit')]);
  if (typeof event === 'number') throw new Error(`no such places on ${host} (${event})`);
  const inside = ['nsenter', `--mount=/proc/${holder.pid}/ns/mnt`, '--'];
  // This is no installed version, as the default is on most hosts.
  const settings = { cluster: '99/main', programs: '', data: '', configuration: '', log: '' };
  trial.enter(host, inside, settings);
  return (...command: readonly string[]): string => {
    const [program = '', ...rest] = [...trial.network.enter(host), ...inside];
    const all = [...rest, 'runuser', '-u', 'postgres', '--', ...command];
    const { status, stdout, stderr } = spawnSync(program, all, { encoding: 'utf8' });
    if (status !== 0) throw new Error(`${command.join(' ')}: ${stderr}`);
    return stdout;
  };
}

test("servers of PGDG's packages, of Red Hat's and of Debian's replace each other", async (t) => {
  const trial = await PostgresTrial.openFor(t);
  const onA = await move(t, trial, 'a', OWN);
  await move(t, trial, 'b', pgdg(VERSION));
  const data = '/var/lib/pgsql/data';
  onA('/usr/bin/initdb', '-N', '-A', 'peer', data);
  const settings = "logging_collector = on\nlog_filename = 'own.log'\nfsync = off\n";
  onA('sh', '-c', `printf "%s" "${settings}" >>${data}/postgresql.conf`);
  const sockets = join(trial.files.folder, 'a/sockets');
  const start = ['-w', '-l', '/dev/null', '-p', '/usr/bin/postmaster', '-o', `-k ${sockets}`];
  onA('/usr/bin/pg_ctl', '-D', data, ...start, 'start');
  trial.sql('a', 'create table deed (text text)');
  trial.write('a', 'before');

  t.is(trial.run('a', 'start').code, 0);
  trial.run('a', 'stop');
  trial.write('a', 'meanwhile');
  trial.mustPromote('a');
  t.is(trial.sql('a', 'show data_directory'), data);
  await trial.untilFollows('b', 'c');
  t.is(trial.sql('b', 'show data_directory'), `/var/lib/pgsql/${VERSION}/data`);
  await trial.untilInStep('a', 'b', 'c');
  trial.kill('a');
  trial.mustPromote('b');
  t.is(trial.rows('b'), 'before meanwhile');
  trial.run('a', 'status');
  t.regex(trial.said('a'), /exited unexpectedly: see \/var\/lib\/pgsql\/data\/log\/own\.log for/);
  await trial.untilFollows('a', 'c');
  await trial.untilInStep('a', 'b', 'c');
});

test('a host without PostgreSQL, or with several versions, is told what to do', async (t) => {
  const trial = await PostgresTrial.openFor(t);
  await move(t, trial, 'a', '');
  const refusal = (changes = {}) => trial.run('a', 'start', changes).said;
  t.is(refusal(), 'PostgreSQL is not installed in /usr/bin: dnf install postgresql-server');
  t.regex(
    refusal({ KOI_SET_PROGRAMS: '/opt/bin' }),
    /^PostgreSQL is not installed in \/opt\/bin: /,
  );
  await move(t, trial, 'b', `${pgdg('16')}${pgdg('17')}`);
  t.is(
    trial.run('b', 'start').said,
    'PostgreSQL is not installed in /usr/pgsql-99/bin: specify one of the installed versions, as in cluster: 17',
  );
});
