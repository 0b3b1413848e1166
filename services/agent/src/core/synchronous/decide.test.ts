// Tables of what the agent sees, what koi asks, and the move that has to follow.
import test from 'ava';
import type { PostgresSnapshot } from '../../postgresql/core/situation.ts';
import {
  AT,
  type Course,
  ends,
  follower,
  inSync,
  moveAfter,
  ON_A,
  ON_B,
  primary,
  type Row,
  sealed,
  standby,
  step,
} from './snapshots.fixture.ts';

const FAR = 100_000_000n;
const STOPPED = { kind: 'stopped', hasRemains: false } as const;
const SEALING = { ...ON_B, isSealing: true, master: undefined };
const NEXT_MASTER = { ...ON_B, master: { name: 'c', address: '192.0.2.3', epoch: 8 } };
const PROMOTE = {
  ...ON_B,
  action: 'promote',
  isPromoted: true,
  state: 'master',
  epoch: 9,
  master: undefined,
} as const;
const START = { ...ON_B, action: 'start' } as const;
const BY_HAND = {
  mark: { state: 'diverged', role: 'by-hand' },
  history: 4,
  fork: { history: 3, offset: 4_000n },
} as const;
const OWN_TIMELINE = { position: { history: 4, offset: 9_000n }, replayed: 9_000n };

const needs = (offset: bigint, isLast = false) => ({
  needed: { host: 'c', position: { ...AT, offset }, isLast },
});
const behind = (flushed: bigint) =>
  primary({
    position: { ...AT, offset: FAR },
    followers: [follower('b', { flushed }), follower('c', { flushed: FAR })],
  });
const hanging = (snapshot: PostgresSnapshot): PostgresSnapshot => ({
  ...snapshot,
  probes: {
    ...snapshot.probes,
    disk: { triedAt: 0, failure: { kind: 'silent', why: 'no answer', since: 0 } },
  },
});

const withoutClients = (kind: 'silent' | 'refused'): PostgresSnapshot => ({
  ...primary(),
  probes: { ...primary().probes, client: { triedAt: 0, failure: { kind, why: '', since: 0 } } },
});

