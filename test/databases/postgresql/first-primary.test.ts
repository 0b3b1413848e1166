// Tests the start of a cluster, with an existing server or without one, and what koi refuses.
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from './namespaced-test.ts';
import { putOwnFiles } from './own-files.ts';
import { beginServer, copyServer, makeServer } from './own-server.ts';
import { asPostgres, BIN, VERSION } from './postgres-files.ts';
import { PostgresTrial } from './postgres-trial.ts';
import { killAgentWhen } from './server-process.ts';

test('an existing server becomes the primary with all its data, and runs until then', async (t) => {
  const trial = await PostgresTrial.openFor(t);
  makeServer(trial, 'a');
  trial.files.write(join(trial.files.folder, 'a/configuration/start.conf'), 'auto\n');
  trial.sql('a', 'create table deed (text text)');
  trial.write('a', 'before');
  t.is(trial.run('a', 'status').code, 92);
  t.is(trial.run('a', 'start').code, 0);
  t.is(trial.run('a', 'status').code, 0);
  trial.write('a', 'meanwhile');
  const end = trial.promote('a');
  t.is(end.code, 0, end.said);
  t.is(trial.rows('a'), 'before meanwhile');
  t.regex(end.said, /instead of Debian's scripts/);
  await trial.untilFollows('b');
  t.is(trial.rows('b'), 'before meanwhile');
});

test("koi's password appears neither in the server's log nor in its statistics", async (t) => {
  const trial = await PostgresTrial.openFor(t);
  const settings = `shared_preload_libraries = 'pg_stat_statements'
log_statement = all
log_min_duration_sample = 0
log_transaction_sample_rate = 1
`;
  const file = join(trial.files.folder, 'a/configuration/postgresql.conf');
  writeFileSync(file, settings, { flag: 'a' });
  trial.files.copyTemplate('a');
  trial.run('a', 'start');
  // A11: the next agent continues with the server that this one has started.
  killAgentWhen(t, trial, 'a', `test -e ${join(trial.recordOf('a'), 'up')}`);
  trial.mustPromote('a');
  t.notRegex(trial.said('a'), /restarting the server/);
  const secrets = /secret|SCRAM-SHA-256\$/;
  t.notRegex(readFileSync(trial.files.logOf('a'), 'utf8'), secrets);
  trial.sql('a', 'create extension pg_stat_statements');
  const statements = trial.sql('a', 'select query from pg_stat_statements');
  t.regex(statements, /pg_control_system/);
  t.notRegex(statements, secrets);
});

test('no data are overwritten: a new server is kept aside, and databases are refused', async (t) => {
  const trial = await PostgresTrial.openFor(t);
  makeServer(trial, 'b');
  trial.run('a', 'start');
  t.is(trial.run('b', 'start').code, 0);
  t.is(trial.run('b', 'status').code, 93);
  t.is(trial.promote('b').code, 94);
  t.is(trial.promote('a').code, 0);
  trial.sql('b', 'create database shop');
  const { code, said } = trial.run('b', 'start');
  t.is(code, 1);
  t.regex(said, /already contains databases/);
  trial.sql('b', 'drop database shop');
  const [ofA, ofB] = [
    putOwnFiles(t, trial, 'a', ['conf.d/archive.conf', 'server.key']),
    putOwnFiles(t, trial, 'b', ['conf.d/other.conf', 'server.key', 'dumps/shop.sql']),
  ];
  await trial.untilFollows('b');
  t.deepEqual([ofA.changed(), ofB.changed()], [[], ['conf.d/other.conf']]);
  t.deepEqual(readdirSync(trial.fileOf('b', 'data/conf.d')), ['archive.conf']);
  t.regex(trial.said('b'), /keeping the old data from .*: conf\.d, /);
  const names = readdirSync(join(trial.files.folder, 'b'));
  t.is(names.filter((name) => name.startsWith('data.before-koi.')).length, 1, names.join(' '));
});

test('a standby that its owner has promoted and rewound does not keep that timeline', async (t) => {
  const trial = await PostgresTrial.openFor(t);
  for (const host of ['a', 'b'] as const) {
    const add = (name: string, text: string) =>
      writeFileSync(trial.fileOf(host, `configuration/${name}`), text, { flag: 'a' });
    add('postgresql.conf', "listen_addresses = '*'\nwal_log_hints = on\nwal_keep_size = 1GB\n");
    add('pg_hba.conf', 'host replication copier all trust\n');
  }
  makeServer(trial, 'a');
  trial.sql('a', 'create role copier login replication');
  copyServer(trial, 'a', 'b');
  trial.sql('a', 'create table deed (text text)');
  await trial.untilSeen(
    'b has the table',
    () => trial.sql('b', "select to_regclass('deed')") !== '',
  );
  const data = trial.fileOf('b', 'data');
  const settings = readFileSync(`${data}/postgresql.auto.conf`);
  for (const action of ['promote', 'stop']) asPostgres(`${BIN}/pg_ctl`, action, '-w', '-D', data);
  asPostgres(
    `${BIN}/pg_rewind`,
    '-R',
    '-D',
    data,
    `--source-server=host=${trial.fileOf('a', 'sockets')}`,
  );
  writeFileSync(`${data}/postgresql.auto.conf`, settings);
  trial.write('a', 'before');
  beginServer(trial, 'b');
  for (const host of ['a', 'b'] as const) trial.run(host, 'start');
  trial.mustPromote('a');
  await trial.untilInStep('a', 'b');
  t.regex(trial.dataOf('b') ?? '', /^1\./);
  t.is(trial.rows('b'), 'before');
  t.notRegex(trial.said('b'), /copies all data/);
});

test('standbys made by hand keep their data, and a second primary is left alone', async (t) => {
  const trial = await PostgresTrial.openFor(t);
  const place = (name: string) => join(trial.files.folder, name);
  for (const host of ['a', 'b', 'c']) {
    const settings = "listen_addresses = '*'\nmax_connections = 50\n";
    writeFileSync(place(`${host}/configuration/postgresql.conf`), settings, { flag: 'a' });
    const rule = 'host replication copier all trust\n';
    writeFileSync(place(`${host}/configuration/pg_hba.conf`), rule, { flag: 'a' });
  }
  makeServer(trial, 'a');
  trial.sql('a', 'create role copier login replication');
  trial.sql('a', 'create table deed (text text)');
  for (const host of ['b', 'c'] as const) copyServer(trial, 'a', host);
  asPostgres(`${BIN}/pg_ctl`, 'promote', '-w', '-D', place('c/data'));
  trial.write('c', 'only here');

  t.regex(trial.run('a', 'dry-run').said, /^kept: .* will become the primary/);
  t.regex(trial.run('b', 'dry-run').said, /^kept: .* will replicate from a/);
  const [a, c] = [trial.network.addressOf('a'), trial.network.addressOf('c')];
  for (const source of [
    `host=${c},${a} port=5432 user=copier`,
    `postgresql://copier@${c},${a}`,
    `postgres://copier@${a}:5432/?connect_timeout=2`,
    `postgres://copier@${a}?password=hidden&sslpassword=hidden`,
  ]) {
    trial.sql('b', `alter system set primary_conninfo = '${source}'`);
    t.regex(trial.run('b', 'dry-run').said, /^kept: .* will replicate from a/, source);
  }
  const refused = trial.run('c', 'dry-run');
  t.is(refused.code, 1);
  t.regex(refused.said, /^refused: .* is not a standby/);
  t.regex(refused.said, /first-host is a\. To keep this host's data instead, set first-host: c/);
  t.notRegex(refused.said, /To discard those commits/);
  const other = { KOI_SET_FIRST_HOST: 'b' };
  for (const script of ['dry-run', 'start'] as const) {
    t.regex(trial.run('b', script, other).said, /is a standby: set first-host to/, script);
  }
  const { ino } = statSync(place('b/data/PG_VERSION'));
  for (const host of ['a', 'b', 'c'] as const) trial.run(host, 'start');
  trial.mustPromote('a');
  await trial.untilFollows('b');
  t.is(statSync(place('b/data/PG_VERSION')).ino, ino);
  t.notRegex(trial.said('b'), /copies all data|will lose/);
  await trial.untilAnswers(
    'a',
    "select count(*) from pg_replication_slots where slot_name = 'b'",
    '0',
  );

  t.regex(trial.run('c', 'start').said, /is not a standby, and may have commits/);
  t.is(trial.rows('c'), 'only here');
  asPostgres(`${BIN}/pg_ctl`, 'stop', '-D', place('c/data'));
  asPostgres('touch', place('c/data/standby.signal'));
  t.regex(
    trial.run('c', 'dry-run').said,
    /^copied: .* has changes since .*pg_rewind needs data checksums/,
  );
  await trial.untilFollows('c');
  trial.write('a', 'everywhere');
  await trial.untilAnswers('c', 'select text from deed', 'everywhere');
});

test('wrong settings are refused with an explanation', async (t) => {
  const trial = await PostgresTrial.openFor(t);
  const refusals: readonly (readonly [Readonly<Record<string, string>>, RegExp])[] = [
    [
      { KOI_SET_CLUSTER: '99/main', KOI_SET_PROGRAMS: '' },
      /^PostgreSQL is not installed in \S+\/99\/bin: apt install postgresql-99/,
    ],
    [{ KOI_SET_PASSFILE: '/none' }, /^postgres cannot read \/none\. That file must /],
    [{ KOI_SET_DATA: "/it's" }, /^a path may contain only letters, /],
  ];
  for (const [changes, sentence] of refusals) {
    const { code, said } = trial.run('a', 'start', changes);
    t.is(code, 1);
    t.regex(said, sentence);
  }
  const passfile = join(trial.files.folder, 'other');
  trial.files.write(passfile, '*:*:*:koi:one:two\n', 0o600);
  const other = { KOI_SET_PASSFILE: passfile };
  t.regex(trial.run('a', 'start', other).said, /is cut short by a colon: write \\: instead$/);
  trial.files.write(passfile, '*:*:*:koi:one\r\n', 0o644);
  t.regex(trial.run('a', 'start', other).said, /PostgreSQL ignores it: run chmod 600 /);
  trial.run('a', 'start');
  writeFileSync(join(trial.files.folder, 'a/data/PG_VERSION'), '14\n');
  t.regex(
    trial.run('a', 'start').said,
    new RegExp(`data for PostgreSQL 14, not ${VERSION}: specify version 14 in the service`),
  );
});

test('a server that koi cannot ask is not taken over', async (t) => {
  const trial = await PostgresTrial.openFor(t);
  const rules = join(trial.files.folder, 'a/configuration/pg_hba.conf');
  const before = readFileSync(rules, 'utf8');
  writeFileSync(rules, 'local all all scram-sha-256\n');
  makeServer(trial, 'a');
  const { code, said } = trial.run('a', 'start');
  t.is(code, 1);
  t.regex(
    said,
    /leaving it unchanged.*\n.*pg_hba\.conf:1 requires .* Put this line before it: local all postgres peer$/,
  );
  trial.run('a', 'stop');
  writeFileSync(rules, before);
  asPostgres(`${BIN}/pg_ctl`, 'reload', '-D', join(trial.files.folder, 'a/data'));
  trial.sql('a', 'create table deed (text text)');
  t.is(trial.run('a', 'start').code, 0);
  t.is(trial.promote('a').code, 0);
});

test('koi uses the data directory in postgresql.conf, and refuses two directories with data', async (t) => {
  const trial = await PostgresTrial.openFor(t);
  const name = `koi-test-${process.pid}`;
  const usual = `/var/lib/postgresql/${VERSION}/${name}`;
  t.teardown(() => rmSync(usual, { recursive: true, force: true }));
  const moved = join(trial.files.folder, 'a/moved');
  const file = join(trial.files.folder, 'a/configuration/postgresql.conf');
  writeFileSync(file, `data_directory = '${moved}'\n`, { flag: 'a' });
  trial.enter('a', [], { data: '', cluster: `${VERSION}/${name}` });
  asPostgres('mkdir', '-p', `${usual}/base/16384`);
  trial.files.write(`${usual}/PG_VERSION`, `${VERSION}\n`);
  const { code, said } = trial.run('a', 'start');
  t.is(code, 1);
  t.regex(said, new RegExp(`^the data could be in ${moved}, .* or in ${usual}: `));
  // Without databases, it looks like a new server of Debian.
  rmSync(`${usual}/base/16384`, { recursive: true });
  t.is(trial.run('a', 'start').code, 0);
  t.true(existsSync(join(moved, 'PG_VERSION')));
});
