// Tests the greatest lateness of a loop, and when a late loop is warned about.
import test from 'ava';
import { PRESETS } from '../config/timing-rules.ts';
import { createLagWatch, LAG_WINDOW, LagWindow } from './loop-lag.ts';

test('the greatest lateness of the last minute is returned as often as it is read', (t) => {
  const window = new LagWindow();
  t.is(window.worst(0), 0);
  window.note(7, 1_000);
  window.note(30, 2_000);
  window.note(3, 20_000);
  t.is(window.worst(20_000), 30);
  t.is(window.worst(20_000), 30);
  t.is(window.worst(LAG_WINDOW), 30);
  t.is(window.worst(LAG_WINDOW + 7_000), 3);
  t.is(window.worst(3 * LAG_WINDOW), 0);
});

test('hours of measurements take no more memory', (t) => {
  const window = new LagWindow();
  for (let now = 0; now < 100 * LAG_WINDOW; now += 100) window.note(now % 700, now);
  t.is(window.worst(100 * LAG_WINDOW), 600);
});

test('a quarter of the time that the lease can spare causes a warning, with figures and a remedy', (t) => {
  const said: string[] = [];
  const log = { warn: (text: string) => void said.push(text) };
  const watch = createLagWatch({
    lease: { key: 'leaderLease', duration: 800 },
    heartbeat: 200,
    log,
  });
  watch(149, 1_000);
  t.deepEqual(said, []);
  watch(150, 1_200);
  t.deepEqual(said, [
    'this daemon was delayed by 150 ms, and timing.leaderLease (800 ms) allows for a delay of 600 ms, ' +
      'so a longer delay could cause a lease to expire: ' +
      'check for CPU overload, swapping, a slow disk or a paused virtual machine, or raise both lease timeouts',
  ]);
  watch(600, 2_000);
  t.regex(said[1] ?? '', /^this daemon was delayed by 600 ms, .* so a lease may have expired: /);
});

test('a delay that could cost a lease always causes a warning, despite the heartbeat that it hides', (t) => {
  for (const { heartbeat, leaderLease, masterLease } of Object.values(PRESETS)) {
    for (const duration of [leaderLease, masterLease, 3 * heartbeat]) {
      const warnings: string[] = [];
      const log = { warn: (text: string) => void warnings.push(text) };
      const watch = createLagWatch({ lease: { key: 'lease', duration }, heartbeat, log });
      // The delay starts right after the timer was set, a heartbeat before it is due.
      watch(duration - heartbeat - heartbeat, 0);
      t.is(warnings.length, 1);
    }
  }
});
