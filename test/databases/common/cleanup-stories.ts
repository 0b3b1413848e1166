// A cleanup job removes what koi keeps in /run while a database runs. koi must still find the server, so that two
// never take writes at once, and must become ready again by itself.
import { globSync, rmSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { VerdictState } from '@koi/gen/koi/cluster/v1/cluster_pb';
import type { Database, Servers } from './database.ts';
import { DatabaseCluster } from './database-cluster.ts';
import { survive, untilWritable } from './failover-stories.ts';
import { testsUnderWriter } from './shared-cluster.ts';

/** Removes the notes of a host's agents, and koi-runner's state directory with the mark next to it. */
function cleanUp({ koi }: DatabaseCluster, host: string): void {
  const state = koi.host(host).stateDirectory;
  const mark = join(dirname(state), `.${basename(state)}.boot`);
  for (const path of [...globSync(`/run/koi-${koi.name}-${host}-*`), state, mark])
    rmSync(path, { recursive: true, force: true, maxRetries: 5 });
}

export function testCleanups<Own extends Servers>(database: Database<Own>): void {
  const cluster = new DatabaseCluster(database, {
    times: { masterLease: 6_000, demoteGrace: 4_000 },
    witnesses: ['c'],
  });
  const test = testsUnderWriter(cluster);
  const otherThan = (master: string) => cluster.members.find((host) => host !== master) ?? '';
  const untilRestored = (host: string) =>
    cluster.koi.untilTrue(`the agent on ${host} has notes again`, () =>
      globSync(`/run/koi-${cluster.koi.name}-${host}-*/{places,server}`).at(0),
    );

  test("the standby's files are removed, and it takes over later", (t) =>
    survive(t, cluster, 'planned', async (master) => {
      cleanUp(cluster, otherThan(master));
      await untilRestored(otherThan(master));
      await cluster.untilSettled();
      await cluster.switchOver(otherThan(master));
    }));

  test("the master's files are removed, and it keeps its role and its server", async (t) => {
    const { master, epoch } = await cluster.untilSettled();
    const server = cluster.servers.processOf(master);
    await survive(t, cluster, 'planned', async () => {
      cleanUp(cluster, master);
      await untilRestored(master);
    });
    // The checks from before the removal must not count.
    await sleep(5_000);
    const ready = await cluster.untilSettled(
      ({ verdict }) => verdict?.state === VerdictState.READY,
    );
    t.is(ready.epoch, epoch);
    t.is(cluster.servers.processOf(master), server);
  });

  test("the master's files are removed just before a switchover", (t) =>
    survive(t, cluster, 'planned', async (master) => {
      cleanUp(cluster, master);
      await cluster.switchOver(otherThan(master));
    }));

  test("the master's files are removed when koi-runner has died, so koi-deadman demotes without them", (t) =>
    survive(t, cluster, 'failure', async (master) => {
      cluster.koi.host(master).signal('runner', 'SIGKILL');
      cleanUp(cluster, master);
      await untilWritable(cluster, (host) => host !== master);
      await cluster.writer.untilWrites();
      cluster.koi.host(master).startDaemon('runner');
    }));

  test("the master's files are removed during a restart of koi-runner", (t) =>
    survive(t, cluster, 'failure', async (master) => {
      const { epoch } = await cluster.untilSettled();
      cluster.koi.host(master).signal('runner', 'SIGKILL');
      cleanUp(cluster, master);
      cluster.koi.host(master).startDaemon('runner');
      await cluster.koi.until('a master is elected again', (view) => view.epoch > epoch);
    }));
}
