// Tests the guide to a cluster in Git on bare hosts: one `apply` builds PostgreSQL, an application and an address, and
// each later change is one more `apply`. A client writes through the address all the time.

import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import { quotePath } from '@koi/lib/base/quote-path';
import test, { type ExecutionContext } from 'ava';
import { SteadyWriter } from '../databases/postgresql/steady-writer.ts';
import { MarkedPage } from '../static/man/marked-page.ts';
import { missingForGuests } from './guest-base.ts';
import { guestNames } from './guest-cluster.ts';
import { PackageMaker } from './other-version.ts';
import { PostgresGuests } from './postgres-guests.ts';
import { trialPackage } from './trial-package.ts';
import { otherThan, PAIR, Workstation } from './workstation.ts';

const here = skipIfMissing(test.serial, missingForGuests());
const page = new MarkedPage('guides/cluster-in-git.md', PAIR);
const [DIFF = '', APPLY = ''] = page.lines('change').map(({ line }) => line);
const WEB = 'shop/services/70-web/koi-service.yaml';
const NEXT = '9.9.9';

const unitLine = (name: string) =>
  `printf '[Service]\\nExecStart=/usr/bin/sleep infinity\\n' >/etc/systemd/system/${name}.service`;

const SCHEMA = `create role shop login password 'secret';
create database shop owner shop;
\\connect shop
create table row (number bigint primary key);
alter table row owner to shop;`;

let desk: Workstation;
let database: PostgresGuests;
let writer: SteadyWriter | undefined;
let nextPackage: string;

const apply = (options = '') => desk.type(`${APPLY} --yes ${options}`);

