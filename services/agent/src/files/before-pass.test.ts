// R5: tests which files count as changed after a time, in a real directory.
import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { lookAtDisplaced } from './before-pass.ts';

test("a database is as new as its log, and a file as its directory's name", async (t) => {
  const raw = mkdtempSync(`${tmpdir()}/koi-earlier-`);
  t.teardown(() => rmSync(raw, { recursive: true }));
  for (const name of ['stage/inner', 'busy']) mkdirSync(`${raw}/${name}`, { recursive: true });
  for (const name of ['app.db', 'old', 'stage/inner/page', 'busy/old'])
    writeFileSync(`${raw}/${name}`, name);
  await sleep(30);
  const until = Date.now();
  await sleep(30);
  renameSync(`${raw}/stage`, `${raw}/site`);
  for (const name of ['app.db-wal', 'busy/new']) writeFileSync(`${raw}/${name}`, name);
  const names = ['app.db', 'app.db-wal', 'old', 'site/inner/page', 'busy/old', 'busy/new'];
  const { files } = await lookAtDisplaced(
    { raw, hasFile: async () => true },
    new Set(),
    names.map((name) => `${raw}/${name}`),
    { source: 'this-host', until, isProven: true },
  );
  const later = names.filter((name) => (files.get(`${raw}/${name}`)?.changedAt ?? 0) > until);
  t.deepEqual(later, ['app.db', 'app.db-wal', 'site/inner/page', 'busy/new']);
});
