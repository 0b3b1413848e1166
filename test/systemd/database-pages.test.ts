// Tests the guides to PostgreSQL and Redis by typing their commands on three hosts with koi: new databases, their
// clients and daily administration.

import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { recommendedProxy, recommendedUrl } from '../applications/applications-page.ts';
import { MarkedPage } from '../man/marked-page.ts';
import { missingForGuests } from './guest-base.ts';
import { GuestCluster, PATIENT_TIMES } from './guest-cluster.ts';
import { fetchPackages } from './guest-packages.ts';
import { trialPackage } from './trial-package.ts';

const here = skipIfMissing(test.serial, missingForGuests());
const page = new MarkedPage('guides/postgresql.md');
let cluster: GuestCluster;

test.before('install', async (t) => {
  t.timeout(600_000);
  cluster = await GuestCluster.openReady(trialPackage(), PATIENT_TIMES);
  await fetchPackages(cluster, 'postgresql', 'haproxy', 'redis-server');
});
test.after.always('remove', async () => await cluster?.close());

here('its lines make a primary with two standbys, which clients find wherever it is', async (t) => {
  await cluster.typeLines(page.lines('install'));
  // When Debian's server has ended, its unit runs a stop command. On a busy host that comes late.
  const late = '/run/systemd/system/postgresql@.service.d';
  const stop =
    'ExecStop=sleep 1\\nExecStop=pg_ctlcluster --skip-systemctl-redirect -m fast %%i stop';
  await cluster.typeEverywhere(
    () => `mkdir ${late} && printf '[Service]\\nExecStop=\\n${stop}\\n' >${late}/late.conf
      systemctl daemon-reload`,
  );
  await cluster.addService(...page.service('service'));
  await cluster.untilSettled();
  await cluster.typeLines(page.lines('database'));
  const string = recommendedUrl('postgresql');
  const ask = async (host: string, statement: string) => {
    const line = `PGPASSWORD='change me' psql -XAtq '${string}' -c "${statement}"`;
    return (await cluster.guest(host).type(line)).trim();
  };
  await ask('b', 'create table deed (number int)');
  await ask('c', 'insert into deed values (1)');
  await cluster.typeLines(page.lines('switchover'));
  await ask('a', 'insert into deed values (2)');
  await cluster.untilSettled();
  t.is(await ask('a', 'select count(*) from deed'), '2');
  t.is((await cluster.untilSettled()).master, 'b');
  for (const guest of cluster.others()) {
    const failures = await guest.type('koi-admin failures');
    t.is(failures.trim(), 'no failures are on record', guest.tell());
  }
});

here('clients that know one host only come to the primary as well', async (t) => {
  const [name, settings] = new MarkedPage('guides/applications.md').service('address');
  await cluster.addService(name, settings);
  const client = cluster.guest('c');
  await client.type('apt install -y haproxy');
  const proxy = recommendedProxy('sql');
  await client.type(`cat >>/etc/haproxy/haproxy.cfg <<'END'\n${proxy}END`);
  await client.type('systemctl restart haproxy');
  for (const guest of cluster.others()) {
    const listen = `http: { listen: "${cluster.network.addressOf(guest.name)}:42080" }`;
    await guest.type(`echo '${listen}' >>/etc/koi/koi.yaml && systemctl restart koi-elector`);
  }
  const [, address = ''] = /^addresses: ([\d.]+)/m.exec(settings) ?? [];
  const places = [`host=${address}`, 'host=127.0.0.1 port=5000'];
  const untilServed = async (primary: string) => {
    for (const place of places) {
      const string = `${place} user=shop dbname=shop connect_timeout=2`;
      const statement = 'select host(inet_server_addr()), pg_is_in_recovery()';
      const line = `PGPASSWORD='change me' psql -XAtq '${string}' -c "${statement}"`;
      const found = place.includes('port') ? cluster.network.addressOf(primary) : address;
      await cluster.untilTrue(`${place} leads to ${primary}`, async () => {
        const { out } = await client.attempt(line);
        return out.trim() === `${found}|f` || undefined;
      });
    }
  };
  const { master } = await cluster.untilSettled();
  await untilServed(master);
  const [next] = cluster.others(master, 'c');
  if (next === undefined) throw new Error('there is no other host');
  await client.type(`koi-admin promote ${next.name} --wait`);
  await untilServed(next.name);
  t.deepEqual(cluster.faults(), []);
});

here('a standby that was stopped by hand is started again by koi', async (t) => {
  const { master } = await cluster.untilSettled();
  const [standby] = cluster.others(master);
  if (standby === undefined) throw new Error('there is no standby');
  const file = '/var/lib/postgresql/15/main/postmaster.pid';
  const before = await standby.type(`head -n 1 ${file}`);
  const stop = '/usr/lib/postgresql/15/bin/pg_ctl stop -D /var/lib/postgresql/15/main';
  await standby.type(`runuser -u postgres -- ${stop}`);
  const after = await cluster.untilTrue('its server runs again', async () => {
    const { code, out } = await standby.attempt(`head -n 1 ${file}`);
    return code === 0 && out !== before ? out : undefined;
  });
  t.not(after, before);
  t.is((await cluster.untilSettled()).master, master);
});

here('all servers restart with a single switchover', async (t) => {
  const file = '/var/lib/postgresql/15/main/postmaster.pid';
  const servers = () =>
    Promise.all(cluster.others().map((guest) => guest.type(`head -n 1 ${file}`)));
  const { master, epoch } = await cluster.untilSettled();
  const before = await servers();
  await cluster.guest(master).type(new MarkedPage('operation/routine.md').line('restart'));
  t.is((await cluster.untilSettled()).epoch, epoch + 1n);
  for (const [index, server] of (await servers()).entries()) t.not(server, before[index]);
});

here("Debian's Redis takes writes on the master, and the others copy them", async (t) => {
  const redis = new MarkedPage('guides/redis.md');
  await cluster.typeLines(redis.lines('install'));
  await cluster.addService(...redis.service('service'));
  const ask = async (host: string, command: string) => {
    const line = `REDISCLI_AUTH=$(cat /etc/koi/redis.password) timeout 5 redis-cli ${command}`;
    return (await cluster.guest(host).attempt(line)).out.trim();
  };
  const { master } = await cluster.untilSettled();
  await cluster.untilTrue('it takes a write', async () => {
    return (await ask(master, 'set deed 1')) === 'OK' || undefined;
  });
  for (const { name: other } of cluster.others(master)) {
    await cluster.untilTrue(`${other} has it`, async () => {
      return (await ask(other, 'get deed')) === '1' || undefined;
    });
  }
  const { code } = await cluster.guest(master).attempt('systemctl is-enabled redis-server');
  t.not(code, 0, 'only koi starts it');
});
