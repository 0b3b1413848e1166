// Tests which files koi takes for spare in and around a data directory.
import test from 'ava';
import {
  type CopyTarget,
  classifyFiles,
  discardedFiles,
  displacedFiles,
  isOwnWorkDirectory,
  isTablespaceName,
  objectionToCopy,
  obstacleToRewind,
  type RewindTarget,
  spareHistories,
  type WorkDirectory,
} from './spare-files.ts';
import { SKIPPED_HISTORY } from './wal-names.ts';

const SEGMENT = '000000010000000000000003';

function sorted(paths: readonly string[], used: readonly string[] = []) {
  const namesIn = (directory: string) => {
    const start = directory === '' ? '' : `${directory}/`;
    const inside = paths.filter((path) => path.startsWith(start));
    const names = inside.map((path) => path.slice(start.length).replace(/\/.*/, ''));
    return names.length === 0 ? undefined : [...new Set(names)];
  };
  return classifyFiles({ namesIn, used });
}

test("only PostgreSQL's and koi's own files in a data directory are spare", (t) => {
  const own = ['PG_VERSION', 'backup_label.old', 'koi.slots', 'pgsql_tmp.koi', 'pg_wal'];
  const foreign = ['server.key', 'pg_log', 'pg_wal.old', 'base.tar', 'main', 'koi.log'];
  const others = ['base/5/1259', 'postgresql.auto.conf', 'koi.new/base', 'lost+found'];
  t.deepEqual(sorted([...own, ...foreign, ...others]), {
    spare: [...own, 'base'],
    foreign,
    configuration: ['postgresql.auto.conf'],
  });
});

test('a directory of the server stays around foreign or used files in it', (t) => {
  const paths = [
    `pg_wal/${SEGMENT}`,
    `pg_wal/${SEGMENT}.gz`,
    'pg_tblspc/16384',
    'pg_tblspc/mine/x',
  ];
  t.like(sorted(paths), {
    spare: [`pg_wal/${SEGMENT}`, 'pg_tblspc/16384'],
    foreign: [`pg_wal/${SEGMENT}.gz`, 'pg_tblspc/mine'],
  });
  t.like(sorted(['global/1260', 'global/space/x', 'base/7/x'], ['global/space', 'base/7']), {
    spare: ['global/1260'],
    foreign: ['global/space', 'base/7'],
  });
});

test('a tablespace has spare files only in the directory of this version', (t) => {
  const names = ['PG_15_202209061', 'PG_14_202107181', 'PG_15_202209061.old', 'dumps'];
  t.deepEqual(
    names.filter((name) => isTablespaceName(name, 15)),
    ['PG_15_202209061'],
  );
});

test("a directory is not koi's by its name alone", (t) => {
  const rows: readonly (readonly [WorkDirectory['name'], Partial<WorkDirectory>, boolean])[] = [
    ['koi.new', {}, true],
    ['koi.new', { names: ['pg_wal', 'log'] }, true],
    ['koi.new', { names: ['notes'] }, false],
    ['koi.new', { names: undefined }, false],
    ['koi.copy', { names: ['PG_VERSION'], state: 'broken' }, true],
    ['koi.copy', { names: ['PG_VERSION'], state: 'none', hasData: false }, true],
    ['koi.copy', { names: ['PG_VERSION'], state: 'diverged' }, false],
    ['koi.copy', { state: 'broken' }, false],
    ['koi.rest', {}, true],
    ['koi.rest', { names: ['PG_VERSION'], hasData: false }, true],
    ['koi.rest', { names: ['PG_VERSION'] }, false],
    ['koi.rest', { names: ['notes'], hasData: false }, false],
    ['koi.wal', { names: [SEGMENT] }, true],
    ['koi.wal', { names: [SEGMENT, 'notes'] }, false],
    ['koi.rewind', { names: ['pg_wal'], sharesWal: true }, true],
    ['koi.rewind', { names: ['pg_wal'] }, false],
  ];
  for (const [name, changes, isOwn] of rows) {
    const usual = { name, names: [], sharesWal: false, hasData: true, state: 'good' } as const;
    t.is(isOwnWorkDirectory({ ...usual, ...changes }), isOwn, `${name} ${JSON.stringify(changes)}`);
  }
});

