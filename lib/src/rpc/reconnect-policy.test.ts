// Tests that the waits are short enough for the leases that must survive them.
import test from 'ava';
import { longestToleratedPause, PRESETS } from '../config/timing-rules.ts';
import { reconnectPolicyOf } from './reconnect-policy.ts';

for (const [name, times] of Object.entries(PRESETS)) {
  test(`${name}: a stream that a cut has silenced is back before a lease ends, one lost attempt included`, (t) => {
    const { silenceMax, attemptMax, waitMin } = reconnectPolicyOf(times);
    const back = silenceMax + waitMin + attemptMax + 2 * waitMin;
    t.true(back < times.masterLease - times.heartbeat);
  });
}

for (const name of ['virtual', 'patient'] as const)
  test(`${name}: a leader reaches the only other elector after its pause, with a heartbeat to spare`, (t) => {
    const times = PRESETS[name];
    const { attemptMax, waitMax } = reconnectPolicyOf(times);
    const back = times.heartbeat + longestToleratedPause(times) + attemptMax + waitMax;
    t.true(back + times.heartbeat < times.leaderLease);
  });

test('only long leases wait for slow answers and handshakes', (t) => {
  t.like(reconnectPolicyOf(PRESETS.default), { silenceMax: 600, handshakeMax: 500 });
  t.like(reconnectPolicyOf(PRESETS.fast), { silenceMax: 150, handshakeMax: 125 });
  t.like(reconnectPolicyOf(PRESETS.virtual), { silenceMax: 1_500, handshakeMax: 3_000 });
});

test('at default times an attempt ends before a lost SYN is sent again', (t) => {
  t.true(reconnectPolicyOf(PRESETS.default).attemptMax < 1_000);
});
