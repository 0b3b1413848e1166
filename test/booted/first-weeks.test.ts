// Tests an administrator's first weeks with koi on Debian 13: servers that were in use, the usual mistakes, and the
// habits from before koi. An application writes to PostgreSQL and MariaDB all the time. Each test does what the later
// ones need before it judges a message, so that one run shows many faults.

import { keepText } from '@koi/lib/base/kept-logs.fixture';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { MARIADB } from '../databases/mysql-family/server-kind.ts';
import { missingForGuests } from './guest-base.ts';
import {
  ARCHIVE,
  HANDMADE_PARTS,
  INSTALL,
  LivedInServers,
  MARIADB_FILE,
  newCertificate,
  POSTGRESQL_FILE,
  SERVER_PACKAGES,
  SLOW_ARCHIVE,
  VERSION,
} from './lived-in-servers.ts';
import { trialPackage } from './trial-package.ts';
import { otherThan, PAIR, Workstation } from './workstation.ts';

const here = skipIfMissing(test.serial, missingForGuests(), MARIADB.missing);

const INIT = 'koi-setup init a b --witness c --user ops --package koi.deb --times patient';
const HAND_BACK = 'koi-setup hand-back --keep-standbys --yes';
const ADDRESS = '192.0.2.10';
const INSTANCE = `postgresql@${VERSION}-main`;
const UNITS = ['postgresql', INSTANCE, 'mariadb'];
const OWN_ACCOUNT = "select user from mysql.user where user = 'reports'";

const FIREWALL = `nft 'add table inet office; add chain inet office input { type filter hook input priority 0; };
  add rule inet office input iif != lo tcp dport 42012 drop'`;

/** A terminal sends Ctrl-C to the whole process group. */
const INTERRUPTED_HAND_BACK = `set -m
${HAND_BACK} >steps &
timeout 200 sh -c 'until grep -q "^starts .* under systemd" steps; do sleep 0.1; done'
kill -INT -- -$!
wait $!`;

let desk: Workstation;
let servers: LivedInServers;

/** Types a line on the workstation. `said` has both of its outputs. */
async function attempt(line: string) {
  const { code, out, err } = await desk.attempt(line);
  keepText('workstation.log', `$ ${line}\n${out}${err}(${code})\n`);
  return { code, err, said: `${out}${err}` };
}

async function type(line: string): Promise<string> {
  const { code, said } = await attempt(line);
  if (code !== 0) throw new Error(`$ ${line}\nended with ${code}:\n${said}`);
  return said;
}

/** The main process of PostgreSQL, and each one of MariaDB. */
async function processesOn(host: string): Promise<readonly string[]> {
  const line = `head -n 1 /var/lib/postgresql/${VERSION}/main/postmaster.pid; pidof mariadbd`;
  return (await desk.host(host).type(line)).trim().split(/\s/);
}

async function renewCertificate(host: string, name: string, unit: string): Promise<void> {
  await desk.host(host).type(`${newCertificate(name)} && systemctl reload ${unit}`);
  const served = 'openssl s_client -starttls postgres -connect 127.0.0.1:5432 </dev/null';
  await desk.host(host).untilSucceeds(`${served} | grep -x 'subject=CN *= *${name}'`, 500);
}

async function untilEventRuns(host: string): Promise<void> {
  const last = await servers.mariadb(host, 'select max(number) from shop.tick');
  const later = `select host from shop.tick where number > ${last}`;
  await desk.host(host).untilSucceeds(`mariadb -Ne '${later}' | grep -x ${host}`, 500);
}

/** Waits until both servers take a client of the other host at the virtual address. */
async function untilAddressLeadsTo(master: string): Promise<void> {
  const login = `host=${ADDRESS} user=shop password=secret connect_timeout=2 target_session_attrs=read-write`;
  const line = `psql -Xc 'select 1' '${login}' &&
    mariadb -h ${ADDRESS} -ushop -psecret --connect-timeout=2 -Ne 'select @@hostname' | grep -x ${master}`;
  await desk.host(otherThan(master)).untilSucceeds(line, 500);
}

