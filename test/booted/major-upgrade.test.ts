// Tests docs/operation/postgresql-upgrade.md by typing its commands: refusals, an upgrade under clients, the way back,
// a second upgrade with a standby that is behind, its end, and a third one.
// This is the one story on Debian 12, whose PostgreSQL 15 is old enough for two upgrades in a row.
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { assertWebhooksWork } from './guest-webhooks.ts';
import { trialPackage } from './trial-package.ts';
import { TrialRepository } from './trial-repository.ts';
import { missingForUpgrades, NEWEST_HOME, UpgradeCluster } from './upgrade-cluster.ts';

/** Version 17 is the first whose logical slots an upgrade keeps. */
const HOMES = [`${NEWEST_HOME}-17`, NEWEST_HOME];

const here = skipIfMissing(test.serial, missingForUpgrades(HOMES));
let cluster: UpgradeCluster;

const OLD_DATA = '/var/lib/postgresql/15/main';

/** An archive, a tablespace, WAL on another disk, and a setting that PostgreSQL 16 has dropped. */
const LAYOUT = `install -d -o postgres -m 700 /srv/space /srv/wal /srv/archive
  pg_ctlcluster 15 main stop || true
  mv ${OLD_DATA}/pg_wal/* /srv/wal && rmdir ${OLD_DATA}/pg_wal && ln -s /srv/wal ${OLD_DATA}/pg_wal
  cat >/etc/postgresql/15/main/conf.d/own.conf <<'END'
archive_mode = on
archive_command = 'test ! -e /srv/archive/%f && cp %p /srv/archive/%f'
work_mem = 7MB
force_parallel_mode = off
wal_level = logical
max_prepared_transactions = 1
END`;

const TABLES = `create extension amcheck;
  create table large tablespace space as select number, md5(number::text) from generate_series(1, 200000) as number;
  create index on large (md5);
  create unlogged table scratch as select 1 as number;
  select lo_from_bytea(7000, 'object')`;

/** conda-forge's ICU is newer than Debian's. In the order of names, an owner outside of ASCII follows LATIN1. */
const ODD_DATABASES = `create database icu locale_provider icu icu_locale 'de-DE' template template0;
  create database legacy encoding 'LATIN1' locale 'C' template template0;
  create role "jürgen";
  create database "my db=1" owner "jürgen"`;

const CONTENT = `select md5(string_agg(md5, '' order by number)), convert_from(lo_get(7000), 'UTF8') from large;
  select count(bt_index_check(indexrelid, true)) from pg_index where indrelid = 'large'::regclass`;

let content = '';
let newest = 0;

test.before('install', async (t) => {
  t.timeout(900_000);
  cluster = await UpgradeCluster.open({
    debian: 'bookworm',
    homes: HOMES,
    before: LAYOUT,
    settings: () => 'may-lose: [unlogged-tables, logical-slots]\n',
  });
  await cluster.sql(
    'a',
    `create database "the shop"; create tablespace space location '/srv/space'`,
  );
  await cluster.sql('a', TABLES, "'the shop'");
  content = await contentOn('a');
  // The pooler's pause must outlast a busy test machine.
  await cluster.guests.typeEverywhere(
    () => "echo 'pause-limit: 110s' >>/etc/koi/services/pgbouncer/koi-service.yaml",
  );
  // The upgrade begins in a later timeline than the first.
  await cluster.guests.guest('a').type('koi-admin promote b --wait');
  await cluster.untilInSync();
});
test.after.always('remove', async () => await cluster?.close());

function newData(): string {
  return `/var/lib/postgresql/${cluster.version}/main`;
}

function contentOn(host: string): Promise<string> {
  return cluster.sql(host, CONTENT, "'the shop'");
}

function on(host: string, line: string): Promise<string> {
  return cluster.guests.guest(host).type(line);
}

