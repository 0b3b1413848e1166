// Tests a full disk, a wrong password, and connections by TLS.

import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { signalQuietly } from '../../../services/agent/src/io/server-processes.ts';
import { backgroundProcessOf } from '../../../services/agent/src/postgresql/server/server-processes.ts';
import { HOSTS, type Host } from '../../programs/agents/replicated-trial.ts';
import { test } from './namespaced-test.ts';
import { asPostgres } from './postgres-files.ts';
import { PostgresTrial } from './postgres-trial.ts';

/**
 * Lets the startup process after a crash die before the main process has heard that the replay has begun. A full disk
 * does that by chance, and PostgreSQL 18 then stays in recovery. Without `crash`, the checkpointer is killed.
 */
async function killRecovery(trial: PostgresTrial, host: Host, crash?: () => void): Promise<void> {
  const data = trial.sql(host, 'show data_directory');
  const server = Number.parseInt(trial.sql(host, "select pg_read_file('postmaster.pid')"), 10);
  const kill = (name: 'checkpointer' | 'startup') => {
    const part = backgroundProcessOf(server, name);
    if (part !== undefined) signalQuietly(part.id, 'SIGKILL');
  };
  // The startup process reads this file before the replay. As a pipe, it holds that process up.
  const file = `/proc/${server}/root${data}/pg_logical/replorigin_checkpoint`;
  renameSync(file, `${file}.kept`);
  execFileSync('mkfifo', ['--mode=666', file]);
  if (crash === undefined) kill('checkpointer');
  else crash();
  const pipe = await open(file, 'w');
  process.kill(server, 'SIGSTOP');
  renameSync(`${file}.kept`, file);
  const log = () => readFileSync(trial.files.logOf(host), 'utf8');
  const before = log().length;
  await pipe.writeFile(readFileSync(file)).finally(() => pipe.close());
  await trial.until('the replay begins', () => log().includes('redo starts', before), []);
  kill('startup');
  await trial.until('it is gone', () => backgroundProcessOf(server, 'startup') === undefined, []);
  process.kill(server, 'SIGCONT');
}

/** Gives a its own disk, in a mount namespace that ends with the test. Returns a function that runs a command there. */
async function giveSmallDisk(t: ExecutionContext, trial: PostgresTrial) {
  const place = join(trial.files.folder, 'a');
  const options = `size=160m,uid=${trial.files.user},gid=${trial.files.user}`;
  const script = `mount -t tmpfs -o ${options} tmpfs '${place}/disk' && echo ready && exec cat`;
  spawnSync('install', ['-d', '-o', 'postgres', `${place}/disk`]);
  const holder: ChildProcess = spawn('unshare', ['--mount', 'sh', '-c', script]);
  t.teardown(() => holder.kill('SIGKILL'));
  if (holder.stdout === null) throw new Error('the disk has no output');
  await once(holder.stdout, 'data');
  const enter = [`nsenter`, `--mount=/proc/${holder.pid}/ns/mnt`, '--'];
  trial.enter('a', enter, { data: `${place}/disk/data` });
  return (command: string) =>
    spawnSync('nsenter', [...enter.slice(1), 'sh', '-c', `cd '${place}/disk' && ${command}`]);
}

test('a rewind waits for room on a full disk, and no copy is needed', async (t) => {
  const trial = await PostgresTrial.openFor(t);
  const onDisk = await giveSmallDisk(t, trial);
  await trial.settle();
  trial.write('a', '1');
  await trial.untilInStep('a', 'b', 'c');
  trial.network.unplug('a');
  trial.sql('a', "set synchronous_commit = local; insert into deed values ('unconfirmed')");
  trial.kill('a');
  trial.mustPromote('b');
  // Not earlier: packets of the dead server are still on their way.
  trial.network.plug('a');
  await trial.untilFollows('c');
  trial.write('b', '2');
  // The server still has room for its crash recovery.
  onDisk('head -c 1M /dev/zero >spare; cat /dev/zero >full; rm spare');
  trial.forgetOutput('a');
  await trial.untilSaid('a', /pg_rewind has to wait, because the disk that holds \S+ is full/);
  onDisk('rm full');
  await trial.untilFollows('a');
  await trial.untilInStep('a', 'b', 'c');
  t.is(await trial.replayedRows('a'), '1 2');
  t.notRegex(trial.said('a'), /copies all data|decided: copy/);
});

