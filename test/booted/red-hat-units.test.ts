// Tests that koi takes servers over from systemd on a host with the places and units of Red Hat's family: afterwards
// only koi starts them. The programs are Debian's.

import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { TestNetwork } from '../daemons/cluster/test-network.ts';
import { ROOT, type Settings, scriptEnvironment } from '../programs/agents/trial-service.ts';
import { Guest } from './guest.ts';
import { guestBase, missingForGuests } from './guest-base.ts';
import { GuestFolder } from './guest-folder.ts';
import { writeHostNames } from './guest-layer.ts';
import { fetchPackages } from './guest-packages.ts';

const here = skipIfMissing(test.serial, missingForGuests());
let folder: GuestFolder | undefined;
let network: TestNetwork | undefined;
let guest: Guest;

/**
 * Unpacks Debian's packages, and does what PGDG's and those of RHEL 8 do instead of their scripts. The units are
 * theirs, but restart their servers.
 */
const INSTALL = `set -e
for package in *.deb; do
  dpkg --fsys-tarfile "$package" | tar -xC / --keep-directory-symlink --exclude=./usr/lib/systemd
done
rm -r /etc/debian_version /var/log/postgresql
useradd --system --user-group --home-dir /var/lib/pgsql postgres
useradd --system --user-group redis
install -d -o postgres -g postgres -m 700 /var/lib/pgsql /var/lib/pgsql/17 /pgdata
install -d -o postgres -g postgres /run/postgresql
install -d -o redis -g redis /var/lib/redis /var/log/redis
mkdir /usr/pgsql-17
ln -s /usr/lib/postgresql/17/bin /usr/pgsql-17/bin
ln -sf /usr/pgsql-17/bin/psql /usr/bin/psql
cat >/usr/lib/systemd/system/postgresql-17.service <<'UNIT'
[Service]
Type=notify
User=postgres
Group=postgres
Environment=PGDATA=/var/lib/pgsql/17/data/
ExecStart=/usr/pgsql-17/bin/postgres -D \${PGDATA}
ExecReload=/bin/kill -HUP $MAINPID
KillMode=mixed
KillSignal=SIGINT
TimeoutSec=infinity
Restart=always
[Install]
WantedBy=multi-user.target
UNIT
install -o redis -m 640 /etc/redis/redis.conf /etc/redis.conf
rm -r /etc/redis
cat >/usr/lib/systemd/system/redis.service <<'UNIT'
[Service]
Type=notify
ExecStart=/usr/bin/redis-server /etc/redis.conf --daemonize no --supervised systemd
User=redis
Group=redis
RuntimeDirectory=redis
RuntimeDirectoryMode=0755
Restart=always
[Install]
WantedBy=multi-user.target
UNIT
systemctl daemon-reload
systemctl enable --now redis
echo secret | install -m 600 /dev/stdin /etc/redis.password
echo '*:*:*:koi:secret' | install -o postgres -m 600 /dev/stdin /etc/postgresql.pass`;

/** An administrator has moved the data to another disk, as PGDG's unit recommends. */
const BEGIN = `set -e
mkdir /etc/systemd/system/postgresql-17.service.d
printf '[Service]\\nEnvironment=PGDATA=/pgdata/17\\n' >/etc/systemd/system/postgresql-17.service.d/data.conf
systemctl daemon-reload
runuser -u postgres -- /usr/pgsql-17/bin/initdb -A peer -D /pgdata/17
echo 'logging_collector = on' >>/pgdata/17/postgresql.conf
systemctl enable --now postgresql-17
runuser -u postgres -- psql -c 'create table deed as select 1 as number'`;

test.before('boot', async (t) => {
  t.timeout(600_000);
  const base = guestBase('trixie');
  network = await TestNetwork.open(['a']);
  folder = new GuestFolder();
  const shared = folder.makeFolder('shared');
  const [, option = ''] = network.enter('a');
  const namespace = option.slice('--net='.length);
  guest = new Guest({
    name: 'a',
    folder,
    layers: [base, folder.makeFolder('empty')],
    namespace,
    shared: [shared],
    visible: [ROOT],
  });
  writeHostNames(guest.upper, 'a', ['a'], network);
  await guest.start();
  const typeEverywhere = async (lineFor: (guest: Guest) => string) => {
    await guest.type(lineFor(guest));
  };
  const debs = await fetchPackages(
    { debian: 'trixie', shared, typeEverywhere },
    'postgresql-17',
    'redis-server',
  );
  await guest.type(`cd ${debs}\n${INSTALL}`);
});
test.after.always('remove', async () => {
  await folder?.close();
  network?.close();
});

