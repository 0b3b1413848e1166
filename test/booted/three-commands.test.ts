// Tests the manual from the installation to its end, typed on a workstation: three commands protect a PostgreSQL that
// exists already, its host loses power, it gets daily work and other services, and it leaves koi again. An application
// writes all the time. The hosts have dotted names, and c is a witness.

import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test, { type ExecutionContext } from 'ava';
import { recommendedProxy, recommendedUrl } from '../databases/applications/applications-page.ts';
import { SteadyWriter } from '../databases/postgresql/steady-writer.ts';
import { MarkedPage } from '../static/man/marked-page.ts';
import { chosenDebian, DEBIANS } from './debian-release.ts';
import { missingForGuests } from './guest-base.ts';
import { PostgresGuests } from './postgres-guests.ts';
import { trialPackage } from './trial-package.ts';
import { DESK, otherThan, PAIR, Workstation } from './workstation.ts';

const here = skipIfMissing(test.serial, missingForGuests());
const page = new MarkedPage('guides/postgresql.md', PAIR);
const HOSTS = ['a.acme.test', 'b.acme.test', 'c.acme.test'];
const VERSION = DEBIANS[chosenDebian()].postgresql;
const DATA = `/var/lib/postgresql/${VERSION}/main`;

const OWN_SERVER = `set -e
apt-get install -y --no-install-recommends postgresql postgresql-${VERSION}-cron
cd /etc/postgresql/${VERSION}/main
cat >>postgresql.conf <<'END'
max_connections = 150
shared_preload_libraries = 'pg_stat_statements,pg_cron'
cron.database_name = 'shop'
END
echo 'host shop shop samenet scram-sha-256' >>pg_hba.conf
systemctl restart postgresql@${VERSION}-main`;

/** A server takes a row only if it has loaded both extensions. */
const OWN_SCHEMA = `create role shop login password 'secret';
create database shop owner shop;
\\connect shop
create extension pg_stat_statements;
create extension pg_cron;
create table row (number bigint primary key);
alter table row owner to shop;
create function use_extensions() returns trigger security definer language plpgsql as $$ begin
  perform pg_stat_statements_info(), cron.schedule('tidy', '0 3 * * *', 'vacuum');
  return new;
end $$;
create trigger extensions before insert on row for each row execute function use_extensions();`;

/** When Debian's server has ended, its unit runs a stop command. On a busy host that comes late. */
const LATE_STOP = `install -D -m 644 /dev/stdin /run/systemd/system/postgresql@.service.d/late.conf <<'END'
[Service]
ExecStop=
ExecStop=sleep 1
ExecStop=-pg_ctlcluster --skip-systemctl-redirect -m fast %i stop
END
systemctl daemon-reload`;

/** Redis joins the parts of a word that has quotes in its middle. */
const OWN_REDIS = `set -e
apt-get install -y --no-install-recommends redis-server
printf '%s\\n' 'requirepass open"-sesame"' 'maxmemory 64mb' >>/etc/redis/redis.conf
systemctl restart redis-server`;

let desk: Workstation;
let database: PostgresGuests;
let application: SteadyWriter;

const addressOf = (host: string) => desk.guests.network.addressOf(desk.host(host).name);

function sql(host: string, statement: string): Promise<string> {
  return database.sql(desk.host(host).name, statement, 'shop');
}

function redis(host: string, command: string): Promise<string> {
  return desk.host(host).type(`REDISCLI_AUTH=open-sesame redis-cli ${command}`);
}

/** Counts up on the master. Checks that the standby follows, and that both run with the master's configuration. */
async function assertRedisFollows(t: ExecutionContext, master: string, count: number) {
  t.is(await redis(master, 'incr deed'), `${count}\n`);
  await desk.guests.untilTrue('the standby has it', async () => {
    return (await redis(otherThan(master), 'get deed')) === `${count}\n` || undefined;
  });
  t.regex(await redis(otherThan(master), 'incr deed'), /^READONLY/);
  for (const host of PAIR) t.is(await redis(host, 'config get maxmemory'), 'maxmemory\n67108864\n');
}

/** Waits until the application writes, and these servers have each row that was ever confirmed to it. */
async function assertNoLoss(t: ExecutionContext, hosts = PAIR): Promise<void> {
  await application.untilWrites(performance.now(), 120_000);
  const rows = application.confirmed.map(({ row }) => row);
  for (const host of hosts) {
    const present = await desk.guests.untilTrue(`${host} has the last row`, async () => {
      const found = await sql(host, 'select number from row').catch(String);
      const numbers = new Set(found.split('\n').map(Number));
      return numbers.has(rows.at(-1) ?? 0) ? numbers : undefined;
    });
    const missing = rows.filter((row) => !present.has(row));
    t.deepEqual(missing, [], `the rows that ${host} lacks`);
  }
}

