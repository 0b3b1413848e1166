// Tests the times of taking services down, for both presets, and their order for any settings.
import test from 'ava';
import { UPTIME_STEP } from '../loop/uptime.ts';
import { DEMOTE_START_MAX, deadmanTimes, lostLeaseTimes } from './lost-lease-times.ts';
import { failover, PRESETS } from './timing-rules.ts';

test('the moments of the default times', (t) => {
  t.deepEqual(lostLeaseTimes(PRESETS.default), {
    deadman: 40,
    demote: 50,
    kill: 700,
    takeover: 880,
    fence: 1_000,
    promotion: 1_078,
    promotionAtDrift: 1_000,
  });
});

test('the steps keep their order with any times', (t) => {
  for (const times of Object.values(PRESETS)) {
    for (const demoteGrace of [100, 250, 1_000, 60_000]) {
      const moments = lostLeaseTimes({ ...times, demoteGrace });
      const { deadman, demote, kill, takeover, fence, promotionAtDrift, promotion } = moments;
      const order = [0, deadman, demote, kill, takeover, fence, promotionAtDrift, promotion];
      t.deepEqual(
        order.toSorted((a, b) => a - b),
        order,
      );
      // These times start at the end of the lease, and those of `failover` at the last report.
      const whole = failover({ ...times, demoteGrace }, 3).masterDies;
      t.true(Math.abs(times.masterLease + promotion - whole) < 1e-6);
    }
  }
});

test('koi-deadman gets the same moments, in whole milliseconds', (t) => {
  for (const demoteGrace of [100, 120, 250, 1_000, 10_000, 60_000]) {
    const moments = lostLeaseTimes({ ...PRESETS.default, demoteGrace });
    const told = deadmanTimes({ ...PRESETS.default, demoteGrace });
    t.true(Object.values(told).every(Number.isInteger));
    for (const [moment, time] of [
      [moments.deadman, told.begin],
      [moments.kill, told.kill],
      [moments.takeover, told.takeover],
      [moments.fence, told.fence],
    ] as const) {
      t.is(time, Math.floor(moment + 1e-6));
    }
    // The time that koi-deadman leaves to koi-runner ends before the demotion must have started, even by a shell's
    // clock.
    t.true(told.begin + UPTIME_STEP <= DEMOTE_START_MAX);
    const order = [told.begin, told.patience, told.kill, told.killed, told.takeover, told.fence];
    t.deepEqual(
      order.toSorted((a, b) => a - b),
      order,
    );
    t.true(2 * told.atWork <= told.patience);
  }
});
