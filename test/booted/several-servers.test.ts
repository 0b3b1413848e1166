// Tests a section of docs/guides/postgresql.md: two PostgreSQL servers in two groups, with one primary on each
// host. Each has a writer through a power cut, a major upgrade of only one of them, and a hand-back of the other.
import { cpSync } from 'node:fs';
import { basename, join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test, { type ExecutionContext } from 'ava';
import { SteadyWriter } from '../databases/postgresql/steady-writer.ts';
import { MarkedPage } from '../static/man/marked-page.ts';
import { DEBIANS } from './debian-release.ts';
import { trialPackage } from './trial-package.ts';
import { missingForUpgrades, NEWEST_HOME } from './upgrade-cluster.ts';
import { PAIR, Workstation } from './workstation.ts';

const here = skipIfMissing(test.serial, missingForUpgrades());
const page = new MarkedPage('guides/postgresql.md', PAIR);
const OLD = DEBIANS.trixie.postgresql;
/** Debian's name of the second server. It contains the version, which an upgrade must not take for the directory's. */
const WIKI = `wiki${OLD}`;

const PORTS = { postgresql: 5432, wiki: 5433 };
type Service = keyof typeof PORTS;
const SERVICES = ['postgresql', 'wiki'] as const;

const TWO_SERVERS = `set -e
apt-get install -y --no-install-recommends postgresql
pg_createcluster ${OLD} ${WIKI}
for name in main ${WIKI}; do
  echo "listen_addresses = '*'" >>/etc/postgresql/${OLD}/$name/postgresql.conf
  echo 'host all app samenet trust' >>/etc/postgresql/${OLD}/$name/pg_hba.conf
  systemctl restart postgresql@${OLD}-$name
done`;

const SCHEMA = `create role app login; create table row (number bigint primary key); alter table row owner to app`;

let desk: Workstation;
/** The version to upgrade to. */
let next = 0;
const writers = new Map<Service, SteadyWriter>();

async function sql(host: string, service: Service, statement: string): Promise<string> {
  const psql = `runuser -u postgres -- /usr/lib/postgresql/${OLD}/bin/psql -XAtq -p ${PORTS[service]}`;
  return (await desk.host(host).type(`cd / && ${psql} -c "${statement}"`)).trim();
}

/** Waits until both writers write, and the servers of these hosts have each row that was confirmed. */
async function assertNoLoss(
  t: ExecutionContext,
  hosts = PAIR,
  services: readonly Service[] = SERVICES,
) {
  for (const service of services) {
    const writer = writers.get(service);
    await writer?.untilWrites(performance.now(), 120_000);
    const rows = writer?.confirmed.map(({ row }) => row) ?? [];
    t.not(rows.length, 0);
    for (const host of hosts) {
      const present = await desk.guests.untilTrue(
        `${service} on ${host} has the last row`,
        async () => {
          const found = await sql(host, service, 'select number from row').catch(String);
          const numbers = new Set(found.split('\n').map(Number));
          return numbers.has(rows.at(-1) ?? 0) ? numbers : undefined;
        },
      );
      const missing = rows.filter((row) => !present.has(row));
      t.deepEqual(missing, [], `the rows that ${service} on ${host} lacks`);
    }
  }
}

/** Returns the services whose server on this host takes writes. */
async function primariesOn(host: string): Promise<readonly Service[]> {
  const roles = await Promise.all(
    SERVICES.map((one) => sql(host, one, 'select pg_is_in_recovery()')),
  );
  return SERVICES.filter((_, index) => roles[index] === 'f');
}

function startsOf(service: Service): Promise<readonly string[]> {
  return Promise.all(PAIR.map((host) => sql(host, service, 'select pg_postmaster_start_time()')));
}

test.before('boot, and give a two servers', async (t) => {
  t.timeout(900_000);
  desk = await Workstation.open(trialPackage(), ['a', 'b', 'c'], ['postgresql'], 'trixie');
  await desk.host('a').type(TWO_SERVERS);
  for (const service of SERVICES) await sql('a', service, SCHEMA);
  await desk.install();
});

test.afterEach.always('explain', async (t) => {
  if (t.passed) return;
  t.log((await desk.host('c').attempt('koi-admin get-cluster; koi-admin events | tail -n 30')).out);
});

test.after.always('remove', async () => {
  for (const writer of writers.values()) writer.end();
  await desk?.guests.close();
});

here('two servers in two groups have one primary on each host', async (t) => {
  t.timeout(900_000);
  const unnamed = await desk.attempt('koi-setup add-service postgresql');
  t.regex(unnamed.err, new RegExp(`cluster=${OLD}/main or cluster=${OLD}/${WIKI}`));
  await desk.typeLines(
    page
      .lines('several')
      .map(({ host, line }) => ({ host, line: line.replace('/wiki', `/${WIKI}`) })),
  );
  await desk.untilReady();
  t.deepEqual([await primariesOn('a'), await primariesOn('b')], [['postgresql'], ['wiki']]);
  const { network } = desk.guests;
  const hosts = PAIR.map((host) => network.addressOf(host));
  const usual = `host=${hosts} user=app dbname=postgres target_session_attrs=read-write connect_timeout=2`;
  for (const service of SERVICES) {
    const connection = `${usual} port=${PORTS[service]} tcp_user_timeout=3000 keepalives_idle=1 keepalives_interval=1`;
    writers.set(service, new SteadyWriter(network.enter('client'), connection));
  }
  await assertNoLoss(t);
});

here('a host loses power: its primary fails over, and the other one stays', async (t) => {
  t.timeout(600_000);
  const [start] = await startsOf('postgresql');
  await desk.guests.cutPower('b');
  await assertNoLoss(t, ['a']);
  t.deepEqual(await primariesOn('a'), SERVICES);
  await desk.guests.switchOn('b');
  await desk.untilReady();
  t.deepEqual(await primariesOn('b'), []);
  await desk.host('a').type('koi-admin promote b --group wiki --wait');
  await desk.untilReady();
  await assertNoLoss(t);
  t.is((await startsOf('postgresql'))[0], start);
});

here('a major upgrade needs the name of a service, and touches only that one', async (t) => {
  t.timeout(900_000);
  const copy = join(desk.guests.shared, basename(NEWEST_HOME));
  cpSync(NEWEST_HOME, copy, { recursive: true, verbatimSymlinks: true });
  next = Number(/\d+/.exec(await desk.host('a').type(`${copy}/bin/postgres --version`))?.[0]);
  await desk.typeOnPair(
    `ln -s ${copy} ${NEWEST_HOME} && ln -s ${copy} /usr/lib/postgresql/${next}`,
  );
  // PostgreSQL 17.12 gives each column an option that 18.6 refuses.
  await sql('b', 'wiki', 'update pg_attribute set attoptions = null where attoptions notnull');
  const starts = await startsOf('postgresql');
  const upgrade = `koi-setup upgrade-postgresql ${next}`;

  const unnamed = await desk.attempt(`${upgrade} --yes`);
  t.is(unnamed.code, 1);
  t.regex(unnamed.err, /several PostgreSQL services: postgresql, wiki\n.*--service/);
  // The new configuration must not move next to the old one, where a purge of the old version would drop the server.
  await desk.host('b').type('chown root /etc/postgresql');
  const closed = await desk.attempt(`${upgrade} --service wiki --dry-run`);
  await desk.host('b').type('chown postgres /etc/postgresql');
  t.regex(closed.err, new RegExp(`install -d -o postgres /etc/postgresql/${next}/${WIKI}`));
  const finish = `${upgrade} --service wiki --finish`;
  t.true((await desk.type(`${upgrade} --service wiki --yes`)).includes(finish));
  t.true((await desk.attempt(`${upgrade} --service postgresql --yes`)).err.includes(finish));
  t.true((await desk.attempt('koi-setup status')).err.includes(finish));
  t.log(await desk.type(`${finish} --yes`));

  await desk.untilReady();
  await assertNoLoss(t);
  t.deepEqual(await startsOf('postgresql'), starts);
  for (const host of PAIR) {
    const versions = await Promise.all(
      SERVICES.map((one) => sql(host, one, 'show server_version')),
    );
    t.deepEqual(
      versions.map((text) => Number.parseInt(text, 10)),
      [Number(OLD), next],
    );
    const clusters = await desk.host(host).type('pg_lsclusters --no-header | cut -d" " -f1,2');
    t.is(clusters, `${OLD} main\n${next} ${WIKI}\n`);
  }
  await sql(
    'a',
    'postgresql',
    'update pg_attribute set attoptions = null where attoptions notnull',
  );
  t.regex(await desk.type(`${upgrade} --service postgresql --dry-run`), /data in \S+\/main /);
});

here('no upgrade or adoption plans to use the directories of the other service', async (t) => {
  const third = '/etc/koi/services/wiki.group/third';
  const settings = `agent: postgresql\nfirst-host: a\npassfile: /none\ncluster: ${next}/main\nport: 5434`;
  await desk.host('a').type('koi-admin maintenance on --wait');
  await desk.host('a').type(`mkdir ${third} && echo '${settings}' >${third}/koi-service.yaml`);
  const adopt = `koi-setup upgrade-postgresql ${next} --service postgresql --adopt a --yes`;
  const { err } = await desk.attempt(adopt);
  await desk.host('a').type(`rm -r ${third} && koi-admin reconfigure && koi-admin maintenance off`);
  t.regex(err, /needs \S+\/main, which belongs to the service third/);
});

here('one server leaves koi, and the other one stays protected', async (t) => {
  t.timeout(600_000);
  const starts = await startsOf('wiki');
  await desk.type('koi-setup hand-back postgresql --yes');
  await assertNoLoss(t, ['a'], ['postgresql']);
  t.is(await desk.host('a').property(`postgresql@${OLD}-main`, 'ActiveState'), 'active');
  t.deepEqual(await startsOf('wiki'), starts);
  await desk.untilReady();
  await desk.host('a').type('koi-admin promote a --group wiki --wait');
  await assertNoLoss(t, PAIR, ['wiki']);
});