test.before('boot, and give a its databases', async (t) => {
  t.timeout(900_000);
  const packages = [...SERVER_PACKAGES, 'mariadb-backup', 'nftables', 'valkey-server'];
  desk = await Workstation.open(trialPackage(), ['a', 'b', 'c'], packages, 'trixie');
  servers = new LivedInServers(desk);
  await Promise.all([servers.start(), desk.host('b').type(`${INSTALL} mariadb-server nftables`)]);
  await servers.mariadb('b', "create user reports identified by 'secret'");
  await servers.assertNoLoss(t, ['a']);
});

test.afterEach.always('explain', async (t) => {
  if (t.passed) return;
  t.log((await desk.host('c').attempt('koi-admin get-cluster; koi-admin events | tail -n 15')).out);
});

test.after.always('remove', async () => {
  servers?.end();
  await desk?.guests.close();
});

here(
  'init names a closed port before it starts koi, and continues once that is open',
  async (t) => {
    await desk.host('b').type(FIREWALL);
    const { code, err, said } = await attempt(INIT);
    const elector = await desk.host('a').property('koi-elector', 'ActiveState');
    await desk.host('b').type('nft delete table inet office');
    await type(INIT);
    await desk.guests.until('there is a master', ({ master }) => master !== '');
    t.is(code, 1, said);
    for (const named of [/firewall/, /42012/, /\bb\b/]) t.regex(err, named);
    t.notRegex(said, /continue-without|Unpacking/);
    t.is(elector, 'inactive');
  },
);

here(
  'add-service names all that the standby lacks in one go, and leaves the primary alone',
  async (t) => {
    const before = await processesOn('a');
    const { code, err } = await attempt('koi-setup add-service postgresql');
    t.is(code, 1);
    for (const named of [/shop\.crt/, /shop\.key/, /sv_SE/, /archive-wal/]) t.regex(err, named);
    t.deepEqual(await processesOn('a'), before);
  },
);

here('after one repair PostgreSQL is protected, and add-service says what changes', async (t) => {
  await desk.host('b').type(HANDMADE_PARTS);
  const said = await type('koi-setup add-service postgresql');
  await servers.assertNoLoss(t, PAIR, ['postgresql']);
  t.is(await servers.postgresql('b', 'show work_mem'), '12MB');
  t.is(await servers.postgresql('b', 'select taste from sale limit 1'), '[1,2]');
  t.regex(said, /koi-admin is-master/);
  t.regex(said, /listen_addresses/);
});

here("add-service asks before it discards the standby's own account", async (t) => {
  const { code, said } = await attempt('koi-setup add-service mariadb');
  t.not(code, 0, said);
  for (const named of [/reports/, /--yes/]) t.regex(said, named);
  t.is(await servers.mariadb('b', OWN_ACCOUNT), 'reports');
});

here("MariaDB's standby runs with the primary's configuration", async (t) => {
  // An editor on Windows has written this file, which copy-config and hand-back read too.
  await desk.typeOnPair(
    `printf 'from-the-vault\\r\\n' | install -m 600 /dev/stdin /etc/koi/mariadb.password`,
  );
  await type('koi-setup add-service mariadb --yes');
  await servers.assertNoLoss(t);
  const settings = 'select @@max_connections, @@innodb_buffer_pool_size >> 20';
  t.is(await servers.mariadb('b', settings), '173\t64');
  t.is(await servers.mariadb('b', OWN_ACCOUNT), '');
});

here('ordinary starts have left no warning about an answer, and no failure', async (t) => {
  for (const host of PAIR) {
    const journal = await desk.host(host).journal('koi-runner', 0);
    t.regex(journal, /mariadb/);
    t.is(journal.match(/.*check answers has failed.*/g), null);
    t.is(await desk.host(host).type('koi-admin failures'), 'no failures have been recorded\n');
  }
});

