// The second chapter: each program that a daemon starts runs under the shipped units, which an upgrade has installed.
// The tests check each effect, because the daemons continue if a unit forbids what such a program does.
// test/static/tidy/tidy.test.ts requires that this file names each module of the daemons that starts a program.
// Containers have no device for lost-lease/watchdog.ts, so test/kernel runs that one.
// No booted test has a mirrored volume, so none runs the fsfreeze of io/frozen-volumes.ts.
// base/files.ts starts `sync` only for agents and koi-setup, never for a daemon.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ROOT } from '../../../packaging/bundles.ts';
import { assertWebhooksWork } from '../guest-webhooks.ts';
import { cluster, here, RECEIVER_PACKAGES, recovers, type } from './story-hosts.ts';

const ADDRESS = '192.0.2.100';

/** The scheduling class and real-time priority of processes, as `ps` prints them. */
const ORDINARY = 'TS -';
const schedulingOf = (processes: string) => `ps -Lo cls=,rtprio= ${processes} | sort -u | xargs`;

const mainProcess = (unit: string) => `$(systemctl show --value --property=MainPID ${unit})`;
const PROBE_PROCESS = '$(cat /run/probe.pid)';

const script = (file: string, body: string) =>
  `install -D /dev/stdin /etc/koi/${file} <<'END'\n#!/bin/sh\n${body}\nEND`;

/** While /run/probe.stuck exists, the service cannot be taken down. */
const HANG = 'for _ in $(seq 100); do [ -e /run/probe.stuck ] || break; sleep 0.1; done';

/** koi-priority runs at the same time as this script. */
const DEMOTE = `for _ in $(seq 20); do
  ${schedulingOf(PROBE_PROCESS)} | grep RR >/run/probe.raised && break
  sleep 0.01
done
${HANG}`;

const START = `sleep infinity >/dev/null 2>&1 &
echo $! >/run/probe.pid
echo the probe has started`;

const SERVICES = `set -e
${script('services/probe/start', START)}
${script('services/probe/promote', 'rm -f /run/probe.raised /run/probe.fenced')}
${script('services/probe/demote', DEMOTE)}
${script('services/probe/stop', `touch /var/lib/probe.stopped; ${HANG}`)}
${script('fence', 'echo "$KOI_REASON" >/run/probe.fenced; rm /run/probe.stuck')}
echo 'runner: { fence: /etc/koi/fence }' >>/etc/koi/koi.yaml
mkdir /etc/koi/services/address
echo '{ agent: virtual-ip, interface: eth0, addresses: ${ADDRESS}/32, foreign-listener: true }' \\
  >/etc/koi/services/address/koi-service.yaml`;

/** Only a name server knows chat.test, and only the system's CAs include its certificate. */
const RECEIVERS = `set -e
apt-get install -y --no-install-recommends ${RECEIVER_PACKAGES.join(' ')}
openssl req -x509 -newkey ed25519 -nodes -subj /CN=chat.test -keyout chat.key -out chat.crt
cp chat.crt /usr/local/share/ca-certificates && update-ca-certificates
systemd-run --unit=names --service-type=forking dnsmasq --no-resolv --local=/test/ \\
  --host-record=chat.test,127.0.0.1 --bind-interfaces --listen-address=127.0.0.1
systemd-run --unit=receivers /usr/lib/koi/node ${join(ROOT, 'test/booted/story/receivers.ts')}
install ${join(ROOT, 'examples/notify/mail')} /etc/koi/mail
${script('notify', `${schedulingOf('$$')} >/run/koi-elector/scheduling; exec /etc/koi/mail`)}
echo 'notify: { people: "https://chat.test/", webhook: "http://chat.test/", program: /etc/koi/notify }' \\
  >>/etc/koi/koi.yaml
systemctl reload koi-elector`;

/**
 * On a machine without CAP_SYS_RESOURCE, systemd cannot grant the unit's LimitRTPRIO. A capability then replaces that
 * limit until the next boot. The filter of system calls stays.
 */
const ALLOW_PRIORITY = `ulimit -r 4 || {
  printf '[Service]\\nCapabilityBoundingSet=CAP_SYS_NICE\\nAmbientCapabilities=CAP_SYS_NICE\\n' |
    install -Dm644 /dev/stdin /run/systemd/system/koi-elector.service.d/priority.conf &&
  systemctl daemon-reload && systemctl restart koi-elector
}`;

const NO_RECEIVERS = 'sed -i /^notify:/d /etc/koi/koi.yaml && systemctl reload koi-elector';