/** Runs an agent's script on the guest. */
async function run(agent: string, settings: Settings, action: string, changes = {}) {
  const home = join(ROOT, 'agents', agent);
  const variables = {
    ...scriptEnvironment(action, settings),
    KOI_AGENT: home,
    KOI_TELL: '/run/tell/50-trial',
    KOI_SERVICE: agent,
    KOI_TIME: '30000',
    KOI_MEMBERS: 'a=192.0.2.1',
    ...changes,
  };
  const words = Object.entries(variables).map(([name, value]) => `'${name}=${value}'`);
  const script = `env -i ${words.join(' ')} ${home}/${action}`;
  // The server keeps the output open.
  const { code } = await guest.attempt(
    `mkdir -p /run/tell/50-trial /run/tell/ask ${agent} && cd ${agent} && touch koi-service.yaml
    ${script} >/run/said 2>&1 </dev/null`,
  );
  return { code, said: (await guest.type('cat /run/said')).trim() };
}

const postgresql = {
  'first-host': 'a',
  passfile: '/etc/postgresql.pass',
  port: '5432',
  cluster: '17/main',
  synchronous: 'available',
  'accept-loss': '',
  tls: 'prefer',
  'tls-ca': '',
  programs: '',
  data: '',
  configuration: '',
  sockets: '/var/run/postgresql',
  log: '',
};
const redis = {
  'password-file': '/etc/redis.password',
  program: 'redis-server',
  port: '6379',
  user: '',
  'min-replicas-to-write': '0',
  'accept-loss': '',
  configuration: '',
};

/** Whether systemd runs a unit, and whether it starts it at boot. */
async function stateOf(unit: string): Promise<string> {
  const enabled = await guest.attempt(`systemctl is-enabled ${unit}`);
  return `${await guest.property(unit, 'ActiveState')} ${enabled.out.trim()}`;
}

async function requireGuard(unit: string): Promise<void> {
  await guest.untilSucceeds(`systemctl show -p RefuseManualStop ${unit} | grep yes`, 500);
  await guest.type(`systemctl restart ${unit} 2>&1 | grep 'Operation refused'`);
}

here('a PostgreSQL of PGDG is taken over from its unit, but no other one', async (t) => {
  await guest.type(BEGIN);
  const other = await run('postgresql', { ...postgresql, data: '/pgdata/16' }, 'start');
  t.regex(other.said, /^another server is using port 5432, with its data in \/pgdata\/17: /);
  t.is((await run('postgresql', postgresql, 'start')).code, 0);
  t.is(await stateOf('postgresql-17'), 'active enabled');
  const master = { KOI_IS_PROMOTED: '1', KOI_STATE: 'master', KOI_MASTER: 'a' };
  const end = await run('postgresql', postgresql, 'promote', master);
  t.is(end.code, 0, end.said);
  await requireGuard('postgresql-17');
  t.is(await stateOf('postgresql-17'), 'active disabled');
  t.is(await guest.property('postgresql-17', 'MainPID'), '0');
  await guest.type(
    'echo work_mem=5MB >>/pgdata/17/postgresql.conf; systemctl reload postgresql-17',
  );
  await guest.untilSucceeds("runuser -u postgres -- psql -XAtc 'show work_mem' | grep 5MB");
  const ask = "runuser -u postgres -- psql -XAtc 'show data_directory; table deed'";
  t.is(await guest.type(ask), '/pgdata/17\n1\n');
});

here('a Redis of RHEL 8 is taken over from its unit', async (t) => {
  t.is(await stateOf('redis'), 'active enabled');
  const end = await run('redis', redis, 'start');
  t.is(end.code, 0, end.said);
  await requireGuard('redis');
  t.is(await stateOf('redis'), 'inactive disabled');
  t.is(await guest.type('REDISCLI_AUTH=secret redis-cli ping'), 'PONG\n');
});
