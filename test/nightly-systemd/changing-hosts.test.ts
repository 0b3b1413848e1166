// Tests koi-setup on booted hosts. A client writes to PostgreSQL all the time, while the cluster grows from three hosts
// to five, shrinks to three others, is rebooted, and loses its CA and its majority.
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test, { type ExecutionContext } from 'ava';
import { MarkedPage } from '../man/marked-page.ts';
import { SteadyWriter } from '../postgresql/steady-writer.ts';
import { REBOOTED } from '../systemd/guest.ts';
import { missingForGuests } from '../systemd/guest-base.ts';
import { GuestCluster, PATIENT_TIMES } from '../systemd/guest-cluster.ts';
import { fetchPackages } from '../systemd/guest-packages.ts';
import { trialPackage } from '../systemd/trial-package.ts';

const here = skipIfMissing(test.serial, missingForGuests());
const hostsPage = new MarkedPage('operation/hosts.md');
const troubleshooting = new MarkedPage('operation/troubleshooting.md');
const NAMES = ['a', 'b', 'c', 'd', 'e', 'f'];
const PASSWORD = 'never-in-a-report';
const DATABASE =
  'agent: postgresql\nfirst-host: a\npassfile: /etc/koi/postgresql.pass\nstatus: { every: 1s }\n';

/** Six hosts share two processors and one disk, which stalls for seconds. */
const TIMES = `${PATIENT_TIMES}, initialPromotion: 1s`;

/** A host without power closes no connection. */
const NOTICES_DEATH = 'tcp_user_timeout=9000 keepalives_idle=3 keepalives_interval=2';

/** Longer than a switchover on a busy machine, and shorter than a failover with this lease. */
const GAP_MAX = 8_000;

let cluster: GuestCluster;
/** The command that runs pgbench through the pooler of its host. */
let pooled = '';
let writer: SteadyWriter | undefined;

const type = (host: string, line: string) => cluster.guest(host).type(line);
const attempt = (host: string, line: string) => cluster.guest(host).attempt(line);

async function view() {
  const { master, epoch, electors, runners, maintenance } = await cluster.until(
    'one leads',
    ({ leader }) => leader !== '',
  );
  const namesOf = (all: readonly { name: string }[]) =>
    all
      .map(({ name }) => name)
      .toSorted()
      .join('');
  return { master, epoch, maintenance, electors: namesOf(electors), runners: namesOf(runners) };
}

async function sql(statement: string): Promise<string> {
  return (
    await type((await view()).master, `cd / && runuser -u postgres -- psql -XAtqc "${statement}"`)
  ).trim();
}

async function loseNothing(t: ExecutionContext, since: number | undefined): Promise<void> {
  await writer?.untilWrites(performance.now(), 60_000);
  const confirmed = writer?.confirmed.map(({ row }) => row) ?? [];
  const there = new Set((await sql('select number from row')).split('\n').map(Number));
  t.true(confirmed.length > 0);
  t.deepEqual(
    confirmed.filter((row) => !there.has(row)),
    [],
  );
  if (since === undefined) return;
  const gap = writer?.gapSince(since) ?? 0;
  t.log(`${confirmed.length} confirmed rows; the longest gap was ${gap.toFixed(0)} ms`);
  t.true(gap < GAP_MAX, `${gap} ms`);
}

test.before('install', async (t) => {
  t.timeout(900_000);
  cluster = await GuestCluster.open(trialPackage(), NAMES);
  await fetchPackages(cluster, 'postgresql', 'pgbouncer');
  const rules = "echo 'host all app all trust' >>/etc/postgresql/15/main/pg_hba.conf";
  await cluster.typeEverywhere(
    () => `apt-get install -y --no-install-recommends postgresql && ${rules}`,
  );
  await cluster.guest('a').type('apt-get install -y ./koi.deb && koi-setup pki init a b c');
  await type('a', `echo 'timing: { ${TIMES} } # for a busy machine' >>/etc/koi/koi.yaml`);
  await type('a', 'koi-setup init a b c --package koi.deb');
});

