// Tests PostgreSQL under the writer when all hosts lose power, and when one is paused.
import { join } from 'node:path';
import { DatabaseCluster, HOSTS } from '../common/database-cluster.ts';
import { testPauses } from '../common/pause-stories.ts';
import { POSTGRESQL } from '../common/postgresql.ts';
import { testsUnderWriter } from '../common/shared-cluster.ts';
import { socketClient } from './socket-client.ts';

const cluster = new DatabaseCluster(POSTGRESQL);
const test = testsUnderWriter(cluster);

/** Cuts the power of all hosts while the client writes. Returns the last master. */
async function cutAllPower(): Promise<string> {
  const { master } = await cluster.untilSettled();
  for (const host of HOSTS) cluster.killHost(host);
  return master;
}

test('after a total outage koi waits for enough hosts, and then continues by itself', async (t) => {
  const last = await cutAllPower();
  for (const host of HOSTS) cluster.koi.host(host).start(host === last);
  await cluster.koi.until('koi waits for the other hosts', (now) => {
    return /postgresql is waiting for . and .: the last confirmed commits/.test(now.waiting);
  });
  for (const host of HOSTS) cluster.koi.host(host).start();
  const { master } = await cluster.untilSettled();
  t.deepEqual(cluster.missingOn(master), []);
});

testPauses(cluster, (host) => ({
  name: `socket of ${host}`,
  command: [...socketClient(join(cluster.servers.files.folder, host, 'sockets')).command, 'shop'],
  insert: (row) => `insert into shop.request values ('${row}') returning id;`,
}));
