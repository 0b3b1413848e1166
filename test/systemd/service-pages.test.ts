// Tests the guides to a systemd unit and to gateways by typing their commands on three hosts with koi.

import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test, { type ExecutionContext } from 'ava';
import { MarkedPage } from '../man/marked-page.ts';
import { missingForGuests } from './guest-base.ts';
import { GuestCluster, PATIENT_TIMES } from './guest-cluster.ts';
import { fetchPackages } from './guest-packages.ts';
import { trialPackage } from './trial-package.ts';

const here = skipIfMissing(test.serial, missingForGuests());
let cluster: GuestCluster;

test.before('install', async (t) => {
  t.timeout(600_000);
  cluster = await GuestCluster.openReady(trialPackage(), PATIENT_TIMES);
  await fetchPackages(cluster, 'nginx-light', 'haproxy');
});
test.after.always('remove', async () => await cluster?.close());

/** The hosts on which nginx runs. */
async function hostsWithNginx(): Promise<readonly string[]> {
  const hosts = cluster.others();
  const answers = await Promise.all(hosts.map((guest) => guest.attempt('pidof nginx')));
  return hosts.filter((_, index) => answers[index]?.code === 0).map(({ name }) => name);
}

/** The unit is promoted last, a while after its host has become master. */
async function untilNginxMoves(t: ExecutionContext, from: string): Promise<string> {
  await cluster.until('another host is master', ({ master }) => !['', from].includes(master));
  const { master } = await cluster.untilSettled();
  const hosts = await cluster.untilTrue('nginx runs', async () => {
    const found = await hostsWithNginx();
    return found.length > 0 ? found : undefined;
  });
  t.deepEqual(hosts, [master]);
  return master;
}

here('a unit runs on the master alone, and elsewhere when it has failed', async (t) => {
  t.timeout(300_000);
  const page = new MarkedPage('guides/systemd-unit.md');
  await cluster.typeLines(page.lines('install'));
  await cluster.addService(...page.service('service'));
  const master = await untilNginxMoves(t, '');
  await cluster.guest(master).type('systemctl kill --signal=KILL nginx');
  const next = await untilNginxMoves(t, master);
  // The failed host is held back for a minute.
  const [other = ''] = cluster.others(next, master).map(({ name }) => name);
  await cluster.guest(other).type(`koi-admin promote ${other} --wait`);
  t.is(await untilNginxMoves(t, next), other);
});

here('two gateways have one address, and a dead one is followed', async (t) => {
  t.timeout(300_000);
  // Both applications run on c. nginx already uses port 80.
  const application = `require("http").createServer((_, got) => got.end("served")).listen(8080, "0.0.0.0")`;
  const c = cluster.guest('c');
  await c.type('systemctl stop koi-runner');
  await c.type(`systemd-run /usr/lib/koi/node -e '${application}'`);
  await cluster.typeEverywhere(
    () => `echo '${cluster.network.addressOf('c')} app1 app2' >>/etc/hosts`,
  );
  const page = new MarkedPage('guides/gateways.md');
  await cluster.typeLines(page.lines('install'));
  const proxy = page.block('haproxy');
  for (const guest of cluster.others('c')) {
    await guest.type(
      `cat >>/etc/haproxy/haproxy.cfg <<'END'\n${proxy.replace(':80\n', ':81\n')}END`,
    );
  }
  await cluster.addService(...page.service('service'));
  await cluster.addService(...new MarkedPage('guides/applications.md').service('address'));
  const ask = `fetch("http://192.0.2.10:81").then((got) => got.text()).then(console.log)`;
  const untilServed = async () =>
    await cluster.untilTrue('a client is served', async () => {
      const { out } = await c.attempt(`timeout 2 /usr/lib/koi/node -e '${ask}'`);
      return out === 'served\n' || undefined;
    });
  await untilServed();
  const { master } = await cluster.untilSettled(['c']);
  await cluster.cutPower(master);
  await cluster.until('the other gateway is master', (now) => !['', master].includes(now.master));
  await untilServed();
  t.deepEqual(cluster.faults(), []);
});

/** Waits until a host has exactly these of the page's two addresses. */
async function untilAddresses(name: string, ...wanted: readonly string[]): Promise<void> {
  await cluster.untilTrue(`${name} has ${wanted.join(' and ')}`, async () => {
    const { out } = await cluster.guest(name).attempt('ip -o -4 address show');
    const found = ['192.0.2.10', '192.0.2.11'].filter((one) => out.includes(`${one}/`));
    return found.join() === wanted.join() || undefined;
  });
}

here('both gateways are active, and one takes over the address of the other', async (t) => {
  t.timeout(300_000);
  const gateways = cluster.others('c');
  const dead = gateways.find(({ runs }) => !runs);
  if (dead === undefined) throw new Error('the test before has cut the power of one');
  await cluster.switchOn(dead.name);
  const page = new MarkedPage('guides/gateways.md');
  await cluster.typeLines(page.lines('both-active'));
  // As long as the default. Before that, hosts may not have found the new group yet.
  await cluster.typeEverywhere(
    () =>
      "sed -i 's/initialPromotion: 1s/initialPromotion: 10s/' /etc/koi/koi.yaml && " +
      'koi-admin reconfigure --daemon elector',
  );
  const [directory, settings] = page.service('second-address');
  const folder = `/etc/koi/services/${directory}`;
  const line = `mkdir -p ${folder} && cat >${folder}/koi-service.yaml <<'END'\n${settings}END`;
  await Promise.all(gateways.map((gateway) => gateway.type(line)));
  const { master } = await cluster.until('there is a master', (now) => now.master !== '');
  const [other = ''] = gateways.map(({ name }) => name).filter((name) => name !== master);
  await untilAddresses(other, '192.0.2.11');
  await untilAddresses(master, '192.0.2.10');
  await cluster.cutPower(other);
  await untilAddresses(master, '192.0.2.10', '192.0.2.11');
  await cluster.switchOn(other);
  await cluster.until('the other gateway is back', ({ groups: [group] }) => {
    return group?.runners.some((one) => one.name === other && one.rejected === '') ?? false;
  });
  await cluster.guest(master).type(`koi-admin promote ${other} --group second --wait`);
  await untilAddresses(other, '192.0.2.11');
  await untilAddresses(master, '192.0.2.10');
  t.deepEqual(cluster.faults(), []);
});
