// Tests `koi-admin restart` with services that do not start again or have a failed check; restart.txt has the rest.
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { CheckResult, ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import test from 'ava';
import { startFake } from './fake-elector.ts';
import { startKoiAdmin } from './koi-admin.ts';

/** The cluster, with a as master and b in this state. */
function seen(state: RunnerState, service: ServiceState, more: object = {}) {
  const master = { name: 'a', state: RunnerState.MASTER, services: [] };
  const failure = service === ServiceState.FAILED ? 'no disk' : '';
  const other = { name: 'b', state, services: [{ name: 'web', state: service, failure }], ...more };
  const cluster = { revision: 12n, leader: 'a', master: 'a', runners: [master, other] };
  return { cluster, elector: 'a' };
}

test('if a host does not come back, it reports the state and the command that continues', async (t) => {
  const before = seen(RunnerState.STANDBY, ServiceState.STARTED);
  const fake = await startFake(t, { cluster: before });
  fake.views.write(seen(RunnerState.STOPPED, ServiceState.STOPPED, { stopped: true }));
  const run = startKoiAdmin(['restart', '--elector', fake.address]);
  await run.until('starting b');
  fake.views.write(seen(RunnerState.FAILED, ServiceState.FAILED));
  const { exit, out, err } = await run.result;
  t.is(exit, 1);
  t.is(out, 'stopping b (revision 12)\nb is stopped, a is master\nstarting b (revision 12)\n');
  t.regex(err, /^koi-admin: error: b has failed: no disk$/m);
  t.regex(err, /^koi-admin: hint: a is master$/m);
  t.regex(err, /^koi-admin: hint: restarted: none; still to do: b, a$/m);
  t.regex(err, /^koi-admin: hint: to continue: `koi-admin restart b a`$/m);
  t.deepEqual(fake.commands, ['stop b', 'start b']);
});

test('the master hands over to a host without a failed check, whatever its priority', async (t) => {
  const checks = [{ name: 'disk', result: CheckResult.FAILED }];
  const runners = [
    { name: 'a', state: RunnerState.MASTER },
    { name: 'b', state: RunnerState.STANDBY, priority: 9, services: [{ name: 'web', checks }] },
    { name: 'c', state: RunnerState.STANDBY },
  ];
  const cluster = { revision: 12n, leader: 'a', master: 'a', runners };
  const fake = await startFake(t, { cluster: { cluster, elector: 'a' } });
  const run = startKoiAdmin(['restart', 'a', '--elector', fake.address]);
  await run.until('promoting');
  run.interrupt();
  await run.result;
  t.deepEqual(fake.commands, ['promote c']);
});

test('nothing is stopped if a service says that it would not start again', async (t) => {
  const checks = [
    { name: 'configuration-starts', result: CheckResult.WARNING, text: 'db.conf:5: no such unit' },
  ];
  const runners = [
    { name: 'a', state: RunnerState.MASTER, services: [{ name: 'db', checks }] },
    { name: 'b', state: RunnerState.STANDBY },
  ];
  const cluster = { revision: 12n, leader: 'a', master: 'a', runners };
  const fake = await startFake(t, { cluster: { cluster, elector: 'a' } });
  const { exit, err } = await startKoiAdmin(['restart', '--elector', fake.address]).result;
  t.is(exit, 1);
  t.regex(err, /db on a would not start again: db\.conf:5: no such unit$/m);
  t.deepEqual(fake.commands, []);
});
