// What a major upgrade says while it waits for a primary.
import { create } from '@bufbuild/protobuf';
import { DurationSchema } from '@bufbuild/protobuf/wkt';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import test from 'ava';
import { survey } from '../../../../services/setup/src/hosts/cluster-survey.ts';
import { UpgradeHosts } from '../../../../services/setup/src/upgrade/upgrade-hosts.ts';
import { UpgradeInterpreter } from '../../../../services/setup/src/upgrade/upgrade-interpreter.ts';
import { Moments, quietSession } from '../memory/interruptions.ts';
import { reportOf, SERVICE } from './cluster-report.ts';
import { executorOf, THREE_HOSTS } from './upgrade-uses.ts';
import { UpgradeWorld } from './upgrade-world.ts';

/** Returns the outcome of the wait in a cluster without a master, whose leader reports `view`. */
async function outcomeWith(view: Pick<Cluster, 'waiting' | 'waitingFor'>) {
  const world = new UpgradeWorld(new Moments(), THREE_HOSTS);
  const executor = executorOf(world);
  const hosts = new UpgradeHosts(executor, await survey(quietSession(), executor, {}));
  await hosts.refreshFacts();
  executor.cluster = async () => ({ ...reportOf(world.cluster), master: '', ...view });
  const step = { kind: 'serve', service: SERVICE, candidates: [], acceptsLoss: false } as const;
  return await new UpgradeInterpreter(hosts, executor.clock, () => 0).attempt(step);
}

test('a wait with a time limit has the reason of the leader', async (t) => {
  const waiting = 'waits for the lease of a';
  const waitingFor = create(DurationSchema, { seconds: 2n });
  t.deepEqual(await outcomeWith({ waiting, waitingFor }), { kind: 'waiting', missing: waiting });
});

test("a wait without one does not repeat the leader's advice to accept a loss", async (t) => {
  t.deepEqual(await outcomeWith({ waiting: 'type koi-admin promote b --accept-data-loss' }), {
    kind: 'waiting',
    missing:
      'there is no primary yet: run `koi-admin why` to see the cause. ' +
      'Do not accept data loss because of a host that the upgrade is holding back',
  });
});
