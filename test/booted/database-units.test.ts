// Tests what systemctl and the packages do to the units of databases that koi runs. One host has four of them, from the
// last release, and a PostgreSQL that koi does not manage.
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { chosenDebian, DEBIANS } from './debian-release.ts';
import type { Guest } from './guest.ts';
import { missingForGuests } from './guest-base.ts';
import { GuestCluster } from './guest-cluster.ts';
import { fetchPackages } from './guest-packages.ts';
import { packRelease } from './other-version.ts';
import { LAST_RELEASE, missingRelease } from './released-programs.ts';
import { trialPackage } from './trial-package.ts';

const here = skipIfMissing(test.serial, missingForGuests(), missingRelease(LAST_RELEASE));

const VERSION = DEBIANS[chosenDebian()].postgresql;
const [MAIN, OTHER] = [`postgresql@${VERSION}-main`, `postgresql@${VERSION}-other`];
const SERVERS = [`postgresql-${VERSION}`, 'mariadb-server', 'redis-server', 'pgbouncer'];
const UNITS = [
  ...['postgresql', MAIN, 'pgbouncer', 'pgbouncer.socket', 'redis-server'],
  ...['mariadb', 'mysql', 'mariadb.socket'],
];

const APT = 'DEBIAN_FRONTEND=noninteractive apt-get -y';
const PROCESSES = `head -n 1 /var/lib/postgresql/${VERSION}/main/postmaster.pid &&
  for name in mariadbd redis-server pgbouncer; do pgrep -x $name || exit; done`;
const FAILED =
  "systemctl list-units --failed --no-legend 'postgres*' 'maria*' 'redis*' 'pgb*' 'koi*'";

const NEEDED = `mariadb.service redis-server.service pgbouncer.service ${MAIN}.service`;
const APPLICATION = `printf '%s\\n' '[Unit]' 'Requires=${NEEDED}' 'After=${NEEDED}' \\
  '[Service]' 'ExecStart=sleep 3600' '[Install]' WantedBy=multi-user.target >/etc/systemd/system/shop.service`;

let cluster: GuestCluster;
let guest: Guest;
let processes: string;

const psql = (statement: string, port = 5_432) =>
  `runuser -l postgres -c "psql -XAt -p ${port} -c \\"${statement}\\""`;

async function untilRefusal(answer: 'yes' | 'no', units = UNITS): Promise<void> {
  const answers = `systemctl show --value -p RefuseManualStop ${units.join(' ')}`;
  await guest.untilSucceeds(`[ $(${answers} | grep -c ${answer}) = ${units.length} ]`, 500);
}

async function requireReload(command: string, value: string, ports = [5_432]): Promise<void> {
  await guest.type(
    `echo 'work_mem = ${value}' | tee -a /etc/postgresql/*/*/postgresql.conf && ${command}`,
  );
  for (const port of ports)
    await guest.untilSucceeds(`${psql('show work_mem', port)} | grep -x ${value}`);
}

test.before('install the last release', async (t) => {
  t.timeout(900_000);
  cluster = await GuestCluster.open(trialPackage(), ['a']);
  guest = cluster.guest('a');
  const place = join(cluster.shared, 'last');
  const last = await packRelease(LAST_RELEASE, place, '--deb');
  const packages = [...SERVERS, 'mariadb-backup', 'logrotate'];
  await fetchPackages(cluster, ...packages);
  await guest.type(`${APT} install --no-install-recommends ${packages.join(' ')} ${last}`);
  await guest.type(`koi-setup init a=${cluster.network.addressOf('a')} --times patient`);
  for (const agent of ['postgresql', 'mariadb', 'redis', 'pgbouncer'])
    await guest.type(`koi-setup add-service ${agent}`);
  await guest.type(`pg_createcluster --start --port 5433 ${VERSION} other`);
  processes = await guest.type(PROCESSES);
});
test.after.always('remove', async () => await cluster?.close());
test.afterEach('no unit has failed', async (t) => t.is(await guest.type(FAILED), ''));

here('an upgrade of koi keeps the units guarded, and restarts no server', async (t) => {
  await guest.type(`${APT} install ./koi.deb`);
  await untilRefusal('yes');
  t.is(await guest.type(PROCESSES), processes);
});

here("a start, stop or restart is refused, and the status names koi's command", async (t) => {
  const commands = UNITS.flatMap((unit) =>
    ['start', 'stop', 'restart'].map((verb) => `systemctl ${verb} ${unit}`),
  );
  for (const line of [...commands, 'service mariadb start', `pg_ctlcluster ${VERSION} main stop`]) {
    const { code, err } = await guest.attempt(line);
    t.not(code, 0, line);
    t.regex(err, /Operation refused.*systemctl status/s, line);
  }
  for (const unit of UNITS)
    t.regex((await guest.attempt(`systemctl status ${unit}`)).out, /^.*koi-admin restart a/);
  t.is(await guest.type(PROCESSES), processes);
});

