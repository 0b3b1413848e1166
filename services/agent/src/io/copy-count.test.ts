// Tests when koi refuses a further copy.
import { mkdtempSync, rmSync, utimesSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { BootFiles } from './boot-files.ts';
import { checkCopyCount, countCopy, forgetCopies, hasUnprovedCopy } from './copy-count.ts';

test('after two copies that did not help, the next needs an order or a growing pause', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'koi-copies-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const run = new BootFiles<'copies'>(directory);
  const check = () => checkCopyCount(run, { host: 'b', master: 'a', cause: 'a bad block' });
  countCopy(run, 'failed');
  t.true(hasUnprovedCopy(run));
  t.notThrows(check);
  countCopy(run, 'complete');
  t.throws(check, { message: /^two copies from a did not help: a bad block\n.*rebuild-standby b/ });
  const age = (minutes: number) =>
    utimesSync(run.pathOf('copies'), 0, Date.now() / 1_000 - minutes * 60);
  for (const minutes of [10, 60, 360, 1_440, 1_440]) {
    age(minutes - 1);
    t.throws(check, { message: new RegExp(`waits ${minutes} minutes`) });
    age(minutes + 1);
    t.notThrows(check);
    countCopy(run, 'complete');
  }
  forgetCopies(run);
  t.false(hasUnprovedCopy(run));
  t.notThrows(check);
});
