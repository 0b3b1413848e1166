// M4: tests that koi-deadman uses the demoteGrace that is stored with the lease.
import { until } from '@koi/lib/base/until.fixture';
import test from 'ava';
import { DeadmanStage } from './deadman-stage.fixture.ts';

test('M4: koi-deadman uses the demoteGrace of the current lease', async (t) => {
  const stage = new DeadmanStage();
  t.teardown(() => stage.close());
  const host = await stage.host({ demoteGrace: 250 });
  await host.ask({ kind: 'watch', services: [stage.service('web', { demote: 'sleep 600' })] });
  await host.ask({ kind: 'lease', epoch: 7, length: 300, demoteGrace: 2_000 });
  host.signal('SIGKILL');
  const { leaseEnd, done } = await until(() => stage.result);
  t.true(done - leaseEnd >= 1_390, `killed and stopped after ${done - leaseEnd} ms`);
});
