// Tests that a master with one standby refuses no write during planned work, and still does when it is cut off.
import { setTimeout as delay } from 'node:timers/promises';
import type { ExecutionContext } from 'ava';
import { koiAdmin } from '../../programs/cli/koi-admin.ts';
import { DatabaseCluster } from '../common/database-cluster.ts';
import { PLAIN_PASSWORD, redis } from '../common/redis.ts';
import { testsUnderWriter } from '../common/shared-cluster.ts';
import { ask } from './redis-files.ts';

const cluster = new DatabaseCluster(redis(PLAIN_PASSWORD), {
  times: { preset: 'patient' },
  witnesses: ['c'],
});
const test = testsUnderWriter(cluster);

/** Longer than Redis needs to stop counting a silent replica. */
const SILENCE = 5_000;

function give(...words: readonly string[]) {
  return koiAdmin([...words, '--elector', `unix:${cluster.koi.socket('c', 'elector')}`]);
}

function needsReplica(host: string): boolean {
  return /\b1$/.test(ask(cluster.network, host, 'config', 'get', 'min-replicas-to-write'));
}

/** Returns the master and the standby, once the master relies on that. */
async function settle(): Promise<readonly [string, string]> {
  const { master } = await cluster.untilSettled((view) => needsReplica(view.master));
  return [master, master === 'a' ? 'b' : 'a'];
}

/** Checks by the master's own statistics that it has refused no write during the work. */
async function refusesNothing(t: ExecutionContext, work: (standby: string) => Promise<unknown>) {
  const [master, standby] = await settle();
  ask(cluster.network, master, 'config', 'resetstat');
  await work(standby);
  t.deepEqual(await settle(), [master, standby]);
  t.notRegex(ask(cluster.network, master, 'info', 'errorstats'), /NOREPLICAS/);
}

test('the standby is rebooted', (t) =>
  refusesNothing(t, async (standby) => {
    await cluster.shutDown(standby);
    cluster.boot(standby);
  }));

// Since its boot, the standby has seen no election.
test('the standby is stopped by an order', (t) =>
  refusesNothing(t, async (standby) => {
    for (const order of ['stop', 'start'])
      t.like(await give(order, standby, '--wait'), { exit: 0 });
  }));

test('the standby loses its power in maintenance', (t) =>
  refusesNothing(t, async (standby) => {
    t.like(await give('maintenance', 'on', '--wait'), { exit: 0 });
    cluster.cutPower(standby);
    await delay(SILENCE);
    cluster.boot(standby);
    t.like(await give('maintenance', 'off'), { exit: 0 });
  }));

test('after all that, a master that is cut off stops confirming writes', async (t) => {
  const [master] = await settle();
  cluster.network.unplug(master);
  const write = () => ask(cluster.network, master, 'set', 'deed', '1');
  await cluster.koi.untilTrue('it refuses writes', () => write() !== 'OK');
  t.regex(write(), /^NOREPLICAS/);
  cluster.network.plug(master);
});
