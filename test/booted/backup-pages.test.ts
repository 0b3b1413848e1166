// Tests the manual's backups of PostgreSQL by typing its commands for two hosts and a witness: backups whoever is
// primary, a moment in the past that becomes the cluster again, and standbys from a backup.

import { basename, dirname } from 'node:path';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test, { type ExecutionContext } from 'ava';
import { stayInSync } from '../daemons/cluster/in-sync.ts';
import { MarkedPage } from '../static/man/marked-page.ts';
import { missingForGuests } from './guest-base.ts';
import type { GuestCluster } from './guest-cluster.ts';
import { PostgresGuests } from './postgres-guests.ts';
import { trialPackage } from './trial-package.ts';
import { otherThan, PAIR, Workstation } from './workstation.ts';

const here = skipIfMissing(test.serial, missingForGuests());
const postgresql = new MarkedPage('guides/postgresql.md');
const page = new MarkedPage('guides/backups.md', PAIR);
const restoring = new MarkedPage('operation/restoring.md', PAIR);
const SERVICE = '/etc/koi/services/50-postgresql/koi-service.yaml';
const SLOW_ARCHIVE = '/usr/local/bin/pgbackrest';
let desk: Workstation;
let cluster: GuestCluster;

test.before('install', async (t) => {
  t.timeout(600_000);
  const packages = ['postgresql', 'pgbackrest', 'barman', 'barman-cli', 'rsync'];
  desk = await Workstation.open(trialPackage(), ['a', 'b', 'c'], packages);
  cluster = desk.guests;
  // A standby restores a backup, and replays the archive over ssh.
  cluster.untilMax = 180_000;
  await desk.install();
  await desk.typeLines([...postgresql.lines('add'), ...page.lines('ssh')]);
});
test.after.always('remove', async () => await cluster?.close());

type Tool = 'pgbackrest' | 'barman';

/** Writes the files of a block. Each starts with a line such as "# /etc/pgbackrest.conf on a and b". */
async function writeFiles(block: string): Promise<void> {
  for (const [, file = '', hosts, text] of block.matchAll(/^[#;] (\/\S+) on (.+)\n((?:.+\n)+)/gm)) {
    for (const host of hosts?.match(/\b[abc]\b/g) ?? []) {
      await cluster
        .guest(host)
        .type(`cd ${dirname(file)} && cat >${basename(file)} <<'END'\n${text}END`);
    }
  }
}

async function ask(host: string, statement: string): Promise<string> {
  const line = `runuser -u postgres -- psql -XAtqc "${statement}"`;
  return (await cluster.guest(host).type(line)).trim();
}

/** Makes pgBackRest take longer for a file than koi waits when it stops a server. */
async function slowArchive(host: string): Promise<void> {
  await cluster.guest(host).type(`install -m 755 /dev/stdin ${SLOW_ARCHIVE} <<'END'
#!/bin/sh
case $* in *archive-push*) sleep 25 ;; esac
exec /usr/bin/pgbackrest "$@"
END`);
}

async function restoreCluster(tool: Tool, moment: string): Promise<void> {
  const a = cluster.guest('a');
  await desk.typeOnPair('rm -rf /var/lib/postgresql/*/main.before-restore');
  await desk.typeLines(restoring.lines('stop'));
  await desk.typeOnPair(`rm -f ${SLOW_ARCHIVE}`);
  for (const { host, line } of restoring.lines('restore')) {
    if (line.includes(tool)) await cluster.guest(host).type(line.replace(/2026-[^']+/, moment));
  }
  await desk
    .typeLines([...restoring.lines('replay'), ...restoring.lines('hand-over')])
    .catch(async (cause) => {
      throw new Error(await a.type('tail -n 20 /var/log/postgresql/restore.log'), { cause });
    });
  await cluster.until('a stands by', ({ runners }) =>
    runners.some(({ name, state }) => name === a.name && state === RunnerState.STANDBY),
  );
  // The command asks only on a terminal. The first promotion may fail, and koi repeats it.
  await a.attempt(`echo a | script -qec '${restoring.line('accept-loss')}' /dev/null`);
  await cluster.until('a is the primary', ({ runners }) =>
    runners.some(({ name, promoted }) => name === a.name && promoted),
  );
  await desk.typeLines(restoring.lines('start-others'));
  await new PostgresGuests(cluster).untilInSync(PAIR);
  await desk.untilReady();
}

/** Follows the guide from the first backup to new standbys. */
async function followPage(t: ExecutionContext, tool: Tool): Promise<void> {
  t.timeout(900_000);
  const since = Date.now();
  if ((await desk.untilReady()) !== 'a') await promote('a');
  await desk.typeLines(page.lines(`install-${tool}`));
  await writeFiles(page.block(`files-${tool}`));
  await desk.untilReady();
  await desk.typeLines(page.lines(`first-${tool}`));

  // The archive continues on the next primary.
  const before = await desk.untilReady();
  await ask(before, 'drop table if exists deed; create table deed (number int)');
  const primary = otherThan(before);
  await promote(primary);
  await ask(primary, 'insert into deed values (1)');
  const moment = await ask(primary, 'select clock_timestamp()');
  await ask(primary, 'select pg_sleep(1)');
  if (tool === 'pgbackrest') await slowArchive(primary);
  await ask(primary, 'drop table deed');

  const setting = page.block(`setting-${tool}`);
  await desk.typeOnPair(`cat >>${SERVICE} <<'END'\n${setting}END`);
  await restoreCluster(tool, moment);

  for (const name of PAIR) {
    t.is(await ask(name, 'table deed'), '1', `the row on ${name}`);
    const log = await cluster.guest(name).journal('koi-runner', since);
    t.is(/restoring a backup to/.test(log), name !== 'a', `who restores: ${name}\n${log}`);
    t.notRegex(log, /backup cannot be used/, `the backup on ${name}`);
  }
  // Nothing of the restore is left that would change the next failover, or the archive.
  await promote('b');
  const changed = "select name from pg_settings where sourcefile like '%auto.conf'";
  for (const name of PAIR) {
    t.is(
      await ask(name, `${changed} and name <> 'synchronous_standby_names'`),
      '',
      `settings left on ${name}`,
    );
  }
}

/** Makes a host in sync the primary, even if its first promotion after a restore has just failed. */
async function promote(host: string): Promise<void> {
  await cluster.until('both hosts are in sync', stayInSync(PAIR));
  await desk.untilReady();
  await cluster.guest(host).type(`koi-admin promote ${host} --force --wait`);
  await desk.untilReady();
}

here('pgBackRest', async (t) => {
  await followPage(t, 'pgbackrest');
  await cluster.guest('c').type('runuser -u postgres -- pgbackrest --stanza=main check');
});

here('Barman', async (t) => {
  await desk.typeOnPair(`sed -i /^restore:/d ${SERVICE}`);
  await followPage(t, 'barman');
});
