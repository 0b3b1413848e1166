// Tests the upgrade from the release whose agent stored the hosts in sync itself, next to the database's name.
import { once } from 'node:events';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from './namespaced-test.ts';
import { settledTrial } from './shared-trial.ts';

/** The value that this release stores while all three hosts are in sync. */
function keptBefore(value: string, hosts: readonly string[]): string {
  const [system, timeline, epoch] = value.split(' ');
  return `${system} ${timeline} ${epoch} sync ${hosts.join(' ')}`;
}

test('its hosts in sync become those of the cluster, and no server restarts', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  const serverOf = (host: string) =>
    readFileSync(join(trial.files.folder, host, 'data/postmaster.pid'), 'utf8').split('\n')[0];
  const before = [a, b, c].map(serverOf);
  trial.value = keptBefore(trial.value, [a, b, c]);
  trial.leader.isEarlier = true;
  for (const host of [a, b, c, a]) trial.run(host, 'status');
  t.is(trial.value, keptBefore(trial.value, [a, b, c]));
  t.is(trial.sql(a, 'show synchronous_standby_names'), `ANY 1 ("${b}", "${c}")`);
  trial.leader.isEarlier = false;
  await trial.untilInStep(a, b, c);
  t.regex(trial.value, / sync =$/);
  t.deepEqual([a, b, c].map(serverOf), before);
});

test('its hosts in sync count if the primary dies before the cluster knows them', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  trial.value = keptBefore(trial.value, [a, b, c]);
  trial.leader.isEarlier = true;
  trial.run(a, 'status');
  trial.write(a, 'confirmed');
  trial.kill(a);
  trial.leader.isEarlier = false;
  trial.mustPromote(b);
  t.is(trial.rows(b), 'confirmed');
  await trial.untilFollows(a, c);
  await trial.untilInStep(a, b, c);
});

test('under a leader of that release no standby is promoted, and the primary stays', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  trial.value = keptBefore(trial.value, [a, b, c]);
  trial.leader.isEarlier = true;
  const refused = trial.run(b, 'promote');
  t.is(refused.code, 94, refused.said);
  t.is(trial.run(a, 'status').code, 90);
  trial.write(a, 'confirmed');
  trial.leader.isEarlier = false;
  await trial.untilInStep(a, b, c);
});

test('a standby that it has started keeps its settings, and seals', async (t) => {
  const { trial, a, b } = await settledTrial(t);
  trial.run(b, 'stop');
  const run = trial.recordOf(b);
  for (const directory of [run, trial.agentDirectoryOf(b)]) rmSync(directory, { recursive: true });
  const file = (name: string) => trial.fileOf(b, name);
  const primary = `host=${trial.network.addressOf(a)} user=koi passfile=${trial.files.passfile}`;
  const files = {
    up: '',
    'follow.conf': `primary_conninfo = '${primary} application_name=${b}'\n`,
    'postgresql.conf': `listen_addresses = '*'
include_if_exists = '${file('configuration/postgresql.conf')}'
data_directory = '${file('data')}'
hba_file = '${file('configuration/pg_hba.conf')}'
unix_socket_directories = '${file('sockets')}'
wal_retrieve_retry_interval = 500ms
include = '${run}/follow.conf'
`,
  };
  mkdirSync(run);
  for (const [name, text] of Object.entries(files)) writeFileSync(join(run, name), text);
  const words = [
    'start',
    '-D',
    file('data'),
    '-l',
    file('log'),
    '-o',
    `-c config_file=${run}/postgresql.conf`,
  ];
  await once(trial.startClient(t, b, 'pg_ctl', ...words), 'exit');
  const started = trial.sql(b, 'select pg_postmaster_start_time()');
  t.teardown(() => {
    // Without koi's environment, the other tests would not find this server.
    trial.run(b, 'stop');
  });
  await trial.untilFollows(b);
  await trial.untilCheck(b, 'commits-wait', 'passed');
  t.is(trial.sql(b, 'show wal_retrieve_retry_interval'), '500ms');
  t.is(trial.sql(b, 'select count(*) from pg_settings where pending_restart'), '0');
  t.is(trial.run(b, 'status', { KOI_SEAL: '1' }).code, 91);
  t.is(trial.sql(b, 'select count(*) from pg_stat_wal_receiver'), '0');
  t.is(trial.sql(b, 'select pg_postmaster_start_time()'), started);
});
