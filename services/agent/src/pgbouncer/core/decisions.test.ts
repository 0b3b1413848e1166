// A table of the decisions for PgBouncer while the master changes.
import test from 'ava';
import { ends, ON_B, step } from '../../core/synchronous/snapshots.fixture.ts';
import { POOLER_DECISIONS, type PoolerMemory } from './decisions.ts';
import { poolerValueOf } from './differences.ts';
import { PoolerIni } from './ini.ts';
import type { PoolerSnapshot } from './snapshot.ts';

const POOL = { database: 'shop', user: 'app', isSessionMode: false, busy: 1, waiting: 0 };

const SERVING: PoolerSnapshot = {
  isWanted: true,
  pooler: { kind: 'answering', pools: [POOL] },
  hasNewFiles: false,
  refusal: undefined,
  isConfigured: true,
  skipped: '',
  sessionPools: [],
  ini: new PoolerIni([]),
  users: [],
  differs: [],
  pending: [],
  service: 'postgresql',
  primary: '192.0.2.1',
  target: '192.0.2.1',
  isNewEpoch: false,
  reach: undefined,
  isPaused: false,
};

interface Row {
  /** The default is `before-switchover`. */
  readonly action?: 'master-promoted';
  readonly seen: Partial<PoolerSnapshot>;
  readonly outcomes?: PoolerMemory['outcomes'];
  readonly elapsed?: number;
  readonly move: object;
}

const PAUSED = { seen: { isPaused: true }, outcomes: [{ step: { kind: 'pause' } }] } as const;
const MOVED = {
  action: 'master-promoted',
  seen: { primary: '192.0.2.3', isNewEpoch: true },
} as const;
const POINT = { kind: 'point', address: '192.0.2.3', stuck: ['shop'] } as const;

const ROWS: Readonly<Record<string, Row>> = {
  'clients are held before a switchover': { seen: {}, move: step({ kind: 'pause' }) },
  'a stopped pooler is ready for a switchover': {
    seen: { pooler: { kind: 'stopped' } },
    move: ends('ok'),
  },
  'a silent pooler does not delay a switchover': {
    seen: { pooler: { kind: 'silent', why: 'timeout', since: 0 } },
    move: ends('failed'),
  },
  'a switchover waits for an open transaction': {
    ...PAUSED,
    elapsed: 26_999,
    move: { kind: 'wait' },
  },
  'an open transaction is given up before the time limit': {
    ...PAUSED,
    elapsed: 27_000,
    move: ends('failed'),
  },
  'clients are sent to a new primary': { ...MOVED, move: step(POINT) },
  'a call that could not send clients to the new primary fails, and does not try again': {
    ...MOVED,
    outcomes: [{ step: POINT, failure: 'timeout' }],
    move: ends('failed'),
  },
};

for (const [title, row] of Object.entries(ROWS)) {
  test(`PgBouncer: ${title}`, (t) => {
    const { action = 'before-switchover', seen, outcomes = [], elapsed = 0 } = row;
    const { move } = POOLER_DECISIONS.decide(
      { ...SERVING, ...seen },
      { ...ON_B, action },
      { startedAt: 0, outcomes },
      elapsed,
    );
    t.like(move, row.move);
  });
}

test("T5: a new master keeps its predecessor's description while it lacks one of its users", (t) => {
  const ini = new PoolerIni(
    ['[pgbouncer]', 'listen_addr = *'].map((text) => ({ text, place: '' })),
  );
  const reportOf = (author: string, seen: Partial<PoolerSnapshot> = {}) => {
    const value = poolerValueOf(ini, ['app'], author);
    const invocation = { ...ON_B, action: 'status', state: 'master', value } as const;
    const memory = { startedAt: 0, outcomes: [] };
    const { move } = POOLER_DECISIONS.decide({ ...SERVING, ini, ...seen }, invocation, memory, 0);
    const { keep, checks } = (move.kind === 'end' && move.reports) || {};
    return { keep, fault: checks?.find(({ result }) => result === 'failed')?.text };
  };
  t.is(reportOf('a').keep, undefined);
  t.regex(reportOf('a').fault ?? '', /taken over although PgBouncer on a has the user app/);
  const own = (users: readonly string[]) => ({
    keep: poolerValueOf(ini, users, 'b'),
    fault: undefined,
  });
  t.deepEqual(reportOf('a', { users: ['app'] }), own(['app']));
  t.deepEqual(reportOf('a', { differs: ['user:app'] }), own([]));
  t.deepEqual(reportOf('b'), own([]));
});
