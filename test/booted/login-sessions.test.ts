// Tests that a demotion ends workers behind su, runuser and sudo on a host with pam_systemd, which moves them out of
// their service's cgroup into a login session.

import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import test from 'ava';
import { TestNetwork } from '../daemons/cluster/test-network.ts';
import {
  ON_MASTER,
  ROOT,
  type Settings,
  scriptEnvironment,
} from '../programs/agents/trial-service.ts';
import { chosenDebian } from './debian-release.ts';
import { Guest } from './guest.ts';
import { guestBase, missingForGuests } from './guest-base.ts';
import { GuestFolder } from './guest-folder.ts';
import { writeHostNames } from './guest-layer.ts';
import { downloadPackages } from './guest-packages.ts';

const here = skipIfMissing(test.serial, missingForGuests());
let folder: GuestFolder | undefined;
let network: TestNetwork | undefined;
let guest: Guest;

const CGROUP = '/sys/fs/cgroup/trial';
const WORKER = 'sleep 1234';
const CALLS = [
  `su worker -c '${WORKER}'`,
  `su - worker -c 'timeout 1h ${WORKER}'`,
  `runuser -l worker -c '${WORKER}'`,
  `runuser -u worker -- ${WORKER}`,
  `sudo -u worker ${WORKER}`,
  `sudo -i -u worker ${WORKER}`,
];

test.before('boot', async (t) => {
  t.timeout(1_800_000);
  network = await TestNetwork.open(['a']);
  folder = new GuestFolder();
  const common = folder.makeFolder('common');
  for (const path of ['agents', 'packaging/koi-service.sh']) {
    cpSync(join(ROOT, path), join(common, 'opt', path), { recursive: true });
  }
  downloadPackages(chosenDebian(), join(common, 'opt/debs'), ['libpam-systemd', 'sudo']);
  const [, option = ''] = network.enter('a');
  const namespace = option.slice('--net='.length);
  const layers = [common, guestBase()];
  guest = new Guest({ name: 'a', folder, layers, namespace, shared: [], visible: [] });
  writeHostNames(guest.upper, 'a', ['a'], network);
  await guest.start();
  await guest.type(`dpkg -i /opt/debs/*.deb
useradd -m worker
mkdir -p /run/tell/50-trial /run/tell/ask ${CGROUP}
printf '[Service]\\nExecStart=/bin/sh /opt/job\\nKillMode=process\\n' >/etc/systemd/system/job.service
printf '[Service]\\nType=oneshot\\nExecStart=/bin/sh /opt/job\\n' >/etc/systemd/system/batch.service
printf '[Timer]\\nOnUnitActiveSec=1h\\n' >/etc/systemd/system/batch.timer
printf '#!/bin/sh\\n[ $1 != start ] || sh /opt/job >/dev/null 2>&1 &' |
  install -D /dev/stdin /usr/lib/ocf/resource.d/trial/job`);
});
test.afterEach.always('end the workers', async () => {
  await guest?.attempt(`kill -KILL ${(await workers()).join(' ')}`);
});
test.after.always('remove', async () => {
  await folder?.close();
  network?.close();
});

async function workers(): Promise<readonly string[]> {
  return (await guest.attempt(`pgrep -xf '${WORKER}'`)).out.match(/\d+/g) ?? [];
}

/** Promotes a service whose program makes these calls. Returns a function that runs a script, for its exit code. */
async function promote(agent: string, settings: Settings, calls: readonly string[]) {
  const home = `/opt/agents/${agent}`;
  const run = async (action: string, reason = '') => {
    const variables = {
      ...scriptEnvironment(action, settings),
      ...ON_MASTER,
      KOI_SERVICE: agent,
      KOI_AGENT: home,
      KOI_TELL: '/run/tell/50-trial',
      KOI_CGROUP: CGROUP,
      KOI_REASON: reason,
    };
    const words = Object.entries(variables).map(([name, value]) => `'${name}=${value}'`);
    const command = `env -i ${words.join(' ')} ${home}/${action} >>/var/log/scripts.log 2>&1`;
    return (await guest.attempt(command)).code;
  };
  await guest.type(`echo "${calls.join(' & ')} & wait" >/opt/job`);
  await run('promote');
  await until(async () => (await workers()).length === calls.length, { every: 200 });
  // Without a login session, these tests would prove nothing.
  await guest.type(
    `grep session- ${(await workers()).map((id) => `/proc/${id}/cgroup`).join(' ')}`,
  );
  return run;
}

const COMMAND = { command: ['/bin/sh', '/opt/job'], when: 'master', 'stop-signal': 'TERM' };

here('command: a demotion ends the workers, even one that su has left behind', async (t) => {
  const run = await promote('command', COMMAND, [...CALLS, `su - worker -c 'setsid -f ${WORKER}'`]);
  t.is(await run('demote'), 0);
  t.deepEqual(await workers(), []);
});

here('command: the stop after a kill ends the workers that have left the cgroup', async (t) => {
  const run = await promote('command', COMMAND, CALLS);
  await guest.type(`echo 1 >${CGROUP}/cgroup.kill`);
  t.notDeepEqual(await workers(), []);
  t.is(await run('stop', 'lost-lease'), 0);
  t.deepEqual(await workers(), []);
});

for (const reason of ['planned', 'lost-lease']) {
  here(
    `systemd-unit: a demotion ends the unit's login sessions, and no other (${reason})`,
    async (t) => {
      await guest.type(`systemd-run su worker -c 'exec sleep 999'`);
      const run = await promote('systemd-unit', { unit: 'job.service' }, CALLS);
      await guest.type(': >/run/tell/50-trial/health');
      t.is(await run('status'), 90);
      t.is(await run('demote', reason), 0);
      t.deepEqual(await workers(), []);
      t.is((await guest.attempt(`pgrep -xf 'sleep 999'`)).code, 0);
      const { out } = await guest.attempt('cat /run/tell/50-trial/health');
      t.regex(out, /^check unit-under-control warning .* login session.* runuser -u/m);
    },
  );
}

