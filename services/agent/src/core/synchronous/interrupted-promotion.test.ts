// Tables for a promotion that an earlier call has begun (A11).
import test from 'ava';
import { mayTakeWrites } from './facts/agent-situation.ts';
import { AT, ends, moveAfter, ON_A, primary, sealed, step } from './snapshots.fixture.ts';

const MASTER = { ...ON_A, host: 'b', epoch: 9 };
const PROMOTE = { ...MASTER, action: 'promote' } as const;
const SILENT = { kind: 'silent', why: 'no answer', servesOthers: false } as const;
const STOPPED = { kind: 'stopped', hasRemains: false } as const;

/** It has the timeline of the epoch, and commits would wait for nobody: other rules object to both. */
const PROMOTING = {
  ...sealed({ position: { ...AT, history: 5 }, synchronousStandbys: undefined }),
  hasPromotionBegun: true,
};

test('A11: a repeated call continues the promotion, and fails if that does not end', (t) => {
  for (const snapshot of [PROMOTING, { ...PROMOTING, server: SILENT }]) {
    t.like(moveAfter(snapshot, PROMOTE), step({ kind: 'promote' }));
    t.like(moveAfter(snapshot, PROMOTE, { outcomes: [{}] }), { kind: 'wait' });
    t.like(moveAfter(snapshot, PROMOTE, { outcomes: [{}], elapsed: 100_000 }), ends('failed'));
  }
});

test('A11: a status reports no standby while the promotion is under way', (t) => {
  t.like(moveAfter(PROMOTING, MASTER), { kind: 'wait' });
  t.like(moveAfter(PROMOTING, MASTER, { elapsed: 60_000 }), ends('failed'));
  t.like(moveAfter({ ...primary(), hasPromotionBegun: true }, ON_A), ends('promoted'));
});

const FIRST = primary({}, { mark: { state: 'first' } });

for (const [title, snapshot, may] of [
  ['a standby', sealed(), false],
  ['a silent standby', { ...sealed(), server: SILENT }, false],
  ['a standby whose promotion has begun', PROMOTING, true],
  ['a primary', primary(), true],
  ['a silent primary', { ...primary(), server: SILENT }, true],
  ['a stopped primary', { ...primary(), server: STOPPED }, false],
  ['the first primary under koi', FIRST, true],
  ['the first primary from before koi', { ...FIRST, isConfigured: false }, false],
] as const) {
  test(`A11: ${title} ${may ? 'cannot' : 'can'} decline`, (t) => {
    t.is(mayTakeWrites(snapshot), may);
  });
}
