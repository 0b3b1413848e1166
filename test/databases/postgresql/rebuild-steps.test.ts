// Tests a host's steps of `rebuild-standby` on PostgreSQL's files. ../common has the whole command on real servers.
import { execFileSync, spawn } from 'node:child_process';
import {
  chownSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import { CLUSTER, takeRebuildStep } from '../../programs/setup/rebuilding/host-step.ts';
import { POSTGRESQL } from '../common/postgresql.ts';
import { PostgresFiles } from './postgres-files.ts';

const test = skipIfMissing(anyTest.serial, POSTGRESQL.missing);

/** The files of a stopped standby. */
function standbyFor(t: ExecutionContext) {
  const files = new PostgresFiles(['b']);
  t.teardown(() => files.remove());
  const data = join(files.folder, 'b/data');
  if (!existsSync(join(data, 'PG_VERSION'))) files.copyTemplate('b');
  files.write(join(data, 'standby.signal'), '');
  files.write(`${data}.koi`, 'good\nstandby\n');
  return {
    files,
    data,
    mark: () => readFileSync(`${data}.koi`, 'utf8').split('\n')[0],
    take: (step: 'inspect' | 'discard' | 'review', acceptsOwnWrites = false, settings = {}) =>
      takeRebuildStep('postgresql', files.settingsOf('b', settings), step, acceptsOwnWrites),
  };
}

test('only `discard` marks the data, and it ends the pause after failed copies', (t) => {
  const { mark, take } = standbyFor(t);
  const record = `/run/koi-${CLUSTER}-b-postgresql`;
  execFileSync('install', ['-d', '-o', 'postgres', record]);
  t.teardown(() => rmSync(record, { recursive: true }));
  writeFileSync(join(record, 'copies'), 'failed\nfailed\n');
  t.like(JSON.parse(take('inspect').said), { isDiscarded: false, isDelayed: false });
  t.is(mark(), 'good');
  t.is(take('discard').code, 0);
  t.deepEqual([mark(), existsSync(join(record, 'copies'))], ['broken', false]);
  const { said } = take('inspect', false, { 'delayed-replicas': 'b' });
  t.like(JSON.parse(said), { isDiscarded: true, isDelayed: true });
});

test('root writes a mark in its own directory, but no other file', (t) => {
  const { data, mark, take } = standbyFor(t);
  for (const path of [dirname(dirname(data)), dirname(data), `${data}.koi`]) chownSync(path, 0, 0);
  execFileSync('chmod', ['u=rwX,go=rX', dirname(data), `${data}.koi`]);
  t.like(take('discard'), { code: 0 });
  t.is(mark(), 'broken');
  writeFileSync(`${data}.koi`, 'something else\n');
  t.regex(take('discard').said, /will not write .* as root/);
  t.is(mark(), 'something else');
});

test('data that were promoted by hand are discarded only after a warning', (t) => {
  const { data, mark, take } = standbyFor(t);
  rmSync(join(data, 'standby.signal'));
  t.like(JSON.parse(take('inspect').said), { hasOwnWrites: true });
  t.regex(take('discard').said, /may have changes that no other host has/);
  t.is(mark(), 'good');
  take('discard', true);
  t.is(mark(), 'broken');
});

test('databases without a mark, and tablespaces with files, are refused', (t) => {
  const { data, take } = standbyFor(t);
  const space = `${data}-space`;
  mkdirSync(join(space, 'PG_17'), { recursive: true });
  symlinkSync(space, join(data, 'pg_tblspc/16400'));
  t.regex(take('inspect').said, /never overwrites a tablespace/);
  t.like(take('review'), { code: 0 }, 'a finished copy has filled the tablespace');
  rmSync(`${data}.koi`);
  t.regex(take('discard').said, /contains databases, but lacks the mark/);
  t.false(existsSync(`${data}.koi`));
});

test('data in which a server runs by hand are not marked', (t) => {
  const { data, mark, take } = standbyFor(t);
  // koi knows a server by the file with its process id, and by its working directory.
  const server = spawn(
    'setpriv',
    ['--reuid=postgres', '--regid=postgres', '--clear-groups', 'sleep', '60'],
    { cwd: data, stdio: 'ignore' },
  );
  t.teardown(() => void server.kill());
  writeFileSync(join(data, 'postmaster.pid'), `${server.pid}\n`);
  t.regex(take('discard').said, /a server that koi did not start is running/);
  t.is(mark(), 'good');
});

test('data whose disk is not mounted are not marked', (t) => {
  const { data, mark, files } = standbyFor(t);
  const table = join(files.folder, 'fstab');
  writeFileSync(table, `/dev/koi-absent ${data} ext4 defaults 0 0\n`);
  const withTable = [
    'unshare',
    '--mount',
    'sh',
    '-c',
    'mount --bind "$0" /etc/fstab && exec "$@"',
    table,
  ];
  const { said } = takeRebuildStep(
    'postgresql',
    files.settingsOf('b'),
    'discard',
    false,
    withTable,
  );
  t.regex(said, /is not mounted/);
  t.is(mark(), 'good');
});
