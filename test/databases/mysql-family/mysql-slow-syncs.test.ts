// Tests a takeover by a MySQL whose syncs take 2 s. `RESET REPLICA ALL` alone then needs half a minute.
import { missingProgram } from '@koi/lib/base/needs.fixture';
import { delaySyncs } from '../../daemons/cluster/slow-syncs.ts';
import { DatabaseCluster } from '../common/database-cluster.ts';
import { mysqlFamily } from '../common/mysql-family.ts';
import { testsUnderWriter } from '../common/shared-cluster.ts';
import { MYSQL } from './server-kind.ts';

const cluster = new DatabaseCluster(mysqlFamily(MYSQL), {
  witnesses: ['c'],
  times: { masterLease: 4_000, demoteGrace: 3_000 },
  patience: 150_000,
  lookEvery: 500,
  // An agent cannot extend a time limit that is set.
  runnerFile: (text) => JSON.stringify({ ...JSON.parse(text), services: undefined }),
});
const test = testsUnderWriter(cluster, missingProgram('strace'));

test('the first promotion succeeds, and loses no row', async (t) => {
  const { master, epoch } = await cluster.untilSettled();
  const [standby = ''] = cluster.members.filter((host) => host !== master);
  await delaySyncs(t, cluster.servers.processOf(standby), 2_000);
  cluster.cutPower(master);
  t.is(await cluster.untilReplaced(master), standby);
  t.like(await cluster.koi.until('an elector leads', () => true), { epoch: epoch + 1n });
  t.deepEqual(cluster.missingOn(standby), []);
  t.deepEqual(cluster.faults(), []);
});
