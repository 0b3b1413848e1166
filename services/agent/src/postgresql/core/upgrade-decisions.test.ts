// Tables for the decisions of a major upgrade: which layouts it accepts, what it removes, and how it reads texts.
import test from 'ava';
import {
  modeOfCopy,
  parametersIn,
  pathsIn,
  withAbsolutePaths,
  withNewPaths,
} from './upgrade-configuration.ts';
import { restoreErrorsIn } from './upgrade-messages.ts';
import { renumbered, resolvePath, type UpgradePaths, whyNotUpgradable } from './upgrade-paths.ts';
import {
  type Entry,
  isAnotherDatabase,
  lackingInArchive,
  type NextEvidence,
  type Reason,
  type Root,
  verdictOn,
  whyNextStays,
  whyNoWayBack,
} from './upgrade-removal.ts';

const PATHS: UpgradePaths = {
  old: { data: '/pg/data', configuration: '/etc/pg' },
  next: { data: '/pg/data-18', configuration: '/etc/pg-18' },
  tablespaces: ['/pg/data2'],
  wal: '/pg/wal',
};

test('an upgrade refuses directories that lie in each other', (t) => {
  const rows: readonly (readonly [Partial<UpgradePaths>, RegExp])[] = [
    [{}, /^accepted/],
    [{ old: { data: '/pg/data', configuration: '/pg/data' } }, /^accepted/],
    [{ tablespaces: ['/pg'], wal: undefined }, /^accepted/],
    [{ old: { data: '/pg/data', configuration: '/pg' } }, /^\/pg and \/pg\/data are nested/],
    [{ old: { data: '/pg/data', configuration: '/pg/data/etc' } }, /inside the other/],
    [{ tablespaces: ['/pg/data/space'] }, /tablespace in \/pg\/data\/space/],
    [{ tablespaces: ['/etc/pg/space'] }, /tablespace in \/etc\/pg\/space/],
    [{ wal: '/pg/data/wal' }, /WAL in \/pg\/data\/wal/],
    [{ next: { data: '/pg/data', configuration: '/etc/pg-18' } }, /overlaps \/pg\/data/],
  ];
  for (const [change, expected] of rows)
    t.regex(whyNotUpgradable({ ...PATHS, ...change }) ?? 'accepted', expected);
});

const SEGMENT = '000000020000000000000007';

test('an upgrade removes only what the old server has made, and the new one does not use', (t) => {
  const evidence = {
    configuration: new Set(['/old/postgresql.conf', '/old/conf.d/own.conf', '/old/pg_hba.conf']),
    used: new Set(['/old/pg_hba.conf', '/old/space/PG_18_1', '/']),
    usedIds: new Set(['new']),
    unarchived: new Set([SEGMENT]),
  };
  const directory = { kind: 'directory' } as const;
  const rows: readonly (readonly [Root['kind'], string, Partial<Entry>, 'spare' | Reason])[] = [
    ['data', '', directory, 'spare'],
    ['data', '', { ...directory, id: 'new' }, 'used'],
    ['data', '', { ...directory, isRemovable: false }, 'protected'],
    ['data', '/base/5/16384_fsm.1', {}, 'spare'],
    // A table that pg_upgrade has linked.
    ['data', '/base/5/16384', { id: 'new' }, 'spare'],
    ['data', '/base/5/16384.bak', {}, 'unknown'],
    ['data', '/base/5', { kind: 'link' }, 'unknown'],
    ['data', '/global/pg_control.old', {}, 'spare'],
    ['data', '/pg_tblspc/16400', { kind: 'link' }, 'spare'],
    ['data', '/pg_tblspc/16400/PG_18_1', directory, 'unknown'],
    ['data', '/space', directory, 'used'],
    ['data', '/log', directory, 'unknown'],
    ['data', '/pg_backup', directory, 'unknown'],
    ['data', '/backup_2026', directory, 'unknown'],
    ['data', '/server.key', {}, 'unknown'],
    ['data', '/pg_stat_tmp', { ...directory, isMountPoint: true }, 'mounted'],
    ['data', '/pg_wal', { ...directory, isMountPoint: true }, 'spare'],
    ['data', '/pg_wal', { ...directory, isMountPoint: true, id: 'new' }, 'used'],
    ['data', '/pg_xact', { ...directory, isRemovable: false }, 'protected'],
    ['data', `/pg_wal/${SEGMENT}`, {}, 'unarchived'],
    ['wal', `/archive_status/${SEGMENT}.ready`, {}, 'unarchived'],
    ['wal', '/000000020000000000000008', {}, 'spare'],
    ['wal', '/000000020000000000000008.gz', {}, 'unknown'],
    ['data', '/autoprewarm.blocks', {}, 'spare'],
    ['data', '/pg_wal/koi.fetched', {}, 'spare'],
    ['data', '/pgsql_tmp.tar', {}, 'unknown'],
    ['data', '/pg_tde', directory, 'unknown'],
    ['wal', '/koi.18', directory, 'unknown'],
    ['tablespace', '/5/16401', {}, 'spare'],
    ['tablespace', '/dump.sql', {}, 'unknown'],
    ['configuration', '/postgresql.conf', {}, 'spare'],
    ['configuration', '/conf.d', directory, 'spare'],
    ['configuration', '/conf.d/own.conf.off', {}, 'unknown'],
    ['configuration', '/pg_hba.conf', {}, 'used'],
    ['configuration', '/base', directory, 'unknown'],
  ];
  for (const [kind, name, change, expected] of rows) {
    const usual = {
      path: `/old${name}`,
      kind: 'file',
      id: '',
      isMountPoint: false,
      isRemovable: true,
    } as const;
    t.is(verdictOn({ ...usual, ...change }, { kind, path: '/old' }, evidence), expected, name);
  }
});

