// Tests an installation from its start to its removal: types the section "By hand" of the guide on three new
// hosts, checks the units with systemd, and removes the package, which must leave nothing.

import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { MarkedPage } from '../static/man/marked-page.ts';
import { missingForGuests } from './guest-base.ts';
import { GuestCluster, guestNames } from './guest-cluster.ts';
import { assertWebhooksWork } from './guest-webhooks.ts';
import { trialPackage } from './trial-package.ts';

const here = skipIfMissing(test.serial, missingForGuests());
let cluster: GuestCluster;
/** All files of a guest before koi is installed. */
const filesBefore = new Map<string, ReadonlySet<string>>();

test.before('boot', async (t) => {
  t.timeout(600_000);
  cluster = await GuestCluster.open(trialPackage());
  for (const name of guestNames) filesBefore.set(name, await filesOf(name));
});
test.after.always('remove', async () => await cluster?.close());
test.afterEach.always('one master at a time', (t) => {
  t.deepEqual(cluster.faults(), []);
});

/** The highest permitted exposure level in systemd-analyze, of 10. */
const exposures: readonly (readonly [string, number])[] = [
  ['koi-elector.service', 2.0],
  // Its scripts run as root and may do anything, so the unit can restrict little.
  ['koi-runner.service', 9.5],
];

/** All files and directories, except those that dpkg, apt, systemd and ssh manage themselves. */
async function filesOf(name: string): Promise<ReadonlySet<string>> {
  const list = await cluster
    .guest(name)
    .type('find / /run /dev/shm -xdev -printf "%p\\n" | sort -u');
  return new Set(
    list
      .trim()
      .split('\n')
      .filter((path) => !OTHERS.test(path)),
  );
}

const OTHERS = new RegExp(
  [
    String.raw`^/(proc|sys|tmp|var/tmp|run/(systemd|log|user|udev|needrestart|motd\.dynamic)`,
    String.raw`|var/(log|lib/(dpkg|apt|systemd|ucf))|var/cache/(apt|debconf|ldconfig|koi-test))\b`,
    String.raw`|^/etc/(passwd|group|shadow|gshadow)-|/etc/\.pwd\.lock`,
  ].join(''),
);

here('the lines typed by hand make three hosts a cluster', async (t) => {
  await cluster.typeLines(new MarkedPage('guides/install.md').lines('by-hand'));
  await cluster.until('somebody leads', (now) => {
    return now.leader !== '' && now.electors.every(({ heard }) => heard);
  });
  await cluster.addServices();
  const { warnings } = await cluster.untilSettled();
  t.regex(warnings.join('\n'), /^nobody is notified of a failure, .*$/);
  for (const name of guestNames) {
    t.is(await cluster.guest(name).type('stat -c "%a %U:%G" /etc/koi/tls'), '750 root:koi\n');
    // The installed files are unchanged.
    const verdict = await cluster.guest(name).type('dpkg --verify koi || true');
    t.is(verdict, '??5?????? c /etc/koi/koi.yaml\n');
  }
  // All hosts report the same.
  await cluster.untilTrue('all say that it is ready', async () => {
    const ask = (name: string) => cluster.guest(name).attempt('koi-admin get-cluster --check');
    const verdicts = await Promise.all(guestNames.map(ask));
    const said = new Set(verdicts.map(({ out }) => out));
    const [one = ''] = said;
    const ready = new RegExp(
      String.raw`^READY: [abc] is master of koi \(epoch \d+\), [abc] leads, ` +
        String.raw`a takeover would take about \d+ s; warning: nobody is notified [^;]*\n$`,
    );
    return (said.size === 1 && ready.test(one)) || undefined;
  });
});

