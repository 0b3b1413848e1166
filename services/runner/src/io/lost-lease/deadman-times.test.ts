// Tests how fast koi-deadman acts and is replaced. This needs a machine without other work.
import { until } from '@koi/lib/base/until.fixture';
import test from 'ava';
import { DeadmanStage } from './deadman-stage.fixture.ts';

for (const how of ['stopped', 'stuck'] as const) {
  test.serial(`a ${how} runner: the deadman demotes just after the lease`, async (t) => {
    const stage = new DeadmanStage();
    t.teardown(() => stage.close());
    const host = await stage.host({ heartbeat: 50 });
    await host.ask({ kind: 'watch', services: [stage.service('web')] });
    const { leaseEnd = 0 } = await host.ask({ kind: 'lease', epoch: 7, length: 300 });
    if (how === 'stopped') host.signal('SIGSTOP');
    else await host.ask({ kind: 'hang', length: 1_200 });
    const late = (await until(() => stage.noteAt('web demote begin'))) - leaseEnd;
    t.true(late < 250, `${late} ms`);
  });
}

for (const signal of ['SIGKILL', 'SIGSTOP'] as const) {
  test.serial(`a deadman that gets ${signal} is replaced within a few heartbeats`, async (t) => {
    const stage = new DeadmanStage();
    t.teardown(() => stage.close());
    const host = await stage.host();
    await host.ask({ kind: 'watch', services: [stage.service('web')] });
    await host.ask({ kind: 'lease', epoch: 7, length: 800, every: 100 });
    const old = stage.deadman;
    const since = performance.now();
    process.kill(old.pid, signal);
    await stage.successor(old);
    const took = performance.now() - since;
    t.true(took < 1_000, `${took} ms`);
  });
}
