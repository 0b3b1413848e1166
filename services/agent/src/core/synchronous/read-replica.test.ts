// The decisions about read replicas (D10): on one of them, and on their primary.
import test from 'ava';
import type { Invocation } from '../facts/invocation.ts';
import { wantedDelay } from '../rules/read-replica.ts';
import { synchronousStandbysFor } from './rules/synchronous-standbys.ts';
import {
  AT,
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

const NAMED = { readReplicas: ['b'] };
const REPLICA: Invocation = { ...ON_B, ...NAMED, ...inSync('ac') };
const DELAYED: Invocation = { ...REPLICA, delay: 60_000 };
const LATE = { replayed: AT.offset - 100n, isReceiving: false, isDelaying: true };
const NEXT_MASTER = { master: { name: 'c', address: '192.0.2.3', epoch: 8 } };

const ROWS: readonly Row[] = [
  ['is never promotable', standby(), REPLICA, ends('live', { readReplica: 'serving' })],
  [
    'is not promotable while it is still in sync',
    standby(),
    { ...ON_B, ...NAMED },
    ends('live', { readReplica: 'serving' }),
  ],
  [
    'is not promotable under a leader that keeps no set',
    standby({ synchronousStandbys: { needed: 1, hosts: ['a'] } }),
    { ...ON_B, ...NAMED, inSync: undefined, value: '42 3 7 sync a b' },
    ends('live'),
  ],
  [
    'stands by as the only host in sync',
    standby({ synchronousStandbys: { needed: 0, hosts: [] } }),
    { ...DELAYED, ...inSync('b') },
    ends('standby'),
  ],
  [
    'does not accept a loss by its settings',
    standby(),
    { ...REPLICA, acceptedLoss: 3 },
    ends('live', { acceptsLoss: false }),
  ],
  [
    'gets no readers if the master does not answer',
    standby({ isReceiving: false }),
    REPLICA,
    ends('live', { readReplica: 'unready' }),
    { outcomes: [{ finding: 'silent', detail: 'timeout' }] },
  ],
  [
    'is not compared while it is late',
    standby(LATE),
    DELAYED,
    ends('live', { readReplica: 'delayed' }),
  ],
  [
    'waits for no replay after a failover while it is late',
    sealed({ ...LATE, hasReplayedAll: false }),
    { ...DELAYED, ...NEXT_MASTER },
    ends('live', { readReplica: 'delayed', asksStatus: false }),
  ],
  [
    'is neither repaired nor restarted while it is paused',
    standby({ isReceiving: false, isPaused: true, outdatedStart: 'its delay' }),
    DELAYED,
    ends('live', { readReplica: 'paused' }),
  ],
  [
    'restarts for what only a start gives it',
    standby({ outdatedStart: 'its delay' }),
    DELAYED,
    step({ kind: 'stop-server' }),
  ],
  [
    'is not offered for the set by the primary',
    primary({ followers: [follower('b'), follower('c')] }),
    { ...ON_A, ...NAMED },
    ends('promoted', { replicas: { commits: 'available', hosts: ['c'] } }),
  ],
];

for (const [title, snapshot, invocation, move, course] of ROWS) {
  test(`D10: a read replica ${title}`, (t) => {
    t.like(moveAfter(snapshot, invocation, course), move);
  });
}

test('D10: the delay applies only outside of the set', (t) => {
  const sets = [inSync('ac'), inSync('abc'), inSync('ac', 'abc'), inSync('b')];
  t.deepEqual(
    sets.map((set) => wantedDelay({ ...DELAYED, ...set })),
    [60_000, 0, 0, 0],
  );
});

test('D10: with strict, a lone primary waits for a read replica only if there is no other host', (t) => {
  const alone = { ...inSync('a').inSync, commits: 'strict' } as const;
  const hostsWith = (readReplicas: readonly string[]) =>
    synchronousStandbysFor({ ...ON_A, commits: 'strict', readReplicas }, alone).hosts;
  t.deepEqual(hostsWith(['b']), ['c']);
  t.deepEqual(hostsWith(['b', 'c']), ['b', 'c']);
});

test('with strict, the only runner of a cluster has nobody to wait for', (t) => {
  const alone = { ...inSync('a').inSync, commits: 'strict' } as const;
  const members = ON_A.members.filter(({ name }) => name === 'a');
  t.is(synchronousStandbysFor({ ...ON_A, commits: 'strict', members }, alone).needed, 0);
});

test('the primary warns of an unknown name, and if it is named itself', (t) => {
  const warningWith = (readReplicas: readonly string[]) => {
    const move = moveAfter(primary(), { ...ON_A, readReplicas });
    const checks = move.kind === 'end' ? move.reports?.checks : [];
    return (
      checks?.find(({ name, result }) => name === 'read-replicas' && result === 'warning')?.text ??
      ''
    );
  };
  t.regex(warningWith(['bb']), /lists bb as a read replica, but the hosts are a, b, c: correct/);
  t.regex(warningWith(['a']), /the primary a is listed/);
  t.is(warningWith(['b']), '');
});

test('D10: a writable read replica serves only if koi has promoted it', (t) => {
  const byHand = primary({}, { mark: { state: 'diverged', role: 'by-hand' } });
  t.like(moveAfter(byHand, REPLICA), ends('promoted', { readReplica: 'unready' }));
  t.like(
    moveAfter(primary(), { ...ON_A, readReplicas: ['a'] }),
    ends('promoted', { readReplica: 'serving' }),
  );
});
