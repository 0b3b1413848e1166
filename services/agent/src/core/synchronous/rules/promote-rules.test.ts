// Tests when a promotion waits, declines or fails, and what it stores in the cluster.
import test from 'ava';
import { AT, ends, moveAfter, ON_A, primary, sealed } from '../snapshots.fixture.ts';

const PROMOTE = { ...ON_A, host: 'b', action: 'promote', epoch: 8 } as const;
const LACKING = {
  ...PROMOTE,
  needed: { host: 'c', position: { ...AT, offset: 6_000n }, isLast: false },
};

test('D4: a host declines at once if its fetch of the missing commits fails', (t) => {
  t.like(moveAfter(sealed(), LACKING, { outcomes: [{ failure: 'refused' }] }), ends('declined'));
  t.like(moveAfter(sealed(), LACKING, { outcomes: [{}] }), { kind: 'wait' });
});

test('A11: after a failed promotion a host declines only if nothing has changed', (t) => {
  const after = (isHarmless: boolean) =>
    moveAfter(sealed(), PROMOTE, { outcomes: [{}, { failure: 'EIO', isHarmless }] });
  t.like(after(false), ends('failed'));
  t.like(after(true), ends('declined'));
});

test('a promotion fails at once if its server ends', (t) => {
  const begun = { atFirst: sealed(), outcomes: [{}, {}] };
  const server = { kind: 'stopped', hasRemains: false } as const;
  t.like(moveAfter({ ...sealed(), server }, PROMOTE, begun), ends('failed'));
  t.like(moveAfter(sealed(), PROMOTE, begun), { kind: 'wait' });
});

test('a promotion on a slow disk asks for more time, unless its limit is set', (t) => {
  t.like(moveAfter(sealed(), PROMOTE, { elapsed: 20_000 }), { kind: 'step', needsTime: 100_000 });
  const after = (elapsed: number, isTimeFixed: boolean) =>
    moveAfter(sealed(), { ...PROMOTE, isTimeFixed }, { outcomes: [{}, {}], elapsed }).kind;
  t.not(after(60_000, false), 'end');
  t.is(after(100_000, false), 'end');
  t.is(after(25_000, true), 'end');
});

test('a repeated promotion stores the history only if the cluster lacks it', (t) => {
  const promoted = primary(
    { position: { ...AT, history: 4 } },
    { history: 4, mark: { state: 'good', role: 'primary' } },
  );
  const value = '42 4 8 sync =';
  t.like(moveAfter(promoted, PROMOTE), ends('ok', { keep: value }));
  t.deepEqual(moveAfter(promoted, { ...PROMOTE, value }), ends('ok'));
});

test('a promotion waits longer for a server that is silent after a step', (t) => {
  const silent = {
    ...sealed(),
    server: { kind: 'silent', why: 'no answer', servesOthers: false },
  } as const;
  const fetched = { atFirst: sealed(), outcomes: [{}] };
  t.like(moveAfter(silent, LACKING, { elapsed: 1_000 }), ends('declined'));
  t.like(moveAfter(silent, LACKING, { ...fetched, elapsed: 1_000 }), { kind: 'wait' });
  t.like(moveAfter(silent, LACKING, { ...fetched, elapsed: 15_000 }), ends('declined'));
});
