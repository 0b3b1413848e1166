// R5: tests what becomes of the files that a pass has removed, if the master has removed those paths too.
import { mkdirSync, mkdtempSync, readdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { WORK_DIRECTORY } from '@koi/lib/services/file-directories';
import test from 'ava';
import { ALL } from './core/mark.ts';
import { sortDisplaced } from './displaced-files.ts';

test('what a program has written here during the pass is set aside, and copies go', async (t) => {
  const place = mkdtempSync(`${tmpdir()}/koi-displaced-`);
  t.teardown(() => rmSync(place, { recursive: true }));
  const backup = `${place}/served/${WORK_DIRECTORY}/old.${ALL}.run`;
  mkdirSync(backup, { recursive: true, mode: 0o700 });
  const begunAt = Date.now() - 5_000;
  const dates = { old: begunAt - 1_000, copied: begunAt + 1_000, future: begunAt + 3_600_000 };
  for (const [name, date] of Object.entries(dates)) {
    writeFileSync(`${backup}/${name}`, name);
    utimesSync(`${backup}/${name}`, new Date(date), new Date(date));
  }
  writeFileSync(`${backup}/report`, 'only here');
  await sortDisplaced({
    directory: `${place}/served`,
    stateDirectory: place,
    begunAt,
    confirm: async (paths) => paths.map(() => true),
    log() {},
    signal: new AbortController().signal,
  });
  const left = readdirSync(place, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ name, parentPath }) => [name, parentPath.startsWith(`${place}/aside/`)]);
  t.deepEqual(left, [['report', true]]);
});
