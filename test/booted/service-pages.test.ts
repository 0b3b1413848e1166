// Tests the guides to a systemd unit, to gateways and to Valkey by typing their commands for two hosts and a witness.

import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { MarkedPage } from '../static/man/marked-page.ts';
import { chosenDebian } from './debian-release.ts';
import { missingForGuests } from './guest-base.ts';
import { trialPackage } from './trial-package.ts';
import { DESK, otherThan, PAIR, Workstation } from './workstation.ts';

const here = skipIfMissing(test.serial, missingForGuests());
const units = new MarkedPage('guides/systemd-unit.md', PAIR);
const gateways = new MarkedPage('guides/gateways.md', PAIR);
const [FIRST, SECOND] = ['192.0.2.10', '192.0.2.11'];
const hasValkey = chosenDebian() !== 'bookworm';
const withValkey = skipIfMissing(
  test.serial,
  missingForGuests(),
  hasValkey ? undefined : 'guests with Valkey (KOI_TEST_DEBIAN=trixie)',
);
let desk: Workstation;

test.before('install', async (t) => {
  t.timeout(600_000);
  const packages = ['nginx-light', 'haproxy', ...(hasValkey ? ['valkey-server'] : [])];
  desk = await Workstation.open(trialPackage(), ['a', 'b', 'c'], packages);
  await desk.install();
});
test.after.always('remove', async () => await desk?.guests.close());

/** Waits until a line succeeds on this host. Returns the hosts on which it succeeds then. */
async function untilSucceeds(host: string, line: string): Promise<readonly string[]> {
  const succeeds = async (name: string) =>
    desk.host(name).runs && (await desk.host(name).attempt(line)).code === 0;
  await desk.guests.untilTrue(`${host}# ${line}`, async () => (await succeeds(host)) || undefined);
  return (await succeeds(otherThan(host))) ? PAIR : [host];
}

const untilAddress = (host: string, address: string) =>
  untilSucceeds(host, `ip -o -4 address show | grep -F ${address}/`);

const valkey = (command: string) =>
  `REDISCLI_AUTH=$(cat /etc/koi/redis.password) valkey-cli -e ${command}`;

withValkey('Valkey is installed, configured, switched over and handed back', async (t) => {
  t.timeout(600_000);
  await desk.typeLines(new MarkedPage('guides/redis.md').lines('add-valkey'));
  const first = await desk.untilReady();
  const next = otherThan(first);
  t.is(await desk.host(first).property('valkey-server', 'UnitFileState'), 'disabled');
  await desk.host(first).type(`${valkey('set deed 1')} && echo 'hz 17' >>/etc/valkey/valkey.conf`);
  await desk.type('koi-setup copy-config --yes');
  await desk.host(first).type('koi-admin restart');
  t.is(await desk.untilReady(), next);
  for (const host of PAIR) t.is(await desk.host(host).type(valkey('config get hz')), 'hz\n17\n');
  await desk.typeLines(new MarkedPage('operation/leaving.md').lines('hand-back'));
  t.is(await desk.host(next).type(valkey('incr deed')), '2\n');
  await untilSucceeds(first, `${valkey('get deed')} | grep -x 2`);
  t.regex(await desk.host(first).type(`! ${valkey('incr deed')} 2>&1`), /^READONLY/);
  for (const host of PAIR) {
    t.is(await desk.host(host).type(valkey('config get hz')), 'hz\n17\n');
    t.regex(await desk.host(host).type('valkey-cli get deed'), /^NOAUTH/);
    t.is(await desk.host(host).property('valkey-server', 'ActiveState'), 'active');
    t.is(await desk.host(host).property('valkey-server', 'UnitFileState'), 'enabled');
    t.is(await desk.host(host).type('koi-admin failures'), 'no failures have been recorded\n');
  }
});

here('a server with a socket and its worker are added together, and handed back', async (t) => {
  t.timeout(600_000);
  await desk.typeOnPair(String.raw`cd /etc/systemd/system && touch /etc/site.env &&
    printf '[Service]\nExecStart=sleep 9999\nEnvironmentFile=/etc/site.env\nStateDirectory=site\n' >site1.0.service &&
    printf '[Socket]\nListenStream=/run/site.sock\n[Install]\nWantedBy=sockets.target\n' >site1.0.socket &&
    printf '[Service]\nExecStart=sh -c "echo >>/run/batches; sleep 5"\nRestart=always\nRestartSec=2\n' >jobs.service &&
    systemctl enable --now site1.0.socket && systemctl start site1.0 jobs`);
  const said = await desk.type('koi-setup add-service systemd-unit unit=site1.0 unit=jobs');
  t.log(said);
  t.regex(said, /READY: site1_0, jobs run on .*add-service files directory=\/var\/lib\/site/s);
  const first = await desk.untilReady();
  const next = otherThan(first);
  const listens = 'systemctl is-active site1.0.socket';
  t.deepEqual(await untilSucceeds(first, listens), [first]);
  await desk.host(next).type('rm /etc/site.env && echo Nice=1 >>/etc/systemd/system/jobs.service');
  await untilSucceeds(first, "koi-admin get-cluster --check | grep 'BLOCKED.*site.env'");
  await untilSucceeds(first, "koi-admin get-cluster 2>&1 | grep 'system/jobs.service'");
  await desk.host(next).type('touch /etc/site.env && : >/run/batches');
  t.is(await desk.untilReady(), first);
  await desk.host(first).type(`koi-admin promote ${next} --wait`);
  await untilSucceeds(next, '[ $(wc -l </run/batches) -ge 3 ]');
  t.deepEqual(await untilSucceeds(next, listens), [next]);
  t.is(await desk.host(next).type('koi-admin failures'), 'no failures have been recorded\n');
  await desk.typeLines(new MarkedPage('operation/leaving.md').lines('hand-back'));
  t.deepEqual(await untilSucceeds(next, 'systemctl is-enabled site1.0.socket'), [next]);
});

