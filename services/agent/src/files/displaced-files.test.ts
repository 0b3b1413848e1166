// R5: tests what becomes of the files that a pass has displaced, in real directories.
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { WORK_DIRECTORY } from '@koi/lib/services/file-directories';
import test, { type ExecutionContext } from 'ava';
import { ALL_SHARED, NOTHING_SHARED, type Shared } from './core/fate.ts';
import { type Sorting, sortDisplaced } from './displaced-files.ts';
import { clearKept } from './shelves.ts';

const FAILED_MASTER: Shared = { source: 'this-host', until: 1_000, isProven: true };

function put(path: string, text: string, date?: number): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
  if (date !== undefined) utimesSync(path, new Date(date), new Date(date));
}

/** Makes a served directory with one backup. `sort` returns what is then on the shelves, as SHELF[-last] PATH. */
function stage(
  t: ExecutionContext,
  shared: Shared,
  name = `old.${shared.until}.${shared.source}-run`,
) {
  const place = mkdtempSync(`${tmpdir()}/koi-displaced-`);
  t.teardown(() => rmSync(place, { recursive: true }));
  const served = `${place}/served`;
  const backup = `${served}/${WORK_DIRECTORY}/${name}`;
  mkdirSync(backup, { recursive: true, mode: 0o700 });
  async function sort(given: Partial<Sorting> = {}) {
    const { signal } = new AbortController();
    const usual = {
      directory: served,
      stateDirectory: place,
      shared,
      confirm: async () => [],
      log() {},
      signal,
    };
    await sortDisplaced({ ...usual, ...given });
    t.deepEqual(readdirSync(`${served}/${WORK_DIRECTORY}`), []);
    const paths = readdirSync(place, { recursive: true, encoding: 'utf8' }).filter((one) =>
      one.includes(`${served}/`),
    );
    return paths
      .map((one) => one.replace(/\/[\d-]+T[\d.]+Z/, '').replace(`${served}/`, ' '))
      .sort();
  }
  return { place, served, backup, sort };
}

test('what a program has written here during the pass is set aside, and copies go', async (t) => {
  const { backup, sort } = stage(t, ALL_SHARED);
  const begunAt = Date.now() - 5_000;
  const dates = { old: begunAt - 1_000, copied: begunAt + 1_000, future: begunAt + 3_600_000 };
  for (const [name, date] of Object.entries(dates)) put(`${backup}/${name}`, name, date);
  put(`${backup}/report`, 'only here');
  t.deepEqual(await sort({ begunAt, confirm: async (paths) => paths.map(() => true) }), [
    'aside report',
  ]);
});

test('a file is deleted unconfirmed only if an equal one has taken its place', async (t) => {
  const { served, backup, sort } = stage(t, NOTHING_SHARED);
  const large = 'x'.repeat(300_000);
  const pairs = {
    equal: [large, large],
    'last-byte': [`${large}a`, `${large}b`],
    longer: ['a', 'ab'],
  };
  for (const [name, [old = '', present = '']] of Object.entries(pairs)) {
    put(`${backup}/${name}`, old, 1_000);
    put(`${served}/${name}`, present, name === 'equal' ? 2_000 : 1_000);
  }
  for (const [name, old, present] of [
    ['equal-link', 'a', 'a'],
    ['other-link', 'a', 'b'],
  ]) {
    symlinkSync(`${old}`, `${backup}/${name}`);
    symlinkSync(`${present}`, `${served}/${name}`);
  }
  // A link is no copy, whether it has the size of the file, or leads to an equal one.
  put(`${backup}/now-a-link`, 'a');
  symlinkSync('a', `${served}/now-a-link`);
  put(`${backup}/below/equal`, large);
  symlinkSync('.', `${served}/below`);
  const left = ['below', 'below/equal', 'last-byte', 'longer', 'now-a-link', 'other-link'];
  t.deepEqual(
    await sort(),
    left.map((name) => `aside ${name}`),
  );
});

test('locks and empty files alone raise no warning', async (t) => {
  const { backup, sort } = stage(t, NOTHING_SHARED);
  put(`${backup}/.certbot.lock`, '');
  put(`${backup}/worker.pid`, '4711\n');
  put(`${backup}/stamp`, '');
  t.deepEqual(await sort(), ['kept .certbot.lock', 'kept stamp', 'kept worker.pid']);
});

