// The host of a primary of MariaDB or MySQL is paused until another one has taken over. No confirmed row is lost.
import { setTimeout as sleep } from 'node:timers/promises';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import type { Duration } from '@koi/lib/base/time';
import anyTest, { type ExecutionContext } from 'ava';
import { wakeWithLease } from '../agents/woken-primary.ts';
import { untilConfirmed } from '../bench/host-writer.ts';
import { pauseHost } from '../cluster/host-pause.ts';
import { type MysqlCluster, patience } from './mysql-cluster.ts';
import type { ServerKind } from './server-kind.ts';
import { settledTrial } from './shared-mysql-trial.ts';

const WAITING =
  "select count(*) from information_schema.processlist where state like '%semi-sync ACK%'";

/** Longer than the servers' own limit for a silent connection. */
const koiLate: Duration = 5_000;

/** This test uses the shared cluster. */
export function testWokenAgent(kind: ServerKind): void {
  const test = skipIfMissing(anyTest.serial, kind.missing);
  test('I11: a woken primary confirms nothing, although its agent believes in its lease', async (t) => {
    const hosts = await settledTrial(t, kind);
    const { trial, a } = hosts;
    await wakeWithLease(t, hosts, {
      command: [...trial.files.sessionOf(a), '--unbuffered', '--skip-reconnect'],
      insert: (row) => `insert into shop.deed values ('${row}'); select '${row}'`,
      countWaiting: () => Number(trial.sql(a, WAITING)),
    });
  });
}

async function survivePause(
  t: ExecutionContext,
  servers: MysqlCluster,
  isServerFirst: boolean,
): Promise<void> {
  const primary = await servers.untilReady();
  const paused = pauseHost(servers.network, primary);
  t.teardown(paused.wake);
  await untilConfirmed(
    servers.confirmed,
    performance.now(),
    patience,
    (one) => one.host !== primary,
  );
  if (isServerFirst) {
    paused.wakeServer();
    await sleep(koiLate);
    t.not(servers.files.sql(primary, WAITING), '0');
  }
  paused.wake();
  t.deepEqual(await servers.lost(), []);
}

export function testPauses(kind: ServerKind, cluster: () => MysqlCluster): void {
  const test = skipIfMissing(anyTest.serial, kind.missing);
  test('I11: its host is paused, and wakes', (t) => survivePause(t, cluster(), false));
  test('I11: its server wakes before koi', (t) => survivePause(t, cluster(), true));
}
