// Tests how a start of the server without koi shows in its files.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { hasRunWithoutKoi, leaveTrace, removeTrace } from './start-trace.ts';

for (const [name, bait] of [
  ['MariaDB', 'ib_logfile100'],
  ['MySQL', '#innodb_temp/koi.ibt'],
] as const) {
  test(`${name}: any start without koi shows, whichever files it has written`, async (t) => {
    const data = mkdtempSync(join(tmpdir(), 'koi-trace-'));
    t.teardown(() => rmSync(data, { recursive: true }));
    mkdirSync(join(data, '#innodb_temp'));
    const instance = { data, dialect: { name } };
    t.false(hasRunWithoutKoi(instance));
    leaveTrace(instance);
    t.false(hasRunWithoutKoi(instance));
    rmSync(join(data, bait));
    t.true(hasRunWithoutKoi(instance));
    await removeTrace(instance);
    t.false(hasRunWithoutKoi(instance));
  });
}
