// Tests the manual's backups of PostgreSQL by typing its commands on three hosts with koi: backups whoever is primary,
// a moment in the past that becomes the cluster again, and standbys from a backup.

import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test, { type ExecutionContext } from 'ava';
import { MarkedPage } from '../man/marked-page.ts';
import { missingForGuests } from './guest-base.ts';
import { GuestCluster, PATIENT_TIMES } from './guest-cluster.ts';
import { fetchPackages } from './guest-packages.ts';
import { PostgresGuests } from './postgres-guests.ts';
import { trialPackage } from './trial-package.ts';

const here = skipIfMissing(test.serial, missingForGuests());
const postgresql = new MarkedPage('guides/postgresql.md');
const page = new MarkedPage('guides/backups.md');
const restoring = new MarkedPage('operation/restoring.md');
const SERVICE = '/etc/koi/services/50-postgresql/koi-service.yaml';
let cluster: GuestCluster;

test.before('install', async (t) => {
  t.timeout(600_000);
  cluster = await GuestCluster.openReady(trialPackage(), PATIENT_TIMES);
  // Standbys that replay a backup fetch each file of the archive over ssh.
  cluster.untilMax = 180_000;
  await fetchPackages(cluster, 'postgresql', 'pgbackrest', 'barman', 'barman-cli', 'rsync');
  await cluster.typeLines(postgresql.lines('install'));
  await cluster.typeLines(page.lines('ssh'));
  await cluster.addService(...postgresql.service('service'));
  await cluster.untilSettled();
});
test.after.always('remove', async () => await cluster?.close());

type Tool = 'pgbackrest' | 'barman';

/** Writes the files of a block. Each starts with a line such as "# /etc/pgbackrest.conf on a and b". */
async function writeFiles(block: string): Promise<void> {
  for (const [, file, hosts, text] of block.matchAll(/^[#;] (\/\S+) on (.+)\n((?:.+\n)+)/gm)) {
    for (const host of hosts?.match(/\b[abc]\b/g) ?? []) {
      await cluster.guest(host).type(`cat >${file} <<'END'\n${text}END`);
    }
  }
}

/** Waits until each host could take over. Returns the primary. */
async function untilReady(): Promise<string> {
  await cluster.untilSettled();
  return await cluster.untilTrue('automatic failover is ready', async () => {
    const { out } = await cluster.guest('a').attempt('koi-admin get-cluster --check');
    return /^READY: (\w) is master/.exec(out)?.[1];
  });
}

async function ask(host: string, statement: string): Promise<string> {
  const line = `runuser -u postgres -- psql -XAtqc "${statement}"`;
  return (await cluster.guest(host).type(line)).trim();
}

async function restoreCluster(tool: Tool, moment: string): Promise<void> {
  const a = cluster.guest('a');
  await cluster.typeEverywhere(() => 'rm -rf /var/lib/postgresql/15/main.before-restore');
  await cluster.typeLines(restoring.lines('stop'));
  for (const { host, line } of restoring.lines('restore')) {
    if (line.includes(tool)) await cluster.guest(host).type(line.replace(/2026-[^']+/, moment));
  }
  await cluster.typeLines([...restoring.lines('replay'), ...restoring.lines('hand-over')]);
  await cluster.until('a stands by', ({ runners }) =>
    runners.some(({ name, state }) => name === a.name && state === RunnerState.STANDBY),
  );
  // The command asks only on a terminal. The first promotion may fail, and koi repeats it.
  await a.attempt(`echo a | script -qec '${restoring.line('accept-loss')}' /dev/null`);
  await cluster.until('a is the primary', ({ runners }) =>
    runners.some(({ name, promoted }) => name === a.name && promoted),
  );
  await cluster.typeLines(restoring.lines('start-others'));
  // One standby is enough for a failover, while the other may still restore its backup.
  await new PostgresGuests(cluster).untilInSync();
  await untilReady();
}

/** Follows the guide from the first backup to new standbys. a is the primary before and after. */
async function followPage(t: ExecutionContext, tool: Tool): Promise<void> {
  await cluster.typeLines(page.lines(`install-${tool}`));
  await writeFiles(page.block(`files-${tool}`));
  await untilReady();
  await cluster.typeLines(page.lines(`first-${tool}`));

  // The archive continues on the next primary.
  const before = await untilReady();
  await ask(before, 'drop table if exists deed; create table deed (number int)');
  const primary = before === 'b' ? 'c' : 'b';
  await promote(primary);
  await ask(primary, 'insert into deed values (1)');
  const moment = await ask(primary, 'select clock_timestamp()');
  await ask(primary, 'select pg_sleep(1)');
  await ask(primary, 'drop table deed');

  const setting = page.block(`setting-${tool}`);
  await cluster.typeEverywhere(() => `cat >>${SERVICE} <<'END'\n${setting}END`);
  await restoreCluster(tool, moment);

  for (const { name } of cluster.others()) {
    t.is(await ask(name, 'table deed'), '1', `the row on ${name}`);
    const log = await cluster.guest(name).type('journalctl -u koi-runner -o cat');
    t.is(/restores a backup to/.test(log), name !== 'a', `who restores: ${name}\n${log}`);
    t.notRegex(log, /of no use/, `the backup on ${name}`);
  }
  // Nothing of the restore is left that would change the next failover, or the archive.
  await promote('c');
  const changed = "select name from pg_settings where sourcefile like '%auto.conf'";
  for (const { name } of cluster.others()) {
    t.is(
      await ask(name, `${changed} and name <> 'synchronous_standby_names'`),
      '',
      `settings left on ${name}`,
    );
  }
  await promote('a');
  t.deepEqual(cluster.faults(), []);
}

/** Makes a host in sync the primary, even if its first promotion after a restore has just failed. */
async function promote(host: string): Promise<void> {
  const inSync = new RegExp(`^postgresql: .*\\b${host}\\b.* in sync with`, 'm');
  await cluster.untilTrue(`${host} is in sync`, async () => {
    // An old primary stays in sync, and counts as a standby until koi has found its server stopped.
    const receiver = await ask(host, 'select status from pg_stat_wal_receiver').catch(() => '');
    if (receiver !== 'streaming') return;
    const { out } = await cluster.guest(host).attempt('koi-admin why');
    return inSync.test(out) || undefined;
  });
  await cluster.untilSettled();
  await cluster.guest(host).type(`koi-admin promote ${host} --force --wait`);
  await untilReady();
}

here('pgBackRest', async (t) => {
  await followPage(t, 'pgbackrest');
  await cluster.guest('c').type('runuser -u postgres -- pgbackrest --stanza=main check');
});

here('Barman', async (t) => {
  await cluster.typeEverywhere(
    () => `sed -i /^restore:/d ${SERVICE}; journalctl --rotate --vacuum-size=1`,
  );
  await followPage(t, 'barman');
});
