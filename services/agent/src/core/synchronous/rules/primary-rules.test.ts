// Tests when a primary gives up its role, which standbys it lets join, and when it reports stalled commits.
import test from 'ava';
import type { PostgresSnapshot } from '../../../postgresql/core/situation.ts';
import {
  AT,
  ends,
  follower,
  inSync,
  moveAfter,
  mysqlMoveAfter,
  ON_A,
  primary,
  type Row,
} from '../snapshots.fixture.ts';

const MB = 1_000_000n;
const ALONE = { ...ON_A, ...inSync('a') };
const PAIR = { ...ON_A, ...inSync('ab') };

const withoutClients = (offset: bigint, hasWaited: boolean): PostgresSnapshot => ({
  ...primary({ position: { ...AT, offset } }),
  probes: {
    ...primary().probes,
    client: { triedAt: 0, failure: { kind: 'silent', why: '', since: 0, hasWaited } },
  },
});

const joining = (flushed: bigint, offset: bigint, more = {}) =>
  primary({
    position: { ...AT, offset },
    synchronousStandbys: { needed: 0, hosts: [] },
    followers: [follower('b', { flushed, ...more })],
  });

const lacking = (more: { isLogStuck?: true }) =>
  primary({
    synchronousStandbys: { needed: 1, hosts: ['b'] },
    followers: [follower('b', { flushed: AT.offset - 1n })],
    ...more,
  });

const joins = (...hosts: readonly string[]) => ends('promoted', { replicas: { hosts } });

const ROWS: readonly Row[] = [
  [
    'that lets new clients wait gives up, although its open sessions write',
    withoutClients(4_999n, true),
    ON_A,
    ends('failed'),
    { before: [[0, withoutClients(4_000n, true)]], now: 15_000 },
  ],
  [
    "that writes stays if koi's login fails at once",
    withoutClients(4_999n, false),
    ON_A,
    ends('promoted'),
    { before: [[0, withoutClients(4_000n, false)]], now: 60_000 },
  ],
  [
    'that cannot write its log keeps a standby that lacks the unfinished transaction',
    lacking({ isLogStuck: true }),
    PAIR,
    joins('b'),
    { before: [[0, lacking({ isLogStuck: true })]], now: 60_000 },
  ],
  [
    'that can write drops such a standby',
    lacking({}),
    PAIR,
    joins(),
    { before: [[0, lacking({})]], now: 60_000 },
  ],
  ['lets a standby join at once that lacks little', joining(0n, 5_000n), ALONE, joins('b')],
  ['lets none join before it has seen its speed', joining(0n, 10n * MB), ALONE, joins()],
  [
    'lets one join that has got everything of a second ago',
    joining(10n * MB, 40n * MB),
    ALONE,
    joins('b'),
    { before: [[0, joining(0n, 10n * MB)]] },
  ],
  [
    'lets none join over a link that needs longer',
    joining(10n * MB, 12n * MB),
    ALONE,
    joins(),
    { before: [[0, joining(0n, 10n * MB)]], now: 8_000 },
  ],
  [
    'still offers one that had everything before a burst',
    joining(5_000n, 10n * MB),
    ALONE,
    joins('b'),
    { before: [[0, joining(5_000n, 5_000n)]] },
  ],
  [
    'offers it no longer if the burst takes it too long',
    joining(2n * MB, 10n * MB),
    ALONE,
    joins(),
    {
      before: [
        [0, joining(5_000n, 5_000n)],
        [1_000, joining(1n * MB, 10n * MB)],
      ],
      now: 3_500,
    },
  ],
  [
    'judges one by bytes whose offsets count transactions',
    joining(0n, 3n, { bytes: { received: 0n, unflushed: 900n * MB, unreplayed: 900n * MB } }),
    ALONE,
    joins(),
  ],
];

for (const [title, snapshot, invocation, move, course] of ROWS) {
  test(`a primary ${title}`, (t) => {
    t.like(moveAfter(snapshot, invocation, course), move);
  });
}

test('a check fails while commits wait long for a standby that gets further', (t) => {
  const look = (flushed: bigint, hosts: readonly string[]) =>
    primary({
      position: { ...AT, offset: 20n * MB },
      synchronousStandbys: { needed: 1, hosts },
      followers: [follower('b', { flushed }), follower('c', { flushed: 20n * MB })],
    });
  const checkAt = (now: number, hosts: readonly string[]) => {
    const before = [[0, look(0n, hosts)] as const];
    const move = moveAfter(look(MB, hosts), hosts.length === 1 ? PAIR : ON_A, { before, now });
    const checks = move.kind === 'end' ? move.reports?.checks : [];
    return checks?.find(({ name }) => name === 'commits-flow');
  };
  t.is(checkAt(3_000, ['b'])?.result, 'passed');
  t.regex(
    checkAt(4_000, ['b'])?.text ?? '',
    /^commits have waited 4 s for b, which is 18\.\d MiB behind/,
  );
  t.is(checkAt(4_000, ['b', 'c'])?.result, 'passed');
});

test('a strict primary without a standby says that it does not serve', (t) => {
  const checkWith = (commits: 'strict' | 'available') => {
    const alone = primary({ synchronousStandbys: { needed: 1, hosts: ['b'] }, followers: [] });
    const inSync = { commits, members: ['a', 'b'], next: [] };
    const move = moveAfter(alone, { ...PAIR, commits, inSync }, {});
    const checks = move.kind === 'end' ? move.reports?.checks : [];
    return checks?.find(({ name }) => name === 'commits-flow');
  };
  t.like(checkWith('strict'), { result: 'failed', prevents: 'serving' });
  t.is(checkWith('available')?.result, 'passed');
});

test('the time of a slow chore does not count as silence of the primary', (t) => {
  const server = { kind: 'silent', why: 'no answer', servesOthers: false } as const;
  const atFirst = { ...primary(), chores: ['keeps-accounts'] };
  const after = (elapsed: number) =>
    mysqlMoveAfter({ ...primary(), server }, ON_A, {
      atFirst,
      outcomes: [{ duration: 9_000 }],
      elapsed,
    });
  t.like(after(12_000), { kind: 'wait' });
  t.like(after(19_000), ends('failed'));
});