here('to release an unknown service is no silent success', async (t) => {
  const { err } = await guest.attempt(
    '/usr/share/koi/agents/resident/unit-guards release 50-redis',
  );
  t.regex(err, /not guarding any unit for a service named 50-redis/);
});

here('a unit that requires a database starts, but no second server', async (t) => {
  await guest.type(`systemd-run --wait -p 'Requires=${NEEDED}' -p 'After=${NEEDED}' true`);
  t.is(await guest.type(PROCESSES), processes);
});

here('a reload reaches the servers, and the other cluster keeps its unit', async (t) => {
  await requireReload('systemctl reload postgresql', '5MB', [5_432, 5_433]);
  await requireReload(`systemctl reload-or-restart ${MAIN}`, '6MB');
  await requireReload('service postgresql reload', '7MB');
  await requireReload(`systemctl restart ${OTHER}`, '8MB', [5_433]);
  const log = '/var/log/postgresql/pgbouncer.log';
  await guest.type(`: >${log} && systemctl reload pgbouncer`);
  await guest.untilSucceeds(`grep SIGHUP ${log}`);
  t.is(await guest.type(PROCESSES), processes);
});

here('the packages, needrestart and logrotate leave the servers alone', async (t) => {
  t.timeout(600_000);
  await guest.type(`${APT} reinstall postgresql-common ${SERVERS.join(' ')}`);
  await untilRefusal('yes');
  await guest.type('needrestart -r a && logrotate --force /etc/logrotate.conf');
  await requireReload(`systemctl reload ${MAIN} ${OTHER}`, '9MB', [5_432, 5_433]);
  t.is(await guest.type(PROCESSES), processes);
});

here('after a boot the units are guarded, even before koi starts', async (t) => {
  await guest.type(`${APPLICATION} && systemctl enable shop && systemctl disable koi-runner`);
  await cluster.shutDown('a');
  await cluster.switchOn('a');
  await guest.untilSucceeds('systemctl is-active shop');
  t.is((await guest.attempt("pgrep -lx 'mariadbd|redis-server|pgbouncer'")).out, '');
  t.regex((await guest.attempt('systemctl start mariadb')).err, /Operation refused/);
  await guest.type('systemctl enable --now koi-runner');
  await untilRefusal('yes');
  await guest.untilSucceeds(psql('create table deed ()'), 500);
  await t.notThrowsAsync(requireReload(`systemctl reload ${MAIN}`, '10MB'));
  t.is(await guest.property('shop', 'ActiveState'), 'active');
});

here('a hand-back gives the units back, and add-service takes them again', async (t) => {
  t.timeout(600_000);
  await guest.type('koi-setup hand-back postgresql pgbouncer --yes');
  await guest.type('systemctl restart postgresql pgbouncer');
  for (const unit of [MAIN, 'pgbouncer']) t.not(await guest.property(unit, 'MainPID'), '0');
  await guest.type(`koi-setup add-service postgresql cluster=${VERSION}/main`);
  await untilRefusal('yes', ['postgresql', MAIN, 'mariadb']);
  t.is(await guest.property('shop', 'ActiveState'), 'active');
});

here('a stopped service keeps its guard until it is removed', async (t) => {
  await guest.type('koi-admin stop a --wait && mv /etc/koi/services/{50,60}-mariadb');
  await guest.type('rm -r /etc/koi/services/50-redis');
  await untilRefusal('no', ['redis-server']);
  await guest.type('systemctl start redis-server');
  t.is(await guest.property('redis-server', 'ActiveState'), 'active');
  t.regex((await guest.attempt('systemctl start mariadb')).err, /Operation refused/);
  t.not((await guest.attempt(`systemctl reload ${MAIN}`)).code, 0);
});

here('without koi nothing of the guards is left', async (t) => {
  await guest.type(`${APT} remove koi`);
  t.is(await guest.type("find /run/systemd/system /etc/dpkg -name '*koi*'"), '');
  t.is(await guest.type("find /etc/systemd/system -name 'zz-koi*'"), '');
  await guest.type(`echo auto >/etc/postgresql/${VERSION}/main/start.conf`);
  await guest.type(`systemctl start mariadb ${MAIN}`);
  for (const unit of [MAIN, 'mariadb']) t.not(await guest.property(unit, 'MainPID'), '0');
});
