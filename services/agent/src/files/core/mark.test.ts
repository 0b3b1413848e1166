// Tests which directories are complete, and which paths are copied.
import test from 'ava';
import { lackOf, NO_MARK, promotedMark, syncedUntil } from './mark.ts';
import { copiedIn, patternsFor } from './paths.ts';

const COMPLETE = {
  token: 't',
  identity: '1',
  mount: '/srv',
  files: 5,
  unsyncedIn: '',
};

test('a copy counts only in the directory that has got it', (t) => {
  t.is(lackOf(COMPLETE, '1', ['/srv']), undefined);
  t.is(lackOf(COMPLETE, '2', ['/srv']), 'replaced');
  t.is(lackOf(COMPLETE, '2', ['/']), 'unmounted');
  t.is(lackOf(COMPLETE, undefined, ['/']), 'unmounted');
  t.is(lackOf({ ...COMPLETE, token: '' }, '1', ['/srv']), 'emptied');
  t.is(lackOf({ ...COMPLETE, token: '', unsyncedIn: 'boot' }, '1', ['/srv']), 'never-copied');
  t.is(lackOf(undefined, '1', ['/srv']), 'never-copied');
});

test('excluded paths are those that rsync skips', (t) => {
  const isCopied = copiedIn('/d', patternsFor('/d', ['/top/', '*.t?p', 'a/b', '/d/whole']));
  const copied = ['/d/x/top', '/d/topic', '/d/xtmp', '/d/ca/b', '/d/x/.koi-files', '/d/top\n'];
  const skipped = ['/d/top/x', '/d/x/y.tmp', '/d/x/a/b/c', '/d/whole', '/d/.koi-files/new', '/dx'];
  t.deepEqual([...copied, ...skipped].filter(isCopied), copied);
});

test('a new master need not sync again what it has copied as a standby', (t) => {
  const standby = { ...NO_MARK, epoch: 3, copiedAt: 50_000 };
  t.is(syncedUntil(standby, 51_000), 49_900);
  t.is(syncedUntil(standby, 40_000), 0, 'the clock was set back');
  t.is(syncedUntil(promotedMark(standby, 4), 51_000), 0, 'it was master itself');
});
