// Tests by tables what a host's files become when it takes the primary's, with the syntax of each database.
import test from 'ava';
import { MYSQL_RULES, OPTIONS, PERSISTED } from '../../mysql/core/syntax.ts';
import { INI, POOLER_RULES } from '../../pgbouncer/core/syntax.ts';
import { ACCESS_RULES, POSTGRES_RULES, SETTINGS } from '../../postgresql/core/syntax.ts';
import { DIRECTIVES, REDIS_RULES } from '../../redis/core/syntax.ts';
import { type Disk, directoryOf, textWithIncludePrefix } from './configuration-tree.ts';
import { type CopyFacts, planCopy } from './copy-plan.ts';

type Files = Readonly<Record<string, string>>;

const KINDS = {
  postgresql: [SETTINGS, POSTGRES_RULES],
  hba: [ACCESS_RULES, POSTGRES_RULES],
  mysql: [OPTIONS, MYSQL_RULES],
  persisted: [PERSISTED, MYSQL_RULES],
  redis: [DIRECTIVES, REDIS_RULES],
  pooler: [INI, POOLER_RULES],
} as const;

type Kind = keyof typeof KINDS;

const MAIN = '/etc/main';

function diskOf(files: Files): Disk {
  return {
    textOf: (path) => files[path],
    namesIn(directory) {
      const inside = Object.keys(files).filter((path) => directoryOf(path) === directory);
      return inside.length === 0 ? undefined : inside.map((one) => one.slice(directory.length + 1));
    },
  };
}

function planOf(kind: Kind, primary: Files, own: Files, more: Partial<CopyFacts> = {}) {
  const [syntax, rules] = KINDS[kind];
  return planCopy({
    rules,
    roots: [{ role: 'main', path: MAIN, syntax }],
    disk: diskOf(own),
    primaryRoots: { main: MAIN },
    primaryDisk: diskOf(primary),
    differs: ['work-mem', 'local.conf', 'alice'],
    isNew: false,
    addresses: new Map([['192.0.2.1', '192.0.2.2']]),
    ...more,
  });
}

/** Lines are separated by semicolons. */
function main(text: string): Files {
  return { [MAIN]: text === '' ? '' : `${text.replaceAll('; ', '\n')}\n` };
}

const KOI = 'host all,replication koi all reject # koi: all others';
const SNAKEOIL = "ssl_key_file = '/etc/ssl/private/ssl-cert-snakeoil.key'";

