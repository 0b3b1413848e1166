// Tests on booted hosts the commands of koi-setup that test/booted/story does not type. A client writes to PostgreSQL
// all the time, while a dead host is replaced, e gets a pooler, all servers are rebooted, and the cluster loses its CA.
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test, { type ExecutionContext } from 'ava';
import { MarkedPage } from '../static/man/marked-page.ts';
import { assertWithin } from '../suite/deadline.ts';
import { REBOOTED } from './guest.ts';
import { missingForGuests } from './guest-base.ts';
import { GuestCluster, LONG_LEASES } from './guest-cluster.ts';
import {
  ADMIT,
  DATABASE,
  PostgresGuests,
  passfileLine,
  SWITCHOVER_MAX,
} from './postgres-guests.ts';
import { trialPackage } from './trial-package.ts';

const here = skipIfMissing(test.serial, missingForGuests());
const hostsPage = new MarkedPage('operation/hosts.md');
const troubleshooting = new MarkedPage('operation/troubleshooting.md');
const PASSWORD = 'never-in-a-report';

/** The hosts with the database after d has replaced c. */
const SERVERS = ['a', 'b', 'd'];

let cluster: GuestCluster;
let database: PostgresGuests;
/** The command that runs pgbench through the pooler of its host. */
let pooled = '';

const type = (host: string, line: string) => cluster.guest(host).type(line);
const attempt = (host: string, line: string) => cluster.guest(host).attempt(line);

/** No row is lost, and the client has waited for a switchover at most. */
async function goesOn(t: ExecutionContext, hosts: readonly string[], since: number): Promise<void> {
  await database.assertNoLoss(t, hosts);
  assertWithin('the longest wait of the client', database.writer.gapSince(since), SWITCHOVER_MAX);
}

test.before('install', async (t) => {
  t.timeout(900_000);
  cluster = await GuestCluster.open(trialPackage(), ['a', 'b', 'c', 'd', 'e']);
  database = new PostgresGuests(cluster);
  await database.installServers('pgbouncer');
  await cluster.guest('a').type('apt-get install -y ./koi.deb && koi-setup pki init a b c');
  const times = `${LONG_LEASES}, initialPromotion: 1s`;
  await type('a', `echo 'timing: { ${times} } # for a busy machine' >>/etc/koi/koi.yaml`);
  await type('a', 'koi-setup init a b c --package koi.deb');
});

test.afterEach.always('explain', async (t) => {
  if (t.passed) return;
  t.log((await attempt('b', 'koi-admin events | tail -n 40')).out);
});

test.after.always('remove', async () => await database?.close());

here(
  'copy-services checks on all hosts, then brings a database to them with its password',
  async (t) => {
    t.timeout(300_000);
    await cluster.until('there is a master', ({ master }) => master !== '');
    await type('a', 'koi-admin promote a --wait');
    await type(
      'a',
      `mkdir -p new/50-postgresql && printf '${DATABASE}' >new/50-postgresql/koi-service.yaml`,
    );
    const early = await attempt('a', 'koi-setup copy-services --from new');
    t.is(early.code, 1);
    t.regex(early.err, /koi-service\.yaml:3:\d+: .*postgresql\.pass does not exist/);
    t.is(await type('b', 'ls /etc/koi/services'), '');
    await type('a', passfileLine(PASSWORD));
    t.regex(
      await type('a', 'koi-setup copy-services --from new'),
      /installs the services on b\n {2}adds 50-postgresql\n[\s\S]*installs the services on a\n/,
    );
    await database.createTable(await database.untilInSync());
    await database.untilInSync();
    await database.startClients();
  },
);

