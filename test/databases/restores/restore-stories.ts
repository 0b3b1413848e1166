// The changes of the primary after which a backup from before must reach the last row, whichever tool has made it.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { CheckResult, Prevents } from '@koi/gen/koi/cluster/v1/service_pb';
import { messageOf } from '@koi/lib/base/caught-error';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import type { Duration } from '@koi/lib/base/time';
import { until } from '@koi/lib/base/until.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import { POSTGRESQL } from '../common/postgresql.ts';
import { ArchivedCluster, KEPT_SEGMENTS, PAIR } from './archived-cluster.ts';
import type { BackupTool } from './backup-tool.ts';

/** Time for each agent to advance its slots. A right one leaves no sign that a test could wait for. */
const SLOTS_ADVANCE: Duration = 8_000;

/** It starts with a as the primary, and ends with b. */
type Story = (site: ArchivedCluster, t: ExecutionContext) => Promise<void>;

const STORIES: Readonly<Record<string, Story>> = {
  async 'a switchover with a backlog'(site, t) {
    site.disconnectArchive('a');
    site.write('a', 3);
    site.insert('a');
    t.is(site.unarchived().length, 3);
    await site.cluster.switchOver('b');
    site.connectArchive('a');
  },

  async 'a power cut with a backlog, from which the old primary never returns'(site, t) {
    site.disconnectArchive('a');
    site.write('a', 3);
    site.insert('a');
    t.is(site.unarchived().length, 3);
    site.cluster.cutPower('a');
    await site.cluster.untilReplaced('a');
  },

  async 'a power cut and a rewind while the archive is away'(site, t) {
    const { cluster } = site;
    site.disconnectArchive(...PAIR);
    await outgrowKeptWal(site, 'a', 'b');
    site.insert('a');
    // Only a gets this row, and completes the segment in which b's timeline will begin.
    cluster.network.blackOut('a');
    cluster.servers.ask('a', 'set synchronous_commit = local; insert into deed values (0)');
    cluster.servers.ask('a', 'select pg_switch_wal()');
    cluster.cutPower('a');
    await cluster.untilReplaced('a');
    cluster.boot('a');
    await cluster.untilSettled();
    t.regex(logOf(site, 'a'), /running pg_rewind/);
    await outgrowKeptWal(site, 'b', 'a');
    t.true(site.unarchived().length > 2 * KEPT_SEGMENTS);
    site.connectArchive(...PAIR);
  },
};

export function testRestores(tool: BackupTool): void {
  const test = skipIfMissing(anyTest.serial, POSTGRESQL.missing, tool.missing);
  for (const [title, story] of Object.entries(STORIES))
    test(`a restore reaches the last row after ${title}`, async (t) => {
      const site = new ArchivedCluster(tool);
      t.teardown(() => site.cluster.close());
      await site.start();
      await story(site, t);
      site.write('b', 1);
      // The restore shows what a gap costs.
      await site.untilArchived().catch((error) => t.log(messageOf(error)));
      t.deepEqual(await site.restoredRows(), site.rows);
      await untilNoWarning(site);
      t.deepEqual(site.tool.rejected?.() ?? [], []);
    });
}

/** Writes more than wal_keep_size, and lets both servers remove all WAL that nothing keeps. */
async function outgrowKeptWal(
  site: ArchivedCluster,
  primary: string,
  standby: string,
): Promise<void> {
  const { cluster } = site;
  site.write(primary, KEPT_SEGMENTS + 4);
  const checkpoint = async () => {
    cluster.servers.ask(primary, 'checkpoint');
    await cluster.untilSettled();
    cluster.servers.ask(standby, 'checkpoint');
  };
  // A slot does not advance beyond the last checkpoint, and only the next one removes WAL.
  await checkpoint();
  await sleep(SLOTS_ADVANCE);
  await checkpoint();
}

function logOf({ cluster }: ArchivedCluster, host: string): string {
  return cluster.koi.host(host).lines('runner').join('\n');
}

/** A warning may come late, so the primary must also have nothing left to archive. */
async function untilNoWarning({ cluster, tool }: ArchivedCluster): Promise<void> {
  let left: readonly string[] = [];
  const isCalm = async () => {
    tool.cron?.();
    const marks = cluster.servers.ask(
      'b',
      "select name from pg_ls_archive_statusdir() where name ~ 'ready$'",
    );
    const view = await cluster.koi.until('b is master', ({ master }) => master === 'b');
    left = [marks, ...archiveWarnings(view)].filter((text) => text !== '');
    return left.length === 0;
  };
  await until(isCalm, {
    what: 'no warning is about the archive',
    every: 2_000,
    explain: () => left.join('\n'),
  });
}

function archiveWarnings({ warnings, blocked, runners }: Cluster): readonly string[] {
  const failed = runners
    .filter(({ state }) => state !== RunnerState.DISCONNECTED)
    .flatMap(({ services }) => services.flatMap(({ checks }) => checks))
    .filter(
      ({ prevents, result }) => prevents === Prevents.RESTORE && result !== CheckResult.PASSED,
    );
  return [
    ...failed.map(({ name, text }) => `${name}: ${text}`),
    ...[...warnings, ...blocked].filter((text) => /archiv/.test(text)),
  ];
}