/** Waits until all threads of these processes have this scheduling. */
async function untilScheduled(host: string, processes: string, wanted: string): Promise<void> {
  const line = `found=$(${schedulingOf(processes)}); echo "$found"; [ "$found" = '${wanted}' ]`;
  await cluster.guest(host).untilSucceeds(line, 500);
}

/** Disconnects the master until another host has taken over and `meanwhile` has ended. */
async function cutOff(master: string, meanwhile?: () => Promise<unknown>): Promise<void> {
  const since = Date.now();
  cluster.network.unplug(master);
  try {
    await cluster.untilHandover(since);
    await meanwhile?.();
  } finally {
    cluster.network.plug(master);
  }
}

here('after the upgrade each host can notify, without a further restart', async (t) => {
  t.teardown(() => cluster.typeEverywhere(() => NO_RECEIVERS));
  await assertWebhooksWork(t, cluster);
});

// koi-daemon, daemon/scheduling.ts, lost-lease/deadman-process.ts
here('chrt gives both daemons and koi-deadman their real-time priorities', async (t) => {
  t.is(await cluster.guest('a').property('koi-elector', 'LimitRTPRIO'), '4');
  await type('a', ALLOW_PRIORITY);
  await untilScheduled('a', mainProcess('koi-runner'), 'RR 2');
  await untilScheduled('a', '-C koi-deadman', 'RR 3');
  await untilScheduled('a', mainProcess('koi-elector'), 'RR 4');
  await recovers(t);
});

// daemon/memory-protection.ts
here('koi-pin runs under both units, and why names its refused locks', async (t) => {
  const pinOf = (unit: string) => `/proc/$(pgrep -x -P ${mainProcess(unit)} koi-pin)/status`;
  await cluster.guest('a').untilSucceeds("koi-admin why a | grep 'evicted from memory: mlock'");
  for (const unit of ['koi-runner', 'koi-elector'])
    t.regex(await type('a', `cat ${pinOf(unit)}`), /^Name:\s+koi-pin$/m);
});

// ExecReload of koi-elector, notify/delivery.ts
here('notifications arrive by HTTP, HTTPS and mail, with an ordinary priority', async (t) => {
  t.teardown(async () => {
    await type('a', NO_RECEIVERS);
    await type('a', 'systemctl stop names receivers');
  });
  await type('a', RECEIVERS);
  await cluster.guest('a').untilSucceeds('ss -Hltn sport 25 | grep .');
  // The other hosts have no receiver, so the exit code says nothing.
  t.log((await cluster.guest('a').attempt('koi-admin test-notify')).out);
  const received = await type('a', 'cat received');
  t.regex(received, /^80 .*"kind":"test"/m);
  t.regex(received, /^443 .*"kind":"test"/m);
  t.regex(received, /^Subject: koi: .*test/m);
  t.is(await type('a', 'cat /run/koi-elector/scheduling'), `${ORDINARY}\n`);
});

// installation/compare-program.ts, installation/installed-packages.ts, installation/survey.ts,
// installation/file-attributes.ts
// test/booted/unit-files.test.ts has installation/unit-files.ts ask systemd under the same units.
here('koi-compare asks dpkg, and reads files', async (t) => {
  const service = '/etc/koi/services/compared';
  const text = 'same: { packages: [koi, no-such-package], paths: /etc/apt/apt.conf.d }';
  t.teardown(() => cluster.typeEverywhere(() => `rm -r ${service}`));
  await cluster.typeEverywhere(
    () =>
      `${script('services/compared/status', 'true')}\necho '${text}' >${service}/koi-service.yaml`,
  );
  const page = await cluster
    .guest('a')
    .untilSucceeds(
      "koi-admin get-cluster -o wide | grep -z 'it lacks the package no-such-package: '",
      500,
    );
  t.notRegex(page, /cannot compare/);
});

// ExecStop of koi-runner, io/stand-in.ts
here('a stand-in keeps the lease while koi-runner restarts', async (t) => {
  const { master, epoch } = await cluster.untilSettled();
  const since = Date.now();
  await cluster.typeEverywhere(() => `${SERVICES}\nsystemctl restart koi-runner`);
  await cluster.changeServices([], 2);
  t.is((await cluster.untilSettled()).epoch, epoch);
  const journal = await cluster.guest(master).journal('koi-runner', since);
  const [, standIn] = /process (\d+) will keep the lease/.exec(journal) ?? [];
  t.regex(journal, new RegExp(`"pid":${standIn},`));
  t.notRegex(journal, /no stand-in to keep the lease/);
});

