// Tests that daemons with equal wall clocks send at the same moments, and that none is silent for over a heartbeat.
import test from 'ava';
import * as fc from 'fast-check';
import { MOMENT_SLACK, nextHeartbeatMoment } from './heartbeat-moments.ts';

const HEARTBEAT = 200;

const offsets = fc.oneof(
  fc.double({ min: -1e13, max: 1e13, noNaN: true }),
  fc.integer({ min: -400, max: 400 }),
);
const instants = fc.double({ min: 0, max: 1e10, noNaN: true });

test('the next moment is within a heartbeat, and none comes twice', async (t) => {
  await fc.assert(
    fc.property(instants, offsets, (now, offset) => {
      const wait = nextHeartbeatMoment(now, offset, HEARTBEAT) - now;
      t.true(wait > 0.99 * MOMENT_SLACK && wait <= 1.0001 * HEARTBEAT, `${wait}`);
    }),
  );
});

test('daemons that started at any time send at the same moments', (t) => {
  const wall = 1_800_000_000_000;
  const clocks = [12.5, 7_333.25, 86_400_123];
  const beats = clocks.map((own) => {
    const offset = wall - own;
    const first = nextHeartbeatMoment(own + 37, offset, HEARTBEAT);
    // Timers are late, never early.
    return nextHeartbeatMoment(first + 1.3, offset, HEARTBEAT) + offset;
  });
  for (const beat of beats) t.true(Math.abs(beat - (wall + 2 * HEARTBEAT)) < 0.01, `${beat}`);
});

test('a wall clock that is set costs one early message, and no silence', (t) => {
  const next = nextHeartbeatMoment(1_000, 0, HEARTBEAT);
  t.is(next, 1_200);
  t.is(nextHeartbeatMoment(next, 3_600_050, HEARTBEAT), 1_350);
  t.is(nextHeartbeatMoment(1_350, 3_600_050, HEARTBEAT), 1_550);
});