test('a full disk ends the primary; once there is room it follows the next one', async (t) => {
  const trial = await PostgresTrial.openFor(t);
  const onDisk = await giveSmallDisk(t, trial);
  await trial.settle();
  trial.write('a', '1');
  await killRecovery(trial, 'a', () => {
    onDisk('cat /dev/zero >full');
    t.throws(() => trial.sql('a', 'create table big as select generate_series(1, 1000000)'));
    t.throws(() => {
      for (const _ of [1, 2, 3]) trial.sql('a', 'select pg_switch_wal(), txid_current()');
    });
  });
  await trial.untilStatus('a', 1);
  t.regex(trial.run('a', 'failed').said, /the disk that holds \S+ is full/);
  trial.mustPromote('b');
  await trial.untilFollows('c');
  trial.write('b', '2');
  onDisk('rm full');
  await trial.untilFollows('a');
  await trial.untilInStep('a', 'b', 'c');
  t.is(await trial.replayedRows('a'), '1 2');

  // A standby in that state may answer and receive, but replays nothing.
  trial.forgetOutput('c');
  await killRecovery(trial, 'c');
  trial.write('b', '3');
  await trial.untilSaid('c', /its startup process has exited|exited unexpectedly/);
  await trial.untilStatus('c', 91);
  await trial.untilAnswers('c', 'select count(*) from deed', '3');
  t.notRegex(trial.said('c'), /copies all data|pg_rewind/);
});

test('the servers connect by TLS with the configured CA, and authenticate by password', async (t) => {
  const trial = await PostgresTrial.openFor(t);
  const folder = join(trial.files.folder, 'a');
  const [key, certificate] = [join(folder, 'key'), join(folder, 'certificate')];
  const request =
    'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=servers';
  asPostgres('openssl', ...request.split(' '), '-keyout', key, '-out', certificate);
  const settings = { tls: 'verify-ca', 'tls-ca': certificate };
  for (const host of HOSTS) {
    const file = join(trial.files.folder, host, 'configuration/postgresql.conf');
    const lines = `ssl_cert_file = '${certificate}'\nssl_key_file = '${key}'\nssl = on\n`;
    writeFileSync(file, lines, { flag: 'a' });
    trial.enter(host, [], settings);
  }
  await trial.settle();
  const query = `select count(*) from pg_stat_ssl join pg_stat_replication using (pid) where ssl`;
  t.is(trial.sql('a', query), '2');
  // A host with another password logs that, and does not count as ready.
  trial.files.write(`${folder}/other`, '*:*:*:koi:wrong\n', 0o600);
  trial.enter('c', [], { ...settings, passfile: `${folder}/other` });
  trial.kill('c');
  const refusal = /cannot replicate from a: .*password authentication failed for user "koi"/;
  await trial.until('c logs the refusal', () => refusal.test(trial.said('c')), ['c']);
  await trial.untilStatus('c', 93);
  await trial.untilInStep('a', 'b');
  rmSync(`${folder}/other`);
  t.regex(trial.run('c', 'start').said, /^postgres cannot read /);
});

test("verify-full accepts only a certificate with the host's name, in the servers and in the checks", async (t) => {
  const trial = await PostgresTrial.openFor(t);
  const place = (name: string) => join(trial.files.folder, 'a', name);
  const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2'.split(' ');
  asPostgres(
    'openssl',
    ...request,
    '-subj',
    '/CN=ca',
    '-keyout',
    place('ca.key'),
    '-out',
    place('ca'),
  );
  const certify = (host: Host, name: string) => {
    const signed = [
      '-CA',
      place('ca'),
      '-CAkey',
      place('ca.key'),
      '-addext',
      `subjectAltName=DNS:${name}`,
    ];
    asPostgres(
      'openssl',
      ...request,
      ...signed,
      '-subj',
      '/CN=server',
      '-keyout',
      place(`${host}.key`),
      '-out',
      place(host),
    );
  };
  for (const host of HOSTS) {
    certify(host, `${host}.db.example.com`);
    const lines = `ssl_cert_file = '${place(host)}'\nssl_key_file = '${place(`${host}.key`)}'\nssl = on\n`;
    writeFileSync(trial.fileOf(host, 'configuration/postgresql.conf'), lines, { flag: 'a' });
    trial.enter(host, [], {
      tls: 'verify-full',
      'tls-ca': place('ca'),
      'tls-domain': 'db.example.com',
    });
  }
  await trial.settle();
  t.regex(
    trial.sql('b', 'show primary_conninfo'),
    /host=a\.db\.example\.com hostaddr=.* sslmode=verify-full/,
  );
  certify('a', 'c.db.example.com');
  trial.sql('a', 'select pg_reload_conf()');
  trial.run('b', 'stop');
  t.regex(
    await trial.untilCheck('b', 'logs-in-to-peers', 'warning'),
    /cannot log in to a: .*a\.db\.example\.com/,
  );
  t.is(trial.sql('b', 'select count(*) from pg_stat_wal_receiver'), '0');
  certify('a', 'a.db.example.com');
  trial.sql('a', 'select pg_reload_conf()');
  await trial.untilFollows('b');
});