/** The primary's file, the host's, and what that becomes. Undefined: it stays. */
const FILES: readonly (readonly [Kind, string, string, string | undefined])[] = [
  ['postgresql', 'jit = on', 'jit = off', 'jit = on'],
  ['postgresql', "# why; JIT 'on' # so", 'jit = on', undefined],
  ['postgresql', 'jit = on; jit = off', 'jit = off; jit = on', 'jit = on; jit = off'],
  ['postgresql', 'work_mem = 9MB', 'work_mem = 1MB', undefined],
  ['postgresql', 'cluster_name = a; jit = on', 'cluster_name = b', 'cluster_name = b; jit = on'],
  ['postgresql', 'primary_conninfo = x; jit = on', '', 'jit = on'],
  [
    'postgresql',
    "listen_addresses = '*'",
    'listen_addresses = localhost',
    "listen_addresses = '*'",
  ],
  [
    'postgresql',
    "listen_addresses = '*'",
    "listen_addresses = '192.0.2.2'",
    "listen_addresses = '*'",
  ],
  ['postgresql', 'listen_addresses = localhost', "listen_addresses = '192.0.2.2'", undefined],
  ['mysql', 'bind-address = 0.0.0.0', 'bind-address = 192.0.2.2', 'bind-address = 0.0.0.0'],
  ['mysql', 'bind-address = ::', 'bind-address = 192.0.2.2', 'bind-address = ::'],
  ['redis', 'bind * -::*', 'bind 192.0.2.2', 'bind * -::*'],
  ['redis', 'bind 0.0.0.0 2001:db8::1', 'bind 192.0.2.2', undefined],
  [
    'pooler',
    '[pgbouncer]; listen_addr = *',
    '[pgbouncer]; listen_addr = b',
    '[pgbouncer]; listen_addr = *',
  ],
  ['postgresql', "listen_addresses = '::1,192.0.2.1'", '', "listen_addresses = '::1,192.0.2.2'"],
  ['postgresql', "listen_addresses = 'a.example'", '', undefined],
  ['postgresql', "ssl_key_file = '/a.key'", "ssl_key_file = '/b.key'", undefined],
  ['postgresql', "ssl_key_file = '/a.key'", SNAKEOIL, "ssl_key_file = '/a.key'"],
  ['hba', `${KOI}; local all all peer`, '', 'local all all peer'],
  ['hba', 'local all all peer', `local all all md5; ${KOI}`, `${KOI}; local all all peer`],
  ['hba', 'local all \\; all  peer', 'local all all peer', undefined],
  ['mysql', '[mysqld]; server-id = 1; ssl', '[mysqld]; server_id=2', '[mysqld]; server_id=2; ssl'],
  [
    'mysql',
    '[mysqld]; ssl; [mysql]; x',
    '[mysqld]; datadir=/b',
    '[mysqld]; ssl; [mysql]; x; [mysqld]; datadir=/b',
  ],
  ['mysql', '[mysqld]; loose-Max-Connections="9" # so', '[mysqld]; max_connections = 9', undefined],
  ['mysql', '[client]; port = 1', '[mysqld]; port = 1', '[client]; port = 1'],
  ['mysql', '[mysqld]; innodb_page_size = 8k; log_bin = a-bin', '', undefined],
  ['redis', 'bind 192.0.2.1 -::1', 'bind 127.0.0.1', 'bind 192.0.2.2 -::1'],
  ['redis', 'bind * -::*; replicaof x 1', 'bind 127.0.0.1; dir /b', 'bind * -::*; dir /b'],
  ['redis', 'user alice on; user bob on', 'user alice off', 'user alice off; user bob on'],
  ['pooler', '[databases]; user = dbname=x', '[databases]', '[databases]; user = dbname=x'],
  ['pooler', '[pgbouncer]; pidfile = /a', '[pgbouncer]; pidfile = /b', undefined],
];

for (const [kind, primary, own, expected] of FILES) {
  test(`copy-config: ${kind} takes "${primary}" over "${own}"`, (t) => {
    const { changes, obstacles } = planOf(kind, main(primary), main(own));
    t.deepEqual(obstacles, []);
    t.is(changes[0]?.after, expected && main(expected)[MAIN]);
    if (expected !== undefined)
      t.deepEqual(planOf(kind, main(primary), main(expected)).changes, []);
  });
}

test('copy-config: a host that keeps its addresses is told which ones it lacks', (t) => {
  const notes = (primary: string, more: Partial<CopyFacts> = {}) =>
    planOf('redis', main(primary), main('bind 192.0.2.2'), more).notes.join('\n');
  t.regex(
    notes('bind 192.0.2.1 192.0.2.10'),
    /not have 192.0.2.10 added to bind.* edit \/etc\/main:1 /,
  );
  t.regex(notes('bind *', { isNew: true }), /not have \* added to bind/);
  t.is(notes('bind *', { differs: ['bind'] }), 'keeps its own bind');
  t.is(notes('bind 127.0.0.1 192.0.2.1'), 'keeps its own bind');
});

const SECRETS: readonly (readonly [Kind, string])[] = [
  [
    'postgresql',
    "archive_command = 'send hunter2'; app.jwt = 'hunter2'; jit = on # hunter2; 'hunter2",
  ],
  ['postgresql', "cron.host = 'x password=hunter2'; # ssl_passphrase_command = 'echo hunter2'"],
  [
    'hba',
    'host all all all ldap ldapbindpasswd="x hunter2"; host all all all radius radiussecrets=x, hunter2',
  ],
  ['mysql', '[client]; password = hunter2; password hunter2; wsrep_sst_auth = a:hunter2'],
  [
    'redis',
    'requirepass hunter2; user bob on >hunter2 #hunter2 ">a hunter2"; rename-command x hunter2',
  ],
  ['redis', 'loadmodule /x.so hunter2; x.y hunter2'],
  [
    'pooler',
    "[databases]; shop = user=x password='a hunter2'; hunter2; [pgbouncer]; auth_file = users",
  ],
];