/** Writes the files of the guide as a checkout with a umask of 002 has them. */
async function writeFiles(): Promise<void> {
  for (const file of page.block('files').split(/^# /m).slice(1)) {
    const [path = '', ...lines] = file.trimEnd().split('\n');
    const write = `printf '%s\\n' ${lines.map(quotePath).join(' ')} >${path}`;
    await desk.type(`umask 002 && mkdir -p $(dirname ${path}) && ${write}`);
  }
  // This test's client uses the address for the database.
  await desk.type("echo 'for-databases: true' >>shop/services/60-address/koi-service.yaml");
}

/** The cluster matches the directory and is READY, and both servers have each confirmed row. */
async function assertSettled(t: ExecutionContext): Promise<void> {
  t.like(await desk.attempt(DIFF), { code: 0, out: 'no differences\n' });
  await desk.untilReady();
  await writer?.untilWrites(performance.now(), 120_000);
  const rows = writer?.confirmed.map(({ row }) => row) ?? [];
  for (const host of PAIR) {
    const present = await desk.guests.untilTrue(`${host} has the last row`, async () => {
      const found = await database.sql(host, 'select number from row', 'shop').catch(String);
      const numbers = new Set(found.split('\n').map(Number));
      return numbers.has(rows.at(-1) ?? 0) ? numbers : undefined;
    });
    t.deepEqual(
      rows.filter((row) => !present.has(row)),
      [],
      `the rows that ${host} lacks`,
    );
  }
}

/** What changes if a service restarts, or the role moves. */
async function serviceStarts() {
  const { master, epoch } = await desk.guests.membership();
  const servers = PAIR.map((host) => database.sql(host, 'select pg_postmaster_start_time()'));
  return [
    epoch,
    await desk.host(master).property('web', 'MainPID'),
    ...(await Promise.all(servers)),
  ];
}

test.before('boot', async (t) => {
  t.timeout(900_000);
  desk = await Workstation.open(trialPackage(), guestNames, ['postgresql']);
  database = new PostgresGuests(desk.guests);
  nextPackage = new PackageMaker(desk.guests.shared, trialPackage()).renumbered(NEXT);
});

test.afterEach.always('explain', async (t) => {
  if (t.passed) return;
  t.log((await desk.host('c').attempt('koi-admin get-cluster; koi-admin events | tail -n 30')).out);
});

test.after.always('remove', async () => {
  writer?.end();
  await desk?.guests.close();
});

here('a missing unit is found before any host is touched', async (t) => {
  await writeFiles();
  const { code, err } = await desk.attempt(`${page.line('build')} --yes`);
  t.is(code, 1);
  t.regex(err, /names the unit web\.service, which does not exist on a, b/);
  t.is(await desk.host('a').type('ls /etc/koi 2>/dev/null || true'), '');
});

here('one command builds the cluster, and a second one changes nothing', async (t) => {
  t.timeout(900_000);
  await desk.typeOnPair(unitLine('web'));
  t.log(await desk.type(`${page.line('build')} --yes`));
  const master = await desk.untilReady();
  t.is(await desk.type(page.line('build')), 'no differences\n');
  await database.sql(master, SCHEMA);
  await desk
    .host(master)
    .type(
      `echo 'host shop shop samenet scram-sha-256' | tee -a /etc/postgresql/*/main/pg_hba.conf`,
    );
  await desk.type('koi-setup copy-config --yes');
  const login = 'host=192.0.2.10 user=shop password=secret connect_timeout=2 tcp_user_timeout=3000';
  writer = new SteadyWriter(desk.guests.network.enter('client'), login);
  await assertSettled(t);
});

here('an export of the cluster shows no difference, and has no secret', async (t) => {
  t.timeout(300_000);
  await desk.type(`mkdir copy && cd copy && ${page.line('export')}`);
  t.is(
    await desk.type(`cd copy && ${DIFF} && diff -r shop/services ../shop/services`),
    'no differences\n',
  );
  const password = (await desk.host('a').type('cut -d : -f 5 /etc/koi/postgresql.pass')).trim();
  t.is((await desk.attempt(`grep -rF ${quotePath(password)} copy`)).code, 1);
  const start = performance.now();
  await desk.type(DIFF);
  t.log(`diff took ${Math.round(performance.now() - start)} ms`);
});

here('changed settings reach all hosts, and no service notices', async (t) => {
  t.timeout(600_000);
  const before = await serviceStarts();
  await desk.type(`sed -i 's/restarts: 3/restarts: 5/' ${WEB} &&
    printf '%s\\n' 'http: { listen: "0.0.0.0:42080" }' 'notify: /usr/bin/true' >>shop/cluster.yaml`);
  const { code, out } = await desk.attempt(DIFF);
  t.is(code, 4);
  t.regex(out, /^\+failed: { restarts: 5/m);
  t.regex(out, /^4 changes\. The most that clients notice: a reload/m);
  const [first, second] = await Promise.all([1, 2].map(() => desk.attempt(`${APPLY} --yes`)));
  t.deepEqual([first?.code, second?.code].toSorted(), [0, 1], `${first?.err}${second?.err}`);
  t.regex(`${first?.err}${second?.err}`, /another `koi-setup apply` is working on a/);
  t.regex(await desk.host('c').type('ss -Hltn'), /0\.0\.0\.0:42080/);
  await assertSettled(t);
  t.deepEqual(await serviceStarts(), before);
});

here('drift on the standby is found and repaired', async (t) => {
  t.timeout(600_000);
  const nightly = page.block('nightly').replace('0 6 * * * ', '');
  t.is(await desk.type(nightly), '');
  const standby = otherThan(await desk.untilReady());
  await desk
    .host(standby)
    .type(`sed -i s/192.0.2.10/192.0.2.11/ /etc/koi/services/60-address/koi-service.yaml &&
    echo 'runner: { priority: 9 }' >>/etc/koi/koi.yaml`);
  t.regex(await desk.type(nightly), /^-addresses: \[192\.0\.2\.11\/32\]$/m);
  t.regex(
    await desk.type('koi-setup copy-services shop/services --dry-run'),
    new RegExp(`^# on ${standby}: changes address: koi-service.yaml$[^]*^# -addresses`, 'm'),
  );
  const { epoch } = await desk.guests.membership();
  await apply();
  await assertSettled(t);
  t.like(await desk.guests.membership(), { epoch });
});

here('a setting that needs a restart takes one switchover', async (t) => {
  t.timeout(600_000);
  const { epoch } = await desk.guests.membership();
  await desk.typeOnPair(unitLine('shop'));
  await desk.type(`sed -i s/web.service/shop.service/ ${WEB}`);
  t.regex(await apply(), /The most that clients notice: a switchover/);
  await assertSettled(t);
  t.like(await desk.guests.membership(), { epoch: epoch + 1n });
  t.is(await desk.host(await desk.untilReady()).property('shop', 'ActiveState'), 'active');
  await desk.type(`sed -i s/shop.service/web.service/ ${WEB}`);
  await apply();
});

here(
  'the database listens on a further address, although an application is in its group',
  async (t) => {
    t.timeout(600_000);
    await desk.type(
      `sed -i 's|10/32|10/32, 192.0.2.11/32|' shop/services/60-address/koi-service.yaml`,
    );
    t.regex(await apply(), /The most that clients notice: a switchover/);
    await assertSettled(t);
    t.regex(await desk.host(await desk.untilReady()).type('ss -Hltn'), /192\.0\.2\.11:5432/);
  },
);

here('a service is removed only by its name', async (t) => {
  t.timeout(600_000);
  await desk.type(`mkdir shop/services/80-job && cd shop/services/80-job &&
    printf 'agent: command\\ncommand: [/usr/bin/sleep, "1234"]\\n' >koi-service.yaml`);
  await apply();
  const master = desk.host(await desk.untilReady());
  await desk.type('rm -r shop/services/80-job');
  t.regex(await apply(), /^kept: the cluster has the service job/);
  t.is(await master.type(`pgrep -cf 'sleep 1234$'`), '1\n');
  await apply('--remove job');
  await assertSettled(t);
  t.is((await master.attempt(`pgrep -f 'sleep 1234$'`)).code, 1);
});

here('an upgrade of koi restarts no service', async (t) => {
  t.timeout(900_000);
  const before = await serviceStarts();
  await apply(`--package ${nextPackage}`);
  for (const host of guestNames) t.regex(await desk.host(host).type('koi-admin local'), /9\.9\.9/);
  await assertSettled(t);
  t.deepEqual(await serviceStarts(), before);
  t.is(await desk.type(`koi-setup apply --package ${nextPackage}`), 'no differences\n');
});

here('the first host dies as master, and a bare machine replaces it', async (t) => {
  t.timeout(900_000);
  await desk.host('c').type('koi-admin promote a --wait');
  await desk.untilReady();
  await desk.guests.cutPower('a');
  await desk.guests.until('b is master', ({ master }) => master === 'b');
  await desk.reinstall('a');
  await desk.host('a').type(unitLine('web'));
  t.regex(await apply(`--package ${nextPackage}`), /^1\. replaces the host a$/m);
  await assertSettled(t);
  await desk.host('c').type('koi-admin promote a --wait');
  await assertSettled(t);
});