// script/wrapper-pool.ts, process/cgroup-place.ts, script/script-output.ts, script/folder-lock.ts
here('a script gets an ordinary priority, a cgroup, a log and a locked directory', async (t) => {
  t.is(await type('a', schedulingOf(PROBE_PROCESS)), `${ORDINARY}\n`);
  t.regex(await type('a', `cat /proc/${PROBE_PROCESS}/cgroup`), /koi-runner\.service\/.*probe/);
  t.regex(await cluster.guest('a').journal('koi-runner', 0), /the probe has started/);
  t.is((await cluster.guest('a').attempt('flock --nonblock /etc/koi/services true')).code, 1);
});

// script/command-check.ts
here('the command of a check gets its user, and an ordinary priority', async (t) => {
  const guest = cluster.guest((await cluster.untilSettled()).master);
  const file = '/etc/koi/services/probe/koi-service.yaml';
  await guest.type(script('check', `echo "$(id -un) $(${schedulingOf('$$')})" >>/tmp/checked`));
  await guest.type('install /etc/koi/check /usr/local/bin/probe-check && rm /etc/koi/check');
  await guest.type(`echo 'status: { master: { command: [probe-check], user: nobody } }' >${file}`);
  t.is(await guest.untilSucceeds('grep -m1 . /tmp/checked'), `nobody ${ORDINARY}\n`);
  await guest.type(`rm ${file}`);
});

// process/priority.ts, clients/client-waker.ts
here('a lost lease raises the priority of services, and their clients are woken', async (t) => {
  const { master } = await cluster.untilSettled();
  const client = cluster.network.start('client', 'bash', '-c', `cat 2>&1 </dev/tcp/${ADDRESS}/22`);
  let output = '';
  client.stdout?.on('data', (chunk) => {
    output += chunk;
  });
  await cluster.untilTrue('the client is connected', () => output.includes('SSH'));
  // koi wakes only connections that are older than a second.
  await sleep(3_000);
  await cutOff(master, () =>
    cluster.untilTrue('the client is woken', () => output.includes('reset by peer')),
  );
  t.is(await type(master, 'cat /run/probe.raised'), 'RR 1\n');
  await recovers(t);
  await untilScheduled(master, PROBE_PROCESS, ORDINARY);
});

// lost-lease/fence.ts
here('koi-runner calls the fence hook if a service stays promoted', async (t) => {
  const { master } = await cluster.untilSettled();
  await type(master, 'touch /run/probe.stuck');
  await cutOff(master);
  t.regex(await cluster.guest(master).untilSucceeds('grep . /run/probe.fenced'), /still promoted/);
  await recovers(t);
});

here('koi-deadman raises the priority and calls the fence hook too', async (t) => {
  const guest = cluster.guest((await cluster.untilSettled()).master);
  await guest.type(`touch /run/probe.stuck; kill -STOP ${mainProcess('koi-runner')}`);
  t.regex(await guest.untilSucceeds('grep . /run/probe.fenced', 500), /^not gone .*probe/);
  t.is(await guest.type('cat /run/probe.raised'), 'RR 2\n', 'that of a busy koi-runner');
  await guest.type(`kill -CONT ${mainProcess('koi-runner')}`);
  await recovers(t);
});

// io/host-shutdown.ts
here('a host that shuts down in maintenance stops its services', async (t) => {
  const { master } = await cluster.untilSettled();
  const standby = master === 'b' ? 'c' : 'b';
  await type(standby, 'rm -f /var/lib/probe.stopped && koi-admin maintenance on --wait');
  await cluster.shutDown(standby);
  await cluster.switchOn(standby);
  t.is((await cluster.guest(standby).attempt('rm /var/lib/probe.stopped')).code, 0);
  await type(master, 'koi-admin maintenance off');
  await recovers(t);
});

// ExecReload of koi-runner
here('koi-runner reloads, and the next chapter gets the hosts as they were', async (t) => {
  await cluster.typeEverywhere(
    () => `rm -r /etc/koi/services/{probe,address} && systemctl reload koi-runner &&
      sed -i /^runner:.*fence/d /etc/koi/koi.yaml`,
  );
  await cluster.changeServices([], -2);
  await cluster.untilSettled();
  await cluster.typeEverywhere(() => 'systemctl restart koi-runner');
  await recovers(t);
});
