// Tests from which addresses the role koi may connect.
import {
  chownSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import type { Host } from '../../programs/agents/replicated-trial.ts';
import { test } from './namespaced-test.ts';
import { BIN } from './postgres-files.ts';
import type { PostgresTrial } from './postgres-trial.ts';
import { settledTrial } from './shared-trial.ts';

const OPEN_RULE = 'host all,replication koi all scram-sha-256\n';

function admits(trial: PostgresTrial, server: Host, client: Host): boolean {
  const { network, files } = trial;
  const source = `host=${network.addressOf(server)} user=koi dbname=postgres passfile=${files.passfile}`;
  try {
    network.run(client, `${BIN}/psql`, '-Xw', '-d', source, '-c', 'select');
    return true;
  } catch (error) {
    if (/pg_hba\.conf rejects/.test(String(error))) return false;
    throw error;
  }
}

test('the role koi connects only from members and peer-networks, whatever other rules admit', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  const file = join(trial.files.folder, a, 'configuration/pg_hba.conf');
  const before = readFileSync(file, 'utf8');
  writeFileSync(file, `${before}host all all all scram-sha-256\n`);
  const memberOf = (host: Host) => `${host}=${trial.network.addressOf(host)}`;
  const two = `${memberOf(a)} ${memberOf(b)}`;
  const untilAdmits = (wanted: boolean, changes: Readonly<Record<string, string>>) => {
    trial.run(a, 'status', changes);
    return trial.until(`c is admitted: ${wanted}`, () => admits(trial, a, c) === wanted, []);
  };
  await untilAdmits(false, { KOI_MEMBERS: two });
  t.true(admits(trial, a, b));
  await untilAdmits(true, { KOI_MEMBERS: two, KOI_SET_PEER_NETWORKS: '192.0.2.0/24' });
  await untilAdmits(false, { KOI_MEMBERS: two });
  await untilAdmits(true, {});
  // A new leader does not know the addresses yet.
  const all = readFileSync(file, 'utf8');
  trial.run(a, 'status', { KOI_MEMBERS: `${two} ${c}=` });
  t.is(readFileSync(file, 'utf8'), all);
  writeFileSync(file, before);
});

test('a member may connect from a second address only once it has reported that', async (t) => {
  const { trial, a, b } = await settledTrial(t);
  const { network } = trial;
  network.run(b, 'ip', 'address', 'add', '192.0.2.102/24', 'dev', 'eth0');
  network.run(b, 'ip', 'route', 'add', network.addressOf(a), 'dev', 'eth0', 'src', '192.0.2.102');
  t.false(admits(trial, a, b));
  const untilAdmits = (wanted: boolean, source: string) => {
    trial.run(a, 'status', { KOI_MEMBER_SOURCES: `${b}=${source}` });
    return trial.until(`b is admitted: ${wanted}`, () => admits(trial, a, b) === wanted, []);
  };
  await untilAdmits(true, '192.0.2.102');
  trial.run(a, 'status');
  t.true(admits(trial, a, b), 'a leader that passes no sources on takes nothing away');
  await untilAdmits(false, network.addressOf(b));
  network.run(b, 'ip', 'address', 'del', '192.0.2.102/24', 'dev', 'eth0');
});

test("an earlier release's line for any address goes, and every standby stays admitted", async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  const file = join(trial.files.folder, a, 'configuration/pg_hba.conf');
  const before = readFileSync(file, 'utf8');
  writeFileSync(file, `${OPEN_RULE}local all all peer\n`);
  const senders = "select string_agg(pid::text, ' ' order by pid) from pg_stat_replication";
  const connections = trial.sql(a, senders);
  // koi knows c by an address in another network.
  const near = [a, b].map((host) => `${host}=${trial.network.addressOf(host)}`).join(' ');
  t.is(trial.run(a, 'status', { KOI_MEMBERS: `${near} ${c}=198.51.100.3` }).code, 90);
  const after = readFileSync(file, 'utf8');
  t.false(after.includes(OPEN_RULE));
  t.true(after.includes(` ${trial.network.addressOf(c)}/32 `), after);
  t.is(trial.sql(a, senders), connections);
  writeFileSync(file, before);
});

test('a pg_hba.conf that is a link stays one if postgres may write its target', async (t) => {
  const { trial, b } = await settledTrial(t);
  const file = join(trial.files.folder, b, 'configuration/pg_hba.conf');
  const { uid, gid } = statSync(file);
  const directory = join(trial.files.folder, 'managed');
  const target = join(directory, 'rules');
  const own = 'local all all peer\n';
  mkdirSync(directory);
  renameSync(file, `${file}.before`);
  symlinkSync(target, file);
  for (const ownerOfDirectory of [uid, 0]) {
    writeFileSync(target, own);
    chownSync(target, uid, gid);
    chownSync(directory, ownerOfDirectory, 0);
    trial.run(b, 'status');
    t.true(lstatSync(file).isSymbolicLink());
    t.true(readFileSync(target, 'utf8').endsWith(`# koi: all others\n${own}`));
  }

  writeFileSync(target, own);
  chownSync(target, 0, 0);
  t.regex(
    trial.run(b, 'status').said,
    /replaced the symbolic link .* postgres cannot write .*managed\/rules/,
  );
  t.is(readFileSync(target, 'utf8'), own);
  t.true(readFileSync(file, 'utf8').endsWith(`# koi: all others\n${own}`));
  renameSync(`${file}.before`, file);
  rmSync(directory, { recursive: true });
});