test('no copy goes into the wrong directory, over another database, or over a mount point', (t) => {
  const usual: CopyTarget = {
    data: '/data',
    state: 'broken',
    hasData: true,
    clusterIdentity: '1',
    identity: '1',
    files: { spare: ['base', 'pg_wal'], foreign: ['dumps'], configuration: [] },
    clusters: ['dumps'],
    mounts: ['dumps', 'dumps/old'],
  };
  const rows: readonly (readonly [Partial<CopyTarget>, RegExp])[] = [
    [{}, /^$/],
    [{ hasData: false, identity: undefined }, /^$/],
    [{ state: 'none', identity: '2' }, /^$/],
    [{ state: 'none', hasData: false, clusters: [] }, /^$/],
    [{ state: 'none', hasData: false }, /is not a data directory.* dumps/],
    [{ identity: '2' }, /a different database/],
    [{ mounts: ['pg_wal'] }, /^\/data\/pg_wal is a mount point/],
    [{ mounts: ['pg_wal'], files: { ...usual.files, spare: ['pg_wal/summaries'] } }, /mount point/],
    [{ mounts: ['base/pgsql_tmp'] }, /is a mount point/],
  ];
  for (const [changes, words] of rows)
    t.regex(objectionToCopy({ ...usual, ...changes }) ?? '', words);
});

test("at a first copy, a file makes way only for the primary's, and never if it is pinned", (t) => {
  const foreign = ['conf.d', 'certs', 'space', 'dumps'];
  const pinned = ['certs/server.key', 'space', 'conf.d.old'];
  t.deepEqual(
    displacedFiles(foreign, (path) => path !== 'dumps', pinned),
    ['conf.d'],
  );
});

test('no rewind runs if it would remove foreign files', (t) => {
  const files = { spare: ['base'], foreign: ['dumps'], configuration: [] };
  const obstacle = (changes: Partial<RewindTarget>) =>
    obstacleToRewind({
      data: '/data',
      files,
      mounts: [],
      hasSpaces: false,
      linked: [],
      ...changes,
    });
  t.is(obstacle({ hasSpaces: true, mounts: ['dumps', 'pg_wal', 'base/pgsql_tmp'] }), undefined);
  const rows: readonly (readonly [Partial<RewindTarget>, RegExp, boolean])[] = [
    [{ files: { ...files, foreign: ['base/old'] } }, /: \/data\/base\/old\. koi copies/, true],
    [{ linked: ['/wal/archive'] }, /: \/wal\/archive\. /, true],
    [
      { linked: ['/space/PG_14_1'], hasSpaces: true },
      /PG_14_1\. Move them elsewhere, .*--finish$/,
      false,
    ],
    [{ mounts: ['base'] }, /is a mount point/, false],
  ];
  for (const [changes, words, allowsCopy] of rows) {
    t.regex(obstacle(changes)?.text ?? '', words);
    t.is(obstacle(changes)?.allowsCopy, allowsCopy);
  }
});

test('only the history files after the last real timeline are spare', (t) => {
  const files: Readonly<Record<string, string>> = {
    '00000002.history': SKIPPED_HISTORY,
    '00000003.history': '# why we have restored\n  1\t0/3000060\tno target\n',
    '00000004.history': '# koi has skipped this number\n',
    '00000005.history': SKIPPED_HISTORY,
    '00000006.history': '',
    'my.history': '',
  };
  t.deepEqual(
    spareHistories(Object.keys(files), (name) => files[name] ?? ''),
    ['00000004.history', '00000005.history', '00000006.history'],
  );
});

test('only the files above the last timeline that a server may enter are discarded', (t) => {
  const later = ['000000100000000000000003', '00000011.history'];
  const others = [SEGMENT, '0000000F0000000000000003', `${later[0]}.saved`, 'archive_status'];
  const discarded = (entered: number) =>
    discardedFiles([...others, ...later], 15, (one) => one === entered);
  t.deepEqual(discarded(0), later);
  t.deepEqual(discarded(16), later.slice(1));
  t.deepEqual(discarded(17), []);
});
