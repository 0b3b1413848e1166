// Tests which directories are complete, which paths are copied, and which displaced files may be deleted.
import test from 'ava';
import { ALL, fateOf, lackOf, NO_MARK, promotedMark, sharedUntil } from './mark.ts';
import { copiedIn, patternsFor } from './paths.ts';

const COMPLETE = {
  token: 't',
  identity: '1',
  mount: '/srv',
  samples: [],
  sampledAt: 0,
  unsyncedIn: '',
};
const STANDBY = { ...NO_MARK, epoch: 4, until: 700, copiedAt: 800 };

test('a copy counts only in the directory that has got it', (t) => {
  t.is(lackOf(COMPLETE, '1', ['/srv']), undefined);
  t.is(lackOf(COMPLETE, '2', ['/srv']), 'replaced');
  t.is(lackOf(COMPLETE, '2', ['/']), 'unmounted');
  t.is(lackOf(COMPLETE, undefined, ['/']), 'unmounted');
  t.is(lackOf({ ...COMPLETE, token: '' }, '1', ['/srv']), 'emptied');
  t.is(lackOf({ ...COMPLETE, token: '', unsyncedIn: 'boot' }, '1', ['/srv']), 'never-copied');
  t.is(lackOf(undefined, '1', ['/srv']), 'never-copied');
});

test('a returning host shares with the master only what that has had', (t) => {
  const master = promotedMark(STANDBY, 5);
  t.like(master, { epoch: 5, number: ALL, inherited: { epoch: 4, until: 700 } });
  t.is(promotedMark(master, 5), master);
  t.is(sharedUntil(STANDBY, 4, { epoch: 3, until: 1 }, 0), 800);
  t.is(sharedUntil(STANDBY, 5, { epoch: 4, until: 600 }, 0), 600);
  t.is(sharedUntil(STANDBY, 5, { epoch: 4, until: 900 }, 0), 800);
  t.is(sharedUntil(master, 6, { epoch: 5, until: 990 }, 0), 990);
  t.is(sharedUntil(master, 7, { epoch: 6, until: 990 }, 0), 0);
  t.is(sharedUntil(STANDBY, 4, { epoch: 3, until: 1 }, 701), 0);
  t.deepEqual(promotedMark(master, 6).inherited, { epoch: 5, until: 800 });
});

test('a displaced file is spare only if the master has had it, and has changed it', (t) => {
  const file = { writtenAt: 5, isChangedOnMaster: true, successor: 'none' } as const;
  t.is(fateOf({ ...file, isChangedOnMaster: false, successor: 'later' }, ALL), 'superseded');
  t.is(fateOf(file, ALL), 'spare');
  t.is(fateOf({ ...file, isChangedOnMaster: false }, ALL), 'aside');
  t.is(fateOf(file, 5), 'superseded');
  t.is(fateOf(file, 4), 'aside');
  t.is(fateOf({ ...file, successor: 'earlier' }, 5), 'aside');
  t.is(fateOf({ ...file, writtenAt: 0 }, 0), 'aside');
});

test('excluded paths are those that rsync skips', (t) => {
  const isCopied = copiedIn('/d', patternsFor('/d', ['/top/', '*.t?p', 'a/b', '/d/whole']));
  const copied = ['/d/x/top', '/d/topic', '/d/xtmp', '/d/ca/b', '/d/x/.koi-files', '/d/top\n'];
  const skipped = ['/d/top/x', '/d/x/y.tmp', '/d/x/a/b/c', '/d/whole', '/d/.koi-files/new', '/dx'];
  t.deepEqual([...copied, ...skipped].filter(isCopied), copied);
});
