// The primary's host is paused until another one has taken over. No confirmed row is lost. These tests come last in
// a file: a pause leaves two masters in the scripts' log.
import { setTimeout as sleep } from 'node:timers/promises';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import type { Duration } from '@koi/lib/base/time';
import anyTest, { type ExecutionContext } from 'ava';
import { pauseHost } from '../../daemons/cluster/host-pause.ts';
import type { DatabaseCluster } from './database-cluster.ts';
import type { Client } from './writer.ts';

/** Longer than the servers' own limit for a silent standby. */
const KOI_LATE: Duration = 6_000;

/** `awake`: a further client of a host's server, which the pause does not stop. */
export function testPauses(cluster: DatabaseCluster, awake?: (host: string) => Client): void {
  const { missing, waitingCommits = '' } = cluster.database;
  async function survivePause(t: ExecutionContext, isServerFirst: boolean): Promise<void> {
    const { master } = await cluster.untilSettled();
    const near = awake?.(master);
    if (near !== undefined) {
      cluster.writer.add(near);
      await cluster.writer.untilRow(({ client }) => client === near.name);
    }
    const paused = pauseHost(cluster.network, master);
    t.teardown(paused.wake);
    const next = await cluster.untilReplaced(master);
    await cluster.writer.untilRow(({ host }) => host === next);
    if (isServerFirst) {
      paused.wakeServer();
      await sleep(KOI_LATE);
      t.true(Number(cluster.servers.ask(master, waitingCommits)) > 0);
    }
    paused.wake();
    t.deepEqual(await cluster.lost(), []);
    t.is((await cluster.untilSettled()).master, next);
  }
  const test = skipIfMissing(anyTest.serial, missing);
  test('I11: its host is paused, and wakes', (t) => survivePause(t, false));
  test('I11: its server wakes before koi', (t) => survivePause(t, true));
}
