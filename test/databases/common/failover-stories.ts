// The failures that every database must survive under the writer: no confirmed row is lost, two servers never take
// writes at once, and all hosts follow again. No story judges a time, or which host is master in the end.
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import type { Confirmation } from './confirmations.ts';
import type { Database, ForeignData, Servers } from './database.ts';
import { DatabaseCluster, HOSTS } from './database-cluster.ts';
import { rebuildStandby } from './rebuild-command.ts';
import { testsUnderWriter } from './shared-cluster.ts';

/** The rows that an earlier story was allowed to lose. */
const excused = new Set<Confirmation>();

/** Plays a story on the settled cluster, and judges it when that is settled again. */
export async function survive(
  t: ExecutionContext,
  cluster: DatabaseCluster,
  kind: 'failure' | 'planned',
  story: (master: string, standby: string) => Promise<unknown>,
): Promise<void> {
  const since = performance.now();
  const { master, epoch } = await cluster.untilSettled();
  await story(master, cluster.koi.others(master)[0] ?? '');
  const lost = await cluster.lost();
  const elections = (await cluster.koi.until('an elector leads', () => true)).epoch - epoch;
  t.log(`${Math.round(cluster.writer.gapSince(since))} ms without a row, elections: ${elections}`);
  // A failed master of Redis may lose what no replica had yet (docs/guides/redis.md). So may one that has lost its
  // lease on a busy machine. All hosts have had the rows from before the story.
  const hasFailed = (host: string) => elections > 1n || (kind === 'failure' && host === master);
  if (cluster.database.waitingCommits === undefined)
    for (const one of lost) if (one.at > since && hasFailed(one.host)) excused.add(one);
  t.deepEqual(
    lost.filter((one) => !excused.has(one)),
    [],
  );
  t.deepEqual(cluster.faults(), []);
}

/** Waits until such a host confirms a row that is sent from now on. Returns that host. */
export function untilWritable({ koi, writer }: DatabaseCluster, counts: (host: string) => boolean) {
  const since = performance.now();
  const look = () =>
    writer.confirmed.find(({ host, sentAt }) => sentAt > since && counts(host))?.host;
  return koi.untilTrue(`a host takes writes: ${counts}`, look);
}

export function surviveKilledServer(t: ExecutionContext, cluster: DatabaseCluster): Promise<void> {
  return survive(t, cluster, 'failure', (master) => {
    cluster.killServer(master);
    return untilWritable(cluster, (host) => host !== master);
  });
}

/** Returns the cluster, for further tests. */
export function testFailovers<Own extends Servers>(database: Database<Own>): DatabaseCluster<Own> {
  // With these times a busy machine rarely ends a lease, and finishes a demotion before the next promotion.
  const cluster = new DatabaseCluster(database, {
    times: { masterLease: 4_000, demoteGrace: 3_000 },
  });
  const test = testsUnderWriter(cluster);

  test('a planned switchover', (t) =>
    survive(t, cluster, 'planned', (_, standby) =>
      Promise.all([untilWritable(cluster, (host) => host === standby), cluster.promote(standby)]),
    ));

  test("the primary's server is killed", (t) => surviveKilledServer(t, cluster));

  test('the primary loses power, and returns', (t) =>
    survive(t, cluster, 'failure', async (master) => {
      cluster.cutPower(master);
      await untilWritable(cluster, (host) => host !== master);
      cluster.boot(master);
    }));

  test('the primary is cut off with a client, and returns with changes of its own', (t) =>
    survive(t, cluster, 'failure', async (master) => {
      cluster.network.unplug(master);
      await untilWritable(cluster, (host) => host !== master);
      await cluster.writer.untilWrites();
      cluster.network.plug(master);
    }));

  test('all hosts lose power, and the first one its disk: it gets a copy, and nobody copies it', async (t) => {
    // After such a cut, MariaDB and MySQL wait for the last primary: only its disk is certain to have everything.
    if ((await cluster.untilSettled()).master === 'a') await cluster.switchOver('b');
    await survive(t, cluster, 'failure', async () => {
      cluster.cutPower(...HOSTS);
      cluster.servers.wipe('a');
      for (const host of HOSTS) cluster.boot(host);
      t.not(await untilWritable(cluster, () => true), 'a');
    });
  });

  return cluster;
}

/** `vital`: a pattern for files below a host's directory, without which its server does not start. */
export function testRebuild(cluster: DatabaseCluster, vital: string): void {
  const test = skipIfMissing(anyTest.serial, cluster.database.missing);
  test('rebuild-standby replaces data with which no server starts, also after an interruption', (t) =>
    survive(t, cluster, 'planned', async (master, standby) => {
      await t.throwsAsync(rebuildStandby(cluster, master), { message: /is the master/ });
      cluster.cutPower(standby);
      for (const file of globSync(join(cluster.servers.files.folder, standby, vital)))
        writeFileSync(file, 'REDIS0009, or whatever is left');
      cluster.boot(standby);
      await cluster.koi.until(`${standby} advises the command`, (view) => {
        const said = cluster.koi.host(standby).lines('runner').join('\n');
        const checks = cluster.serviceIn(view, standby)?.checks.map(({ text }) => text);
        return `${said}${checks}`.includes(`run koi-setup rebuild-standby ${standby}`);
      });
      const interrupt = (order: string) => {
        if (order === 'start-services') throw new Error('interrupted');
      };
      await t.throwsAsync(rebuildStandby(cluster, standby, interrupt), { message: 'interrupted' });
      const said = await rebuildStandby(cluster, standby);
      t.log(said);
      t.regex(said, /is stopped, and will be started.*is replicating again/s);
    }));
}

/** Not for Redis, whose replicas always take the data of their master. */
export function testForeignData<Own extends Servers>(
  cluster: DatabaseCluster<Own>,
  { put, refusal }: ForeignData<Own>,
): void {
  const test = skipIfMissing(anyTest.serial, cluster.database.missing);
  test('a copy of the primary destroys no foreign data', (t) =>
    survive(t, cluster, 'planned', async (_, standby) => {
      const { koi, servers } = cluster;
      cluster.cutPower(standby);
      const pattern = put(servers, standby);
      const contents = () => globSync(pattern).map((file) => readFileSync(file, 'hex'));
      const [foreign = 'no file'] = contents();
      cluster.boot(standby);
      if (refusal === undefined) {
        await cluster.untilSettled();
        t.true(contents().includes(foreign));
        return;
      }
      await koi.until(`${standby} refuses a copy, and is not in sync`, ({ replicated: [set] }) => {
        const log = koi.host(standby).lines('runner').join('\n');
        return set?.inSync.includes(standby) === false && refusal.test(log);
      });
      await cluster.writer.untilWrites();
      cluster.cutPower(standby);
      t.deepEqual(contents(), [foreign]);
      servers.wipe(standby);
      cluster.boot(standby);
    }));
}
