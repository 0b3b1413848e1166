// Tests that Debian's servers have the same variables, limits and umask under koi as under their own units.
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { chosenDebian, DEBIANS } from './debian-release.ts';
import type { Guest } from './guest.ts';
import { missingForGuests } from './guest-base.ts';
import { GuestCluster } from './guest-cluster.ts';
import { fetchPackages } from './guest-packages.ts';
import { trialPackage } from './trial-package.ts';

const here = skipIfMissing(test.serial, missingForGuests());

const VERSION = DEBIANS[chosenDebian()].postgresql;
const SERVERS = [
  { agent: 'postgresql', unit: `postgresql@${VERSION}-main`, program: 'postgres' },
  { agent: 'mariadb', unit: 'mariadb', program: 'mariadbd' },
  { agent: 'redis', unit: 'redis-server', program: 'redis-server' },
];

const DROP_IN = String.raw`[Service]
Environment="OWN_A=a \"b\" $c \\ 'ä'\nd" OWN_B=unit OWN_GONE=1 LD_PRELOAD=libanl.so.1
EnvironmentFile=/etc/own *.env
EnvironmentFile=-/etc/absent
UnsetEnvironment=OWN_GONE
LimitNOFILE=12345:12346
LimitCORE=4096
UMask=0027
Nice=1`;

const UNIT_FILE = String.raw`# OWN_NOT=1
OWN_B = hunter2 # $(id)
OWN_C="x \" \y
z" 'w'
OWN_D=it's\
 continued`;

const DEBIAN_FILE = String.raw`OWN_B = 'hunter2 it''s \n # $(id)' # comment
OWN_lower 12
PGHOST = '/nowhere'
LD_PRELOAD = 'libanl.so.1'`;

let cluster: GuestCluster;
let guest: Guest;

function write(file: string, text: string): Promise<string> {
  const coded = Buffer.from(`${text}\n`).toString('base64');
  return guest.type(`mkdir -p "$(dirname '${file}')" && echo ${coded} | base64 -d >'${file}'`);
}

/** Redis overwrites its variables, so only the preloaded library shows them. */
function environmentOf(program: string): Promise<string> {
  return guest.type(`cd /proc/$(pgrep -ox ${program}) && grep -E 'open files|core' limits && grep Umask status &&
    grep -om 1 libanl maps && grep -zE '^(OWN_|PGDATA|PGHOST|LANG=)' environ | sort -z | tr '\\0' '\\n'`);
}

test.before('install', async (t) => {
  t.timeout(900_000);
  cluster = await GuestCluster.open(trialPackage(), ['a']);
  guest = cluster.guest('a');
  const packages = [`postgresql-${VERSION}`, 'mariadb-server', 'mariadb-backup', 'redis-server'];
  await fetchPackages(cluster, ...packages);
  await guest.type(
    `DEBIAN_FRONTEND=noninteractive apt-get -y install --no-install-recommends ${packages.join(' ')} ./koi.deb`,
    600_000,
  );
  await write('/etc/own 1.env', UNIT_FILE);
  await write(`/etc/postgresql/${VERSION}/main/environment`, DEBIAN_FILE);
  for (const { unit } of SERVERS)
    await write(`/etc/systemd/system/${unit}.service.d/own.conf`, DROP_IN);
  await guest.type(`chmod 600 /etc/own* && systemctl daemon-reload && systemctl set-environment OWN_ALL='a b' &&
    systemctl restart ${SERVERS.map(({ unit }) => unit).join(' ')}`);
  await guest.type(`koi-setup init a=${cluster.network.addressOf('a')} --times patient`);
});
test.after.always('remove', async () => await cluster?.close());

for (const { agent, unit, program } of SERVERS) {
  here(`${agent} keeps its environment, and add-service names the rest`, async (t) => {
    const before = await environmentOf(program);
    const said = await guest.type(`koi-setup add-service ${agent} --yes 2>&1`);
    t.regex(await guest.type(`cat /proc/$(pgrep -ox ${program})/cgroup`), /koi-runner/);
    t.is(await environmentOf(program), before);
    t.deepEqual(said.match(/(?<=starts the server without )[^:]*/g), [`Nice= of ${unit}.service`]);
    t.notRegex(said, /hunter2/);
  });
}

here('a secret is in no log, command line or public file', async (t) => {
  t.is(await guest.type("grep -rlE 'hunter[2]' /run/koi* | xargs stat -c %a"), '600\n600\n');
  t.notRegex(await guest.type('journalctl -u koi-runner && ps -eww -o args'), /hunter2/);
});

here('a restart applies a changed drop-in of a guarded unit', async (t) => {
  await guest.type(`sed -i s/12345:12346/13000/ /etc/systemd/system/*.d/own.conf && systemctl daemon-reload &&
    koi-admin stop a --wait && koi-admin start a --wait`);
  for (const { program } of SERVERS) {
    await guest.untilSucceeds(`grep 13000 /proc/$(pgrep -ox ${program})/limits`, 500);
    t.regex(await environmentOf(program), /libanl/);
  }
});
