// Tables for servers that give koi no session (T3, T6).
import test from 'ava';
import {
  AT,
  ends,
  inSync,
  moveAfter,
  ON_A,
  ON_B,
  primary,
  type Row,
  sealed,
  step,
} from '../../core/synchronous/snapshots.fixture.ts';
import type { PostgresData, PostgresSilent, PostgresSnapshot, Sessionless } from './situation.ts';

const SILENT: PostgresSilent = { kind: 'silent', why: 'it is starting up', servesOthers: false };
const SEALING = { ...ON_B, isSealing: true, master: undefined };
const PROMOTE = { ...ON_A, host: 'b', action: 'promote', epoch: 8 } as const;
const OPEN = { isSealed: false, hasReplayedAll: false };
const WRITABLE = {
  wereWritable: true,
  history: 4,
  mark: { state: 'good', role: 'primary' },
} as const;

function closed(
  changes: Partial<Sessionless> = {},
  data: Partial<PostgresData> = {},
): PostgresSnapshot {
  const { server, ...rest } = sealed({}, data);
  if (server.kind !== 'standby') throw new Error('the fixture has no standby');
  return { ...rest, server: { ...SILENT, standby: { ...server, stillFor: 0, ...changes } } };
}

function following(changes: Partial<Sessionless>): PostgresSnapshot {
  return { ...closed({ ...OPEN, ...changes }), source: { host: 'a', epoch: 7 } };
}

const ALONE: PostgresSnapshot = {
  ...primary(),
  server: { ...SILENT, servesOthers: true, alone: { doCommitsWait: true } },
};

const DEAD: PostgresSnapshot = { ...primary(), server: { ...SILENT, isRecoveryDead: true } };

const REWOUND: PostgresSnapshot = {
  ...sealed({}, { mark: { state: 'rewound' }, consistentAt: AT }),
  server: SILENT,
};

function lacking(archive: Sessionless['archive'], stillFor: number): PostgresSnapshot {
  const lackedWal = { from: 4_000n, to: AT, archive, stillFor };
  return { ...following({}), server: { ...SILENT, lackedWal } };
}

const found = (finding: 'follows' | 'removed' | 'diverged' | 'silent') => ({
  outcomes: [{ finding }],
});

