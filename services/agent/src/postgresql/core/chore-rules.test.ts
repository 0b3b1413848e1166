// Tests which chores are due: each row changes the facts of a healthy standby.
import test from 'ava';
import { ON_A, ON_B } from '../../core/synchronous/snapshots.fixture.ts';
import { CHORE_RULES, type ChoreArguments, type ChoreFacts } from './chore-rules.ts';

const value = '42 1 1 sync =';
const invocation = { ...ON_B, value, master: { name: 'a', address: '192.0.2.1', epoch: 1 } };

const STANDBY: ChoreFacts = {
  invocation,
  server: 'standby',
  upFor: 60_000,
  source: { host: 'a', epoch: 1 },
  receiver: { isStreaming: true },
  reachesMaster: true,
  lacksRules: false,
  lacksSettings: false,
  isStandInSpare: false,
  roleCorrection: undefined,
  orphans: [],
  hasStandbySignal: true,
  hasSavedRows: false,
  slots: [{ name: 'koi_c', isActive: false, isPhysical: true, isSynced: false }],
  standing: undefined,
  usesSlot: false,
  formerSlot: undefined,
  usesArchive: false,
  unarchived: { own: false, inherited: false, refused: false },
  isArchiving: false,
  keepsUnarchived: false,
};

const MASTER = {
  invocation: { ...ON_A, value },
  server: 'primary',
  source: undefined,
  receiver: undefined,
  hasStandbySignal: false,
  standing: [],
} as const;
const REST = { unarchived: { own: true, inherited: false, refused: true } };
const HEIR = { unarchived: { own: false, inherited: true, refused: true } };

const ROWS: readonly (readonly [Partial<ChoreFacts>, Partial<ChoreArguments>])[] = [
  [{}, {}],
  [MASTER, {}],
  [{ lacksRules: true }, { 'admits-peers': true }],
  [{ lacksSettings: true }, { 'own-settings': true }],
  [{ ...MASTER, isStandInSpare: true }, { 'ends-the-stand-in': true }],
  [{ ...MASTER, roleCorrection: 'creates it' }, { 'role-koi': 'creates it' }],
  [{ ...MASTER, orphans: [7] }, { 'reconnects-standbys': [7] }],
  [{ ...MASTER, invocation, roleCorrection: 'creates it', orphans: [7] }, {}],
  [{ hasStandbySignal: false }, { 'stays-a-standby': true }],
  [{ ...MASTER, server: 'standby' }, {}],
  [{ ...MASTER, standing: undefined }, { 'lists-slots': true }],
  [
    { standing: [] },
    { 'drops-old-slots': [{ name: 'koi_c', rule: 'drop-a-slot-of-the-old-primary' }] },
  ],
  [{ standing: [], invocation: { ...invocation, value: '42 1 0 sync =' } }, {}],
  // The master has lost its lease for a moment, and has resumed.
  [
    {
      standing: [],
      source: { host: 'a', epoch: 2 },
      invocation: { ...invocation, master: { ...invocation.master, epoch: 2, promotedIn: 1 } },
    },
    { 'drops-old-slots': [{ name: 'koi_c', rule: 'drop-a-slot-of-the-old-primary' }] },
  ],
  [{ standing: [], formerSlot: 'b', receiver: undefined }, {}],
  [
    { usesSlot: true },
    { 'drops-unused-slots': { name: 'koi_c', rule: 'drop-the-slot-of-a-former-follower' } },
  ],
  [{ hasSavedRows: true }, { 'drops-saved-rows': true }],
  [{ ...MASTER, hasSavedRows: true }, { 'drops-saved-rows': true }],
  [{ hasSavedRows: true, invocation: { ...invocation, value: '42 1 0 sync =' } }, {}],
  [{ usesSlot: true, receiver: undefined }, { 'claims-its-slot': 'a' }],
  [{ usesSlot: true, receiver: undefined, reachesMaster: false }, {}],
  [{ formerSlot: 'b' }, { 'drops-former-slot': { host: 'a', slot: 'b' } }],
  [{ server: 'silent', source: undefined }, { 'uses-the-archive': true }],
  [{ server: 'silent', upFor: 1_000 }, {}],
  [{ server: 'consistent' }, { 'uses-the-archive': true }],
  [{ server: 'consistent', source: undefined }, {}],
  [REST, { 'archives-the-rest': 'own' }],
  [{ ...MASTER, ...REST }, { 'archives-the-rest': 'refused' }],
  [{ ...MASTER, ...HEIR }, { 'archives-the-rest': 'inherited' }],
  [{ unarchived: { ...REST.unarchived, own: false } }, { 'archives-the-rest': 'refused' }],
  [HEIR, { 'archives-the-rest': 'inherited' }],
  [{ ...HEIR, receiver: undefined }, {}],
  [{ ...REST, isArchiving: true, keepsUnarchived: true }, {}],
  [{ keepsUnarchived: true }, { 'releases-archived-wal': true }],
  [{ keepsUnarchived: true, unarchived: undefined }, {}],
];

test('each chore is due only for its cause', (t) => {
  for (const [changes, expected] of ROWS) {
    const all = Object.entries(CHORE_RULES).map(([name, rule]) => [
      name,
      rule({ ...STANDBY, ...changes }),
    ]);
    t.deepEqual(
      Object.fromEntries(all.filter(([, order]) => order)),
      expected,
      JSON.stringify(changes),
    );
  }
  const tested = ROWS.flatMap(([, orders]) => Object.keys(orders));
  t.deepEqual([...new Set(tested)], Object.keys(CHORE_RULES));
});
