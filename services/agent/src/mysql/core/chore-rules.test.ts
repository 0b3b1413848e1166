// A table of the chores that are due.
import test from 'ava';
import {
  type ChoreFacts,
  type ChoreName,
  dueChores,
  dueWriteChore,
  type PrimaryChoreFacts,
} from './chore-rules.ts';

const SOUND: ChoreFacts = {
  hasWrongSettings: false,
  isPauseMisnoted: false,
  hasPassword: true,
  areAccountsSound: true,
  hasReadOnlyAdmins: false,
};

function following(flushed: bigint, unflushed = 0n): Pick<PrimaryChoreFacts, 'followers'> {
  const bytes = { received: 1n, unflushed, unreplayed: unflushed };
  return {
    followers: [{ host: 'b', flushed, replayed: 1n, isStreaming: true, isPaused: false, bytes }],
  };
}

function primary(changes: Partial<PrimaryChoreFacts>): Partial<ChoreFacts> {
  return {
    primary: {
      offset: 7n,
      ...following(7n),
      confirming: ['b'],
      hasStalledCommits: false,
      hasForeignSemiSyncReplica: false,
      hasStandbysWithGaps: false,
      hasStuckStandby: false,
      import: undefined,
      hasAnchor: true,
      hasEventWork: false,
      isLogging: false,
      isCopyAwaited: false,
      ...changes,
    },
  };
}

function standby(changes: Partial<NonNullable<ChoreFacts['standby']>>): Partial<ChoreFacts> {
  return {
    standby: {
      waits: false,
      shallFollow: true,
      needsReconnection: false,
      isReceiving: true,
      isRelayLogComplete: true,
      lacksAccountsOfPrimary: false,
      ...changes,
    },
  };
}

const due = test.macro((t, changes: Partial<ChoreFacts>, ...names: ChoreName[]) => {
  t.deepEqual(dueChores({ ...SOUND, ...changes }), names);
});

const stalled = (changes: Partial<PrimaryChoreFacts> = {}) =>
  primary({ hasStalledCommits: true, ...changes });

test('a sound primary has no chore', due, primary({}));
test('a sound standby has no chore', due, standby({}));
test('D1: commits that a synchronous standby has are released', due, stalled(), 'releases-commits');
test('D1: not if it lacks a transaction', due, stalled(following(6n)));
test('D1: not if it lacks the end of the log', due, stalled(following(7n, 20n)));
test('D1: not if only a host outside the set has them', due, stalled({ confirming: ['c'] }));
test(
  'no standby is copied during an import',
  due,
  primary({ hasStandbysWithGaps: true, import: 'runs' }),
);
test(
  'the end of an import is marked first',
  due,
  primary({ hasStandbysWithGaps: true, import: 'has ended' }),
  'ends-the-import',
);
test(
  'events wait for the anchor',
  due,
  primary({ hasAnchor: false, hasEventWork: true }),
  'anchors-history',
);
test(
  'no statement follows one that waits',
  due,
  stalled({ isLogging: true, hasAnchor: false, hasStuckStandby: true }),
  'releases-commits',
);
test('accounts get no unusable password', due, {
  ...standby({ lacksAccountsOfPrimary: true }),
  areAccountsSound: false,
  hasPassword: false,
});
test(
  'D3: a sealed standby does not reconnect',
  due,
  standby({ shallFollow: false, needsReconnection: true }),
);
test(
  'a standby completes its relay log',
  due,
  standby({ isRelayLogComplete: false }),
  'catches-up',
);

const HARMLESS = { last: 5n, areHarmless: true };

for (const [title, changes, chore] of [
  ['a read-only master is made writable', { isMaster: true }, { name: 'takes-writes' }],
  ['a writable master needs nothing', { isMaster: true, isReadOnly: false }, undefined],
  ['a server that is not the master stays read-only', {}, undefined],
  [
    "a standby's harmless statements are noted",
    { ownWrites: HARMLESS },
    { name: 'notes-harmless-statements', last: 5n },
  ],
  [
    "a standby's changes of data are not excused",
    { ownWrites: { ...HARMLESS, areHarmless: false } },
    undefined,
  ],
] as const) {
  test(`MySQL's writes: ${title}`, (t) => {
    t.deepEqual(dueWriteChore({ isMaster: false, isReadOnly: true, ...changes }), chore);
  });
}
