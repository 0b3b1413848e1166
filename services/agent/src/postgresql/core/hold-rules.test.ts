// What the agent does with data that koi-setup holds for a major upgrade.
import test from 'ava';
import {
  ends,
  moveAfter,
  ON_A,
  ON_B,
  primary,
  type Row,
  sealed,
  standby,
  step,
} from '../../core/synchronous/snapshots.fixture.ts';
import type { PostgresSnapshot } from './situation.ts';

const held = (snapshot: PostgresSnapshot, replacedFor?: number): PostgresSnapshot => ({
  ...snapshot,
  data: { ...snapshot.data, hold: { text: 'an upgrade', replacedFor } },
});

const DOWN: PostgresSnapshot = { ...standby(), server: { kind: 'stopped', hasRemains: false } };
const START = { ...ON_B, action: 'start' } as const;
const INSPECTED = { outcomes: [{}] };
const SAYS_WHY = {
  checks: [{ name: 'upgrade', result: 'warning', text: 'an upgrade', prevents: 'use' }],
};

const ROWS: readonly Row[] = [
  ['are not started', held(DOWN), START, ends('ok'), INSPECTED],
  ['are not promoted', held(sealed()), { ...ON_A, action: 'promote' }, ends('declined')],
  ['lose a standby that runs', held(standby()), ON_B, step({ kind: 'stop-server' })],
  ['keep a primary until its demotion', held(primary()), ON_A, ends('promoted')],
  [
    "leave pg_upgrade's server alone, and say why the host is not ready",
    { ...held(primary()), isStartedByKoi: false },
    ON_B,
    ends('live', SAYS_WHY),
  ],
  ['do not seal', held(DOWN), { ...ON_B, isSealing: true }, ends('live', { position: undefined })],
  ['that are replaced count as stopped', held(DOWN, 0), ON_B, ends('stopped', SAYS_WHY)],
  [
    'that are replaced wait for the new settings',
    held(DOWN, 0),
    START,
    { kind: 'wait' },
    INSPECTED,
  ],
  ['fail if those never come', held(DOWN, 31_000), START, ends('failed'), INSPECTED],
];

for (const [title, snapshot, invocation, move, course] of ROWS)
  test(`held data ${title}`, (t) => t.like(moveAfter(snapshot, invocation, course), move));