const PRIMARY: readonly Row[] = [
  [
    'gives up if it answers no new client',
    withoutClients('silent'),
    ON_A,
    ends('failed'),
    { before: [0], now: 30_000 },
  ],
  [
    'stays if it only refuses them',
    withoutClients('refused'),
    ON_A,
    ends('promoted'),
    { before: [0], now: 30_000 },
  ],
  [
    'rests while all is well',
    primary(),
    ON_A,
    ends('promoted', { isSetInForce: true, rest: 5_000, durable: '3.5000' }),
  ],
  [
    'keeps a standby that is far behind while it gets further',
    behind(2n),
    ON_A,
    ends('promoted', { replicas: { hosts: ['b', 'c'] } }),
    { before: [[0, behind(1n)]], now: 9_000 },
  ],
  [
    'drops one that gets no further',
    behind(1n),
    ON_A,
    ends('promoted', { replicas: { hosts: ['c'] } }),
    { before: [0], now: 5_000 },
  ],
  [
    'lets none join that is far behind',
    {
      ...behind(1n),
      server: {
        ...behind(1n).server,
        synchronousStandbys: { needed: 1, hosts: ['c'] },
      } as PostgresSnapshot['server'],
    },
    { ...ON_A, ...inSync('ac') },
    ends('promoted', { replicas: { hosts: ['c'] } }),
  ],
  [
    'drops one at once whose host answers no packet',
    primary({ followers: [follower('b', { isCutOff: true }), follower('c')] }),
    ON_A,
    ends('promoted', { replicas: { hosts: ['c'] } }),
  ],
  [
    'lets a fourth host join',
    primary({ followers: [...'dbc'].map((host) => follower(host)) }),
    ON_A,
    ends('promoted', { replicas: { hosts: ['d', 'b', 'c'] } }),
  ],
  [
    'is stopped for a switchover',
    primary(),
    { ...ON_A, action: 'demote', reason: 'planned' },
    step({ kind: 'stop-server' }),
  ],
  [
    'drops a paused one',
    primary({ followers: [follower('b', { isPaused: true })] }),
    ON_A,
    ends('promoted', { replicas: { hosts: [] } }),
  ],
  [
    'sets synchronous standbys that are not in force',
    primary({ synchronousStandbys: undefined }),
    ON_A,
    step({ kind: 'set-confirmers' }),
  ],
  [
    'confirms no set if that fails',
    primary({ synchronousStandbys: undefined }),
    ON_A,
    ends('promoted', { isSetInForce: false }),
    { outcomes: [{ failure: 'no reload' }] },
  ],
  [
    'waits for one more beside an impostor',
    primary({ impostors: ['b'] }),
    ON_A,
    step({ synchronousStandbys: { needed: 2 } }),
  ],
  [
    'waits for both sets during a change',
    primary(),
    { ...ON_A, ...inSync('ab', 'abc') },
    step({ synchronousStandbys: { needed: 1, hosts: ['b'] } }),
  ],
  [
    'confirms no set before a joining standby has the earlier commits',
    primary({
      synchronousStandbys: { needed: 1, hosts: ['b'] },
      followers: [follower('b', { flushed: 1n })],
    }),
    { ...ON_A, ...inSync('a', 'ab') },
    ends('promoted', { isSetInForce: false, asksStatus: true }),
    { elapsed: 500 },
  ],
  [
    'waits for anybody when strict and alone',
    primary({ synchronousStandbys: undefined }),
    { ...ON_A, ...inSync('a'), commits: 'strict' },
    step({ synchronousStandbys: { needed: 1, hosts: ['b', 'c'] } }),
  ],
  [
    'gives up with a disk that hangs',
    hanging(primary()),
    ON_A,
    ends('failed'),
    { before: [0], now: 30_000 },
  ],
  [
    'stays with such a disk if nobody could follow',
    hanging(primary({ followers: [] })),
    ON_A,
    ends('promoted'),
    { before: [0], now: 30_000 },
  ],
  [
    'stays if its log grows meanwhile',
    hanging(primary({ position: { ...AT, offset: 5_001n } })),
    ON_A,
    ends('promoted'),
    { before: [[0, primary()]], now: 30_000 },
  ],
  ['has failed when its server has ended', { ...primary(), server: STOPPED }, ON_A, ends('failed')],
  [
    'reports the end of its log after a shutdown',
    { ...primary({}, { end: AT }), server: STOPPED },
    { ...ON_A, action: 'demote' },
    ends('ok', { position: '3.5000.1' }),
    { outcomes: [{}] },
  ],
];