test("the archive needs the old version's WAL only up to its shutdown", (t) => {
  const statuses = [
    '000000020000000000000006.done',
    `${SEGMENT}.ready`,
    '000000020000000000000008.ready',
  ];
  t.deepEqual(lackingInArchive(statuses, '0/8000028 in timeline 2', 2n ** 24n), [SEGMENT]);
  t.is(lackingInArchive(statuses, undefined, 2n ** 24n).length, 2);
  t.is(lackingInArchive(['00000009.history.ready'], '0/8000028', 2n ** 24n).length, 1);
});

test('the old directory may have another database by the end of an upgrade', (t) => {
  const end = '0/8000028 in timeline 2 of 7, with checksums';
  t.false(isAnotherDatabase({ version: 15, system: '7' }, 15, end));
  t.false(isAnotherDatabase({ version: undefined, system: undefined }, 15, end));
  t.false(isAnotherDatabase({ version: 15, system: '8' }, 15, undefined));
  t.true(isAnotherDatabase({ version: 15, system: '8' }, 15, end));
  t.true(isAnotherDatabase({ version: 18, system: undefined }, 15, end));
});

test('an upgrade goes back only to old data that are complete', (t) => {
  const whole = { isAnother: false, isUsable: true, emptied: [] };
  t.is(whyNoWayBack(whole), undefined);
  for (const change of [{ isAnother: true }, { isUsable: false }, { emptied: ['/space'] }])
    t.not(whyNoWayBack({ ...whole, ...change }), undefined);
});

test('an upgrade empties the new directory only of its own work', (t) => {
  const claim = { data: '/new', systems: ['8'], isFilling: false };
  const own = { data: '/new', isOpen: false, isEmpty: false, system: '8', claim };
  const rows: readonly (readonly [Partial<NextEvidence>, boolean])[] = [
    [{}, true],
    [{ isOpen: true }, false],
    [{ system: '9' }, false],
    [{ system: '9', claim: { ...claim, isFilling: true } }, true],
    [{ system: undefined }, true],
    [{ claim: { ...claim, data: '/other' } }, false],
    [{ claim: undefined }, false],
    [{ claim: undefined, isEmpty: true }, true],
    [{ claim: 'unnoted' }, true],
  ];
  for (const [change, isSpare] of rows)
    t.is(whyNextStays({ ...own, ...change }) === undefined, isSpare, JSON.stringify(change));
});