here("a unit's alias is refused before the unit is disabled", async (t) => {
  t.timeout(120_000);
  const said = await desk.type('! koi-setup add-service systemd-unit unit=sshd --yes 2>&1');
  t.regex(said, /sshd.service is an alias.*unit=ssh.service/s);
  for (const host of PAIR) t.is(await desk.host(host).property('ssh', 'UnitFileState'), 'enabled');
});

here('a unit runs on the master alone, and elsewhere when it has failed', async (t) => {
  t.timeout(600_000);
  await desk.typeLines(units.lines('add'));
  const master = await desk.untilReady();
  const other = otherThan(master);
  t.deepEqual(await untilSucceeds(master, 'pidof nginx'), [master]);
  // It has run there before koi, so koi has neither started nor promoted it.
  await untilSucceeds(master, 'systemctl show -P Before nginx | grep koi-units.target');
  await desk.host('a').type(`koi-admin promote ${other} --wait`);
  t.deepEqual(await untilSucceeds(other, 'pidof nginx'), [other]);
  await desk.untilReady();
  await desk.guests.until('the switchover is final', ({ returnTo }) => returnTo === '');
  // koi restarts the unit in place after each of the first three crashes.
  for (const _ of [1, 2, 3, 4]) {
    await untilSucceeds(other, `pidof nginx && koi-admin local | grep -E 'nginx +promoted'`);
    await desk.host(other).type('systemctl kill --signal=KILL nginx; sleep 1');
  }
  t.deepEqual(await untilSucceeds(master, 'pidof nginx'), [master]);
  await desk.host('a').type(`koi-admin recover ${other}`);
});

here('a program and an OCF resource run on the master alone', async (t) => {
  t.timeout(600_000);
  await desk.typeOnPair(
    `printf '#!/bin/sh\\nsleep infinity\\n' | install -m 755 /dev/stdin /usr/local/bin/gateway`,
  );
  await desk.untilReady();
  await desk.typeLines(units.lines('command'));
  await desk.typeLines(new MarkedPage('guides/migrating.md').lines('ocf'));
  const master = await desk.untilReady();
  t.deepEqual(await untilSucceeds(master, "pgrep -u nobody -f 'gateway --port 8080$'"), [master]);
  t.deepEqual(await untilSucceeds(master, "find /run -name 'Dummy-*.state' | grep ."), [master]);
});

here('two gateways have one address, and a dead one is followed', async (t) => {
  t.timeout(600_000);
  const { guests } = desk;
  // Both applications run on the workstation. nginx already uses port 80.
  const application = `require("http").createServer((_, got) => got.end("served")).listen(8080, "0.0.0.0")`;
  await guests.guest(DESK).type(`systemd-run /usr/lib/koi/node -e '${application}'`);
  await desk.typeOnPair(`echo '${guests.network.addressOf(DESK)} app1 app2' >>/etc/hosts &&
    apt install -y haproxy &&
    echo '${gateways.block('haproxy').replace(':80\n', ':81\n')}' >>/etc/haproxy/haproxy.cfg`);
  await desk.typeLines(gateways.lines('add'));
  const ask = `fetch("http://${FIRST}:81").then((got) => got.text()).then(console.log)`;
  const untilServed = async () =>
    await guests.untilTrue('a client is served', async () => {
      const { out } = await guests.guest(DESK).attempt(`timeout 5 /usr/lib/koi/node -e '${ask}'`);
      return out === 'served\n' || undefined;
    });
  await untilServed();
  const master = await desk.untilReady();
  await guests.cutPower(master);
  await untilServed();
  await guests.switchOn(master);
  t.is(await desk.untilReady(), otherThan(master));
  t.deepEqual(await untilAddress(otherThan(master), FIRST), [otherThan(master)]);
});

here('both gateways are active, and one takes over the address of the other', async (t) => {
  t.timeout(600_000);
  await desk.typeLines(gateways.lines('both-active'));
  const master = await desk.untilReady();
  const other = otherThan(master);
  t.deepEqual(await untilAddress(other, SECOND), [other]);
  t.deepEqual(await untilAddress(master, FIRST), [master]);
  await desk.guests.cutPower(other);
  await untilAddress(master, SECOND);
  await desk.guests.switchOn(other);
  await desk.guests.until('the other gateway is back', ({ groups: [group] }) => {
    return group?.runners.some((one) => one.name === other && one.rejected === '') ?? false;
  });
  await desk.host(master).type(`koi-admin promote ${other} --group second --wait`);
  t.deepEqual(await untilAddress(other, SECOND), [other]);
  t.deepEqual(await untilAddress(master, FIRST), [master]);
});