/** The inode of a table's file: it stays if the table is linked, and not copied. */
async function inodeOn(host: string, data: string): Promise<string> {
  const path = await cluster.sql(host, `select pg_relation_filepath('large')`, "'the shop'");
  return await on(host, `stat -c '%i %w' ${data}/${path}`);
}

function traces(host: string): Promise<string> {
  return on(
    host,
    'find /var/lib/postgresql /etc/postgresql -maxdepth 2; ls -d /srv/space/* /srv/wal/koi.* 2>&1; true',
  );
}

here('a webhook gets the test message from each host with Debian 12', async (t) => {
  await assertWebhooksWork(t, cluster.guests);
});

here("Debian 12's apt accepts the signature of the repository", async (t) => {
  const repository = new TrialRepository(join(cluster.guests.shared, 'repository'));
  t.teardown(() => repository.close());
  repository.add(trialPackage());
  await repository.subscribe(cluster.guests.guest('a'));
  t.regex(await on('a', 'apt-get update --error-on=any >&2 && apt-cache policy koi'), /repository/);
});

here('it names what would fail on any host, and a dry run leaves nothing', async (t) => {
  t.timeout(900_000);
  const before = await traces('b');
  const link = `/usr/lib/postgresql/${cluster.version}`;
  await on('c', `mv ${link} ${link}.away`);
  await on('a', `runuser -u postgres -- mkdir -p ${newData()} && touch ${newData()}/theirs`);
  // pg_upgrade --check accepts this view, and the conversion would fail on it.
  await cluster.sql('b', 'create view old as select checkpoints_timed from pg_stat_bgwriter');
  const { code, err } = await cluster.attempt('check');
  t.is(code, 1);
  t.regex(err, /on a: the new version needs \S+main: move the existing .* pg_dropcluster/);
  t.regex(err, /on b: PostgreSQL \d+ rejects part of the schema: .*checkpoints_timed/);
  t.regex(
    err,
    /on c: PostgreSQL is not installed in .* apt install postgresql-\d+, or .*--programs/,
  );
  await on('c', `mv ${link}.away ${link}`);
  await on('a', `rm ${newData()}/theirs`);
  await cluster.sql('b', "drop view old; select pg_create_physical_replication_slot('barman')");
  await cluster.sql('b', "begin; prepare transaction 'open'");
  t.regex((await cluster.attempt('check')).err, /prepared transactions .*'open' in postgres/);
  await cluster.sql('b', "rollback prepared 'open'");
  await cluster.sql('b', ODD_DATABASES);
  const plan = await cluster.type('check');
  await cluster.sql('b', 'drop database icu; drop database legacy');
  t.regex(plan, /a different collation version.* in: icu\n/);
  t.regex(plan, /c: keeps the old data for a rollback/);
  t.regex(
    plan,
    /a, b, c: PostgreSQL \d+ no longer has the setting force_parallel_mode, so koi comments out \S+own.conf:4/,
  );
  t.regex(plan, /b: these replication slots will be lost.*: barman/);
  t.regex(plan, /b: .*unlogged tables will be emptied.*: the shop/);
  t.is(await traces('b'), before);
  t.is(await cluster.versionOn('b'), 15);
});