here('a service that fails on the first standby goes no further, and hurts nothing', async (t) => {
  t.timeout(300_000);
  const since = performance.now();
  const before = await cluster.membership();
  const service =
    'agent: command\\nwhen: always\\ncommand: [/usr/bin/false]\\nstatus: { every: 1s }\\n';
  await type('a', `mkdir new/40-job && printf '${service}' >new/40-job/koi-service.yaml`);
  const { code, err } = await attempt('a', 'koi-setup copy-services --from new');
  t.is(code, 1);
  t.regex(err, /job on b: .*\n.*the hosts after b still have their old services/);
  t.is(await type('c', 'ls /etc/koi/services'), '50-postgresql\n');
  t.regex(
    await type('a', 'koi-admin get-cluster --check'),
    /^READY.*b differs from the master a: the master lacks job/,
  );
  t.regex(
    (await attempt('a', 'koi-setup copy-services --delete')).err,
    /needs --yes\n.*removes job on b\n$/,
  );
  t.regex(await type('a', 'koi-setup copy-services --delete --yes'), /removes 40-job/);
  t.deepEqual(await cluster.membership(), before);
  await goesOn(t, ['a', 'b', 'c'], since);
});

here('the lines of the page replace a dead host, and the master stays', async (t) => {
  t.timeout(600_000);
  const since = performance.now();
  const before = await cluster.membership();
  const lines = await type('a', 'koi-setup add-host d --vote --package koi.deb --dry-run');
  t.regex(lines, /^# restarts koi-elector on b\nssh root@b 'systemctl restart koi-elector'$/m);
  t.is((await attempt('d', 'test -e /etc/koi')).code, 1);
  await cluster.typeLines(hostsPage.lines('add-host'));
  t.deepEqual(await cluster.membership(), { ...before, runners: 'abcd' });
  await type('b', 'koi-setup add-host d --vote');
  t.regex(await type('d', 'cat /etc/koi/koi.yaml'), /# for a busy machine/);
  t.notRegex(await type('a', 'koi-setup add-host d --vote'), /maintenance|restarts/);
  await goesOn(t, ['a', 'b', 'c', 'd'], since);
  await cluster.cutPower('c');
  t.regex(await type('a', hostsPage.line('remove-host')), /c has been removed: it did not respond/);
  t.deepEqual(await cluster.membership(), { ...before, electors: 'abd', runners: 'abd' });
  await database.assertNoLoss(t, SERVERS);
});

here("PgBouncer's page gives a host without a database a pooler", async (t) => {
  t.timeout(600_000);
  const page = new MarkedPage('guides/pgbouncer.md');
  await database.sql('a', "create role shop login password 'change me'");
  await database.sql('a', 'create database shop owner shop');
  const admit = `echo 'host shop shop all scram-sha-256' >>/etc/postgresql/*/main/pg_hba.conf
    cd / && runuser -u postgres -- psql -c 'select pg_reload_conf()'`;
  for (const host of SERVERS) await type(host, admit);
  await type('a', page.line('add-host').replace('app', 'e'));
  await cluster.typeLines(page.lines('add'));
  t.is(
    await type(
      'e',
      'ls /etc/koi/services; ls /etc/koi/*.pass 2>/dev/null; systemctl is-enabled pgbouncer; true',
    ),
    'pgbouncer\ndisabled\n',
  );
  t.regex(
    (await attempt('e', 'koi-setup reboot --dry-run')).err,
    /e is not a voting host.*\n.*--via a/,
  );
  pooled = `PGPASSWORD='change me' exec pgbench ${/^postgresql:\S+$/m.exec(page.text)?.[0]}`;
  await type('e', `${pooled} --initialize`);
});

here(
  'all servers are rebooted with one switchover, which the clients of a pooler do not notice',
  async (t) => {
    t.timeout(600_000);
    const since = performance.now();
    const before = await cluster.membership();
    await type('d', 'systemctl disable koi-runner');
    t.regex(
      (await attempt('e', 'koi-setup reboot --via a')).err,
      /koi-runner is not enabled on d, so it would not start after the reboot/,
    );
    await type('d', 'systemctl enable koi-runner');
    await type(
      'e',
      `(${pooled} -n -c 4 -R 10 -T 900) >pgbench.out 2>&1 </dev/null & echo $! >pgbench.pid`,
    );
    const boots = SERVERS.map(async (name) => {
      t.is(await cluster.guest(name).ended, REBOOTED);
      await cluster.switchOn(name);
    });
    t.regex(
      await type('e', 'koi-setup reboot a b d --via a'),
      /reboots b\n[\s\S]*reboots d\n[\s\S]*makes b master\n[\s\S]*reboots a\n/,
    );
    await Promise.all(boots);
    const said = await type(
      'e',
      'kill -s ALRM $(cat pgbench.pid); timeout 60 tail --pid=$(cat pgbench.pid) -f /dev/null; cat pgbench.out',
    );
    t.regex(said, /actually processed: [1-9]/);
    t.notRegex(said, /error/);
    await type(
      'a',
      'koi-setup remove-host e && rm -r /etc/koi/services/pgbouncer && koi-setup copy-services --delete --yes',
    );
    t.notRegex(await type('e', 'systemctl cat pgbouncer'), /zz-koi/);
    t.like(await cluster.membership(), { master: 'b', epoch: before.epoch + 1n });
    t.is(await type('a', 'koi-admin failures'), 'no failures have been recorded\n');
    await cluster.untilReadyWithoutWarning('a');
    await goesOn(t, SERVERS, since);
  },
);

here('a report has all hosts, and no secret', async (t) => {
  await type(
    'b',
    `echo 'notify: { webhook: "https://example.com/hook/${PASSWORD}2" }' >>/etc/koi/koi.yaml`,
  );
  await type(
    'a',
    `${troubleshooting.line('report')} && mkdir unpacked && tar -xzf report.tar.gz -C unpacked`,
  );
  await type('b', "sed -i '/^notify/d' /etc/koi/koi.yaml");
  const files = await type('a', 'cd unpacked/* && find . -type f -size +0');
  for (const host of SERVERS) {
    for (const file of [
      'journal.txt',
      'timeline.txt',
      'koi.yaml',
      'services/50-postgresql/koi-service.yaml',
    ])
      t.true(files.includes(`./${host}/${file}\n`), file);
  }
  t.regex(await type('a', 'cat unpacked/*/b/journal.txt'), /leased epoch/);
  t.is((await attempt('a', `grep -r -e ${PASSWORD} -e 'PRIVATE KEY' unpacked`)).code, 1);
});

here(
  'when the first host is installed anew, init refuses, and without a CA the page leads out',
  async (t) => {
    t.timeout(600_000);
    const since = performance.now();
    const before = await cluster.membership();
    await type(
      'a',
      `apt-get purge -y koi && pg_dropcluster --stop ${database.packaged} main && rm -f /var/lib/postgresql/*/main.koi`,
    );
    await type(
      'a',
      `pg_createcluster ${database.packaged} main && echo '${ADMIT}' >>/etc/postgresql/*/main/pg_hba.conf`,
    );
    t.regex(
      (await attempt('e', 'koi-setup init a b d --package koi.deb')).err,
      /b already belongs to a cluster/,
    );
    t.regex(
      await type('b', 'koi-setup add-host a --package koi.deb --dry-run'),
      /copies the CA from b to a/,
    );
    for (const host of ['b', 'd']) await type(host, 'rm -r /etc/koi/pki');
    t.regex(
      (await attempt('b', 'koi-setup add-host a --package koi.deb')).err,
      /none of the reachable hosts has .*CA/,
    );
    const page = new MarkedPage('operation/certificates.md');
    // The page has the hosts a, b and c, of which c is the new one.
    const renamed = (text: string) =>
      text.replace(/(?<!-)\b[abc]\b/g, (name) => ({ a: 'b', b: 'd', c: 'a' })[name] ?? name);
    const lines = page.lines('lost-ca');
    await cluster.typeLines(
      lines.map(({ host, line }) => ({ host: renamed(host), line: renamed(line) })),
    );
    // The master has got a further line in pg_hba.conf for the pooler.
    t.regex(
      (await attempt('b', 'koi-setup add-host a --package koi.deb')).err,
      /a has joined the cluster, but koi is not READY\n.*Run koi-setup copy-config/,
    );
    t.deepEqual(await cluster.membership(), before);
    await goesOn(t, SERVERS, since);
  },
);