const ROWS: readonly Row[] = [
  [
    'fetches the WAL for its start',
    { ...lacking('none', 0), source: undefined },
    ON_B,
    step({ kind: 'follow' }),
    found('follows'),
  ],
  [
    'is restarted to fetch WAL after a start by hand',
    { ...lacking('none', 0), isStartedByKoi: false },
    ON_B,
    step({ kind: 'stop-server' }),
    found('follows'),
  ],
  [
    'is not copied for WAL that the master has',
    lacking('none', 9_000),
    ON_B,
    ends('live'),
    found('follows'),
  ],
  [
    'is not copied for its WAL if the master is dead',
    lacking('none', 9_000),
    ON_B,
    ends('live'),
    found('silent'),
  ],
  [
    'asks the archive for the WAL for its start',
    lacking('unused', 9_000),
    ON_B,
    step({ kind: 'use-archive' }),
    found('removed'),
  ],
  [
    'gives the archive time for its start',
    lacking('used', 9_000),
    ON_B,
    ends('live'),
    found('removed'),
  ],
  [
    'is copied if the WAL for its start is gone',
    lacking('none', 9_000),
    ON_B,
    step({ mark: { state: 'outdated' } }),
    found('removed'),
  ],
  [
    'is copied if its start needs foreign WAL',
    lacking('none', 0),
    ON_B,
    step({ mark: { state: 'broken' } }),
    found('diverged'),
  ],
  [
    'does not seal with a foreign timeline',
    closed({ position: { ...AT, history: 4 }, hadTimelineAtStart: true }),
    { ...SEALING, lastPromotion: 7 },
    step({ mark: { role: 'by-hand' } }),
  ],
  [
    'does not seal if it may have written',
    closed({ isInDoubt: true }),
    SEALING,
    ends('live', { position: undefined }),
  ],
  ['may recover for long', { ...DEAD, server: SILENT }, ON_B, ends('live')],
  [
    'is stopped if its recovery is dead',
    DEAD,
    ON_B,
    step({ kind: 'stop-server' }),
    { outcomes: [{}] },
  ],
  ['is left to fail as a master whose recovery is dead', DEAD, ON_A, { kind: 'wait' }],
  [
    'reports that its standbys are gone',
    ALONE,
    ON_A,
    ends('promoted', { replicas: { commits: 'available', hosts: [] } }),
  ],
  ['continues alone (D2)', ALONE, { ...ON_A, ...inSync('a') }, step({ kind: 'set-confirmers' })],
  ['is not alone while a host joins', ALONE, { ...ON_A, ...inSync('a', 'ab') }, ends('promoted')],
  [
    'lets commits wait once its host is not master',
    ALONE,
    { ...ON_A, ...inSync('a'), state: 'standby' },
    ends('promoted'),
  ],
  [
    'lets commits wait while a standby may be connected',
    { ...ALONE, server: { ...SILENT, servesOthers: true } },
    { ...ON_A, ...inSync('a') },
    ends('promoted'),
  ],
  [
    'is left as it is if its commits wait for nobody',
    { ...ALONE, server: { ...SILENT, servesOthers: true, alone: { doCommitsWait: false } } },
    { ...ON_A, ...inSync('a') },
    ends('promoted'),
  ],
  ['has to be demoted if others can write to it', ALONE, ON_B, ends('promoted')],
  [
    'needs no demotion if others can only read',
    { ...sealed(), server: { ...SILENT, servesOthers: true } },
    ON_B,
    ends('live'),
  ],
  ['seals', closed(), SEALING, ends('standby', { position: '3.5000' })],
  ['waits for its seal', closed(OPEN), SEALING, { kind: 'wait' }],
  ['does not rise unsealed', closed(OPEN), SEALING, ends('live'), { elapsed: 1_000 }],
  [
    'leaves the archive for the seal',
    closed({ ...OPEN, archive: 'used' }),
    SEALING,
    step({ kind: 'leave-archive' }),
  ],
  [
    'leaves the archive before it follows a new master',
    closed({ ...OPEN, archive: 'used' }),
    ON_B,
    step({ kind: 'leave-archive' }),
  ],
  ['does not rise as a read replica', closed(), { ...SEALING, readReplicas: ['b'] }, ends('live')],
  ['is compared with the master', closed(), ON_B, step({ kind: 'compare', position: AT })],
  ['follows', closed(), ON_B, step({ kind: 'follow' }), { outcomes: [{ finding: 'follows' }] }],
  [
    'is rewound',
    closed(),
    ON_B,
    step({ mark: { state: 'diverged' } }),
    { outcomes: [{ finding: 'diverged' }] },
  ],
  [
    'follows after a rewind if the master has its WAL',
    REWOUND,
    ON_B,
    step({ kind: 'follow' }),
    { outcomes: [{ finding: 'follows' }] },
  ],
  [
    'is copied after a rewind if the master lacks its WAL',
    REWOUND,
    ON_B,
    step({ mark: { state: 'broken' } }),
    { outcomes: [{ finding: 'diverged' }] },
  ],
  [
    'is kept after a rewind if the master is silent (A7)',
    REWOUND,
    ON_B,
    ends('live'),
    { outcomes: [{ finding: 'silent' }] },
  ],
  ['is not chosen for a switchover', following({}), ON_B, ends('live')],
  [
    'is copied if the master has removed its log',
    following({ stillFor: 3_000 }),
    ON_B,
    step({ mark: { state: 'outdated' } }),
    { outcomes: [{ finding: 'removed' }] },
  ],
  [
    'tries the archive first',
    following({ stillFor: 3_000, archive: 'unused' }),
    ON_B,
    ends('live'),
  ],
  [
    'restarts if it would never open',
    closed({ outdatedStart: 'hot_standby = on' }),
    ON_B,
    step({ kind: 'stop-server' }),
  ],
  [
    'seals instead of restarting',
    closed({ outdatedStart: 'hot_standby = on' }),
    { ...ON_B, isSealing: true },
    ends('standby', { position: '3.5000' }),
  ],
  [
    'makes commits wait first (D1)',
    closed({ synchronousStandbys: undefined }),
    PROMOTE,
    step({ kind: 'set-confirmers' }),
  ],
  [
    'fetches what it lacks (D4)',
    closed(),
    { ...PROMOTE, needed: { host: 'c', position: { ...AT, offset: 6_000n }, isLast: false } },
    step({ kind: 'fetch' }),
  ],
  [
    'declines with a later timeline than the needed one (D4)',
    closed(),
    { ...PROMOTE, needed: { host: 'c', position: { ...AT, history: 2 }, isLast: false } },
    ends('declined'),
  ],
  ['replays before the promotion', closed({ ...OPEN, replayed: 0n }), PROMOTE, { kind: 'wait' }],
  [
    'declines if its replay takes too long',
    closed({ ...OPEN, replayed: 0n }),
    PROMOTE,
    ends('declined'),
    { outcomes: [{}], elapsed: 15_000 },
  ],
  [
    'leaves its source before the promotion (D4)',
    { ...closed(), source: { host: 'a', epoch: 7 } },
    PROMOTE,
    step({ kind: 'follow', source: undefined }),
  ],
  ['is promoted', closed(), PROMOTE, step({ kind: 'promote', history: 4 }), { outcomes: [{}] }],
  [
    'keeps changes by hand after an accepted loss (D7)',
    closed(
      { synchronousStandbys: { needed: 0, hosts: [] } },
      { mark: { state: 'diverged', role: 'by-hand' } },
    ),
    { ...PROMOTE, ...inSync('b') },
    step({ kind: 'mark' }),
  ],
  [
    'is a primary once it serves others',
    { ...closed({}, WRITABLE), server: { ...SILENT, servesOthers: true } },
    PROMOTE,
    ends('ok', { keep: '42 4 8 sync =' }),
    { atFirst: closed(), outcomes: [{}, {}] },
  ],
  [
    'is waited for as a primary',
    { ...primary(), server: { ...SILENT, silentFor: 9_000 } },
    ON_A,
    { kind: 'wait' },
  ],
  [
    'is not waited for again',
    { ...primary(), server: { ...SILENT, silentFor: 10_000 } },
    ON_A,
    ends('failed'),
  ],
];

for (const [title, snapshot, invocation, move, course] of ROWS) {
  test(`a server without a session ${title}`, (t) => {
    t.like(moveAfter(snapshot, invocation, course), move);
  });
}
