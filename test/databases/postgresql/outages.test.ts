// Tests PostgreSQL under the writer when all hosts lose power, and when one is paused.
import { join } from 'node:path';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { koiAdmin } from '../../programs/cli/koi-admin.ts';
import { MarkedPage } from '../../static/man/marked-page.ts';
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

test('the steps in the manual after a total outage make the last master master again', async (t) => {
  const last = await cutAllPower();
  const page = new MarkedPage('operation/troubleshooting.md');
  const [demote = '', events = ''] = page.lines('after-outage').map(({ line }) => line);
  const type = async (line: string) => {
    const elector = `unix:${cluster.koi.socket('a', 'elector')}`;
    const [, ...filled] = line.split(' ').map((word) => (word === 'c' ? last : word));
    const { exit, out, err } = await koiAdmin(['--elector', elector, ...filled]);
    t.is(exit, 0, `${filled.join(' ')}: ${out}${err}`);
    return out;
  };
  for (const host of HOSTS) cluster.koi.host(host).start(false);
  await cluster.koi.until('an elector leads', () => true);
  await type(demote);
  const promotions = [...(await type(events)).matchAll(/all services on (\w) are promoted/g)];
  t.is(promotions.at(-1)?.[1], last);
  for (const host of HOSTS) cluster.koi.host(host).start();
  await cluster.koi.until('all hosts stand by', ({ runners }) => {
    return runners.every(({ state }) => state === RunnerState.STANDBY);
  });
  await type(page.line('last-master'));
  await cluster.untilSettled(({ master }) => master === last);
  t.deepEqual(cluster.missingOn(last), []);
});

testPauses(cluster, (host) => ({
  name: `socket of ${host}`,
  command: [...socketClient(join(cluster.servers.files.folder, host, 'sockets')).command, 'shop'],
  insert: (row) => `insert into shop.request values ('${row}') returning id;`,
}));
