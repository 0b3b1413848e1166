// Tests that the search for unlogged tables skips no directory that has got one.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { databasesWithUnlogged } from './unlogged-files.ts';

test('a new unlogged table is found in a database that had not changed for a while', async (t) => {
  const data = mkdtempSync(join(tmpdir(), 'koi-unlogged-'));
  t.teardown(() => rmSync(data, { recursive: true }));
  mkdirSync(join(data, 'base/5'), { recursive: true });
  await sleep(2_100);
  t.deepEqual(await databasesWithUnlogged(data, 15), []);
  writeFileSync(join(data, 'base/5/16384_init'), '');
  t.deepEqual(await databasesWithUnlogged(data, 15), ['5']);
  rmSync(join(data, 'base/5/16384_init'));
  t.deepEqual(await databasesWithUnlogged(data, 15), []);
});
