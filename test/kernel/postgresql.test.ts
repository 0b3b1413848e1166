// Tests PostgreSQL with its primary on the host with its own kernel, under a writer and with a watchdog.
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test, { type ExecutionContext } from 'ava';
import { DEBIANS } from '../booted/debian-release.ts';
import type { Guest } from '../booted/guest.ts';
import { ADMIT, passfileLine } from '../booted/postgres-guests.ts';
import { stayInSync } from '../daemons/cluster/in-sync.ts';
import { writesAtOnce } from '../databases/common/confirmations.ts';
import { Writer } from '../databases/common/writer.ts';
import { BIN } from '../databases/postgresql/postgres-files.ts';
import { GRACE, KernelCluster, writing } from './kernel-cluster.ts';
import { missingForKernel } from './kernel-layer.ts';
import { DEBIAN } from './package-layers.ts';
import { sinceBoot } from './sightings.ts';
import { assertNoReset } from './watchdog-checks.ts';

const withKernel = skipIfMissing(test.serial, missingForKernel());

const VERSION = DEBIANS[DEBIAN].postgresql;
const SERVICE = 'agent: postgresql\nfirst-host: a\npassfile: /etc/koi/postgresql.pass';

/** A reset closes no connection. A suspension must not end one, so the limit is longer than that. */
const PATIENCE = 'connect_timeout=10 keepalives_idle=5 keepalives_interval=5 keepalives_count=12';

const sql = (statement: string) =>
  `cd / && setpriv --reuid=postgres /usr/lib/postgresql/${VERSION}/bin/psql -XAtqc "${statement}"`;

let cluster: KernelCluster;
const writer = new Writer();

async function install(a: Guest, b: Guest): Promise<void> {
  for (const host of [a, b]) {
    await host.type(`set -e
      pg_createcluster --start-conf=manual ${VERSION} main -- --no-sync
      echo '${ADMIT}' >>/etc/postgresql/${VERSION}/main/pg_hba.conf
      ${passfileLine('secret')}
      ${writing('/etc/koi/services/50-postgresql/koi-service.yaml', SERVICE)}`);
  }
  await a.type(`set -e
    echo '  watchdog: softdog' >>/etc/koi/koi.yaml
    pg_ctlcluster ${VERSION} main start
    ${sql('create role app login; create table row (number bigint primary key); grant all on row to app')}
    pg_ctlcluster ${VERSION} main stop`);
}

test.before(async () => {
  // The emulated scripts of a suspension need a third of the usual grace, which is all that they may take.
  cluster = await KernelCluster.open({ prepare: install, grace: 2 * GRACE });
  await cluster.until('b is in sync', stayInSync(['a', 'b']));
  // Each server has a client of its own, which would also write to a second primary.
  for (const name of ['a', 'b']) {
    const server = `host=${cluster.network.addressOf(name)} user=app dbname=postgres sslmode=disable`;
    writer.add({
      name,
      command: [
        ...cluster.network.enter('client'),
        `${BIN}/psql`,
        '-XAtqd',
        `${server} ${PATIENCE}`,
      ],
      reconnectAfter: 1_000,
      pause: 100,
      insert: (row) => `insert into row values (${row}) returning number;`,
    });
  }
  await writer.untilWrites();
});

test.after.always(async () => {
  writer.end();
  await cluster?.close();
});

// The agent may be replaced once, since it computes twenty times slower here, and may not answer meanwhile.
withKernel('a primary does not fail because it shares the only CPU with its agent', (t) => {
  t.true((cluster.a.journal.match(/koi is replacing (it|the agent)/g) ?? []).length <= 1);
  t.notRegex(cluster.a.journal, /postgresql has failed/);
});

withKernel('a suspended primary is not reset, and keeps its session', async (t) => {
  const { a, b, network } = cluster;
  const { connection } = await writer.untilRow();
  const turns = await assertNoReset(t, cluster, async () => {
    const { epoch } = await cluster.until('a is master', ({ master }) => master === 'a');
    // The only elector leads on, and would elect b if it heard b first.
    for (const host of ['b', 'a']) network.unplug(host);
    try {
      await cluster.outlastLease();
      t.regex(
        await a.type(
          'cat /sys/fs/cgroup/$(cut -d : -f 3 /proc/$(pgrep -ox postgres)/cgroup)/cgroup.events',
        ),
        /^frozen 1$/m,
        a.tell(),
      );
      network.plug('a');
      await cluster.until('a is elected again', (seen) => seen.epoch > epoch);
    } finally {
      for (const host of ['a', 'b']) network.plug(host);
    }
  });
  t.is(turns, 'a');
  t.like(await writer.untilRow(), { host: 'a', connection });
  await assertAllRowsOn(t, b);
});

withKernel('a reset of the primary loses no confirmed commit, and it follows again', async (t) => {
  const { a, b } = cluster;
  await cluster.until('b is in sync', stayInSync(['a', 'b']));
  const ready = await cluster.returnToMachine();
  const since = sinceBoot();
  await writer.untilWrites();
  const reset = performance.now();
  await a.reset();
  const { at } = await writer.untilRow(({ host }) => host === 'b');
  t.log(`b takes writes after ${Math.round(at - reset)} ms, READY ${ready} ms`);
  t.true(at - reset <= 2 * ready, await cluster.tell());
  await assertAllRowsOn(t, b);

  await a.untilBooted();
  await cluster.untilReady('b');
  await cluster.until('a is in sync', stayInSync(['a', 'b']));
  t.is(await a.type(sql('select pg_is_in_recovery()')), 't\n');
  await assertAllRowsOn(t, a);
  t.deepEqual(writesAtOnce(writer.confirmed), []);
  t.is(cluster.turnsSince(since), 'a b');
  t.is(a.resets.length, 1);
});

/** Checks the rows that are confirmed by now, once the host has a later one. */
async function assertAllRowsOn(t: ExecutionContext, host: Pick<Guest, 'name' | 'type'>) {
  const { row: last } = await writer.untilRow();
  const confirmed = writer.confirmed
    .map(({ row }) => `${row}`)
    .filter((row) => Number(row) <= last);
  const rows = await cluster.untilTrue(`${host.name} has row ${last}`, async () => {
    const present = new Set((await host.type(sql('select number from row'))).split('\n'));
    return present.has(`${last}`) && present;
  });
  t.deepEqual(
    confirmed.filter((row) => !rows.has(row)),
    [],
  );
}