test.afterEach.always('explain', async (t) => {
  if (t.passed) return;
  for (const host of ['b', 'e']) t.log((await attempt(host, 'koi-admin events | tail -n 40')).out);
});

test.after.always('remove', async () => {
  writer?.end();
  await cluster?.close();
});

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
    await type(
      'a',
      `echo '*:*:*:koi:${PASSWORD}' | install -o postgres -m 600 /dev/stdin /etc/koi/postgresql.pass`,
    );
    t.regex(
      await type('a', 'koi-setup copy-services --from new'),
      /in place on b\n {2}adds 50-postgresql\n[\s\S]*in place on a\n/,
    );
    await cluster.until('all are in sync', ({ replicated }) => replicated[0]?.inSync.length === 3);
    await sql('create role app login; create table row (number bigint); grant all on row to app');
    const hosts = NAMES.map((name) => cluster.network.addressOf(name)).join();
    writer = new SteadyWriter(
      cluster.network.enter('client'),
      `host=${hosts} user=app dbname=postgres target_session_attrs=read-write connect_timeout=2 ${NOTICES_DEATH}`,
    );
    await loseNothing(t, undefined);
  },
);

here('a service that fails on the first standby goes no further, and hurts nothing', async (t) => {
  t.timeout(300_000);
  const since = performance.now();
  const before = await view();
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
  t.deepEqual(await view(), before);
  await loseNothing(t, since);
});

