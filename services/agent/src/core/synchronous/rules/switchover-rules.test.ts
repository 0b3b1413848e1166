// A table of what a primary does before a planned demotion.
import test from 'ava';
import type { PostgresSnapshot } from '../../../postgresql/core/situation.ts';
import { ends, moveAfter, ON_A, primary, type Row, step } from '../snapshots.fixture.ts';

const PLANNED = { ...ON_A, action: 'before-demote', reason: 'planned', timeLimit: 10_000 } as const;
const SLOW = { failure: 'no answer', duration: 5_000 };
const SILENCE = { kind: 'silent', why: '', since: 0, hasWaited: true } as const;

const silent = (probe: 'disk' | 'client'): PostgresSnapshot => ({
  ...primary(),
  probes: { ...primary().probes, [probe]: { triedAt: 0, failure: SILENCE } },
});

const FULL: PostgresSnapshot = {
  ...primary(),
  probes: { ...primary().probes, room: { level: 'full', directory: '/data', lacks: 'quota' } },
};

const ROWS: readonly Row[] = [
  ['flushes', primary(), PLANNED, step({ kind: 'flush', timeout: 1_000 })],
  ['does not flush to a full disk', FULL, PLANNED, ends('ok')],
  [
    'flushes to it if commits wait for nobody',
    FULL,
    { ...PLANNED, commits: 'off' },
    step({ kind: 'flush' }),
  ],
  ['ends after a quick flush', primary(), PLANNED, ends('ok'), { outcomes: [{ duration: 20 }] }],
  [
    'asks for time after a slow one, and flushes again',
    primary(),
    PLANNED,
    { ...step({ kind: 'flush', timeout: 2_000 }), needsTime: 299_000 },
    { outcomes: [SLOW], elapsed: 1_000 },
  ],
  [
    'continues beyond its first limit',
    primary(),
    PLANNED,
    step({ kind: 'flush', timeout: 5_000 }),
    { outcomes: Array(5).fill(SLOW), elapsed: 60_000 },
  ],
  [
    'waits for one long flush',
    primary(),
    PLANNED,
    step({ kind: 'flush', timeout: 2_000 }),
    { outcomes: [SLOW, ...Array(30).fill({ finding: 'early' })], elapsed: 60_000 },
  ],
  [
    'declines after six that were slow',
    primary(),
    PLANNED,
    ends('declined'),
    { outcomes: Array(6).fill(SLOW), elapsed: 60_000 },
  ],
  [
    'declines if no flush becomes quick',
    primary(),
    PLANNED,
    ends('declined'),
    { outcomes: [SLOW], elapsed: 298_500 },
  ],
  [
    'declines within a limit that the configuration sets',
    primary(),
    { ...PLANNED, isTimeFixed: true },
    ends('declined'),
    { outcomes: [SLOW], elapsed: 8_500 },
  ],
  [
    'declines if the database knows that it cannot be quick',
    primary(),
    PLANNED,
    { ...ends('declined'), say: 'a backup runs' },
    { outcomes: [{ failure: 'a backup runs', isHarmless: true, duration: 5 }] },
  ],
  [
    'continues after an error of its own',
    primary(),
    PLANNED,
    ends('ok'),
    { outcomes: [{ failure: 'too many clients', duration: 5 }] },
  ],
  [
    'declines as soon as commits wait for a standby that is gone',
    primary({ followers: [] }),
    PLANNED,
    ends('declined'),
    { outcomes: [SLOW], atFirst: primary() },
  ],
  [
    'flushes again if it is not known that commits wait for a lost standby',
    primary({ followers: [], synchronousStandbys: undefined }),
    PLANNED,
    step({ kind: 'flush' }),
    { outcomes: [SLOW] },
  ],
  ['does not wait for a disk that hangs', silent('disk'), PLANNED, ends('ok')],
  ['nor for a server that admits nobody', silent('client'), PLANNED, ends('ok')],
];

for (const [title, snapshot, invocation, move, course] of ROWS) {
  test(`before a switchover, a primary ${title}`, (t) => {
    t.like(moveAfter(snapshot, invocation, course), move);
  });
}
