// Tables for the flags and the mark that follow from an observation of MariaDB or MySQL.
import test from 'ava';
import type { Mark } from '../../core/facts/mark.ts';
import { AT, ON_A, ON_B, primary, standby } from '../../core/synchronous/snapshots.fixture.ts';
import type { Flags } from './mysql-flags.ts';
import { type Finding, flagsAfter, type MarkFacts, observedMark } from './observation-rules.ts';
import { newRole } from './role-text.ts';

const WRITABLE = { kind: 'primary', isReadOnly: false, invocation: ON_A } as const;

function receiving(receivedBefore: bigint, received: bigint): Finding {
  return { kind: 'standby', received, receivedBefore };
}

const FLAGS: readonly (readonly [string, Finding, Partial<Flags>])[] = [
  ['a stopped server has no source', { kind: 'stopped' }, { source: undefined }],
  ['a server that answers counts as started', { kind: 'answers' }, { isStarted: true }],
  ['a writable master has its epoch noted', WRITABLE, { writableIn: 7 }],
  ['a read-only master gets no epoch', { ...WRITABLE, isReadOnly: true }, {}],
  ['a primary that koi has not promoted gets no epoch', { ...WRITABLE, invocation: ON_B }, {}],
  ['a relay log that has shrunk is incomplete', receiving(5n, 4n), { isRelayLogComplete: false }],
  ['an idle relay log changes nothing', receiving(5n, 5n), {}],
  ['a growing relay log changes nothing', receiving(5n, 6n), {}],
];

for (const [title, finding, flags] of FLAGS)
  test(`MySQL's flags: ${title}`, (t) => {
    t.deepEqual(flagsAfter(finding), flags);
  });

const PRIMARY: MarkFacts = {
  invocation: ON_A,
  server: primary().server,
  role: newRole('42', 'primary'),
  isHalfPlaced: false,
};
const NO_VALUE = { ...ON_A, value: '' };
const FIRST_DEMOTION = { ...NO_VALUE, action: 'demote' } as const;
const READ_ONLY = standby().server;
const GOOD = { state: 'good', role: 'primary' } as const;

const MARKS: readonly (readonly [string, Partial<MarkFacts>, Mark])[] = [
  [
    "a new cluster begins with the first host's data",
    { invocation: NO_VALUE, role: undefined },
    { state: 'first' },
  ],
  [
    "other hosts' data do not count in a new cluster",
    { invocation: { ...ON_B, value: '' }, role: undefined },
    { state: 'none' },
  ],
  [
    'a role file alone does not count in a new cluster',
    { invocation: NO_VALUE, server: READ_ONLY },
    { state: 'first' },
  ],
  [
    'the first primary is good before its value is stored',
    { invocation: NO_VALUE },
    { ...GOOD, history: AT.history },
  ],
  [
    'the first primary keeps its role during a demotion',
    { invocation: FIRST_DEMOTION, server: READ_ONLY },
    GOOD,
  ],
  [
    'a demotion without a role file leaves the first data',
    { invocation: FIRST_DEMOTION, role: undefined },
    { state: 'first' },
  ],
  ['half a copy is broken despite a role file', { isHalfPlaced: true }, { state: 'broken' }],
  [
    'half a copy is broken without a role file',
    { isHalfPlaced: true, role: undefined },
    { state: 'broken' },
  ],
  ["data without a role file are not koi's", { role: undefined }, { state: 'none' }],
  ['a running primary has the history of its server', {}, { ...GOOD, history: AT.history }],
  ['a former primary has no history', { server: READ_ONLY }, GOOD],
  [
    'a standby that somebody has promoted has no history',
    { role: newRole('42', 'standby') },
    { state: 'good', role: 'standby' },
  ],
];

for (const [title, changes, mark] of MARKS)
  test(`MySQL's mark: ${title}`, (t) => {
    t.deepEqual(observedMark({ ...PRIMARY, ...changes }), mark);
  });
