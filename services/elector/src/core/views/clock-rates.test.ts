// Tests the warning about a time daemon without limits.
import test from 'ava';
import { RunningCluster } from '../mastership/running-cluster.fixture.ts';

test('a time daemon without limits is a warning that names its host', (t) => {
  const running = new RunningCluster({ b: {} }, { master: 'a', masterSession: 'session-a' });
  const clockProblem = 'chrony has no limits';
  const condition = { http: 'unset', httpProblem: '', diskProblem: '', clockProblem } as const;
  const heartbeat = { kind: 'heartbeat', leading: false, term: 0, round: 1, condition } as const;
  running.driver.hear('b', heartbeat, running.now);
  t.true(running.view.warnings?.includes('on b, chrony has no limits'));
});