test("a failed master's last mail is set aside with its whole mailbox, and its old files are only kept", async (t) => {
  const { served, backup, place, sort } = stage(t, FAILED_MASTER);
  for (const name of ['box/new/1', 'moved-in', 'purged']) put(`${backup}/${name}`, name, 500);
  put(`${backup}/box/maildirfolder`, '');
  const files = new Map([
    [`${served}/moved-in`, { changedAt: 2_000, mtimeMs: 500 }],
    [`${served}/purged`, { changedAt: 900, mtimeMs: 500 }],
  ]);
  const directories = new Map(
    ['box/cur', 'box', 'box/new', 'unrelated/empty'].map((name) => [
      `${served}/${name}`,
      statSync(place),
    ]),
  );
  const last = ['box', 'box/cur', 'box/maildirfolder', 'box/new', 'box/new/1', 'moved-in'];
  t.deepEqual(await sort({ beforePass: { files, directories, isAllGone: false } }), [
    ...last.map((name) => `aside-last ${name}`),
    'kept purged',
  ]);
});

test('a copy from a master whose clock is ahead is no write of this host', async (t) => {
  const { served, backup, sort } = stage(t, ALL_SHARED);
  put(`${backup}/page`, 'copied');
  const { mtimeMs } = statSync(`${backup}/page`);
  const files = new Map([[`${served}/page`, { changedAt: mtimeMs - 2_000, mtimeMs }]]);
  const beforePass = { files, directories: new Map(), isAllGone: false };
  t.deepEqual(
    await sort({ beforePass, begunAt: mtimeMs - 1_000, confirm: async () => [true] }),
    [],
  );
});

test('the backups of several runs become one entry, unless they have the same file', async (t) => {
  const { place, backup, sort } = stage(t, FAILED_MASTER);
  put(`${backup}/data/app.db`, 'database');
  put(`${backup}-2/data/app.db-wal`, 'log');
  put(`${backup}-3/data/app.db`, 'a second version');
  const names = ['data', 'data', 'data/app.db', 'data/app.db', 'data/app.db-wal'];
  t.deepEqual(
    await sort(),
    names.map((name) => `aside-last ${name}`),
  );
  t.is(readdirSync(`${place}/aside`).length, 2);
});

const DATABASE = 'SQLite format 3\0 and its pages';

test('a SQLite log is set aside with a copy of its database, if the pass has not changed that', async (t) => {
  const { place, served, backup, sort } = stage(t, FAILED_MASTER);
  put(`${served}/untouched.db`, DATABASE);
  put(`${backup}/redated.db`, DATABASE);
  put(`${served}/travel`, 'no database');
  symlinkSync('untouched.db', `${served}/link.db`);
  const logs = [
    'link.db-wal',
    'newer.db-wal',
    'redated.db-journal',
    'travel-journal',
    'untouched.db-wal',
  ];
  for (const name of logs) put(`${backup}/${name}`, 'log');
  // The clock that dates files ticks only every few milliseconds.
  await sleep(20);
  for (const name of ['redated.db', 'newer.db']) put(`${served}/${name}`, DATABASE);
  t.deepEqual(
    await sort(),
    [...logs, 'redated.db', 'untouched.db'].map((name) => `aside-last ${name}`).sort(),
  );
  const [entry] = readdirSync(`${place}/aside`);
  put(`${served}/untouched.db`, 'changed in place');
  t.is(readFileSync(`${place}/aside/${entry}${served}/untouched.db`, 'utf8'), DATABASE);
});

test('what koi 0.2.0 has left in the work directory reaches the shelves', async (t) => {
  const { backup, sort } = stage(t, NOTHING_SHARED, 'old.0.6f1c2a34-8d0b-4c57-9e21-3b5a7c9d1e0f');
  put(`${backup}/own`, 'own');
  put(`${backup}.superseded/old`, 'old');
  t.deepEqual(await sort(), ['aside own', 'kept old']);
});

test('kept files go after a week or for room, but none that koi 0.2.0 has promised to keep', async (t) => {
  const { place } = stage(t, NOTHING_SHARED);
  const timeOf = (days: number) =>
    new Date(Date.now() - days * 86_400_000).toISOString().replaceAll(':', '');
  const [expired, older, newer] = [timeOf(8), timeOf(6), timeOf(1)];
  const promised = '2020-01-04-from-b-0a1b2c3d';
  for (const name of [expired, older, newer, promised]) put(`${place}/kept/${name}/file`, name);
  put(`${place}/superseded/${expired}/file`, 'old');
  const left = () =>
    [...readdirSync(`${place}/kept`), ...readdirSync(`${place}/superseded`)].sort();
  await clearKept(place, () => false);
  t.deepEqual(left(), [promised, older, newer]);
  await clearKept(place, () => left().length > 2);
  t.deepEqual(left(), [promised, newer]);
  await clearKept(place, () => true);
  t.deepEqual(left(), [promised]);
});
