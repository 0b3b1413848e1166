// Tables for the decisions in which MariaDB and MySQL differ from PostgreSQL.
import test from 'ava';
import type { Invocation } from '../../core/facts/invocation.ts';
import type { RoleChange } from '../../core/synchronous/facts/snapshot.ts';
import {
  type Course,
  ends,
  follower,
  inSync,
  mysqlMoveAfter,
  ON_A,
  ON_B,
  primary,
  type Row,
  sealed,
  standby,
  step,
} from '../../core/synchronous/snapshots.fixture.ts';
import type { PostgresSnapshot } from '../../postgresql/core/situation.ts';

const MASTER = { ...ON_A, value: '42' };
const FOLLOWS = { ...ON_B, value: '42' };
const SEALING = { ...FOLLOWS, isSealing: true, master: undefined };
const NEXT_MASTER = { ...FOLLOWS, master: { name: 'c', address: '192.0.2.3', epoch: 8 } };
const PROMOTE = { ...MASTER, host: 'b', action: 'promote', epoch: 9 } as const;
const DEMOTE = { ...MASTER, action: 'demote', reason: 'planned' } as const;
const START = { ...FOLLOWS, action: 'start', master: undefined } as const;
const STOPPED = { kind: 'stopped', hasRemains: false } as const;

const LACKING = sealed({ mayLackFrom: 'a' });
const UNEXECUTED = sealed({ replayed: 4_000n, hasReplayedAll: false });
const DEMOTED = sealed({}, primary().data);

/** A read-only server with the history of epoch 9, and the mark of a primary. */
const changing = (roleChange?: RoleChange, role: 'primary' | 'standby' = 'primary', history = 9) =>
  sealed(
    { position: { history, offset: 5_000n }, ...(roleChange && { roleChange }) },
    { mark: { state: 'good', role } },
  );
const RISING = { to: 'primary', epoch: 9 } as const;
const FALLING = { to: 'standby', epoch: 9 } as const;
const DEMOTE_IN_9 = { ...DEMOTE, epoch: 9 };

const withFollowers = (hosts: string, synchronousStandbys: string) =>
  primary({
    followers: [...hosts].map((host) => follower(host)),
    synchronousStandbys: { needed: 1, hosts: [...synchronousStandbys] },
  });
const receiving = (received: bigint) => {
  const bytes = { received, unflushed: 70n, unreplayed: 90n };
  return primary({ followers: [follower('b', { flushed: 4_999n, bytes }), follower('c')] });
};
const unmarked = (isPresumed: boolean) => ({
  ...standby({}, { mark: { state: 'none' }, isPresumed }),
  server: STOPPED,
});

const PRIMARY: readonly Row[] = [
  [
    'stores the identity alone',
    primary(),
    { ...MASTER, value: '' },
    ends('promoted', { keep: '42' }),
  ],
  ['rests with that value', primary(), MASTER, ends('promoted', { keep: undefined, rest: 5_000 })],
  [
    'lets no fourth host join',
    withFollowers('dbc', 'bc'),
    MASTER,
    ends('promoted', { replicas: { hosts: ['b', 'c'] } }),
  ],
  [
    'offers one of two hosts for the last place',
    withFollowers('bcd', 'b'),
    { ...MASTER, ...inSync('ab') },
    ends('promoted', { replicas: { hosts: ['b', 'c'] } }),
  ],
  [
    'keeps that place for the host that is joining',
    withFollowers('bcd', 'b'),
    { ...MASTER, ...inSync('ab', 'abd') },
    ends('promoted', { replicas: { hosts: ['b', 'd'] } }),
  ],
  [
    'offers no place that a dead member still has',
    withFollowers('bd', 'bc'),
    MASTER,
    ends('promoted', { replicas: { hosts: ['b'] } }),
  ],
  [
    'accepts its synchronous standbys in any order',
    withFollowers('bc', 'cb'),
    MASTER,
    ends('promoted', { isSetInForce: true }),
  ],
  [
    'makes commits wait again after somebody has switched that off',
    primary({ synchronousStandbys: undefined }),
    MASTER,
    step({ kind: 'set-confirmers', synchronousStandbys: { needed: 1, hosts: ['b', 'c'] } }),
  ],
  [
    'reports lags in bytes',
    receiving(1n),
    MASTER,
    ends('promoted', { lags: [{ host: 'b', unflushed: 70n, unreplayed: 90n }, { host: 'c' }] }),
  ],
  [
    'keeps a standby that receives a large transaction',
    receiving(2n),
    MASTER,
    ends('promoted', { replicas: { hosts: ['b', 'c'] } }),
    { before: [[0, receiving(1n)]], now: 5_000 },
  ],
  [
    'drops one that receives no more of it',
    receiving(1n),
    MASTER,
    ends('promoted', { replicas: { hosts: ['c'] } }),
    { before: [0], now: 5_000 },
  ],
];