/** The su of these workers has ended at once. The second one has also lost the unit's environment. */
const DETACHED = [`su worker -c 'setsid -f ${WORKER}'`, `su - worker -c 'setsid -f ${WORKER}'`];

here('systemd-unit: the stop after a crash ends the login sessions', async (t) => {
  const run = await promote('systemd-unit', { unit: 'job.service' }, [...CALLS, ...DETACHED]);
  t.is(await run('status'), 90);
  await guest.type(`systemctl kill --signal=KILL job; pkill -KILL -x 'su|runuser|sudo'`);
  t.notDeepEqual(await workers(), []);
  t.is(await run('stop', 'failure'), 0);
  t.deepEqual(await workers(), []);
});

for (const reason of ['planned', 'lost-lease']) {
  here(`systemd-timer: a demotion ends the job's login sessions (${reason})`, async (t) => {
    await guest.type(`rm -f /var/lib/systemd/timers/stamp-batch.timer
      systemd-run su worker -c 'exec sleep 998'`);
    const run = await promote('systemd-timer', { unit: 'batch' }, [...CALLS, ...DETACHED]);
    t.is(await run('demote', reason), 0);
    t.deepEqual(await workers(), []);
    t.is((await guest.attempt(`pgrep -xf 'sleep 998'`)).code, 0);
  });
}

here('systemd-timer: a stop leaves no drop-in', async (t) => {
  const dropIns = () => guest.type('systemctl show -P DropInPaths batch');
  await guest.type('rm -f /var/lib/systemd/timers/stamp-batch.timer');
  const run = await promote('systemd-timer', { unit: 'batch' }, DETACHED);
  t.regex(await dropIns(), /zz-koi-trace/);
  t.is(await run('stop', 'planned'), 0);
  t.is(await dropIns(), '\n');
});

here("systemd-unit: an administrator's own timer slack marks nothing", async (t) => {
  const slack = '/run/systemd/system/job.service.d/zzz.conf';
  await guest.type(`mkdir -p $(dirname ${slack}) && printf '[Service]\\nTimerSlackNSec=20us\\n' >${slack}
    systemctl daemon-reload && systemd-run -p TimerSlackNSec=20us su - worker -c 'exec sleep 996'`);
  t.teardown(async () => void (await guest.type(`rm ${slack} && systemctl daemon-reload`)));
  const run = await promote('systemd-unit', { unit: 'job.service' }, CALLS);
  t.is(await run('demote', 'planned'), 0);
  t.is((await guest.attempt(`pgrep -xf 'sleep 996'`)).code, 0);
});

const slackOf = async (unit: string) =>
  Number(await guest.type(`systemctl show -P TimerSlackNSec ${unit}`));

for (const [agent, unit, job] of [
  ['systemd-unit', 'job.service', 'job.service'],
  ['systemd-timer', 'batch', 'batch.service'],
] as const) {
  const prepare = 'rm -f /var/lib/systemd/timers/stamp-batch.timer';

  here(
    `${agent}: a timer slack that is set later applies, and marked processes still end`,
    async (t) => {
      const file = `/etc/systemd/system/${job}.d/override.conf`;
      await guest.type(prepare);
      const run = await promote(agent, { unit }, [...CALLS, ...DETACHED]);
      t.true((await slackOf(job)) < 50_000);
      await guest.type(`mkdir -p $(dirname ${file}) && printf '[Service]\\nTimerSlackNSec=5ms\\n' >${file}
      systemctl daemon-reload`);
      t.teardown(async () => void (await guest.type(`rm ${file} && systemctl daemon-reload`)));
      t.is(await run('status'), 90);
      t.is(await slackOf(job), 5_000_000);
      // The status has noted the sessions. Only the mark shall find them.
      await guest.type('rm -rf /run/koi-*');
      t.is(await run('demote', 'planned'), 0);
      t.deepEqual(await workers(), []);
      await run('stop', 'planned');
    },
  );

  here(`${agent}: a unit does not get the timer slack of another`, async (t) => {
    const first = await guest.type(
      `echo $((10000 + $(echo ${job} | cksum | cut -d' ' -f1) % 40000))`,
    );
    await guest.type(`${prepare}; rm -f /run/systemd/system/${job}.d/zz-koi*; systemctl daemon-reload
      systemd-run --unit=other -p TimerSlackNSec=${Number(first)} su - worker -c 'exec sleep 995'`);
    t.teardown(
      async () =>
        void (await guest.attempt(`pkill -xf 'sleep 995'; systemctl stop other
      systemctl reset-failed other`)),
    );
    const run = await promote(agent, { unit }, [...CALLS, ...DETACHED]);
    t.is(await slackOf(job), Number(first) + 1);
    t.is(await run('demote', 'planned'), 0);
    t.deepEqual(await workers(), []);
    t.is((await guest.attempt(`pgrep -xf 'sleep 995'`)).code, 0);
  });
}

here("ocf: a demotion ends the login sessions that the agent's stop has left", async (t) => {
  await guest.type(`systemd-run su worker -c 'exec sleep 997'`);
  const settings = { 'resource-agent': 'trial/job', promotable: 'no' };
  const run = await promote('ocf', settings, [...CALLS, `su - worker -c 'setsid -f ${WORKER}'`]);
  t.is(await run('demote', 'planned'), 0);
  t.deepEqual(await workers(), []);
  t.is((await guest.attempt(`pgrep -xf 'sleep 997'`)).code, 0);
});
