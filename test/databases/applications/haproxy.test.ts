// Tests that the HAProxy of docs/guides/applications.md ends no session while the master stays.
import { setTimeout as sleep } from 'node:timers/promises';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import { missingCgroups } from '../../../services/runner/src/io/process/cgroup-need.fixture.ts';
import { HOSTS } from '../common/database-cluster.ts';
import { patientPsql } from '../common/postgresql.ts';
import { Writer } from '../common/writer.ts';
import { ApplicationSite } from './application-site.ts';
import { missingFor, SERVED_POSTGRESQL } from './served-databases.ts';

const test = skipIfMissing(anyTest.serial, missingFor(SERVED_POSTGRESQL), missingCgroups());

let site: ApplicationSite;
anyTest.serial.before('start', async () => {
  site = await ApplicationSite.open(SERVED_POSTGRESQL);
});
anyTest.serial.after.always('remove', () => site?.close());

/** Longer than HAProxy needs for several checks. */
const CHECKED_WITHIN = 3_000;

async function keepsSession(t: ExecutionContext, story: (writer: Writer) => Promise<void>) {
  const { master } = await site.untilSettled();
  const writer = new Writer(patientPsql(site.network, `127.0.0.1 port=${site.proxyPort}`));
  t.teardown(() => writer.end());
  await writer.untilWrites();
  await story(writer);
  await site.untilSettled((view) => view.master === master);
  await writer.untilWrites(performance.now() + CHECKED_WITHIN);
  t.is(new Set(writer.confirmed.map(({ connection }) => connection)).size, 1);
}

test('each elector is away for a while, as in an upgrade', (t) =>
  keepsSession(t, async (writer) => {
    for (const host of HOSTS) {
      await site.koi.host(host).stop('elector');
      await writer.untilWrites(performance.now() + CHECKED_WITHIN);
      site.koi.host(host).startDaemon('elector');
      await site.untilSettled();
    }
  }));

test('the switch is away', (t) =>
  keepsSession(t, async () => {
    const { master } = await site.untilSettled();
    const restore = site.network.stopSwitch();
    const isSuspended = () => site.network.run(master, 'ip', 'rule').includes('blackhole');
    await site.koi.untilTrue('the primary is suspended', isSuspended);
    await sleep(CHECKED_WITHIN);
    restore();
  }));
