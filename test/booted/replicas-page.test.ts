// Tests the guide to replicas by typing its commands on a workstation: new replicas, rows that come back after a
// mistake, the loss of the main site, and the way back.
// To save time there is no host c.
import { ReadReplicaState } from '@koi/gen/koi/cluster/v1/service_pb';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { stayInSync } from '../daemons/cluster/in-sync.ts';
import { MarkedPage, type TypedLine } from '../static/man/marked-page.ts';
import { missingForGuests } from './guest-base.ts';
import type { GuestCluster } from './guest-cluster.ts';
import { trialPackage } from './trial-package.ts';
import { Workstation } from './workstation.ts';

const here = skipIfMissing(test.serial, missingForGuests());
const page = new MarkedPage('guides/replicas.md');
const MAIN_SITE = ['a', 'b', 'e'];

let desk: Workstation;
let cluster: GuestCluster;

const type = (host: string, line: string) => cluster.guest(host).type(line);

async function sql(host: string, statement: string, database = 'shop'): Promise<string> {
  const line = `cd / && runuser -u postgres -- psql -XAtq ${database} -c "${statement}"`;
  return (await type(host, line)).trim();
}

function withoutC(lines: readonly TypedLine[]): readonly TypedLine[] {
  return lines
    .filter(({ host, line }) => host !== 'c' && !line.includes('add-host c'))
    .map(({ host, line }) => ({ host, line: line.replace(/( --witness)? c /, ' ') }));
}

const ordersOn = (host: string) =>
  sql(host, "select string_agg(number::text, ' ' order by number) from orders");

async function untilOrders(host: string, orders: string): Promise<void> {
  await cluster.untilTrue(
    `${host} has the orders ${orders}`,
    async () => (await ordersOn(host)) === orders || undefined,
  );
}

/** Waits until a and b are in sync, and d and e only follow. */
function untilAsPlanned() {
  const areInSync = stayInSync(['a', 'b']);
  return cluster.until('a and b are in sync, d serves, e is delayed', (now) => {
    const stateOf = (host: string) =>
      now.runners.find(({ name }) => name === host)?.services[0]?.replication?.readReplica;
    return (
      areInSync(now) &&
      stateOf('d') === ReadReplicaState.SERVING &&
      stateOf('e') === ReadReplicaState.DELAYED
    );
  });
}

test.before('install', async (t) => {
  t.timeout(900_000);
  desk = await Workstation.open(trialPackage(), ['a', 'b', 'd', 'e'], ['postgresql']);
  cluster = desk.guests;
  const install = 'apt-get install -y --no-install-recommends postgresql';
  await Promise.all(['a', 'b', 'd', 'e'].map((host) => type(host, install)));
  await desk.install(withoutC);
  await desk.type('koi-setup add-service postgresql first-host=a');
  await sql('a', 'create database shop', 'postgres');
  await sql('a', 'create table orders (number int); insert into orders values (1)');
});

test.after.always('remove', async () => await cluster?.close());

here('its lines add a read replica and a delayed one', async (t) => {
  t.timeout(600_000);
  await desk.typeLines(page.lines('add'));
  await untilAsPlanned();
  t.regex((await desk.attempt('koi-setup status')).out, / e +running +read replica, delayed$/m);
  const { err } = await cluster.guest('a').attempt('koi-admin promote d');
  t.regex(err, /d cannot be master: configured as a read replica\. Remove it from read-replicas/);
  await sql('a', 'insert into orders values (2)');
  await untilOrders('d', '1 2');
  t.is(await ordersOn('e'), '1');
});

here('its lines bring back the rows of the moment before a mistake', async (t) => {
  t.timeout(300_000);
  const moment = await sql('a', 'select now()');
  await sql('a', 'delete from orders');
  const end = await sql('a', 'select pg_current_wal_flush_lsn()');
  await cluster.untilTrue(
    'e has received the mistake',
    async () =>
      (await sql('e', `select pg_last_wal_receive_lsn() >= '${end}'`)) === 't' || undefined,
  );
  for (const { host, line } of new MarkedPage('operation/restoring.md').lines('rows-postgresql'))
    await desk.typeLines([{ host, line: line.replace('2030-01-31 14:00:00+00', moment) }]);
  t.is(await ordersOn('a'), '1 2');
  await untilAsPlanned();
  t.is(await ordersOn('e'), '1', 'it is still late');
});

here('the lines for changed services keep the replicas', async (t) => {
  await desk.typeLines(new MarkedPage('operation/routine.md').lines('copy-services'));
  t.is((await untilAsPlanned()).master, 'a');
});

here('the others reboot while a read replica is away', async (t) => {
  await type('e', 'systemctl stop ssh koi-runner');
  const plan = await desk.type('koi-setup reboot --dry-run');
  t.regex(plan, /skips the read replica e/);
  t.notRegex(plan, /makes d master|reboots e/);
});

here('its lines promote the second site, and lead back to the first', async (t) => {
  t.timeout(900_000);
  await untilOrders('d', '1 2');
  cluster.network.unplug('d');
  await sql('a', 'insert into orders values (3)');
  await Promise.all(MAIN_SITE.map((host) => cluster.cutPower(host)));
  cluster.network.plug('d');
  for (const { line } of withoutC(page.lines('site-gone'))) {
    const question = await cluster.untilTrue('the main site is not heard', async () => {
      const { err } = await desk.attempt(line);
      return err.includes('needs --yes') ? err : undefined;
    });
    t.regex(question, /postgresql on a had /);
    t.regex(question, /postgresql on d had /);
    await desk.type(`${line} --yes`);
  }
  await sql('d', 'insert into orders values (4)');
  for (const { host, line } of withoutC(page.lines('way-back'))) {
    const returning = MAIN_SITE.find((name) => line.includes(`add-host ${name}`));
    if (returning !== undefined) await cluster.switchOn(returning);
    await desk.typeLines([{ host, line }]);
  }
  t.is((await untilAsPlanned()).master, 'a');
  await sql('a', 'insert into orders values (5)');
  await untilOrders('d', '1 2 4 5');
  t.is(await ordersOn('a'), '1 2 4 5');
});
