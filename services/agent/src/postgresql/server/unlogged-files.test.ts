// Tests that the search for unlogged tables skips no directory that has got one.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { databasesWithUnlogged, unloggedAmong } from './unlogged-files.ts';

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

test('the rows of an unlogged table are in all its forks and segments but the init fork', (t) => {
  const rows = ['7', '7.1', '7_fsm', '7_vm'];
  t.deepEqual(unloggedAmong([...rows, '7_init', '70', '70_fsm', 't3_7', 'PG_VERSION']), rows);
});