for (const [kind, text] of SECRETS) {
  test(`copy-config: the difference has no password of "${text}"`, (t) => {
    const { changes } = planOf(
      kind,
      { ...main(text), '/etc/users': '"bob" "hunter2"\nhunter2\n' },
      main(''),
    );
    const shown = changes.flatMap(({ difference }) => difference).join('\n');
    t.regex(shown, /\(hidden\)/);
    t.notRegex(shown, /hunter2/);
  });
}

test('copy-config: an included file comes first, and a removal last', (t) => {
  const primary = {
    ...main("include_dir 'd'; include 'more'"),
    '/etc/more': '',
    '/etc/d/a.conf': 'jit on',
  };
  const own = {
    ...main("include_dir 'd'; include 'unread'"),
    '/etc/unread': 'jit off',
    '/etc/d/old.conf': 'jit off',
    '/etc/d/local.conf': 'jit off',
    '/etc/d/name.conf': 'cluster_name b\njit off',
    '/etc/d/notes.txt': 'x',
  };
  t.deepEqual(
    planOf('postgresql', primary, own).changes.map(({ path, after }) => [path, after]),
    [
      ['/etc/d/a.conf', 'jit on\n'],
      ['/etc/d/name.conf', 'cluster_name b\n'],
      ['/etc/more', ''],
      [MAIN, "include_dir 'd'\ninclude 'more'\n"],
      ['/etc/d/old.conf', undefined],
    ],
  );
});

test('copy-config: hosts may have their files in different directories', (t) => {
  const primary = { '/a/main': "include 'more'", '/a/more': 'jit on' };
  const { changes } = planOf('postgresql', primary, main(''), {
    primaryRoots: { main: '/a/main' },
  });
  t.deepEqual(
    changes.map(({ path }) => path),
    ['/etc/more', MAIN],
  );
});

test('copy-config: only a new standby takes the format of the data', (t) => {
  const { changes } = planOf('mysql', main('[mysqld]; innodb_page_size = 8k'), main(''), {
    isNew: true,
  });
  t.deepEqual(changes[0]?.difference, ['+ [mysqld] innodb_page_size = 8k']);
});

test('copy-config: SET PERSIST is copied variable by variable', (t) => {
  const stored = (variables: Files) => {
    const entries = Object.entries(variables).map(([name, Value]) => [name, { Value }]);
    return JSON.stringify({ Version: 2, mysql_dynamic_variables: Object.fromEntries(entries) });
  };
  const primary = { [MAIN]: stored({ server_id: '1', max_connections: '9' }) };
  const { changes } = planOf('persisted', primary, { [MAIN]: stored({ server_id: '2' }) });
  t.is(changes[0]?.after, stored({ server_id: '2', max_connections: '9' }));
});

for (const [kind, include] of [
  ['mysql', '!includedir /etc/d'],
  ['redis', 'include /etc/d/*.cnf'],
] as const) {
  test(`copy-config: only files that "${include}" reads are removed`, (t) => {
    const own = { ...main(include), '/etc/d/old.cnf': 'x = 1', '/etc/d/old.bak': 'x = 1' };
    const { changes } = planOf(kind, { ...main(include), '/etc/d/README': '' }, own);
    t.deepEqual(
      changes.map(({ path, after }) => [path, after]),
      [['/etc/d/old.cnf', undefined]],
    );
  });
}

for (const include of ['/srv/more', '../srv/more']) {
  test(`copy-config: "${include}", outside the main file's directory, is replaced in its place`, (t) => {
    const filesWith = (text: string) => ({ ...main(`include '${include}'`), '/srv/more': text });
    const { changes } = planOf('postgresql', filesWith('jit on'), filesWith('jit off'));
    t.deepEqual(
      changes.map(({ path, after }) => [path, after]),
      [['/srv/more', 'jit on\n']],
    );
  });
}