const STANDBY: readonly Row[] = [
  [
    'fetches what a power cut took before it seals',
    LACKING,
    SEALING,
    step({ kind: 'catch-up', host: 'a' }),
  ],
  [
    'does not seal if that has not helped',
    LACKING,
    SEALING,
    ends('live', { position: undefined, data: '3.5000', asksStatus: true }),
    { outcomes: [{}] },
  ],
  [
    'seals with what it has after an accepted loss',
    sealed({ mayLackFrom: 'a', synchronousStandbys: { needed: 0, hosts: [] } }),
    { ...SEALING, inSync: { commits: 'available', members: ['b'], next: [] } },
    ends('standby', { position: '3.5000' }),
  ],
  ['seals when it is whole', sealed(), SEALING, ends('standby', { position: '3.5000' })],
  [
    'seals with history 0 if commits wait for nobody',
    sealed({ mayLackFrom: 'a', synchronousStandbys: { needed: 0, hosts: [] } }),
    { ...SEALING, inSync: { commits: 'off', members: ['a', 'b', 'c'], next: [] } },
    ends('standby', { position: '0.5000' }),
  ],
  [
    'simply follows a master after a power cut',
    standby({ mayLackFrom: 'a' }),
    FOLLOWS,
    ends('standby'),
  ],
  [
    'ends blocking queries before it follows the next master',
    UNEXECUTED,
    NEXT_MASTER,
    step({ kind: 'unblock-replay' }),
  ],
  [
    'leaves them alone while the master stays',
    standby({ replayed: 4_000n }),
    FOLLOWS,
    ends('standby'),
  ],
  [
    'names the setting for a log that is removed',
    standby({ isReceiving: false }),
    FOLLOWS,
    {
      say:
        'this server needs a binary log that a has already removed. ' +
        'To prevent this in future, raise binlog_expire_logs_seconds',
    },
    { before: [0], now: 5_000, outcomes: [{ finding: 'removed' }] },
  ],
  [
    'says why it does not follow',
    standby({ isReceiving: false }),
    FOLLOWS,
    { ...ends('live'), say: 'not replicating from a: it needs TLS' },
    { outcomes: [{ finding: 'follows', detail: 'it needs TLS' }] },
  ],
];

const PROMOTION: readonly Row[] = [
  [
    'numbers its history by the epoch',
    sealed(),
    PROMOTE,
    step({ kind: 'promote', history: 9 }),
    { outcomes: [{}] },
  ],
  ['stores the identity alone', primary(), PROMOTE, ends('ok', { keep: '42' })],
  [
    'leaves its source first (D4)',
    standby({ hasReplayedAll: true }),
    PROMOTE,
    step({ kind: 'follow', source: undefined }),
  ],
  [
    'declines if its source has sent it a later epoch meanwhile (I11)',
    changing(undefined, 'standby', 10),
    PROMOTE,
    ends('declined'),
    { atFirst: standby({ hasReplayedAll: true }), outcomes: [{}] },
  ],
  ['ends blocking queries first', UNEXECUTED, PROMOTE, step({ kind: 'unblock-replay' })],
  [
    'continues with the history that it has begun',
    changing(RISING),
    PROMOTE,
    step({ kind: 'promote', history: 9 }),
    { outcomes: [{}] },
  ],
  ["declines a primary's restored data with that history", changing(), PROMOTE, ends('declined')],
  [
    'declines if an earlier one has it',
    changing({ ...RISING, epoch: 8 }),
    PROMOTE,
    ends('declined'),
  ],
  ['declines after a demotion in its epoch', changing(FALLING), PROMOTE, ends('declined')],
  ["declines with a standby's mark", changing(RISING, 'standby'), PROMOTE, ends('declined')],
  ['declines with a later history', changing(RISING, 'primary', 10), PROMOTE, ends('declined')],
];

