// Tests a read replica of Redis with koi: a and b can be master, and c only follows. Each test continues the
// one before.
import { ReadReplicaState } from '@koi/gen/koi/cluster/v1/service_pb';
import { redis } from '../common/redis.ts';
import { ReplicaCluster } from '../common/replica-cluster.ts';
import { testsOn } from '../common/shared-cluster.ts';
import { ask, infoOf } from './redis-files.ts';

const cluster = new ReplicaCluster(redis());
const test = testsOn(cluster);

async function untilHas(key: string): Promise<void> {
  await cluster.koi.until(`c has ${key}`, () => ask(cluster.network, 'c', 'get', key) === '1');
}

test('D10: it follows from afar with a known lag, and cannot be promoted', async (t) => {
  const { master } = await cluster.untilSettled();
  await cluster.untilReady(master, ReadReplicaState.SERVING);
  await t.throwsAsync(cluster.koi.admin.of('a').promoteRunner({ runner: 'c' }), {
    message: /read replica/,
  });
  cluster.network.slowDown('c', 50);
  await cluster.switchOver('a');
  t.is(ask(cluster.network, 'a', 'set', 'first', '1'), 'OK');
  await untilHas('first');
  await cluster.untilLag((bytes) => bytes === 0n);
});

test('D10: neither a switchover nor a stop waits for it, and it finds the next master', async (t) => {
  const { network, koi } = cluster;
  network.setCarrier('c', false);
  t.is(ask(network, 'a', 'set', 'second', '1'), 'OK');
  await cluster.switchOver('b');
  t.notRegex(koi.host('a').lines('runner').join('\n'), /c still does not have all writes/);
  await koi.admin.of('a').stopRunner({ runner: 'a' });
  await koi.until('the server of a has ended', () => infoOf(network, 'a', 'role') === '');
  t.notRegex(cluster.servers.files.logOf('a'), /Lagging replica/);
  network.setCarrier('c', true);
  t.is(ask(network, 'b', 'set', 'third', '1'), 'OK');
  await untilHas('third');
  t.is(infoOf(network, 'c', 'master_host'), network.addressOf('b'));
});

test('D10: after an accepted loss it is the master', async (t) => {
  await cluster.loseMainSite();
  await cluster.acceptLoss();
  t.is(ask(cluster.network, 'c', 'incr', 'second'), '2');
  t.deepEqual(cluster.koi.faults(), []);
});