here('clients of a pooler only wait, and an identical standby copies no table', async (t) => {
  t.timeout(900_000);
  const inodes = [await inodeOn('a', OLD_DATA), await inodeOn('b', OLD_DATA)];
  const since = performance.now();
  await cluster.writer.untilWrites(since, 30_000);
  const pooled = cluster.pooledClients('c');
  t.teardown(() => pooled.kill());
  const said = await cluster.type('upgrade');
  const { committed, errors } = await pooled.finish();
  t.deepEqual(errors, [], said);
  t.true(committed > 0);
  t.is(await cluster.untilInSync(['a', 'b']), 'b');
  t.deepEqual([await inodeOn('a', newData()), await inodeOn('b', newData())], inodes);
  for (const host of ['a', 'b']) {
    t.is(await cluster.versionOn(host), cluster.version);
    t.is(await contentOn(host), content);
    t.is(await cluster.sql(host, 'show work_mem'), '7MB');
    await cluster.guests
      .guest(host)
      .untilSucceeds(`systemctl reload postgresql@${cluster.version}-main`, 500);
    t.regex(await on(host, `readlink ${newData()}/pg_wal`), /^\/srv\/wal\//);
  }
  t.is(
    await cluster.sql('b', "select count(*) from pg_stats where tablename = 'large'", "'the shop'"),
    '2',
  );
  t.regex(said, /in the database the shop, run: alter extension amcheck update;/);
  t.notRegex(said, /WAL will pile up/);
  t.regex(await on('a', 'koi-admin get-cluster'), /check upgrade warns .* is the rollback standby/);
});

here('the upgraded standby takes over with every commit', async (t) => {
  t.timeout(600_000);
  await cluster.guests.cutPower('b');
  await cluster.writer.untilWrites(performance.now() + 1_000, 90_000);
  t.deepEqual(await cluster.missingRows('a', [...cluster.writer.confirmed]), []);
  await cluster.guests.switchOn('b');
  t.is(await cluster.untilInSync(['a', 'b']), 'a');
});

here('the way back has everything from before the upgrade, and says what it loses', async (t) => {
  t.timeout(900_000);
  await cluster.sql('a', 'create table later ()');
  t.regex(
    (await cluster.guests.guest('a').attempt('koi-setup copy-services')).err,
    /in progress, and the settings of c must not change/,
  );
  const unasked = await cluster.guests
    .guest('a')
    .attempt(cluster.command('go-back').replace(' --yes', ''));
  t.is(unasked.code, 2);
  t.regex(unasked.out, /risk: all writes since \d{4}-.* UTC will be lost/);
  t.regex(await cluster.type('go-back', 'b'), /a, b: koi can only copy .* empty \/srv\/space/);
  for (const host of ['a', 'b']) await on(host, 'rm -r /srv/space/*');
  t.is(await cluster.untilInSync(), 'c');
  for (const host of ['a', 'b', 'c']) {
    t.is(await cluster.versionOn(host), 15);
    t.is(await contentOn(host), content);
    t.is(await cluster.sql(host, "select to_regclass('later') is null"), 't');
  }
});

here('a standby that is behind is not linked', async (t) => {
  t.timeout(900_000);
  const since = performance.now();
  const inode = await inodeOn('a', OLD_DATA);
  // The way back has left the abandoned version, with its WAL.
  await cluster.guests.typeEverywhere(
    () => `rm -rf /{var/lib,etc}/postgresql/${cluster.version} /srv/wal/koi.${cluster.version}`,
  );
  [newest, cluster.version] = [cluster.version, 17];
  // It confirms all commits, and its files keep their sizes. Only its last checkpoint shows that it is behind.
  const command = cluster.attempt('upgrade', 'c', '--way-back b >upgrade.log');
  await cluster.guests.guest('c').untilSucceeds('grep prepares upgrade.log');
  await cluster.sql('a', 'select pg_wal_replay_pause()');
  await cluster.sql('c', "update large set md5 = 'changed' where number = 1", "'the shop'");
  content = await contentOn('c');
  const { code, err } = await command;
  t.is(code, 0, err);
  t.regex(await on('c', 'cat upgrade.log'), /a stopped at .*: that standby will get a full copy/);
  t.is(await cluster.untilInSync(['a', 'c']), 'c');
  t.not(await inodeOn('a', newData()), inode);
  t.is(await contentOn('a'), content);
  const rows = cluster.writer.confirmed.filter(({ at }) => at > since);
  t.deepEqual(await cluster.missingRows('c', rows), []);
});

here('the end links the last standby, and removes the old version', async (t) => {
  t.timeout(900_000);
  const oldWal = new Map<string, string>();
  for (const host of ['a', 'b', 'c'])
    oldWal.set(host, (await on(host, `readlink -f ${OLD_DATA}/pg_wal`)).trim());
  // The command loses its host in the middle. That is a standby: after its copy it lacks the WAL that b needs.
  const command = cluster.attempt('finish', 'a', '&>finish.log');
  await cluster.guests.guest('a').untilSucceeds('grep removes.the.data finish.log');
  await cluster.guests.cutPower('a');
  await command;
  await cluster.guests.switchOn('a');
  t.regex(await on('a', 'cat finish.log'), /b has upgraded its data using hard links/);
  await cluster.guests.until('there is a leader', ({ leader }) => leader !== '');
  t.regex((await cluster.attempt('go-back')).err, /can no longer be rolled back/);
  await cluster.untilInSync();
  await cluster.type('finish');
  for (const host of ['a', 'b', 'c']) {
    t.is(await contentOn(host), content);
    // What a standby had before koi's first copy is not koi's to remove.
    t.notRegex(await traces(host), /\/15\/main(?!\.before-koi)|PG_15/);
    const left = await cluster.guests
      .guest(host)
      .attempt(`find ${oldWal.get(host)} -maxdepth 1 -type f`);
    t.is(left.out, '', `the old WAL on ${host}`);
  }
  t.regex(await cluster.type('upgrade'), /all hosts already have PostgreSQL \d+/);
  await cluster.guests.untilReadyWithoutWarning('a');
  t.deepEqual(cluster.guests.faults(), []);
});

here(
  'a later upgrade keeps a logical slot, copies a delayed replica, and needs no way back',
  async (t) => {
    t.timeout(900_000);
    cluster.writer.end();
    // PostgreSQL 18 lacks this column. The replica still has the view when the primary has dropped it.
    await cluster.sql(
      await cluster.untilInSync(),
      'create view past as select op_bytes from pg_stat_io',
    );
    const primary = await cluster.untilInSync();
    const inSync = ['a', 'b', 'c'];
    const [replica = ''] = inSync.splice(primary === 'a' ? 1 : 0, 1);
    await cluster.guests.typeEverywhere(
      () =>
        `echo 'delayed-replicas: ${replica}' >>/etc/koi/services/50-postgresql/koi-service.yaml`,
    );
    await on(primary, 'koi-admin reconfigure --all');
    await cluster.untilInSync(inSync);
    await cluster.guests.untilTrue(
      'it is delayed',
      async () =>
        (await cluster.sql(replica, 'show recovery_min_apply_delay').catch(String)) === '1h',
    );
    await cluster.sql(primary, 'drop view past');
    cluster.version = newest;
    const receive = `${cluster.bin}/pg_recvlogical -h /run/postgresql -d postgres --slot changes`;
    await on(
      primary,
      `cd / && runuser -u postgres -- ${receive} --create-slot --plugin test_decoding`,
    );
    await on(
      primary,
      `cd / && setsid -f runuser -u postgres -- ${receive} --start --no-loop -F 1 -f /tmp/changes &>/dev/null`,
    );
    const said = await cluster.type('upgrade', 'a', '--way-back none');
    t.regex(said, /logical slots will be kept.*: changes/);
    t.regex(said, /its replay is delayed or paused, so koi has not tested the schema/);
    t.is(await cluster.untilInSync(inSync), primary);
    t.is(await cluster.versionOn(replica), newest);
    t.is(await cluster.sql(replica, 'show recovery_min_apply_delay'), '1h');
    await cluster.sql(primary, 'insert into row values (-1)');
    t.regex(
      await cluster.sql(
        primary,
        "select data from pg_logical_slot_get_changes('changes', null, null)",
      ),
      /INSERT: number\[bigint\]:-1/,
    );
    for (const host of ['a', 'b', 'c']) t.is(await contentOn(host), content);
    t.regex((await cluster.attempt('go-back')).err, /no host has kept the old data/);
  },
);
