// The hidden commands of copy-config on real files, which PostgreSQL's own programs check.
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { missingProgram, missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import test, { type ExecutionContext } from 'ava';
import { DatabaseFiles } from './database-files.ts';

const BIN = process.env['KOI_TEST_POSTGRESQL'] ?? '/usr/lib/postgresql/15/bin';

const withPostgres = skipIfMissing(
  test.serial,
  missingRoot(),
  missingProgram(`${BIN}/postgres`, 'postgresql'),
);

const PEER = 'local all postgres peer\n';
const KOI = (host: string) =>
  `host all,replication koi 192.0.2.9/32 scram-sha-256 # koi: ${host}=192.0.2.9\n`;

function filesOf(t: ExecutionContext, more = '') {
  const version = /\d+/.exec(execFileSync(`${BIN}/postgres`, ['-V'], { encoding: 'utf8' }))?.[0];
  const files = new DatabaseFiles(
    t,
    'postgres',
    `agent: postgresql\nfirst-host: a\npassfile: HERE/password\ncluster: ${version}/test\nprograms: ${BIN}\n` +
      `configuration: HERE/etc/main\ndata: HERE/etc/data\nsockets: HERE/etc\n${more}`,
  );
  const fresh = {
    'main/postgresql.conf':
      "data_directory = 'HERE/etc/data'\nmax_connections = 100\ninclude_dir = 'conf.d'\n",
    'main/conf.d/.keep': '',
    'main/pg_hba.conf': PEER,
    'main/pg_ident.conf': '',
    'data/PG_VERSION': `${version}\n`,
    'data/postgresql.auto.conf': '',
  };
  return { files, fresh };
}

withPostgres("a standby takes all of the primary's files, and keeps what is its own", (t) => {
  const { files, fresh } = filesOf(t, 'differs: [work_mem]\n');
  files
    .lay({
      ...fresh,
      'main/postgresql.conf':
        "cluster_name = a\nmax_connections = 200\nwork_mem = 64MB\ninclude_dir = 'conf.d'\n",
      'main/conf.d/shop.conf':
        "shared_preload_libraries = 'pg_stat_statements'\napp.jwt = 'hunter2'\n",
      'main/pg_hba.conf': `${KOI('a')}${PEER}host shop @staff 10.0.0.0/8 scram-sha-256\n`,
      'main/staff': 'alice\n',
      'data/postgresql.auto.conf': "synchronous_standby_names = 'b'\nstatement_timeout = '9s'\n",
    })
    .pack();
  const before = `${fresh['main/postgresql.conf']}work_mem = 1MB\n`;
  files.lay({
    ...fresh,
    'main/postgresql.conf': before,
    'main/conf.d/old.conf': 'jit = off\n',
    'main/pg_hba.conf': `${KOI('b')}${PEER}`,
  });
  const { differences, obstacles, digest } = files.compare();
  t.deepEqual(obstacles, []);
  t.deepEqual(Object.fromEntries(differences.map(({ path, lines }) => [path.slice(9), lines])), {
    'main/conf.d/shop.conf': [
      '(a new file)',
      '+ shared_preload_libraries = pg_stat_statements',
      '+ app.jwt = (hidden)',
    ],
    'main/postgresql.conf': ['- max_connections = 100', '+ max_connections = 200'],
    'data/postgresql.auto.conf': ['+ statement_timeout = 9s'],
    'main/staff': ['(a new file)', '+ alice'],
    'main/pg_hba.conf': ['+ host shop @staff 10.0.0.0/8 scram-sha-256'],
    'main/conf.d/old.conf': [
      '(the primary has no such file, so it will be removed)',
      '- jit = off',
    ],
  });
  t.regex(files.take('--expect', 'other').err, /changed since koi showed/);
  t.is(files.textOf('main/postgresql.conf'), before);

  t.is(files.take('--expect', digest).exit, 0);
  t.is(
    files.textOf('main/postgresql.conf'),
    "max_connections = 200\nwork_mem = 1MB\ndata_directory = 'HERE/etc/data'\ninclude_dir = 'conf.d'\n",
  );
  t.true(files.textOf('main/pg_hba.conf').startsWith(`${KOI('b')}${PEER}host shop`));
  t.is(files.textOf('data/postgresql.auto.conf'), "statement_timeout = '9s'\n");
  t.is(files.textOf('main/.postgresql.conf.koi-former'), before);
  t.is(files.textOf('main/conf.d/.old.conf.koi-former'), 'jit = off\n');
  t.false(existsSync(files.pathOf('main/conf.d/old.conf')));
  t.is(statSync(files.pathOf('main/staff')).uid, statSync(files.pathOf('main')).uid);
  t.deepEqual(files.compare().differences, []);
});

withPostgres('no file is replaced by one with which the server would not start', (t) => {
  const { files, fresh } = filesOf(t);
  const cases = [
    ['main/conf.d/a.conf', "shared_preload_libraries = 'absent'", /library absent, .* is missing/],
    [
      'main/conf.d/a.conf',
      "ssl = on\nssl_cert_file = '/absent.pem'",
      /ssl_cert_file refers to \/absent.pem/,
    ],
    [
      'main/conf.d/a.conf',
      'shared_buffers = 8000GB',
      /needs [\d.]+ TiB of memory, but this host has/,
    ],
    ['data/postgresql.auto.conf', "lc_time = 'xx_XX'", /locale xx_XX, .* is missing/],
    [
      'data/postgresql.auto.conf',
      "work_mem = 'hunter2'",
      /HERE\/etc\/data\/postgresql.auto.conf:1: invalid value/,
    ],
    [
      'main/pg_hba.conf',
      `${PEER}host all all all hunter2`,
      /HERE\/etc\/main\/pg_hba.conf:2: invalid authentication/,
    ],
    ['main/pg_hba.conf', 'local all all md5', /pg_hba.conf:1 would lock koi out/],
    ['main/pg_hba.conf', 'host all all all md5', /would lock koi out/],
    ['main/pg_ident.conf', 'alone', /missing entry/],
  ] as const;
  const lineIn = (name: string) => (name === 'main/pg_hba.conf' ? PEER.trim() : `#${name}`);
  const marked = cases.map(([name]) => [name, `${lineIn(name)}\n`]);
  files.lay({ ...fresh, ...Object.fromEntries(marked) });

  const before = files.pack().lay(fresh).host.read('etc');
  for (const [name, text, reason] of cases) {
    const { exit, err } = files.takeWith(lineIn(name), text);
    t.is(exit, 1, text);
    t.regex(err, reason);
    t.notRegex(err, /hunter2/);
    t.deepEqual(files.host.read('etc'), before);
  }
});

withPostgres('a new standby keeps files that somebody has changed or manages', (t) => {
  const { files, fresh } = filesOf(t);
  const name = 'main/postgresql.conf';
  // Its certificate comes with the data, so the trial has no TLS.
  const rules = `${PEER}hostssl all all all md5\n`;
  files
    .lay({ ...fresh, [name]: 'max_connections = 200\nssl = on\n', 'main/pg_hba.conf': rules })
    .pack();
  const cases = [
    [`${fresh[name]}jit = off\n`, [], /since HERE\/etc\/main\/postgresql.conf has been edited/],
    [`# Ansible managed\n${fresh[name]}`, [], /since \S+ is managed by/],
    [fresh[name], ['--keep'], /since you asked/],
  ] as const;
  for (const [text, options, note] of cases) {
    t.regex(files.lay({ ...fresh, [name]: text }).take('--new', ...options).out, note);
    t.is(files.textOf(name), text);
  }
  t.is(files.take('--new').exit, 0);
  t.regex(files.textOf(name), /max_connections = 200/);
  t.notRegex(files.take('--new').out, /has been edited/);
});

withPostgres("A1: a link of postgres makes root neither read nor write root's file", (t) => {
  const { files, fresh } = filesOf(t);
  const target = join(files.host.folder, 'of-root');
  writeFileSync(target, 'jit = off\n', { mode: 0o644 });
  files.lay({ ...fresh, 'main/conf.d/a.conf': 'jit = on\n' }).pack();
  files.lay(fresh);
  symlinkSync(target, files.pathOf('main/conf.d/a.conf'));
  t.regex(files.take().err, /postgres cannot write HERE\/of-root/);
  t.is(files.textOf('../of-root'), 'jit = off\n');
  symlinkSync(join(files.host.folder, 'password'), files.pathOf('main/conf.d/b.conf'));
  const { exit, out, err } = files.host.setup(['pack-config', 'db']);
  t.is(exit, 1);
  t.notRegex(`${out}${err}`, /koi-password/);
});

withPostgres('a reload applies the files, and says what needs a restart', (t) => {
  const { files } = filesOf(t);
  const asPostgres = (program: string, ...words: readonly string[]) =>
    spawnSync('runuser', ['-u', 'postgres', '--', `${BIN}/${program}`, ...words], {
      cwd: '/',
      encoding: 'utf8',
    });
  const own =
    "data_directory = 'HERE/etc/data'\nlisten_addresses = ''\nunix_socket_directories = 'HERE/etc'\n";
  files.lay({ 'main/postgresql.conf': own, 'main/pg_hba.conf': PEER, 'main/pg_ident.conf': '' });
  t.regex(files.reload(), /is not running/);
  asPostgres('initdb', '--no-sync', '--locale=C', files.pathOf('data'));
  asPostgres(
    'pg_ctl',
    'start',
    '-D',
    files.pathOf('main'),
    '-l',
    files.pathOf('log'),
    '-o',
    '-c max_wal_senders=7',
  );
  t.teardown(
    () => void asPostgres('pg_ctl', 'stop', '-m', 'immediate', '-D', files.pathOf('data')),
  );
  const ask = (query: string) => asPostgres('psql', '-h', files.pathOf(''), '-XAtc', query).stdout;
  t.is(files.reload(), '');
  files.add({
    'main/postgresql.conf': `${own}work_mem = 9MB\nshared_buffers = 32MB\nmax_wal_senders = 8\n`,
  });
  t.is(
    files.reload(),
    'max_wal_senders is 7, and will become 8 after `koi-admin restart`\n' +
      'shared_buffers is 128MB, and will become 32MB after `koi-admin restart`\n',
  );
  t.is(ask('show work_mem'), '9MB\n');

  ask("insert into pg_extension select 99999, 'absent', 10, 2200, true, '1', null, null");
  t.regex(
    files.pack().take('--new').err,
    /the extension absent, which the database postgres uses, is missing/,
  );

  files.add({ 'space/.keep': '' });
  ask(`create tablespace space location '${files.pathOf('space')}'`);
  t.notRegex(files.pack().compare('--new').lacking.join(), /tablespace/);
  execFileSync('chown', ['root', files.pathOf('space')]);
  t.regex(files.compare('--new').lacking.join(), /tablespace in HERE\/etc\/space: create/);

  files.add({ 'main/pg_hba.conf': 'local all all md5\n' });
  ask('select pg_reload_conf()');
  t.regex(t.throws(() => files.pack())?.message ?? '', /pg_hba.conf:1 would lock koi out/);
});

withPostgres("a standby is told which of the primary's variables it lacks", (t) => {
  const { files, fresh } = filesOf(t);
  files
    .lay({ ...fresh, 'main/environment': "# OLD = 1\nTZ = UTC\nBACKUP_KEY = 'hunter2'\n" })
    .pack();
  t.deepEqual(files.compare().notes, []);
  files.lay({ ...fresh, 'main/environment': 'TZ = UTC\n' });
  const note =
    /^does not set BACKUP_KEY, but the primary does: add the same settings to HERE\/etc\/main\/environment/m;
  t.regex(files.compare().notes.join('\n'), note);
  t.regex(files.take('--new').out, note);
});
