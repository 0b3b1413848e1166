// Tests docs/PGBACKREST.md, docs/BARMAN.md and docs/RESTORING.md by typing their commands on three hosts with koi and a
// database: backups whoever is primary, a moment in the past that becomes the cluster again, and standbys from a
// backup.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test, { type ExecutionContext } from 'ava';
import { ROOT } from '../../packaging/bundles.ts';
import { missingForGuests } from './guest-base.ts';
import { GuestCluster, PATIENT_TIMES } from './guest-cluster.ts';
import { fetchPackages } from './guest-packages.ts';
import { stepCommands, typedLines } from './page-lines.ts';
import { trialPackage } from './trial-package.ts';

const here = skipIfMissing(test.serial, missingForGuests());
const readPage = (name: string): string => readFileSync(join(ROOT, 'docs', name), 'utf8');
const postgresql = readPage('POSTGRESQL.md');
const SERVICE = '/etc/koi/services/50-postgresql/koi-service.yaml';
let cluster: GuestCluster;

test.before('install', async (t) => {
  t.timeout(600_000);
  cluster = await GuestCluster.openReady(trialPackage(), PATIENT_TIMES);
  // Standbys that replay a backup fetch each file of the archive over ssh.
  cluster.untilMax = 180_000;
  await fetchPackages(cluster, 'postgresql', 'pgbackrest', 'barman', 'barman-cli', 'rsync');
  await typeSection(postgresql, 'From nothing');
  const [, settings = ''] = /koi-service\.yaml\n([\s\S]*?)^```$/m.exec(postgresql) ?? [];
  await cluster.addService('50-postgresql', settings);
  await cluster.untilSettled();
});
test.after.always('remove', async () => await cluster?.close());

async function typeSection(page: string, title: string): Promise<void> {
  for (const { host, line } of typedLines(page, title)) await cluster.guest(host).type(line);
}

/** Writes the files of a page, such as "# /etc/pgbackrest.conf on a and b". */
async function writeFiles(page: string): Promise<void> {
  for (const [, file, hosts, text] of page.matchAll(/^[#;] (\/\S+) on (.+)\n([\s\S]*?)^```$/gm)) {
    for (const host of hosts?.match(/\b[abc]\b/g) ?? []) {
      await cluster.guest(host).type(`cat >${file} <<'END'\n${text}END`);
    }
  }
}

/** Waits until each host could take over. Returns the primary. */
async function untilReady(command = 'koi-admin get-cluster --check'): Promise<string> {
  await cluster.untilSettled();
  return await cluster.untilTrue('automatic failover is ready', async () => {
    const { out } = await cluster.guest('a').attempt(command);
    return /^READY: (\w) is master/.exec(out)?.[1];
  });
}

async function ask(host: string, statement: string): Promise<string> {
  const line = `runuser -u postgres -- psql -XAtqc "${statement}"`;
  return (await cluster.guest(host).type(line)).trim();
}

/** Types the steps of docs/RESTORING.md. `restore` is the command of the third one, and the host that types it. */
async function restoreCluster(restore: readonly [string, string]): Promise<void> {
  const step = (number: number) => stepCommands(readPage('RESTORING.md'), number);
  const a = cluster.guest('a');
  const [demote = '', stop = ''] = step(1);
  await a.type(demote);
  await cluster.typeEverywhere(() => `rm -rf /var/lib/postgresql/15/main.before-restore; ${stop}`);
  await cluster.typeEverywhere(() => step(2).at(-1) ?? '');
  await cluster.guest(restore[0]).type(restore[1]);
  for (const number of [4, 5]) await a.type(step(number).join('\n'));
  const [start = '', , promote = ''] = step(6);
  await a.type(start);
  await cluster.until('a stands by', ({ runners }) =>
    runners.some(({ name, state }) => name === a.name && state === RunnerState.STANDBY),
  );
  // The command asks only on a terminal. The first promotion may fail, and koi repeats it.
  await a.attempt(`echo a | script -qec '${promote}' /dev/null`);
  await cluster.until('a is the primary', ({ runners }) =>
    runners.some(({ name, promoted }) => name === a.name && promoted),
  );
  const [startOthers = '', ready = ''] = step(7);
  await Promise.all(cluster.others('a').map((guest) => guest.type(startOthers)));
  await untilReady(ready);
}

/** Follows a page from the first backup to new standbys. a is the primary before and after. */
async function followPage(t: ExecutionContext, page: string, host: string): Promise<void> {
  await typeSection(page, 'Setup');
  await writeFiles(page);
  await untilReady();
  await typeSection(page, 'The first backup');

  // The archive continues on the next primary.
  const before = await untilReady();
  await ask(before, 'drop table if exists deed; create table deed (number int)');
  const primary = before === 'b' ? 'c' : 'b';
  await promote(primary);
  await ask(primary, 'insert into deed values (1)');
  const moment = await ask(primary, 'select clock_timestamp()');
  await ask(primary, 'select pg_sleep(1)');
  await ask(primary, 'drop table deed');

  const [, setting = ''] = /^```yaml\n(restore: .+\n)/m.exec(page) ?? [];
  await cluster.typeEverywhere(() => `cat >>${SERVICE} <<'END'\n${setting}END`);
  const [, command = ''] = /^## Restoring\n[\s\S]*?^```sh\n([\s\S]*?)^```$/m.exec(page) ?? [];
  await restoreCluster([host, command.replace(/'2026-[^']+'/, `'${moment}'`)]);

  for (const { name } of cluster.others()) {
    t.is(await ask(name, 'table deed'), '1', name);
    const log = await cluster.guest(name).type('journalctl -u koi-runner -o cat');
    t.is(/restores a backup to/.test(log), name !== 'a', name);
    t.notRegex(log, /of no use/, name);
  }
  // Nothing of the restore is left that would change the next failover, or the archive.
  await promote('c');
  const changed = "select name from pg_settings where sourcefile like '%auto.conf'";
  for (const { name } of cluster.others()) {
    t.is(await ask(name, `${changed} and name <> 'synchronous_standby_names'`), '', name);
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
  await followPage(t, readPage('PGBACKREST.md'), 'a');
  await cluster.guest('c').type('runuser -u postgres -- pgbackrest --stanza=main check');
});

here('Barman', async (t) => {
  await cluster.typeEverywhere(
    () =>
      `rm -r /var/lib/postgresql/.ssh; sed -i /^restore:/d ${SERVICE}; journalctl --rotate --vacuum-size=1`,
  );
  await followPage(t, readPage('BARMAN.md'), 'c');
});