here("add-service asks before it locks Valkey's clients out", async (t) => {
  const host = desk.host(await desk.untilReady());
  await host.type(
    `${INSTALL} valkey-server && valkey-cli set cart 1 && valkey-cli acl setuser till on`,
  );
  const { code, said } = await attempt('koi-setup add-service redis');
  t.not(code, 0, said);
  for (const named of [/password/, /\btill\b/, /--yes/]) t.regex(said, named);
  t.is(await host.type('valkey-cli get cart'), '1\n');
});

here("the hint for a standby's own keys leaves a Valkey that starts", async (t) => {
  const master = await desk.untilReady();
  const standby = desk.host(otherThan(master));
  await standby.type(`${INSTALL} valkey-server && valkey-cli set trial 1 && valkey-cli save`);
  const { code, err } = await attempt(`koi-setup add-service redis first-host=${master} --yes`);
  t.is(code, 1, err);
  const [, hint = 'false'] = /run this on that host: (.*)/.exec(err) ?? [];
  await standby.type(`systemctl stop valkey-server && ${hint} && systemctl start valkey-server`);
  t.is(await standby.type('valkey-cli dbsize'), '0\n');
});

here("a certificate hook's reload reaches the primary and the standby", async (t) => {
  for (const host of PAIR) {
    const before = await processesOn(host);
    await renewCertificate(host, 'second', 'postgresql');
    await renewCertificate(host, 'third', INSTANCE);
    t.deepEqual(await processesOn(host), before);
  }
});

here('a switchover lets the archive script complete its file', async (t) => {
  const master = await desk.untilReady();
  const host = desk.host(master);
  await host.type(`touch ${SLOW_ARCHIVE}`);
  const file = await servers.postgresql(master, 'select pg_walfile_name(pg_switch_wal())');
  await host.untilSucceeds(`test ! -e ${SLOW_ARCHIVE}`);
  await host.type(`koi-admin promote ${otherThan(master)} --wait`);
  await host.untilSucceeds(`gzip -t ${ARCHIVE}/${file}.gz ${ARCHIVE}/*.gz`, 1_000);
  t.is(await host.type(`zcat ${ARCHIVE}/${file}.gz | wc -c`), `${16 * 2 ** 20}\n`);
  t.is(await desk.untilReady(), otherThan(master));
  await servers.assertNoLoss(t);
  t.notRegex(await type('koi-setup status'), /wal_keep_size/);
});

here("MariaDB's event and a cron job of postgres follow the master", async (t) => {
  const master = await desk.untilReady();
  await untilEventRuns(master);
  for (const host of PAIR) {
    const job = `koi-admin is-master && psql -qc "insert into job values ('${host}')" shop`;
    const asCron = 'cd / && runuser -u postgres -- env -i PATH=/usr/bin:/bin sh';
    // cron would mail any output.
    const silent = { code: host === master ? 0 : 1, out: '', err: '' };
    t.deepEqual(await desk.host(host).attempt(`${asCron} <<'END'\n${job}\nEND`), silent);
  }
  t.is(await servers.postgresql(master, 'select host from job'), master);
  t.like(await desk.host('c').attempt('koi-admin is-master'), { code: 1 });
});

here('add-service says what PostgreSQL needs for a virtual address', async (t) => {
  const said = await type(`koi-setup add-service virtual-ip address=${ADDRESS}/32`);
  for (const named of [/listen_addresses/, /koi-admin restart/]) t.regex(said, named);
});