here('two hosts are added, also after an interruption, and the master stays', async (t) => {
  t.timeout(600_000);
  const since = performance.now();
  const before = await view();
  await type('c', "sed -i 's/Lease: 9s/Lease: 10s/' /etc/koi/koi.yaml");
  t.regex(
    (await attempt('a', 'koi-setup add-host d --vote --package koi.deb')).err,
    /timing\.masterLease in koi\.yaml differs between a and c/,
  );
  await type('c', "sed -i 's/Lease: 10s/Lease: 9s/' /etc/koi/koi.yaml");
  const lines = await type('a', 'koi-setup add-host d --vote --package koi.deb --dry-run');
  t.regex(lines, /^# restarts koi-elector on b\nssh root@b 'systemctl restart koi-elector'$/m);
  t.is((await attempt('d', 'test -e /etc/koi')).code, 1);
  await type('a', 'koi-setup add-host d --vote --package koi.deb');
  await type('b', hostsPage.line('add-host').replace(' d ', ' e '));
  t.deepEqual(await view(), { ...before, electors: 'abcd', runners: 'abcde' });
  // Its output ends when one elector has restarted with the new list, and so does the command.
  await attempt('a', "koi-setup add-host e --vote | sed '/restarts koi-elector on c/q'");
  t.regex(
    (await attempt('b', 'koi-setup remove-host d')).err,
    /another change is not complete: koi-setup add-host e --vote/,
  );
  await type('b', 'koi-setup add-host e --vote');
  t.deepEqual(await view(), { ...before, electors: 'abcde', runners: 'abcde' });
  t.regex(await type('e', 'cat /etc/koi/koi.yaml'), /# for a busy machine/);
  t.notRegex(await type('a', 'koi-setup add-host e --vote'), /maintenance|restarts/);
  await loseNothing(t, since);
});

here(
  'the first three are replaced: the master with the CA, a standby and a dead host',
  async (t) => {
    t.timeout(600_000);
    const since = performance.now();
    t.regex(await type('d', 'koi-setup remove-host a'), /moves the CA from a to d/);
    await type('d', 'koi-setup remove-host b');
    await type('e', 'koi-setup add-host f --vote --package koi.deb');
    await type('d', 'koi-admin promote d --wait');
    await loseNothing(t, since);
    await cluster.cutPower('c');
    t.regex(await type('d', hostsPage.line('remove-host')), /c is removed: it did not answer/);
    t.like(await view(), { master: 'd', maintenance: false, electors: 'def', runners: 'def' });
    t.is(
      await type('a', 'ls /etc/koi/tls; ls -d /etc/koi/pki 2>/dev/null; pgrep -c koi-; true'),
      '0\n',
    );
    await loseNothing(t, undefined);
  },
);

here("PgBouncer's page gives a host without a database a pooler", async (t) => {
  t.timeout(600_000);
  const page = new MarkedPage('guides/pgbouncer.md');
  await sql("create role shop login password 'change me'");
  await sql('create database shop owner shop');
  await type('b', 'apt-get purge -y koi && rm -rf /etc/koi');
  for (const { line } of page.lines('install').filter(({ host }) => host === 'a'))
    await Promise.all([...'bdef'].map((host) => type(host, line)));
  const admit = `echo 'host shop shop all scram-sha-256' >>/etc/postgresql/15/main/pg_hba.conf
    cd / && runuser -u postgres -- psql -c 'select pg_reload_conf()'`;
  for (const host of 'def') await type(host, admit);
  const [name, service] = page.service('service');
  const file = `/etc/koi/services/${name}/koi-service.yaml`;
  await type(
    'd',
    `echo '${service}' | install -D -m 644 /dev/stdin ${file} && koi-setup copy-services`,
  );
  await type('d', page.line('add-host').replace('app', 'b'));
  t.is(
    await type(
      'b',
      'ls /etc/koi/services; ls /etc/koi/*.pass 2>/dev/null; systemctl is-enabled pgbouncer; true',
    ),
    'pgbouncer\ndisabled\n',
  );
  t.regex((await attempt('b', 'koi-setup reboot --dry-run')).err, /b does not vote.*\n.*--via d/);
  pooled = `PGPASSWORD='change me' exec pgbench ${/^postgresql:\S+$/m.exec(page.text)?.[0]}`;
  await type('b', `${pooled} --initialize`);
});

here(
  'all servers are rebooted with one switchover, which the clients of a pooler do not notice',
  async (t) => {
    t.timeout(600_000);
    const since = performance.now();
    const before = await view();
    await type('f', 'systemctl disable koi-runner');
    t.regex(
      (await attempt('a', 'koi-setup reboot --via d')).err,
      /koi-runner would not start on f/,
    );
    await type('f', 'systemctl enable koi-runner');
    await type(
      'b',
      `(${pooled} -n -c 4 -R 10 -T 900) >pgbench.out 2>&1 </dev/null & echo $! >pgbench.pid`,
    );
    const boots = ['d', 'e', 'f'].map(async (name) => {
      t.is(await cluster.guest(name).ended, REBOOTED);
      await cluster.switchOn(name);
    });
    t.regex(
      await type('a', 'koi-setup reboot d e f --via d'),
      /reboots e\n[\s\S]*reboots f\n[\s\S]*makes e master\n[\s\S]*reboots d\n/,
    );
    await Promise.all(boots);
    const said = await type(
      'b',
      'kill -s ALRM $(cat pgbench.pid); timeout 60 tail --pid=$(cat pgbench.pid) -f /dev/null; cat pgbench.out',
    );
    t.regex(said, /actually processed: [1-9]/);
    t.notRegex(said, /error/);
    await type(
      'd',
      'koi-setup remove-host b && rm -r /etc/koi/services/pgbouncer && koi-setup copy-services --delete --yes',
    );
    t.like(await view(), { master: 'e', epoch: before.epoch + 1n });
    t.is(await type('d', 'koi-admin failures'), 'no failures are on record\n');
    t.regex(await type('d', 'koi-admin get-cluster --check'), /^READY[^;]*$/);
    await loseNothing(t, since);
  },
);

here('a report has all hosts, and no secret', async (t) => {
  await type(
    'e',
    `echo 'notify: { webhook: "https://example.com/hook/${PASSWORD}2" }' >>/etc/koi/koi.yaml`,
  );
  await type(
    'd',
    `${troubleshooting.line('report')} && mkdir unpacked && tar -xzf report.tar.gz -C unpacked`,
  );
  await type('e', "sed -i '/^notify/d' /etc/koi/koi.yaml");
  const files = await type('d', 'cd unpacked/* && find . -type f -size +0');
  for (const host of 'def') {
    for (const file of [
      'journal.txt',
      'timeline.txt',
      'koi.yaml',
      'services/50-postgresql/koi-service.yaml',
    ])
      t.true(files.includes(`./${host}/${file}\n`), file);
  }
  t.regex(await type('d', 'cat unpacked/*/e/journal.txt'), /leased epoch/);
  t.is((await attempt('d', `grep -r -e ${PASSWORD} -e 'PRIVATE KEY' unpacked`)).code, 1);
});

here(
  'when the host with the CA is installed anew, init refuses, and the page leads out',
  async (t) => {
    t.timeout(600_000);
    const since = performance.now();
    const before = await view();
    await type(
      'd',
      'apt-get purge -y koi && pg_dropcluster --stop 15 main && rm -f /var/lib/postgresql/15/main.koi',
    );
    await type(
      'd',
      "pg_createcluster 15 main && echo 'host all app all trust' >>/etc/postgresql/15/main/pg_hba.conf",
    );
    t.regex(
      (await attempt('a', 'koi-setup init d e f --package koi.deb')).err,
      /e belongs to a cluster already/,
    );
    t.regex(
      (await attempt('e', 'koi-setup add-host d --package koi.deb')).err,
      /no host that answers has the cluster's CA/,
    );
    const page = new MarkedPage('operation/certificates.md');
    // The page has the hosts a, b and c, of which c is the new one.
    const renamed = (text: string) =>
      text.replace(/\b[abc]\b/g, (name) => ({ a: 'e', b: 'f', c: 'd' })[name] ?? name);
    for (const { host, line } of page.lines('lost-ca')) await type(renamed(host), renamed(line));
    await type('e', 'koi-setup add-host d --package koi.deb');
    t.deepEqual(await view(), before);
    await loseNothing(t, since);
  },
);

here('one host goes on without the others, which cannot lead when they come back', async (t) => {
  t.timeout(600_000);
  const before = await view();
  t.regex(
    (await attempt('d', 'koi-setup continue-without e f --yes')).err,
    /e is heard, so it is not lost/,
  );
  await type('d', 'koi-admin maintenance on --wait');
  await Promise.all([cluster.cutPower('e'), cluster.cutPower('f')]);
  const refusal = await cluster.untilTrue('nobody leads', async () => {
    const { err } = await attempt('d', 'koi-admin promote d');
    return err.includes('nobody leads') ? err : undefined;
  });
  t.regex(refusal, /koi-setup continue-without/);
  const question = await cluster.untilTrue('e and f are not heard', async () => {
    const { err } = await attempt('d', 'koi-setup continue-without e f');
    return err.includes('is heard') ? undefined : err;
  });
  t.regex(question, /needs --yes\n.*two masters[\s\S]*commits of postgresql/);
  t.regex((await attempt('d', 'koi-setup continue-without e f --yes')).err, /maintenance was on/);
  await type('d', 'koi-admin maintenance off --no-wait');
  await type('d', troubleshooting.line('continue-without').replace(' a b', ' e f --yes'));
  const after = await view();
  t.like(after, { master: 'd', electors: 'd', runners: 'd' });
  t.true(after.epoch > before.epoch + 1_000n);
  await writer?.untilWrites(performance.now(), 60_000);
  await Promise.all([cluster.switchOn('e'), cluster.switchOn('f')]);
  for (const host of 'ef') {
    await cluster.untilTrue(
      `${host} stays out`,
      async () =>
        /differs from the charter's/.exec((await attempt(host, 'koi-admin local')).out) ??
        undefined,
    );
  }
  for (const host of 'ef') await type('d', `koi-setup add-host ${host} --vote`);
  t.deepEqual(await view(), { ...after, electors: 'def', runners: 'def' });
});