test("copy-config: of a top-level file that the primary does not read, only the host's settings stay", (t) => {
  const changesOf = (own: string) =>
    planOf('postgresql', main('jit on'), main(own), { primaryRoots: {} }).changes.map(
      ({ after }) => after,
    );
  t.deepEqual(changesOf('jit off'), [undefined]);
  t.deepEqual(changesOf('jit off; cluster_name b'), ['cluster_name b\n']);
});

for (const [text, message] of [
  ['{"Version":2,', /not valid JSON/],
  ['{"Version":1}', /unknown format/],
] as const) {
  test(`copy-config: a mysqld-auto.cnf with ${text} replaces nothing, and is not replaced`, (t) => {
    const sound = main('{"Version":2}');
    t.throws(() => planOf('persisted', main(text), sound), { message });
    t.throws(() => planOf('persisted', sound, main(text)), { message });
  });
}

const OBSTACLES: readonly (readonly [Kind, string, string, RegExp])[] = [
  ['postgresql', '', "include 'own'", /^\/etc\/own:1: data_directory is specific to this host/],
  ['postgresql', "include 'main'", '', /includes itself/],
  ['postgresql', "include 'absent'", '', /^\/etc\/main:1: \/etc\/absent does not exist/],
  ['postgresql', "include_dir 'absent'", '', /\/etc\/absent does not exist/],
  ['postgresql', "include 'a$b'", '', /paths that consist of letters/],
  ['redis', 'include more.conf', '', /use an absolute path/],
];

for (const [kind, primary, own, reason] of OBSTACLES) {
  test(`copy-config: refuses "${primary}" over "${own}"`, (t) => {
    const files = { ...main(own), '/etc/own': 'data_directory b' };
    t.regex(planOf(kind, main(primary), files).obstacles.join(), reason);
  });
}

test('copy-config: a staged file includes only staged files', (t) => {
  const staged = (kind: Kind, text: string) =>
    textWithIncludePrefix('/s', { path: MAIN, text, syntax: KINDS[kind][0] });
  t.is(
    staged('postgresql', "include='/a'\ninclude 'b'\nx = '/a'"),
    "include='/s/a'\ninclude 'b'\nx = '/a'\n",
  );
  t.is(staged('hba', 'local @/a @"/a/b" peer'), 'local @/s/a @"/s/a/b" peer\n');
  t.is(staged('redis', 'include /a/*.conf\naclfile "/b"'), 'include /s/a/*.conf\naclfile "/s/b"\n');
  t.is(staged('mysql', '!includedir /a/'), '!includedir /s/a/\n');
});

const INCLUDES: readonly (readonly [Kind, string, string])[] = [
  ['postgresql', "include 'PATH'", 'jit = on'],
  ['mysql', '!include PATH', '[mysqld]\nwait_timeout = 9'],
  ['redis', 'include PATH', 'timeout 9'],
  ['pooler', '%include PATH', '[pgbouncer]\npool_mode = session'],
];

for (const [kind, directive, setting] of INCLUDES) {
  test(`copy-config: ${kind} keeps a file that only a file in differs includes`, (t) => {
    const include = (name: string) => `${directive.replace('PATH', `/etc/${name}.conf`)}\n`;
    const primary = { [MAIN]: include('local'), '/etc/local.conf': '' };
    const { changes, obstacles } = planOf(kind, primary, {
      ...primary,
      '/etc/local.conf': include('own'),
      '/etc/own.conf': include('deeper'),
      '/etc/deeper.conf': `${setting}\n`,
    });
    t.deepEqual([changes, obstacles], [[], []]);
  });
}

test('copy-config: a directory stays if only a file or a setting in differs includes it', (t) => {
  const primary = { ...main("include_if_exists 'local.conf'"), '/etc/local.conf': '' };
  const own = { ...primary, '/etc/local.conf': "include_dir 'd'\n", '/etc/d/x.conf': 'jit = on\n' };
  t.deepEqual(planOf('postgresql', primary, own).changes, []);
  const direct = { ...own, ...main("include_dir 'd'") };
  t.deepEqual(planOf('postgresql', main(''), direct, { differs: ['include_dir'] }).changes, []);
});