test.before('boot, and give a its database', async (t) => {
  t.timeout(900_000);
  const packages = [
    'postgresql',
    `postgresql-${VERSION}-cron`,
    'haproxy',
    'redis-server',
    'chrony',
  ];
  desk = await Workstation.open(trialPackage(), HOSTS, packages);
  database = new PostgresGuests(desk.guests);
  await desk.host('a').type(OWN_SERVER);
  await database.sql(desk.host('a').name, OWN_SCHEMA);
  await desk.host('a').type(LATE_STOP);
});

test.afterEach.always('explain', async (t) => {
  if (t.passed) return;
  t.log((await desk.host('c').attempt('koi-admin get-cluster; koi-admin events | tail -n 30')).out);
});

test.after.always('remove', async () => {
  application?.end();
  await desk?.guests.close();
});

here('three commands protect a database with extensions and its own rule', async (t) => {
  t.timeout(900_000);
  await desk.install();
  const [added = '', status = ''] = await desk.typeLines(page.lines('add'));
  const url = added.trim().split(/\s/).at(-1) ?? '';
  // The application's machine has no names for the hosts.
  const whole = `${url}&password=secret&hostaddr=${PAIR.map(addressOf)}`;
  application = new SteadyWriter(desk.guests.network.enter('client'), whole);
  t.regex(status, /READY/);
  t.is(url.replaceAll('.acme.test', ''), recommendedUrl('postgresql'));
  await assertNoLoss(t);
  // Debian gives a host's own name a loopback address.
  await desk.host('a').type(`psql -Xc '' '${url}&password=secret'`);
  t.is(await desk.host('c').property('koi-runner', 'ActiveState'), 'inactive');
  for (const host of PAIR) {
    t.is(await sql(host, 'show cron.database_name'), 'shop');
    t.is(await desk.host(host).type('koi-admin failures'), 'no failures have been recorded\n');
    t.is(await desk.host(host).type('systemctl --failed --no-legend'), '');
  }
});

here("chrony reads koi's limits on the clock's rate", async (t) => {
  const witness = desk.host('c');
  await witness.type('systemctl mask chrony && apt-get install -y --no-install-recommends chrony');
  t.regex(await witness.type('chronyd -p'), /^maxslewrate 8000\nmaxdrift 1000$/m);
});

here('the primary loses power, and the application loses no row', async (t) => {
  t.timeout(600_000);
  t.is(await desk.untilReady(), 'a');
  await desk.guests.cutPower(desk.host('a').name);
  await assertNoLoss(t, ['b']);
  const { code, out } = await desk.attempt('koi-setup status');
  await desk.guests.switchOn(desk.host('a').name);
  t.not(code, 0);
  t.regex(out, /BLOCKED/);
  t.is(await desk.untilReady(), 'b');
  await assertNoLoss(t);
});

here('an outage of the switch only suspends the primary, as the units allow it', async (t) => {
  t.timeout(600_000);
  const master = await desk.untilReady();
  const start = () => sql(master, 'select pg_postmaster_start_time()');
  const before = await start();
  const restore = desk.guests.network.stopSwitch();
  const isSuspended = async () =>
    /started +.*suspended/.test(await desk.host(master).type('koi-admin local')) || undefined;
  await desk.guests.untilTrue('the primary is suspended', isSuspended).finally(restore);
  t.is(await desk.untilReady(), master);
  t.is(await start(), before);
  await assertNoLoss(t);
});

here("the primary's settings and rules reach the standby", async (t) => {
  t.timeout(600_000);
  await desk.host('a').type('koi-admin promote a --wait');
  await desk.untilReady();
  const before = await sql('b', 'show work_mem');
  await desk.typeLines(new MarkedPage('operation/configuration.md', PAIR).lines('copy-config'));
  t.not(await sql('b', 'show work_mem'), before);
  const renamed = (text: string) => text.replaceAll('shop', 'stock');
  await desk.typeLines(
    page.lines('database').map(({ host, line }) => ({ host, line: renamed(line) })),
  );
  // The standby may have seen the new rule before its copy. That check passes a moment later.
  await desk.untilReady();
  await desk.typeLines(page.lines('switchover'));
  const url = renamed(recommendedUrl('postgresql')).replace('a,b', HOSTS.join());
  const ask = `PGPASSWORD='change me' psql -XAtc 'select inet_server_addr()' '${url}'`;
  t.is(await desk.host('a').type(ask), `${addressOf('b')}\n`);
  await assertNoLoss(t);
});