const STANDBY: readonly Row[] = [
  [
    'is ready and rests while it follows',
    standby(),
    ON_B,
    ends('standby', { rest: 5_000 }),
    { before: [0] },
  ],
  [
    'calls only replayed records durable',
    standby({ replayed: 4_000n }),
    ON_B,
    ends('standby', { durable: '3.4000' }),
    { before: [0] },
  ],
  [
    'is not ready with much to replay',
    standby({ position: { ...AT, offset: 20n * FAR } }),
    ON_B,
    ends('live'),
  ],
  ['is not ready with a disk that hangs', hanging(standby()), ON_B, ends('live')],
  ['stops following to seal', standby(), SEALING, step({ kind: 'follow', source: undefined })],
  [
    'reports no position while it receives',
    standby(),
    SEALING,
    ends('standby', { position: undefined }),
    { outcomes: [{}], elapsed: 1_000 },
  ],
  [
    'seals with what it has not replayed',
    sealed({ replayed: 1n }),
    SEALING,
    ends('standby', { position: '3.5000' }),
  ],
  [
    'seals with nothing if its data are broken',
    { ...sealed({}, { mark: { state: 'broken' } }), server: STOPPED, isStartedByKoi: false },
    SEALING,
    ends('live', { position: '0' }),
  ],
  [
    'takes no more from the old primary',
    standby(),
    NEXT_MASTER,
    step({ kind: 'follow', source: undefined }),
  ],
  [
    'follows at once after a shutdown in order',
    standby(),
    { ...NEXT_MASTER, ...needs(4_900n, true) },
    step({ source: { host: 'c', epoch: 8 } }),
  ],
  [
    'compares if it has more than the master needed',
    sealed(),
    { ...NEXT_MASTER, ...needs(4_900n) },
    step({ kind: 'compare' }),
  ],
  [
    'is rewound on evidence',
    sealed(),
    NEXT_MASTER,
    step({ mark: { state: 'diverged' } }),
    { outcomes: [{ finding: 'diverged' }] },
  ],
  [
    'gives the cause that the comparison has found',
    sealed(),
    NEXT_MASTER,
    { say: 'cannot execute a transaction' },
    { outcomes: [{ finding: 'diverged', detail: 'cannot execute a transaction' }] },
  ],
  [
    'is copied if a rewind has not helped',
    sealed({}, { mark: { state: 'rewound' } }),
    NEXT_MASTER,
    step({ mark: { state: 'broken' } }),
    { outcomes: [{ finding: 'diverged' }] },
  ],
  [
    'keeps its data however long it does not follow',
    standby({ isReceiving: false }),
    ON_B,
    ends('live'),
    { before: [0], now: 3_600_000, outcomes: [{ finding: 'follows' }] },
  ],
  [
    'is copied if its log is gone',
    standby({ isReceiving: false }),
    ON_B,
    step({ mark: { state: 'outdated' } }),
    { before: [0], now: 4_000, outcomes: [{ finding: 'removed' }] },
  ],
  [
    'tries the archive first',
    standby({ isReceiving: false, archive: 'unused' }),
    ON_B,
    step({ kind: 'use-archive' }),
    { before: [0], now: 4_000, outcomes: [{ finding: 'removed' }] },
  ],
  [
    'gives the archive its own 30 s, however long it has stood still before',
    standby({ isReceiving: false, archive: 'used' }),
    ON_B,
    ends('live'),
    {
      before: [[0, standby({ isReceiving: false, archive: 'unused' })], 20_000],
      now: 40_000,
      outcomes: [{ finding: 'removed' }],
    },
  ],
  [
    'goes on using it while the master ends each connection',
    standby({ archive: 'used' }),
    ON_B,
    ends('standby'),
    { before: [0], now: 1_000 },
  ],
  [
    'leaves it when it has followed for a while',
    standby({ archive: 'used' }),
    ON_B,
    step({ kind: 'leave-archive' }),
    { before: [0], now: 2_000 },
  ],
  ['and before it seals', sealed({ archive: 'used' }), SEALING, step({ kind: 'leave-archive' })],
  [
    'counts a copy as good when it has followed for a while',
    { ...standby(), hasUnprovedCopy: true },
    ON_B,
    step({ kind: 'forget-copies' }),
    { before: [0], now: 2_000 },
  ],
  [
    'but no sooner',
    { ...standby(), hasUnprovedCopy: true },
    ON_B,
    ends('standby'),
    { before: [0] },
  ],
  [
    'stays ready if the master is dead',
    standby({ isReceiving: false }),
    ON_B,
    ends('standby'),
    { outcomes: [{ finding: 'silent' }] },
  ],
  [
    'is marked after a promotion by hand',
    primary({}, { mark: { state: 'good', role: 'standby' } }),
    ON_B,
    step({ mark: { role: 'by-hand' } }),
  ],
  [
    'then seals where it has left the history of koi',
    sealed(OWN_TIMELINE, BY_HAND),
    SEALING,
    ends('standby', { position: '3.4000', data: '3.4000' }),
  ],
  [
    'or not at all if that is not known',
    sealed({}, { ...BY_HAND, fork: { history: 2, offset: 9n } }),
    SEALING,
    ends('standby', { position: undefined }),
  ],
];

