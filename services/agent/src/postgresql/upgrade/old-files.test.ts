// Tests on real files what the end of an upgrade removes, also in layouts that only earlier releases have accepted.
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { bytesOf } from '@koi/lib/base/raw-path';
import test from 'ava';
import { previewRemoval, removeOld } from './old-files.ts';
import { openNext } from './switch-data.ts';
import { dataFiles, END, FileHost, upgradeOf } from './upgrade-files.fixture.ts';

const USED = 'the new version uses it, or its configuration refers to it';

test('all files of the old version go, with their parts on other disks', async (t) => {
  const host = new FileHost(t, { data: '15/main', configuration: 'etc/15/main' });
  host.write({
    ...dataFiles('15/main'),
    '15/main.koi': 'good',
    '15/main.koi-upgrade/patch.tar': '',
    '15/main/pg_wal': '-> /wal',
    '15/main/pg_tblspc/16400': '-> /space',
    'wal/000000010000000000000002': '',
    'wal/koi.18/000000010000000000000003': '',
    'space/PG_15_202209061/5/16401': 'rows',
    'space/PG_18_202506291/5/16401': 'rows',
    'etc/15/main/postgresql.conf': "Include_Dir'conf.d'\r\n",
    'etc/15/main/conf.d/own.conf': '',
    'etc/15/main/conf.d/.removed.conf.koi-former': '',
    'etc/15/main/.postgresql.conf.koi-former': '',
    '18/main/pg_wal': '-> /wal/koi.18',
    '18/main/pg_tblspc/16400': '-> /space',
  });
  const planned = previewRemoval(host, END);
  t.like(planned, { removed: [{ path: host.at('space/PG_15_202209061'), bytes: 4 }], kept: [] });
  t.deepEqual(await removeOld(host, END), planned);
  t.deepEqual(host.files(), [
    '18/main/pg_tblspc/16400',
    '18/main/pg_wal',
    'space/PG_18_202506291/5/16401',
    'wal/koi.18/000000010000000000000003',
  ]);
  t.deepEqual(await removeOld(host, END), { removed: [], kept: [] });
});

test('a tablespace in the old data directory keeps the tables of the new version', async (t) => {
  const host = new FileHost(t, { data: 'data', configuration: 'data' });
  host.write({
    ...dataFiles('data'),
    'data/pg_tblspc/16400': '-> /data/space',
    'data/space/PG_15_202209061/5/16401': '',
    'data/space/PG_18_202506291/5/16401': '',
    'data-18/pg_tblspc/16400': '-> /data/space',
  });
  const { kept } = await removeOld(host, END);
  t.deepEqual(kept, [{ path: host.at('data/space'), reason: USED }]);
  t.deepEqual(host.files(), ['data-18/pg_tblspc/16400', 'data/space/PG_18_202506291/5/16401']);
});

test('the new data stay if they lie in the old configuration', async (t) => {
  const host = new FileHost(t, { data: 'main/data', configuration: 'main' });
  const next = { ...dataFiles('main/data-18'), 'main/data-18.koi': 'good' };
  host.write({ ...dataFiles('main/data'), 'main/postgresql.conf': '', ...next });
  const { kept } = await removeOld(host, END);
  t.deepEqual(kept, [{ path: host.at('main/data-18'), reason: USED }]);
  t.deepEqual(host.files(), Object.keys(next).toSorted());
});

test('foreign files, unarchived WAL and what the new configuration uses stay', async (t) => {
  const host = new FileHost(t, { data: '15/main', configuration: 'etc/15/main' });
  const staying = {
    '15/main/base/dump.sql': '',
    '15/main/log/postgresql.log': '',
    '15/main/pg_backup/base/5/16384': '',
    '15/main/pg_wal/000000010000000000000000': 'x'.repeat(2 ** 20),
    '15/main/pg_wal/archive/000000010000000000000000': '',
    '15/main/pg_wal/archive_status/000000010000000000000000.ready': '',
    'etc/15/main/conf.d/README': '',
    'etc/15/main/pg_hba.conf': '',
    'etc/15/main/server.key': '',
    'etc/15/main/shared.conf': '',
    'etc/18/main/pg_hba.conf': '-> /etc/15/main/pg_hba.conf',
    'etc/18/main/postgresql.conf': "INCLUDE '../../15/main/shared.conf'\r\n",
  };
  host.write({
    ...dataFiles('15/main'),
    ...staying,
    'etc/15/main/postgresql.conf': "include 'shared.conf'\ninclude_dir 'conf.d'",
  });
  const { kept } = await removeOld(host, END);
  t.deepEqual(host.files(), Object.keys(staying).toSorted());
  t.is(kept.length, 10);
});

test('a file whose name is not UTF-8 stays, and is named', async (t) => {
  const host = new FileHost(t, { data: 'data', configuration: 'data' });
  host.write(dataFiles('data'));
  const file = bytesOf(host.at('data/pr\xfcfung'));
  writeFileSync(file, 'mine');
  t.is((await removeOld(host, END)).kept.length, 1);
  t.is(readFileSync(file, 'utf8'), 'mine');
});

test('nothing goes if another database is in the old directory', async (t) => {
  const host = new FileHost(t, { data: 'data', configuration: 'etc' });
  host.write({ ...dataFiles('data', 9n), 'etc/postgresql.conf': '' });
  const before = host.files();
  t.deepEqual((await removeOld(host, END)).removed, []);
  t.deepEqual(host.files(), before);
});

test('nothing goes if the old path has become a link to the new data', async (t) => {
  const host = new FileHost(t, { data: 'data', configuration: 'data' });
  host.write({ ...dataFiles('data-18'), data: '-> /data-18' });
  t.deepEqual((await removeOld(host, END)).removed, []);
});

test('the switch to the new data can be repeated after the old ones are gone', async (t) => {
  const host = new FileHost(t, { data: '15/main', configuration: '15/main' });
  host.write({ ...dataFiles('18/main'), '18/main.koi': 'good' });
  await t.notThrowsAsync(openNext(host, upgradeOf(host)));
});

test('a host that copies the new primary keeps its own files, and empties its tablespaces', async (t) => {
  const host = new FileHost(t, { data: '15/main', configuration: '15/main' });
  host.write({
    ...dataFiles('15/main'),
    '15/main/server.key': 'own',
    '15/main/pg_tblspc/16400': '-> /space',
    'space/PG_15_202209061/5/16401': '',
    'bin/postgres': '#!/bin/sh',
  });
  chmodSync(host.at('bin/postgres'), 0o755);
  await openNext(host, upgradeOf(host));
  t.is(readFileSync(host.at('18/main/server.key'), 'utf8'), 'own');
  t.deepEqual(host.files('space'), []);
});

test('linked data leave nothing of the old version in a tablespace, where it would prevent a rewind', async (t) => {
  const host = new FileHost(t, { data: '15/main', configuration: '15/main' });
  host.write({
    ...dataFiles('15/main'),
    ...dataFiles('18/main'),
    '15/main.koi-upgrade/complete': '',
    '15/main/pg_tblspc/16400': '-> /space',
    'space/PG_15_202209061/5/16401': '',
    'space/PG_18_202506291/5/16401': '',
  });
  await openNext(host, upgradeOf(host));
  t.deepEqual(host.files('space'), ['space/PG_18_202506291/5/16401']);
});
