// R5: tests what a returning host shares with the master, and which displaced files may be deleted.
import test from 'ava';
import {
  ALL_SHARED,
  type Displaced,
  type Fate,
  fateOf,
  isLock,
  NOTHING_SHARED,
  type Shared,
  sharedWith,
} from './fate.ts';
import { ALL, type Mark, markAfterLoss, NO_MARK, promotedMark } from './mark.ts';

const STANDBY = { ...NO_MARK, epoch: 4, until: 700, copiedAt: 800 };
const MASTER = promotedMark(STANDBY, 5);

const withMaster = (mark: Mark, master: Mark) => sharedWith(mark, master.epoch, master.lineage);

/** The mark of a standby that has copied from a master up to a time. */
function following({ epoch, lineage }: Mark, until: number): Mark {
  return { ...NO_MARK, epoch, lineage, until, copiedAt: until + 10 };
}

test('a promotion records where the files come from', (t) => {
  t.like(MASTER, { epoch: 5, number: ALL, inherited: { epoch: 4, until: 700 } });
  t.is(promotedMark(MASTER, 5), MASTER);
  t.deepEqual(promotedMark(MASTER, 6).inherited, { epoch: 5, until: 800 });
});

test('a returning host shares with the master only what that has had', (t) => {
  t.deepEqual(sharedWith(STANDBY, 4, []), { source: 'same-master', until: 800, isProven: true });
  t.deepEqual(withMaster(STANDBY, MASTER), { source: 'last-master', until: 700, isProven: true });
  t.like(withMaster({ ...STANDBY, copiedAt: 600 }, MASTER), { until: 600 });
  const next = promotedMark(following(MASTER, 990), 6);
  t.deepEqual(withMaster(MASTER, next), { source: 'this-host', until: 990, isProven: true });
  t.deepEqual(withMaster(NO_MARK, promotedMark(NO_MARK, 1)), NOTHING_SHARED);
});

test('that also holds after several changes of the master, and if nobody has copied from this host', (t) => {
  const third = promotedMark(following(promotedMark(following(MASTER, 990), 6), 2_000), 7);
  t.like(withMaster(MASTER, third), { source: 'this-host', until: 990 });
  t.like(withMaster(MASTER, promotedMark({ ...STANDBY, until: 650 }, 6)), {
    source: 'this-host',
    until: 650,
  });
});

test('a master proves nothing if its files were changed before its promotion, or a loss was accepted', (t) => {
  const doubted = promotedMark(following(MASTER, 990), 6, { isIntact: false });
  t.like(withMaster(MASTER, promotedMark(following(doubted, 2_000), 7)), {
    until: 990,
    isProven: false,
  });
  const afterLoss = promotedMark(markAfterLoss(following(MASTER, 990)), 6);
  for (const mark of [MASTER, STANDBY]) t.like(withMaster(mark, afterLoss), { until: 0 });
});

test('a master that continues after its own power cut proves nothing, unlike one that was demoted', (t) => {
  const standby = following(MASTER, 990);
  t.false(withMaster(standby, promotedMark(MASTER, 6)).isProven);
  t.true(withMaster(standby, promotedMark({ ...MASTER, isServing: false }, 6)).isProven);
});

test('after a switchover, a third host has no files that the new master has never had', (t) => {
  const next = promotedMark(following(MASTER, 990), 6, { isHandedOver: true });
  t.like(withMaster(following(MASTER, 990), next), { source: 'same-master' });
  t.like(withMaster(MASTER, next), { source: 'this-host' });
});

const AFTER_BREAK: Shared = { source: 'same-master', until: 5, isProven: true };
const FAILED: Shared = { ...AFTER_BREAK, source: 'this-host' };
const OTHER_STANDBY: Shared = { ...AFTER_BREAK, source: 'last-master' };
const CONFIRMED = { isChangedOnMaster: true };
const LATER = { isLater: 'yes' } as const;

const FATES: readonly (readonly [string, Shared, Partial<Displaced>, Fate])[] = [
  ['the application has removed it', ALL_SHARED, CONFIRMED, 'spare'],
  ['the master has forgotten that, after a large cleanup', ALL_SHARED, {}, 'kept'],
  [
    'a program of the standby has written it',
    ALL_SHARED,
    { ...CONFIRMED, writer: 'foreign' },
    'aside',
  ],
  ['it was removed while this host was away', AFTER_BREAK, {}, 'kept'],
  ['it was removed after a failover', FAILED, {}, 'kept'],
  ["the master's files are in doubt", { ...FAILED, isProven: false }, {}, 'aside'],
  [
    'they are, but the master has seen the removal',
    { ...FAILED, isProven: false },
    CONFIRMED,
    'kept',
  ],
  ['only its dates say that it is old', FAILED, { isLater: 'maybe' }, 'aside'],
  ['it was written while the agent was away', AFTER_BREAK, { ...LATER, ...CONFIRMED }, 'aside'],
  [
    'an interrupted pass has copied it',
    AFTER_BREAK,
    { ...LATER, ...CONFIRMED, writer: 'copy' },
    'kept',
  ],
  [
    "the master's agent has ended in the pass that copied it",
    AFTER_BREAK,
    { ...LATER, writer: 'koi' },
    'kept',
  ],
  ['a package has brought it', AFTER_BREAK, { ...LATER, writer: 'copy' }, 'aside'],
  ['a failed master has written it last', FAILED, { ...LATER, ...CONFIRMED }, 'last'],
  ['it has moved there with its directory', FAILED, { isLater: 'with-directory' }, 'last'],
  [
    'only this standby has got it from that master',
    OTHER_STANDBY,
    { ...LATER, writer: 'earlier-copy' },
    'last',
  ],
  [
    "a power cut has emptied the master's version",
    { ...OTHER_STANDBY, isProven: false },
    { writer: 'earlier-copy', isReplaced: true },
    'last',
  ],
  ['it was written on that standby', OTHER_STANDBY, LATER, 'aside'],
  [
    'this host had it before it joined',
    NOTHING_SHARED,
    { ...LATER, ...CONFIRMED, writer: 'earlier-copy' },
    'aside',
  ],
];

for (const [story, shared, file, fate] of FATES) {
  test(`a displaced file is ${fate} if ${story}`, (t) => {
    t.is(
      fateOf(
        { isLater: 'no', writer: 'unknown', isReplaced: false, isChangedOnMaster: false, ...file },
        shared,
      ),
      fate,
    );
  });
}

test('a lock is known by its name and size', (t) => {
  const locks = ['/d/lock', '/d/LOCK', '/d/.certbot.lock', '/d/x.pid', '/d/.~lock.a.odt#'];
  t.deepEqual(
    [...locks, '/d/sherlock', '/d/lock/x', '/d/rapid'].filter((path) => isLock(path, 5)),
    locks,
  );
  t.false(isLock('/d/composer.lock', 5_000));
});