here('clients that know one address only come to the primary as well', async (t) => {
  t.timeout(600_000);
  const { guests } = desk;
  const said = await desk.typeLines(new MarkedPage('guides/applications.md').lines('address'));
  t.regex(said.join(''), /To finish, run `koi-admin restart`/);
  await desk.host('a').type('koi-admin restart');
  const proxy = recommendedProxy('sql').replace(
    /server ([abc]) \1:/g,
    'server $1.acme.test $1.acme.test:',
  );
  await guests
    .guest(DESK)
    .type(`apt-get install -y --no-install-recommends haproxy postgresql-client &&
    echo '${proxy}' >>/etc/haproxy/haproxy.cfg && systemctl restart haproxy`);
  for (const host of PAIR) {
    const listen = `http: { listen: "${addressOf(host)}:42080" }`;
    await desk
      .host(host)
      .type(`echo '${listen}' >>/etc/koi/koi.yaml && systemctl restart koi-elector`);
    await guests.until('all vote', ({ electors }) => electors.every(({ heard }) => heard));
  }
  const untilServed = async (primary: string) => {
    const places = {
      'host=192.0.2.10': '192.0.2.10',
      'host=127.0.0.1 port=5000': addressOf(primary),
    };
    for (const [place, found] of Object.entries(places)) {
      const login = `${place} user=shop password=secret connect_timeout=2`;
      const line = `psql -XAtc 'select inet_server_addr(), pg_is_in_recovery()' '${login}'`;
      await guests.untilTrue(`${place} leads to ${primary}`, async () => {
        return (await desk.attempt(line)).out === `${found}|f\n` || undefined;
      });
    }
  };
  const master = await desk.untilReady();
  await untilServed(master);
  await desk.host('a').type(`koi-admin promote ${otherThan(master)} --wait`);
  await untilServed(otherThan(master));
  await assertNoLoss(t);
});

here('a standby that was stopped by hand is started again by koi', async (t) => {
  t.timeout(600_000);
  const master = await desk.untilReady();
  const stop = `runuser -u postgres -- /usr/lib/postgresql/${VERSION}/bin/pg_ctl stop -D ${DATA}`;
  await desk.host(otherThan(master)).type(stop);
  await assertNoLoss(t);
  t.is(await desk.untilReady(), master);
});

here('all servers restart with a single switchover', async (t) => {
  t.timeout(600_000);
  const starts = () =>
    Promise.all(PAIR.map((host) => sql(host, 'select pg_postmaster_start_time()')));
  await desk.untilReady();
  const { epoch } = await desk.guests.membership();
  const before = await starts();
  await desk.typeLines(new MarkedPage('operation/routine.md').lines('restart'));
  await assertNoLoss(t);
  t.like(await desk.guests.membership(), { epoch: epoch + 1n });
  for (const [index, start] of (await starts()).entries()) t.not(start, before[index]);
});

here('the times change on all hosts, and neither the master nor a server notices', async (t) => {
  t.timeout(600_000);
  const starts = () =>
    Promise.all(PAIR.map((host) => sql(host, 'select pg_postmaster_start_time()')));
  await desk.untilReady();
  const before = [await desk.guests.membership(), await starts()];
  t.regex(await desk.type('koi-setup set-times patient masterLease=12s'), /^after: .* 13\.4 s$/m);
  const [said = ''] = await desk.typeLines(new MarkedPage('operation/routine.md').lines('times'));
  t.regex(
    said,
    /^note: these settings are removed from koi\.yaml on c.acme.test, because .*timing.masterLease: 12s$/m,
  );
  await desk.untilReady();
  await assertNoLoss(t);
  t.deepEqual([await desk.guests.membership(), await starts()], before);
});

here(
  "Debian's Redis keeps its keys, password and settings, and the standby gets them",
  async (t) => {
    t.timeout(600_000);
    const master = await desk.untilReady();
    await desk.host(master).type(OWN_REDIS);
    await redis(master, 'set deed 1');
    await desk.typeLines(new MarkedPage('guides/redis.md').lines('add'));
    t.is(await desk.untilReady(), master);
    await assertRedisFollows(t, master, 2);
    t.is(await desk.host(master).property('redis-server', 'UnitFileState'), 'disabled');
  },
);

here('without koi, and after a reboot, the application still writes', async (t) => {
  t.timeout(900_000);
  const leaving = new MarkedPage('operation/leaving.md', PAIR);
  const master = await desk.untilReady();
  const slotsOn = (host: string) => desk.host(host).type(`ls ${DATA}/pg_replslot`);
  t.regex(await slotsOn(master), /^koi__wal_/);
  await desk.typeLines([...leaving.lines('hand-back'), ...leaving.lines('uninstall')]);
  for (const host of PAIR) t.is(await slotsOn(host), '', 'a slot would fill the disk');
  await assertNoLoss(t);
  for (const host of PAIR) await desk.guests.shutDown(desk.host(host).name);
  // No commit may wait for the standby, which is still off.
  await desk.guests.switchOn(desk.host(master).name);
  await assertNoLoss(t, [master]);
  await desk.guests.switchOn(desk.host(otherThan(master)).name);
  await assertNoLoss(t);
  await assertRedisFollows(t, master, 3);
  for (const host of PAIR) {
    t.is(await sql(host, 'show work_mem'), '16MB');
    t.is(await sql(host, 'select pg_is_in_recovery()'), host === master ? 'f' : 't');
    t.is(
      await desk.host(host).type('systemctl --failed --no-legend; pgrep -c koi- || true'),
      '0\n',
    );
  }
});
