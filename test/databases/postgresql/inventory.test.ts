// What `add-service` learns from a real cluster in Debian's places, and what a new pooler gets from it.
import {
  missingNamespaces,
  missingProgram,
  missingRoot,
  skipIfMissing,
} from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { SurveyedHost } from '../../programs/setup/adding/surveyed-host.ts';
import { PROGRAMS } from './postgres-files.ts';

const BIN = PROGRAMS || '/usr/lib/postgresql/15/bin';

const test = skipIfMissing(
  anyTest,
  missingRoot(),
  missingNamespaces('mount'),
  missingProgram(`${BIN}/postgres`, 'postgresql'),
);

test('a cluster shows its roles and databases, running or stopped', async (t) => {
  const host = new SurveyedHost(t, 'postgresql', 'postgres', [
    '/etc/postgresql',
    '/var/lib/postgresql',
  ]);
  const [version] = /\d+/.exec(host.run([`${BIN}/postgres`, '--version'])) ?? [];
  const cluster = `${version}/shop`;
  const [configuration, directory] = [`/etc/postgresql/${cluster}`, '/var/lib/postgresql/moved'];
  const [file, sockets] = [`${configuration}/postgresql.conf`, host.files.pathOf('')];
  const lines = `data_directory = '${directory}'\nport = 5440\nunix_socket_directories = '${sockets}'\n`;
  host.files.add({
    [file]: `${lines}listen_addresses = 'localhost, 192.0.2.1'\n`,
    [`${configuration}/pg_hba.conf`]: 'local all postgres peer\n',
  });
  const settings = PROGRAMS === '' ? {} : { programs: PROGRAMS };
  const found = () => host.server(settings);
  const start = () =>
    host.start(
      [`${BIN}/postgres`, '-D', configuration, '-F', '-h', '', '-p', '5441', '-cwal_level=logical'],
      /ready to accept/,
    );
  const sql = (text: string) =>
    host.run(
      [...host.asOwner, `${BIN}/psql`, '-X', '-h', sockets, '-p', '5441', '-v', 'ON_ERROR_STOP=1'],
      text,
    );

  host.run([...host.asOwner, `${BIN}/initdb`, '--no-sync', '-E', 'UTF8', directory]);
  t.like(found(), {
    key: cluster,
    version,
    directory,
    port: 5440,
    isRunning: false,
    data: 'empty',
    settings: { cluster, sockets },
    bind: ['localhost', '192.0.2.1'],
    bindPlace: `${file}:4`,
    obstacle: undefined,
  });

  let stop = await start();
  sql(
    `create user first password 'secret'; alter user first rename to "bü"; create role gone; drop role gone;`,
  );
  const onlyRoles = { data: 'own', hasOnlyAccounts: true, accounts: ['the role bü'] };
  t.like(found(), { ...onlyRoles, isRunning: true, port: 5441 });
  await stop();
  const stopped = found();
  t.like(stopped, { ...onlyRoles, isRunning: false });
  t.deepEqual(stopped.accounts, onlyRoles.accounts);

  stop = await start();
  sql('create database shop owner "bü"');
  const databases = [{ name: 'shop', owner: 'bü' }];
  t.like(found(), { databases, contents: ['the database shop'], hasOnlyAccounts: undefined });
  t.deepEqual(found().koiNames, []);
  const risks = () => found().risks?.map(({ kind }) => kind);
  sql("select pg_create_physical_replication_slot('backup')");
  if (Number(version) >= 17)
    sql("select pg_create_logical_replication_slot('follows', 'pgoutput', failover => true)");
  t.deepEqual(risks(), []);
  sql("select pg_create_logical_replication_slot('feed', 'pgoutput')");
  sql('create unlogged table cache ()');
  t.deepEqual(risks(), ['unlogged-tables', 'logical-slots']);
  sql('alter database shop set synchronous_commit = local');
  t.deepEqual(risks(), ['unlogged-tables', 'logical-slots', 'asynchronous-commits']);
  sql('create role koi');
  t.deepEqual(found().koiNames, ['koi']);
  const handedBack =
    'host all,replication koi all reject # koi: all others\nlocal all postgres peer\n';
  host.files.add({ [`${configuration}/pg_hba.conf`]: handedBack });
  t.deepEqual(found().koiNames, []);

  const [database, pooler] = [
    { ...settings, cluster },
    `${host.files.host.folder}/pooler/pgbouncer.ini`,
  ];
  host.files.host.write('pooler', { 'pgbouncer.ini': '[databases]\n[pgbouncer]\n' });
  host.run(['chown', 'postgres:', pooler]);
  host.step(
    { kind: 'configure-pooler', file: pooler },
    host.step({ kind: 'pack-logins', database }),
  );
  t.regex(host.files.textOf('../pooler/userlist.txt'), /^"bü" "SCRAM-SHA-256\S+"\n$/);
  const question = {
    agent: 'pgbouncer',
    settings: { configuration: pooler },
    passwords: [],
    database,
  };
  t.like(JSON.parse(host.step({ kind: 'inventory', ...question })), {
    pooler: { isConfigured: true },
    servers: [{ databases }],
  });

  await stop();
  host.run(['touch', `${directory}.koi`]);
  const marked = found();
  t.like(marked, { data: 'own', contents: ['a database'], isMarked: true });
  host.moveAway(marked);
  t.like(found(), { data: 'none', isMarked: false, obstacle: undefined });
  host.files.add({ [file]: `${lines}no_such_setting = 1\n` });
  t.throws(found, { message: /PostgreSQL rejects .*no_such_setting/s });
});
