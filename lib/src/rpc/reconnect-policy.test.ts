// Tests that the waits are short enough for the leases that must survive them.
import test from 'ava';
import { PRESETS, pauseHeld } from '../config/timing-rules.ts';
import { reconnectPolicyOf } from './reconnect-policy.ts';

for (const [name, times] of Object.entries(PRESETS)) {
  test(`${name}: a stream that a cut has silenced is back before a lease ends, one lost attempt included`, (t) => {
    const { silenceMax, attemptMax, waitMin } = reconnectPolicyOf(times.heartbeat);
    const back = silenceMax + waitMin + attemptMax + 2 * waitMin;
    t.true(back < times.masterLease - times.heartbeat);
  });
}

test('a patient leader reaches the only other elector after its pause, with a heartbeat to spare', (t) => {
  const { patient } = PRESETS;
  const { attemptMax, waitMax } = reconnectPolicyOf(patient.heartbeat);
  const back = patient.heartbeat + pauseHeld(patient) + attemptMax + waitMax;
  t.true(back + patient.heartbeat < patient.leaderLease);
});

test('at default times an attempt ends before a lost SYN is sent again', (t) => {
  t.true(reconnectPolicyOf(PRESETS.default.heartbeat).attemptMax < 1_000);
});