here('a program is told of a switchover, and HTTP answered, as the units allow it', async (t) => {
  const { master } = await cluster.untilSettled();
  const next = guestNames.find((name) => name !== master) ?? '';
  const told = '/run/koi-elector/told';
  for (const name of guestNames) {
    const guest = cluster.guest(name);
    await guest.type(`printf '#!/bin/sh\\necho "$KOI_TEXT" >>${told}\\n' >/etc/koi/notify`);
    await guest.type(
      'chmod 755 /etc/koi/notify && echo "notify: /etc/koi/notify" >>/etc/koi/koi.yaml',
    );
    await guest.type('systemctl reload koi-elector');
  }
  await cluster.guest(master).type(`koi-admin promote ${next} --wait`);
  const { leader } = await cluster.untilSettled();
  await cluster.untilTrue('the program was told', async () => {
    const { out } = await cluster.guest(leader).attempt(`cat ${told}`);
    return out.includes(`koi: switchover from ${master} to ${next}`) || undefined;
  });
  const ask = `/usr/lib/koi/node -e 'fetch("http://127.0.0.1:42080/ui").then((got) => console.log(got.status))'`;
  t.is(await cluster.guest(leader).type(ask), '200\n');
});

here('a webhook gets the test message from each host, as the units allow it', async (t) => {
  await assertWebhooksWork(t, cluster);
});

here('the lines for new certificates move no role', async (t) => {
  const { epoch } = await cluster.untilSettled();
  const certificate = () => cluster.guest('c').type('cat /etc/koi/tls/host.pem');
  const before = await certificate();
  const since = Date.now();
  await cluster.guest('a').type(new MarkedPage('operation/certificates.md').line('renew'));
  await cluster.guest('b').type('test -s /etc/koi/pki/ca.pem');
  t.not(await certificate(), before);
  // The daemons find the files some seconds later, and then connect again.
  for (const host of ['a', 'b', 'c'])
    for (const unit of ['koi-elector', 'koi-runner'])
      await cluster.untilTrue(`${unit} on ${host} has its certificate`, async () =>
        (await cluster.guest(host).journal(unit, since)).includes('loaded the certificates'),
      );
  t.is((await cluster.untilSettled()).epoch, epoch);
});

here('the line that replaces the CA changes every key, and moves no role', async (t) => {
  const { epoch } = await cluster.untilSettled();
  const keys = () =>
    Promise.all(
      ['a', 'b', 'c'].map((host) => cluster.guest(host).type('sha256sum /etc/koi/tls/host.key')),
    );
  const before = await keys();
  const said = await cluster
    .guest('a')
    .type(new MarkedPage('operation/certificates.md').line('replace'));
  t.regex(said, /Each elector \(a, b, c\) has just refused/);
  t.false((await keys()).some((key) => before.includes(key)));
  t.is((await cluster.untilSettled()).epoch, epoch);
});

here('systemd has nothing against the units', async (t) => {
  const guest = cluster.guest('a');
  // Guests have no `man` to check the manual pages. The command also exits with 0 if it has warnings.
  const units = exposures.map(([unit]) => unit).join(' ');
  t.is(await guest.type(`systemd-analyze verify --man=no ${units} 2>&1`), '');
  for (const [unit, max] of exposures) {
    const line = `systemd-analyze security --offline=yes --threshold=${max * 10}`;
    const { code, out } = await guest.attempt(`${line} /lib/systemd/system/${unit}`);
    t.is(code, 0, out.trim().split('\n').at(-1));
  }
});

here('removed, it hands over and stops; purged, it leaves nothing', async (t) => {
  const gone: string[] = [];
  for (const lines of [
    ['apt-get remove -y koi', 'apt-get purge -y koi'],
    ['apt-get purge -y koi'],
  ]) {
    const { master } = await cluster.untilSettled(gone);
    const guest = cluster.guest(master);
    const since = Date.now();
    gone.push(master);
    for (const line of lines) {
      await guest.type(line);
      t.is(await guest.type('pgrep -c koi- || true'), '0\n');
      const kept = await guest.type('ls /etc/koi/tls/host.key /var/lib/koi/elector-record || true');
      t.is(kept !== '', line.includes('remove'), 'a removal keeps what is configured');
    }
    const handover = await cluster.untilHandover(since);
    t.is(handover.from, master);
    const left = [...(await filesOf(master))].filter((path) => !filesBefore.get(master)?.has(path));
    t.deepEqual(left, []);
    await cluster.requireStepDown(handover, since);
  }
});