const PROMOTION: readonly Row[] = [
  [
    'follows the seal of a restored backup that is the only member',
    sealed(OWN_TIMELINE, { ...BY_HAND, fork: { history: 2, offset: 9n } }),
    { ...SEALING, ...inSync('b') },
    ends('standby', { position: '2.9' }),
    { outcomes: [{}] },
  ],
  ['marks the data first', sealed(), PROMOTE, step({ mark: { state: 'good', role: 'primary' } })],
  [
    'leaves queries alone at first',
    sealed({ replayed: 4_000n, hasReplayedAll: false }),
    PROMOTE,
    step({ kind: 'mark' }),
  ],
  [
    'numbers the history by the epoch',
    sealed(),
    PROMOTE,
    step({ kind: 'promote', history: 5 }),
    { outcomes: [{}] },
  ],
  [
    'declines without the mark',
    sealed(),
    PROMOTE,
    ends('declined'),
    { outcomes: [{ failure: 'full' }] },
  ],
  [
    'declines if commits would not wait',
    sealed({ synchronousStandbys: undefined }),
    PROMOTE,
    ends('declined'),
    { outcomes: [{ failure: 'no reload' }] },
  ],
  [
    'fetches missing commits',
    sealed(),
    { ...PROMOTE, ...needs(5_001n) },
    step({ kind: 'fetch', host: 'c' }),
  ],
  [
    'declines if they do not come',
    sealed(),
    { ...PROMOTE, ...needs(5_001n) },
    ends('declined'),
    { outcomes: [{}], elapsed: 15_000 },
  ],
  [
    'needs the whole last record of a shutdown',
    sealed(),
    { ...PROMOTE, ...needs(5_000n, true) },
    step({ kind: 'fetch' }),
  ],
  ['declines with another database', sealed({}, { identity: '43' }), PROMOTE, ends('declined')],
  ['declines with changes by hand', sealed(OWN_TIMELINE, BY_HAND), PROMOTE, ends('declined')],
  [
    'takes them after an accepted loss',
    sealed({ ...OWN_TIMELINE, synchronousStandbys: { needed: 0, hosts: [] } }, BY_HAND),
    { ...PROMOTE, ...inSync('b') },
    step({ kind: 'mark' }),
  ],
  [
    'stores the value if an earlier agent has promoted',
    primary({ position: { ...AT, history: 5 } }, { mark: { state: 'good', role: 'primary' } }),
    PROMOTE,
    ends('ok', { keep: '42 5 9 sync =' }),
  ],
];

const stopped = (data: Parameters<typeof standby>[1]): PostgresSnapshot => ({
  ...standby({}, data),
  server: STOPPED,
});

const STARTING: readonly Row[] = [
  [
    'follows nobody before a status has compared',
    stopped({}),
    START,
    step({ kind: 'start-server', source: undefined }),
    { outcomes: [{}] },
  ],
  [
    'refuses a host that cannot work',
    stopped({}),
    START,
    { ending: 'failed', say: 'no programs' },
    { outcomes: [{ failure: 'no programs' }] },
  ],
  [
    "never replaces somebody's databases",
    stopped({ mark: { state: 'none' }, identity: '1', hasDatabases: true }),
    START,
    ends('failed'),
    { outcomes: [{}] },
  ],
  [
    'waits for a disk that is not mounted',
    stopped({ isThere: false, identity: undefined, absence: 'mount it' }),
    START,
    { ending: 'failed', say: 'mount it' },
    { outcomes: [{}] },
  ],
  [
    'keeps diverged data while no primary accepts writes',
    stopped({ mark: { state: 'diverged' } }),
    START,
    step({ kind: 'start-server' }),
    { outcomes: [{}, { finding: 'silent' }] },
  ],
  [
    'repairs them when one does',
    stopped({ mark: { state: 'diverged' } }),
    START,
    step({ kind: 'begin-repair' }),
    { outcomes: [{}, { finding: 'follows' }] },
  ],
  [
    'keeps diverged data while no primary accepts writes, also if they are only outdated',
    stopped({ mark: { state: 'outdated' } }),
    START,
    step({ kind: 'start-server' }),
    { outcomes: [{}, { finding: 'silent' }] },
  ],
  [
    'repairs them when one does, also if they are only outdated',
    stopped({ mark: { state: 'outdated' } }),
    START,
    step({ kind: 'begin-repair' }),
    { outcomes: [{}, { finding: 'follows' }] },
  ],
  [
    'notices a restore before a start hides it',
    stopped({ mark: { state: 'good', role: 'primary', history: 2 }, wereWritable: true }),
    START,
    step({ mark: { role: 'by-hand' } }),
    { outcomes: [{}] },
  ],
];

for (const [subject, rows] of Object.entries({
  'a primary': PRIMARY,
  'a standby': STANDBY,
  'a promotion': PROMOTION,
  'a start': STARTING,
})) {
  for (const [title, snapshot, invocation, move, course] of rows) {
    test(`${subject} ${title}`, (t) => {
      t.like(moveAfter(snapshot, invocation, course), move);
    });
  }
}

function failedChecks(
  snapshot: PostgresSnapshot,
  course: Course = {},
  on = ON_B,
): readonly string[] {
  const move = moveAfter(snapshot, on, course);
  const checks = move.kind === 'end' ? (move.reports?.checks ?? []) : [];
  return checks.filter(({ result }) => result === 'failed').map(({ name }) => name);
}

