// Tests MariaDB or MySQL on three hosts with koi, and clients that write all the time. After each failure of the
// primary, another host accepts writes, and every confirmed row is there.
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import { FAULTS, playFault } from '../bench/database-faults.ts';
import { MysqlCluster } from './mysql-cluster.ts';
import type { ServerKind } from './server-kind.ts';

/** When the last row of a host and the first one of any other were confirmed. */
function changeFrom(
  servers: MysqlCluster,
  primary: string,
  since: number,
): readonly [number, number] {
  const after = servers.confirmed.filter(({ at }) => at > since);
  const first = after.find(({ host }) => host !== primary)?.at ?? Number.POSITIVE_INFINITY;
  return [after.findLast(({ host }) => host === primary)?.at ?? since, first];
}

export async function survive(
  t: ExecutionContext,
  servers: MysqlCluster,
  name: string,
): Promise<void> {
  const fault = FAULTS.find((one) => one.name === name);
  if (fault === undefined) throw new Error(`there is no fault ${name}`);
  const primary = await servers.untilReady();
  const [standby = ''] = servers.koi.others(primary);
  const { network, confirmed } = servers;
  const since = performance.now();
  const gap = await playFault(fault, { network, servers, confirmed, primary, standby });
  t.log(`${Math.round(gap)} ms without a confirmed row`);
  t.deepEqual(await servers.lost(), []);
  const [last, first] = changeFrom(servers, primary, since);
  t.true(last < first, `two servers accept writes for ${last - first} ms`);
  t.deepEqual(servers.koi.faults(), []);
}

/** Returns the cluster, for further tests. */
export function testFailover(kind: ServerKind): () => MysqlCluster {
  const test = skipIfMissing(anyTest.serial, kind.missing);
  let servers: MysqlCluster;
  anyTest.before('start', async () => {
    servers = await MysqlCluster.open(kind);
  });
  anyTest.after.always('remove', () => servers?.close());
  test('a planned switchover', (t) => survive(t, servers, 'switchover'));
  test('the server is killed', (t) => survive(t, servers, 'server-killed'));
  test('its host dies, and comes back', (t) => survive(t, servers, 'host-killed'));
  return () => servers;
}