here('changes on the primary alone reach both running servers, and open the address', async (t) => {
  const master = desk.host(await desk.untilReady());
  await master.type(`sed -i "s/^listen_addresses.*/listen_addresses = '*'/" ${POSTGRESQL_FILE} &&
    echo 'wait_timeout = 7200' >>${MARIADB_FILE}`);
  const said = await type('koi-setup copy-config --yes');
  await master.type('koi-admin restart');
  await untilAddressLeadsTo(await desk.untilReady());
  for (const host of PAIR) {
    t.is(await servers.postgresql(host, 'show listen_addresses'), '*');
    t.is(await servers.mariadb(host, 'select @@global.wait_timeout'), '7200');
  }
  await servers.assertNoLoss(t);
  t.regex(said, /listen_addresses is .* will become \* after `koi-admin restart`/);
  t.regex(said, /wait_timeout is 28800, and will become 7200 after `koi-admin restart`/);
});

here('after a power cut the other host serves, and the old master follows unaided', async (t) => {
  const old = await desk.untilReady();
  await desk.guests.cutPower(old);
  try {
    await servers.assertNoLoss(t, [otherThan(old)]);
  } finally {
    await desk.guests.switchOn(old);
    servers.connectToMariadb(old);
  }
  t.is(await desk.untilReady(), otherThan(old));
  await untilAddressLeadsTo(otherThan(old));
  await untilEventRuns(otherThan(old));
  await servers.assertNoLoss(t);
});

here(
  "systemctl refuses to start or stop a server, also after a boot, and names koi's command",
  async (t) => {
    for (const name of PAIR) {
      const host = desk.host(name);
      const before = await processesOn(name);
      for (const unit of UNITS) {
        for (const verb of ['restart', 'start', 'stop']) {
          const { code, err } = await host.attempt(`systemctl ${verb} ${unit}`);
          t.not(code, 0, `${name}# systemctl ${verb} ${unit}`);
          t.regex(err, /refused.*systemctl status/s);
        }
        t.regex((await host.attempt(`systemctl status ${unit}`)).out, /koi-admin restart/);
      }
      t.not((await host.attempt(`pg_ctlcluster ${VERSION} main stop`)).code, 0);
      await renewCertificate(name, 'fourth', 'postgresql');
      t.deepEqual(await processesOn(name), before);
      t.is(await host.type('systemctl --failed --no-legend'), '');
    }
  },
);

here('Ctrl-C in a hand-back says how to continue', async (t) => {
  await desk.untilReady();
  const { code, err } = await attempt(INTERRUPTED_HAND_BACK);
  t.not(code, 0);
  for (const named of [/may be down/, /command again/]) t.regex(err, named);
});

here('status names the unfinished hand-back, and is not READY', async (t) => {
  const { code, said } = await attempt('koi-setup status');
  t.regex(said, /koi-setup hand-back/);
  t.notRegex(said, /READY/);
  t.is(code, 1);
});

here('the hand-back continues, and says that it has finished', async (t) => {
  const { master } = await desk.guests.membership();
  const said = await type(HAND_BACK);
  await servers.assertNoLoss(t);
  await untilAddressLeadsTo(master);
  await untilEventRuns(master);
  t.regex(said, /finished/);
  t.notRegex(said, /address-address/);
  t.notRegex((await attempt('koi-setup status')).said, /hand-back/);
});

here('afterwards systemctl restarts and reloads the servers as before koi', async (t) => {
  for (const host of PAIR) {
    const before = await processesOn(host);
    await desk.host(host).type('systemctl restart postgresql mariadb');
    await servers.assertNoLoss(t);
    const after = await processesOn(host);
    for (const [index, unit] of [INSTANCE, 'mariadb'].entries()) {
      t.not(after[index], before[index], unit);
      t.is(await desk.host(host).property(unit, 'MainPID'), after[index] ?? '', unit);
    }
    await renewCertificate(host, 'fifth', 'postgresql');
    t.notRegex(await desk.host(host).type(`systemctl cat ${UNITS.join(' ')}`), /koi/);
    t.is(await desk.host(host).type('systemctl --failed --no-legend'), '');
  }
});