const DEMOTION: readonly Row[] = [
  ['continues on a read-only server', changing(FALLING), DEMOTE_IN_9, step({ kind: 'demote' })],
  [
    'tells the last position when it is repeated',
    changing(FALLING),
    DEMOTE_IN_9,
    ends('ok', { position: '9.5000' }),
    { outcomes: [{}] },
  ],
  ['stops a server in its promotion', changing(RISING), DEMOTE_IN_9, step({ kind: 'stop-server' })],
  [
    'stops a server that an earlier one has demoted',
    changing({ ...FALLING, epoch: 8 }),
    DEMOTE_IN_9,
    step({ kind: 'stop-server' }),
  ],
  [
    'keeps the server running for a switchover',
    primary(),
    DEMOTE,
    step({ kind: 'demote', timeout: 10_000 }),
  ],
  [
    'keeps it running for a shutdown',
    primary(),
    { ...DEMOTE, reason: 'shutdown' },
    step({ kind: 'demote' }),
  ],
  [
    'stops it after a failure',
    primary(),
    { ...DEMOTE, reason: 'failure' },
    step({ kind: 'stop-server' }),
  ],
  [
    'tells the last position',
    DEMOTED,
    DEMOTE,
    ends('ok', { position: '3.5000' }),
    { outcomes: [{}], atFirst: primary() },
  ],
  [
    'tells none of data that were changed by hand',
    sealed({}, { wereWritable: true }),
    DEMOTE,
    { ...ends('ok'), reports: undefined },
    { outcomes: [{}, {}], atFirst: primary() },
  ],
  [
    'stops a server that stays a primary',
    primary(),
    DEMOTE,
    step({ kind: 'stop-server' }),
    { outcomes: [{}] },
  ],
  [
    'succeeds by a stop if the step has failed',
    primary(),
    DEMOTE,
    { ...ends('ok'), reports: undefined },
    { outcomes: [{ failure: 'commits wait' }, {}] },
  ],
  [
    'fails if that stop fails too',
    primary(),
    DEMOTE,
    { ...ends('failed'), say: 'it stays' },
    { outcomes: [{ failure: 'commits wait' }, { failure: 'it stays' }] },
  ],
  [
    'tells none of a server that was a standby already',
    DEMOTED,
    DEMOTE,
    { ...ends('ok'), reports: undefined },
    { outcomes: [{}] },
  ],
];

const STARTING: readonly Row[] = [
  [
    'adopts stopped data of the same database',
    unmarked(false),
    START,
    step({ kind: 'take-over' }),
    { outcomes: [{}] },
  ],
  [
    'leaves a presumed replica alone without a primary',
    unmarked(true),
    START,
    ends('ok'),
    { outcomes: [{}] },
  ],
  [
    'checks it when there is one',
    unmarked(true),
    { ...START, master: ON_B.master },
    step({ kind: 'check-takeover' }),
    { outcomes: [{}, { finding: 'follows' }] },
  ],
];

for (const [subject, rows] of Object.entries({
  'a primary': PRIMARY,
  'a standby': STANDBY,
  'a promotion': PROMOTION,
  'a demotion': DEMOTION,
  'a start': STARTING,
})) {
  for (const [title, snapshot, invocation, move, course] of rows) {
    test(`${subject} ${title}`, (t) => {
      t.like(mysqlMoveAfter(snapshot, invocation, course), move);
    });
  }
}

function replayResult(snapshot: PostgresSnapshot, invocation: Invocation, course: Course) {
  const move = mysqlMoveAfter(snapshot, invocation, course);
  const checks = move.kind === 'end' ? move.reports?.checks : undefined;
  return checks?.find(({ name }) => name === 'replays')?.result;
}

test('a replay that stands still for three seconds fails its check', (t) => {
  const stuck = standby({ replayed: 4_000n });
  t.is(replayResult(stuck, FOLLOWS, { before: [0, 1_000], now: 3_000 }), 'passed');
  t.is(replayResult(stuck, FOLLOWS, { before: [0, 1_000], now: 4_000 }), 'failed');
});
