// Tests that koi-runner writes its files again if somebody cleans up its state directory, so that a restart, a
// switchover and koi-deadman work as before.

import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { until } from '@koi/lib/base/until.fixture';
import test from 'ava';
import { scriptsRunIn } from '../cluster/overlap.ts';
import { TestCluster } from '../cluster/test-cluster.ts';

let cluster: TestCluster;

test.before('start', async () => {
  cluster = await TestCluster.start({ times: { masterLease: 8_000, demoteGrace: 3_000 } });
});
test.after.always('remove', () => cluster.close());
test.afterEach.always('one master at a time', (t) => {
  t.deepEqual(cluster.faults(), []);
});

/** Removes a host's state directory and the socket of its koi-runner, and waits until all is back. */
async function cleanUp(host: string): Promise<void> {
  const state = cluster.host(host).stateDirectory;
  const socket = cluster.socket(host, 'runner').replace(/^unix:/, '');
  for (const path of [state, socket]) rmSync(path, { recursive: true, maxRetries: 5, force: true });
  const names = ['record.json', 'boot', 'tell/ask', 'deadman/watch', 'deadman/runner'];
  await until(() => [socket, ...names.map((name) => join(state, name))].every(existsSync));
  await until(() => readdirSync(state).some((name) => name.startsWith('lock.')));
}

test.serial('the master keeps its role, also through a restart of koi-runner', async (t) => {
  const { master, epoch } = await cluster.untilSettled();
  await cluster.until('its last promote has ended', ({ runners }) =>
    runners.every(({ services }) =>
      services.every(({ state }) => state !== ServiceState.PROMOTING),
    ),
  );
  const host = cluster.host(master);
  const since = host.signal('runner', 'SIGCONT');
  await cleanUp(master);
  host.signal('runner', 'SIGKILL');
  host.startDaemon('runner');
  await until(() => host.lines('runner').some((line) => line.includes('resuming from the state')));
  t.is((await cluster.untilSettled(master)).epoch, epoch);
  const scripts = scriptsRunIn(cluster.log(), master, since);
  t.deepEqual(
    scripts.filter((line) => !line.includes('status')),
    [],
  );
});

test.serial('a standby takes over from a master whose koi-runner has died', async (t) => {
  const { master } = await cluster.untilSettled();
  await Promise.all(cluster.others().map(cleanUp));
  cluster.host(master).signal('runner', 'SIGKILL');
  t.not((await cluster.untilSettled()).master, master);
});
