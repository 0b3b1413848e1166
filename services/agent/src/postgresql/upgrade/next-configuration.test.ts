// Tests which files go along to the new version, and how they change.
import { chmodSync, mkdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import test from 'ava';
import { copyConfiguration, copyHostFiles } from './next-configuration.ts';
import { dataFiles, FileHost } from './upgrade-files.fixture.ts';

const LAYOUT = { data: '15/main', configuration: 'etc/15/main' };

test("a host's own files go along, but no temporary one, log or backup", async (t) => {
  const host = new FileHost(t, LAYOUT);
  const names = [
    'pgsql_tmp.koi',
    'server.key',
    'log/one',
    'pg_log/one',
    'pg_tls/key',
    'backup_1/one',
  ];
  host.write({
    ...dataFiles('15/main'),
    ...Object.fromEntries(names.map((name) => [`15/main/${name}`, ''])),
    'etc/15/main/postgresql.conf': "SSL_Key_File = 'pg_tls/key'\nlog_directory = pg_log",
  });
  mkdirSync(host.next.data, { recursive: true });
  await copyHostFiles(host);
  t.deepEqual(host.files('18'), [
    '18/main/pg_tls/key',
    '18/main/postgresql.auto.conf',
    '18/main/server.key',
  ]);
});

test('includes and links of a copy lead to the same files', async (t) => {
  const host = new FileHost(t, LAYOUT);
  host.write({
    'etc/15/main/postgresql.conf':
      "include_if_exists '../all.conf'\r\ninclude own # f\xfcr alle\r\n",
    'etc/15/main/own': `hba_file = '${host.old.rules}'`,
    'etc/15/main/server.key': '-> ../tls/key',
    'etc/15/tls/key': '',
  });
  chmodSync(host.old.configuration, 0o700);
  await copyConfiguration(host);
  const copied = (name: string) => host.at(`etc/18/main/${name}`);
  t.is(
    readFileSync(copied('postgresql.conf'), 'latin1'),
    `include_if_exists = '${host.at('etc/15/all.conf')}'\ninclude own # f\xfcr alle\r\n`,
  );
  t.is(readFileSync(copied('own'), 'utf8'), `hba_file = '${host.next.rules}'`);
  t.is(realpathSync(copied('server.key')), host.at('etc/15/tls/key'));
  t.is(statSync(host.next.configuration).mode & 0o777, 0o700);
});

test('the includes of copied rules lead to the same files', async (t) => {
  const host = new FileHost(t, LAYOUT);
  host.write({
    'etc/15/main/pg_hba.conf': 'include_dir rules\nlocal all @../main/admins peer',
    'etc/15/main/rules/one.conf': 'include ../../all.conf',
    'etc/15/main/admins': '@../admins',
    'etc/15/main/pg_ident.conf': 'include ../maps',
  });
  await copyConfiguration(host);
  const copied = (name: string) => readFileSync(host.at(`etc/18/main/${name}`), 'utf8');
  t.deepEqual(['pg_hba.conf', 'rules/one.conf', 'admins', 'pg_ident.conf'].map(copied), [
    `include_dir rules\nlocal all @"${host.at('etc/18/main/admins')}" peer`,
    `include "${host.at('etc/15/all.conf')}"`,
    `@"${host.at('etc/15/admins')}"`,
    `include "${host.at('etc/15/maps')}"`,
  ]);
});

test('a file in the data that the rules name goes along', async (t) => {
  const host = new FileHost(t, { data: '15/main', configuration: '15/main' });
  host.write({ '15/main/pg_hba.conf': 'include_dir pg_hba.d', '15/main/pg_hba.d/one.conf': '' });
  mkdirSync(host.next.data, { recursive: true });
  await copyHostFiles(host);
  t.deepEqual(host.files('18'), ['18/main/pg_hba.conf', '18/main/pg_hba.d/one.conf']);
});

test('linked rules are refused if an include would lead elsewhere', async (t) => {
  const host = new FileHost(t, LAYOUT);
  host.write({
    'etc/15/main/pg_hba.conf': '-> /shared/rules',
    'shared/rules': 'include ../../same.conf\ninclude ../all.conf',
  });
  await t.throwsAsync(copyConfiguration(host), {
    message: /pg_hba\.conf refers to \.\.\/all\.conf, .* path to \S+\/etc\/15\/all\.conf$/,
  });
});