test("an upgrade reads a line of the configuration as PostgreSQL's scanner does", (t) => {
  const rows = [
    ["SSL_Key_File = 'a b' # note\r", 'ssl_key_file', 'a b'],
    ["\r include'it''s'", 'include', "it's"],
    ['include_dir conf.d\r', 'include_dir', 'conf.d'],
    ["own.path='a#\\'\\\\\\101\\t'", 'own.path', "a#'\\A\t"],
    ["include = 'f\xfcr\x85\xa0'", 'include', 'f\xfcr\x85\xa0'],
  ];
  for (const [line = '', name, value] of rows) t.deepEqual(parametersIn(line), [{ name, value }]);
  t.deepEqual(parametersIn("# note\rinclude 'hidden'\n\r\n"), []);
});

test('a copy of the configuration names the new directories, and the same files elsewhere', (t) => {
  const [old, next] = [
    { ...PATHS.old, version: 15 },
    { ...PATHS.next, version: 18 },
  ];
  const rows = [
    ["hba_file = '/etc/pg/pg_hba.conf'", "hba_file = '/etc/pg-18/pg_hba.conf'"],
    ["archive_command = 'cp %p /backup/pg/data/%f'"],
    ["log_directory = '/pg/data2'"],
    ["ssl_key_file = 'server.key'"],
    ["SSL_CERT_FILE '../tls/crt'\r", "ssl_cert_file = '/pg/tls/crt'"],
    ["include '../all.conf' # all", "include = '/etc/all.conf'"],
    ["include '../pg/own.conf'", "include = '/etc/pg-18/own.conf'"],
    ["external_pid_file = '/run/15-main.pid'", "external_pid_file = '/run/18-main.pid'"],
  ];
  for (const [line = '', expected = line] of rows) {
    const pinned = withAbsolutePaths(line, '/etc/pg/postgresql.conf', old.data);
    t.is(withNewPaths(pinned, old, next, 'main'), expected);
  }
});

test("the copy of root's key is only for postgres", (t) => {
  t.deepEqual(
    [0o640, 0o440, 0o750, 0o644, 0o444].map((mode) => modeOfCopy(mode, false)),
    [0o600, 0o600, 0o700, 0o644, 0o644],
  );
  t.is(modeOfCopy(0o100640, true), 0o640);
});

test('a message of an upgrade quotes no value and no statement', (t) => {
  const lines = [
    'FATAL:  invalid value for parameter "own.key": "hunter2"',
    'FATAL:  command "echo hunter2" failed',
    'ERROR:  invalid connection string syntax: missing "=" after "hunter2" in connection info string',
    'ERROR:  invalid value for integer option "port": hunter2',
    'ERROR:  syntax error at or near "\'hunter2\'"',
    "LINE 1: CREATE USER MAPPING FOR app SERVER other OPTIONS (password 'hunter2')",
    "Command was: CREATE SUBSCRIPTION one CONNECTION 'password=hunter2'",
  ];
  t.notRegex(restoreErrorsIn(lines.join('\n')).join(), /hunter2/);
  t.deepEqual(restoreErrorsIn('psql:<stdin>:9: ERROR:  column "op_bytes" does not exist'), [
    'column op_bytes does not exist',
  ]);
});

test('an upgrade finds the files that a command uses, so that they stay', (t) => {
  const paths = pathsIn('bin/send --key="/old/key" %p', '/new');
  t.true(paths.includes('/old/key'));
  t.true(paths.includes('/new/bin/send'));
  t.deepEqual(pathsIn('', '/new'), []);
});

for (const [old, next] of [
  ['/var/lib/postgresql/17/main', '/var/lib/postgresql/18/main'],
  ['/var/lib/postgresql/17/odoo17', '/var/lib/postgresql/18/odoo17'],
  ['/etc/postgresql/17/pg17-shop', '/etc/postgresql/18/pg17-shop'],
  ['/srv/disk17/postgresql/17', '/srv/disk17/postgresql/18'],
  ['/srv/disk17/pg17', '/srv/disk17/pg18'],
  ['/usr/pgsql-17/bin', '/usr/pgsql-18/bin'],
  ['/srv/170/2017', '/srv/170/2017'],
] as const) {
  test(`an upgrade from 17 to 18 renumbers ${old} as ${next}`, (t) => {
    t.is(renumbered(old, 17, 18), next);
  });
}

test('an upgrade finds an included file by its absolute or relative path', (t) => {
  t.is(resolvePath('/new', '/old/own.conf'), '/old/own.conf');
  t.is(resolvePath('/new', 'old/own.conf'), '/new/old/own.conf');
});