test('a check that has not been tried, or not lately, has failed', (t) => {
  t.deepEqual(failedChecks(standby()), []);
  t.deepEqual(failedChecks(standby(), { now: 61_000 }), [
    'accepts-clients',
    'disk-takes-writes',
    'logs-in-to-peers',
  ]);
  t.deepEqual(failedChecks({ ...standby(), probes: { ...standby().probes, client: undefined } }), [
    'accepts-clients',
  ]);
});

test('a refused login fails at once, and silence only when it lasts', (t) => {
  const withLogin = (kind: 'refused' | 'silent'): PostgresSnapshot => {
    const { probes } = standby();
    const logins = new Map([
      ...probes.logins,
      ['c', { triedAt: 0, failure: { kind, why: '', since: 0 } }],
    ]);
    return { ...standby(), probes: { ...probes, logins } };
  };
  t.deepEqual(failedChecks(withLogin('refused')), ['logs-in-to-peers']);
  t.deepEqual(failedChecks(withLogin('silent')), []);
  t.deepEqual(failedChecks(withLogin('silent'), { now: 10_000 }), ['logs-in-to-peers']);
});

test("a full master fails no standby's check, but another full standby does", (t) => {
  const failure = { kind: 'refused', why: '', since: 0, isFull: true } as const;
  const withFull = (host: string): PostgresSnapshot => {
    const { probes } = standby();
    const logins = new Map([...probes.logins, [host, { triedAt: 0, failure }]]);
    return { ...standby(), probes: { ...probes, logins } };
  };
  t.deepEqual(failedChecks(withFull('a')), []);
  t.deepEqual(failedChecks(withFull('c')), ['logs-in-to-peers']);
});

test('a chore that fails is a failed check of its name', (t) => {
  t.deepEqual(
    failedChecks({ ...standby(), chores: ['role-koi'] }, { outcomes: [{ failure: 'no' }] }),
    ['role-koi'],
  );
  const chores = ['archives-the-rest'];
  t.deepEqual(failedChecks({ ...standby(), chores }, { outcomes: [{ failure: 'no' }] }), chores);
});

test('a failed chore that no takeover needs is a warning', (t) => {
  const name = 'drops-old-slots';
  const move = moveAfter({ ...standby(), chores: [name] }, ON_B, { outcomes: [{ failure: 'no' }] });
  const check = move.kind === 'end' && move.reports?.checks?.find((one) => one.name === name);
  t.like(check, { result: 'warning', text: 'no' });
});

test('a replay that stands still fails its check', (t) => {
  const stuck = standby({ replayed: 4_000n });
  t.false(failedChecks(stuck, { before: [0, 1_000], now: 30_000 }).includes('replays'));
  t.true(failedChecks(stuck, { before: [0, 1_000], now: 61_000 }).includes('replays'));
  const blocked = standby({ replayed: 4_000n, isReplayBlocked: true });
  t.false(
    failedChecks(blocked, { before: [0, 1_000], now: 61_000 }).includes('replays'),
    'a takeover ends a query',
  );
});

test('a standby that refuses a login blocks, and a primary that does so only warns', (t) => {
  const blocks = (from: typeof ON_A, host: string, isFull = false) => {
    const snapshot = from === ON_A ? primary() : standby();
    const failure = { kind: 'refused', why: '', since: 0, ...(isFull && { isFull }) } as const;
    const logins = new Map([...snapshot.probes.logins, [host, { triedAt: 0, failure }]]);
    const refused = { ...snapshot, probes: { ...snapshot.probes, logins } };
    return failedChecks(refused, {}, from).includes('logs-in-to-peers');
  };
  t.deepEqual([blocks(ON_B, 'a'), blocks(ON_B, 'c')], [false, true]);
  t.deepEqual([blocks(ON_A, 'b'), blocks(ON_A, 'b', true)], [true, false]);
});

test('the last primary lets the next one go first, with a wait that is long enough to move the clock', (t) => {
  const handedOver = { ...standby({}, { end: AT }), server: STOPPED };
  const move = moveAfter(
    handedOver,
    { ...START, ...needs(AT.offset, true) },
    { elapsed: 499.9999 },
  );
  t.deepEqual(move, { kind: 'wait', duration: 1 });
});
