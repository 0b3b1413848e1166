// Tests which files show that a server has changed tables without koi.
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import test from 'ava';
import { isChangedWithoutKoi, leaveTrace, START_TRACE } from './start-trace.ts';

test('only a write after a start without koi counts, even after a change of all modes', async (t) => {
  const data = mkdtempSync(join(tmpdir(), 'koi-trace-'));
  t.teardown(() => rmSync(data, { recursive: true }));
  const instance = { data, dialect: { name: 'MariaDB' } } as const;
  const isChangedAfter = async (act: (path: string) => void, ...names: readonly string[]) => {
    // The times of files are coarse.
    await delay(20);
    for (const name of names) act(join(data, name));
    return isChangedWithoutKoi(instance);
  };
  const write = (path: string) => writeFileSync(path, 'rows');
  mkdirSync(join(data, 'shop'));
  leaveTrace(instance);
  t.false(await isChangedAfter(write, 'ibdata1', 'shop/orders.ibd'));
  t.false(await isChangedAfter(rmSync, 'ib_logfile100'));
  t.true(await isChangedAfter(write, 'shop/orders.ibd'));
  t.true(await isChangedAfter((path) => chmodSync(path, 0o600), 'ibdata1', START_TRACE));
});
