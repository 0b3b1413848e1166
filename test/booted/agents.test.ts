// Tests agents on a host with a real systemd: while koi manages a unit, systemd must not start it, and koi's
// part ends when it gives the unit back. Also tests OCF agents from Debian.

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { TestNetwork } from '../daemons/cluster/test-network.ts';
import {
  ON_MASTER,
  type ScriptEnd,
  type Settings,
  scriptEnvironment,
} from '../programs/agents/trial-service.ts';
import { Guest } from './guest.ts';
import { guestBase, missingForGuests } from './guest-base.ts';
import { GuestFolder } from './guest-folder.ts';
import { makeCommonLayer, writeHostNames } from './guest-layer.ts';
import { trialPackage } from './trial-package.ts';
import { addUnits, killDaemon, untilDaemonRuns } from './trial-units.ts';

const here = skipIfMissing(test.serial, missingForGuests());
let folder: GuestFolder | undefined;
let network: TestNetwork | undefined;
let guest: Guest;

test.before('boot', async (t) => {
  t.timeout(1_800_000);
  const deb = trialPackage();
  const base = guestBase();
  network = await TestNetwork.open(['a']);
  folder = new GuestFolder();
  const common = folder.makeFolder('common');
  makeCommonLayer(common, deb, ['a']);
  const [, option = ''] = network.enter('a');
  const namespace = option.slice('--net='.length);
  guest = new Guest({
    name: 'a',
    folder,
    layers: [common, base],
    namespace,
    shared: [],
    visible: [],
  });
  writeHostNames(guest.upper, 'a', ['a'], network);
  await guest.start();
  await guest.type('apt-get install -y ./koi.deb');
  await addUnits(guest);
});
test.after.always('remove', async () => {
  await folder?.close();
  network?.close();
});

type Variables = Readonly<Record<string, string>>;

/** The shell command that runs an agent's script with the environment of koi-runner. */
function commandOf(agent: string, settings: Settings, action: string, changes: Variables): string {
  const home = `/usr/share/koi/agents/${agent}`;
  const places = { KOI_AGENT: home, KOI_TELL: '/run/tell/50-trial' };
  const variables = { ...scriptEnvironment(action, settings), ...places, ...changes };
  const words = Object.entries(variables).map(([name, value]) => `'${name}=${value}'`);
  return `env -i ${words.join(' ')} ${home}/${action}`;
}

function service(agent: string, settings: Settings) {
  return async (action: string, changes: Variables = {}): Promise<ScriptEnd> => {
    const command = commandOf(agent, settings, action, changes);
    const { code, out } = await guest.attempt(
      `mkdir -p /run/tell/50-trial /run/tell/ask\n${command} 2>&1`,
    );
    return { code, said: out.trim() };
  };
}

const unitService = (unit: string, base = '') =>
  service('systemd-unit', { unit, 'base-unit': base });

async function stateOf(unit: string): Promise<string> {
  return await guest.property(unit, 'ActiveState');
}

here('a unit is active on the master alone, and systemd leaves it to koi', async (t) => {
  const run = unitService('web.service');
  t.deepEqual(await run('start'), { code: 0, said: '' });
  t.is((await run('status')).code, 0);
  for (const _ of [1, 2]) t.deepEqual(await run('promote', ON_MASTER), { code: 0, said: '' });
  t.is((await run('status', ON_MASTER)).code, 90);
  t.is((await run('status')).code, 90, 'a backup that has it is to know that');
  const group = await guest.property('web.service', 'ControlGroup');
  t.is(await guest.type('cat /run/tell/50-trial/cgroups'), `${group}\n`);
  // As koi does after a lost lease if nothing else works.
  await guest.type(`echo 1 >/sys/fs/cgroup${group}/cgroup.kill`);
  await guest.untilSucceeds('systemctl is-failed web.service');
  const ended = 'web.service exited on signal KILL: see journalctl --unit=web.service';
  t.deepEqual(await run('status', ON_MASTER), { code: 1, said: ended });
  t.is((await run('promote', ON_MASTER)).code, 0);
  for (const _ of [1, 2]) t.deepEqual(await run('demote', ON_MASTER), { code: 0, said: '' });
  t.is(await stateOf('web.service'), 'inactive');
  t.is((await run('status')).code, 0);
  t.is(await guest.property('web.service', 'Restart'), 'no');
  for (const _ of [1, 2]) t.deepEqual(await run('stop'), { code: 0, said: '' });
  t.is(await guest.property('web.service', 'Restart'), 'always');
  t.is(await guest.type('ls /run/systemd/system'), '');
});

here('a unit that runs on the master already is left to koi too, without a restart', async (t) => {
  const run = unitService('web.service', 'base.service');
  const dropIns = async () => await guest.type('ls /run/systemd/system');
  const checks = async (changes: Variables = {}) => {
    const health = '/run/tell/50-trial/health';
    await guest.type(`: >${health}`);
    t.deepEqual(await run('status', { ...ON_MASTER, ...changes }), { code: 90, said: '' });
    return await guest.type(`cat ${health} && rm ${health}`);
  };
  await guest.type('systemctl start base web');
  const main = await guest.property('web.service', 'MainPID');
  t.is((await run('status')).code, 90);
  t.regex(await checks({ KOI_TIME: '2000' }), /^check unit-under-control warning .* below 10 s/);
  t.is(await dropIns(), '');
  // systemd refuses a reload while /run is nearly full.
  const size = (await guest.type('df --output=size /run | tail -n 1')).trim();
  await guest.type('mount -o remount,size=$(($(df --output=used /run | tail -n 1) + 1024))k /run');
  const refused = await checks();
  await guest.type(`mount -o remount,size=${size}k /run`);
  t.is(refused.match(/not enough space/g)?.length, 2, 'once for each unit');
  for (const _ of [1, 2]) t.is(await checks(), '');
  t.is(await guest.property('web.service', 'Restart'), 'no');
  t.regex(await dropIns(), /^koi-notice-web\.service$.*^web\.service\.d$/ms);
  t.is(await guest.property('web.service', 'MainPID'), main);
  t.is((await run('stop')).code, 0);
  t.is(await dropIns(), '');
  // A refusal must not stop it.
  const later = '/run/systemd/system/web.service.d/zzz.conf';
  await guest.type(`systemctl start web &&
    printf '[Service]\\nRestart=always\\n' | install -D -m 644 /dev/stdin ${later}`);
  for (const _ of [1, 2])
    t.regex(await checks(), /^check unit-under-control warning 0 systemd would restart web\./);
  await guest.type(`rm ${later} && systemctl daemon-reload`);
  t.is(await checks(), '');
  t.is((await run('stop')).code, 0);
});

here('systemd does not restart a unit that forces its restart either', async (t) => {
  const run = unitService('forced.service');
  t.is((await run('promote', ON_MASTER)).code, 0);
  await guest.type('systemctl kill --signal=KILL forced');
  await guest.untilSucceeds('systemctl is-failed forced');
  t.is((await run('stop')).code, 0);
});

here('a base unit is active everywhere, and each state is told', async (t) => {
  const run = unitService('web.service', 'base.service');
  t.is((await run('status')).code, 92);
  t.is((await run('start')).code, 0);
  t.is((await run('status')).code, 91);
  t.is((await run('promote', ON_MASTER)).code, 0);
  t.is((await run('status', ON_MASTER)).code, 90);
  t.is((await run('demote', ON_MASTER)).code, 0);
  t.deepEqual(
    [await stateOf('web.service'), await stateOf('base.service')],
    ['inactive', 'active'],
  );
  // If the setting changes to another unit, the earlier one must still be stopped.
  t.is((await run('promote', ON_MASTER)).code, 0);
  t.is((await unitService('late.service', 'base.service')('demote', ON_MASTER)).code, 0);
  t.is(await stateOf('web.service'), 'inactive');
  t.is((await run('stop')).code, 0);
  t.is(await stateOf('base.service'), 'inactive');
  t.is((await run('status')).code, 92);
});

here('on a lost lease a unit that does not stop is killed in time, whole', async (t) => {
  const run = unitService('stubborn.service');
  t.is((await run('start')).code, 0);
  t.is((await run('promote', ON_MASTER)).code, 0);
  const group = await guest.property('stubborn.service', 'ControlGroup');
  const lost = { ...ON_MASTER, KOI_REASON: 'lost-lease', KOI_TIME: '4000' };
  const began = performance.now();
  t.is((await run('demote', lost)).code, 0);
  const took = performance.now() - began;
  t.true(took >= 2_000 && took < 4_000, `${took} ms`);
  t.is(await guest.type(`cat /sys/fs/cgroup${group}/cgroup.procs 2>/dev/null || true`), '');
  // Giving the unit back to systemd takes too long after a lost lease, for any reason that koi gives.
  for (const changes of [lost, { ...ON_MASTER, KOI_REASON: 'failure' }]) {
    t.is((await run('stop', changes)).code, 0);
    t.is(await guest.property('stubborn.service', 'Restart'), 'no');
  }
  t.is((await run('stop')).code, 0);
  t.is(await guest.property('stubborn.service', 'Restart'), 'always');
});

here('what is between two states is asked again', async (t) => {
  const run = unitService('late.service');
  t.is((await run('start')).code, 0);
  await guest.type('systemctl start --no-block late.service');
  t.is(await stateOf('late.service'), 'activating');
  t.is((await run('status', ON_MASTER)).code, 90);
  t.is((await run('stop')).code, 0);
  // A unit that systemd restarts again and again never becomes active.
  await guest.type('systemctl start looping');
  await guest.untilSucceeds('systemctl is-active looping | grep -x activating');
  t.is((await unitService('looping.service')('start')).code, 0);
  t.is(await stateOf('looping.service'), 'inactive');
  t.is((await unitService('looping.service')('stop')).code, 0);
});

here('a unit of an init script has ended when its processes have', async (t) => {
  const run = unitService('daemon.service');
  const ended = 'daemon.service exited: see journalctl --unit=daemon.service';
  // systemd still considers it active, as after an upgrade from a koi without this agent.
  await guest.type('systemctl start daemon');
  await killDaemon(guest);
  t.is(await stateOf('daemon.service'), 'active');
  t.deepEqual(await run('status', ON_MASTER), { code: 1, said: ended });
  t.deepEqual(await run('promote', ON_MASTER), { code: 0, said: '' });
  t.is((await run('status', ON_MASTER)).code, 90);
  await killDaemon(guest);
  t.is((await run('status', ON_MASTER)).code, 1);
  t.is((await run('promote', ON_MASTER)).code, 0);
  await untilDaemonRuns(guest);
  t.is((await run('demote', { ...ON_MASTER, KOI_REASON: 'planned' })).code, 0);
  t.is(await guest.type('cat /root/saved'), 'saved\n', 'it had its time to end');
  t.is((await run('stop')).code, 0);
  const rules = unitService('rules.service');
  t.is((await rules('start')).code, 0);
  const { code, said } = await rules('promote', ON_MASTER);
  t.is(code, 1);
  t.regex(said, /^rules\.service is inactive after being started: .*\nIt has no processes left\./);
  t.is((await rules('stop')).code, 0);
});

here('a unit has failed when its main process has, whatever goes on', async (t) => {
  const run = unitService('parent.service');
  t.is((await run('start')).code, 0);
  t.is((await run('promote', ON_MASTER)).code, 0);
  await guest.untilSucceeds('pkill -KILL -f "^sleep 1002"');
  await guest.untilSucceeds('systemctl show -P MainPID parent | grep -x 0');
  const began = performance.now();
  t.is((await run('status', ON_MASTER)).code, 1);
  t.true(performance.now() - began < 5_000);
  t.is((await run('stop', { ...ON_MASTER, KOI_REASON: 'lost-lease' })).code, 0);
  t.is(await guest.type('pgrep -f "^sleep 1001" || true'), '');
  t.is((await run('stop')).code, 0);
});

here('a unit has the time that systemd allows it, unless somebody has set another', async (t) => {
  const run = unitService('late.service');
  const short = { ...ON_MASTER, KOI_TIME: '1000' };
  t.is((await run('start')).code, 0);
  const { code, said } = await run('promote', { ...short, KOI_TIME_SET: '1' });
  t.is(code, 1);
  t.regex(said, /^late\.service is activating/);
  t.is((await run('stop')).code, 0);
  t.is((await run('start')).code, 0);
  const allowed = 'late.service is activating, and its timeout for that is 1min 30s';
  t.deepEqual(await run('promote', short), { code: 0, said: allowed });
  t.is(await guest.type('rm /run/tell/50-trial/until && systemctl is-active late'), 'active\n');
  t.is((await run('demote', { ...short, KOI_REASON: 'planned' })).code, 0);
  t.is(
    await guest.type('rm /run/tell/50-trial/until; systemctl is-active late || true'),
    'inactive\n',
  );
  t.is((await run('stop')).code, 0);
});

here('a systemd that re-executes itself is no failure', async (t) => {
  const run = unitService('web.service');
  for (const [action, code] of [
    ['start', 0],
    ['promote', 0],
    ['status', 90],
    ['demote', 0],
    ['stop', 0],
  ] as const) {
    await guest.type('systemctl daemon-reexec & sleep 0.02');
    const end = await run(action, { ...ON_MASTER, KOI_TIME: '60000' });
    t.is(end.code, code, `${action}: ${end.said}`);
  }
  t.is(await stateOf('web.service'), 'inactive');
});

here(
  'a unit that koi cannot have is refused, and one that others start is warned of',
  async (t) => {
    await guest.type('ln -s /dev/null /etc/systemd/system/masked.service; systemctl daemon-reload');
    const wanted = /^koi-service\.yaml must name a service such as nginx\.service, not "/;
    for (const [unit, sentence] of [
      ['webb.service', /^webb\.service does not exist on this host: run systemctl list-unit-files/],
      ['masked.service', /^masked\.service is masked: run systemctl unmask masked\.service$/],
      ['short.service', /^short\.service has Type=oneshot/],
      ['*', wanted],
      ['*.service', wanted],
      ['getty@.service', wanted],
      ['koi-runner.timer', wanted],
    ] as const) {
      const { code, said } = await unitService(unit)('start');
      t.is(code, 1, unit);
      t.regex(said, sentence);
      t.is((await unitService(unit)('stop')).code, 0);
    }
    t.is(
      await guest.type('systemctl is-active dbus.service'),
      'active\n',
      'a pattern ends nothing',
    );
    const broken = unitService('broken.service');
    t.is((await broken('start')).code, 0);
    const { code, said } = await broken('promote', ON_MASTER);
    t.is(code, 1);
    t.regex(
      said,
      /broken\.service is failed after being started: see journalctl --unit=broken\.service/,
    );
    t.is((await broken('stop')).code, 0);
    const moved = unitService('moved.service');
    t.is((await moved('start')).code, 0);
    const session =
      /^moved\.service is running in \/system\.slice\/login\.scope, so its child processes may/m;
    t.regex((await moved('promote', ON_MASTER)).said, session);
    t.is((await moved('stop')).code, 0);
    await guest.type('systemctl enable web.service');
    const warning =
      'systemd starts web.service at boot, independently of koi: run systemctl disable web.service';
    t.deepEqual(await unitService('web.service')('start'), { code: 0, said: warning });
    await guest.type('systemctl disable web.service; systemctl start puller.service');
    const pulled =
      'puller.service also starts web.service, even on a standby: disable it, or have koi start it';
    t.deepEqual(await unitService('web.service')('start'), { code: 0, said: pulled });
    await guest.type('systemctl stop puller.service');
    t.is((await unitService('web.service')('stop')).code, 0);
  },
);

here("Debian's IPaddr2 has its address on the master alone", async (t) => {
  const run = service('ocf', {
    'resource-agent': 'heartbeat/IPaddr2',
    promotable: 'no',
    notify: 'no',
    parameters: ['ip=192.0.2.30', 'cidr_netmask=32', 'nic=eth0'],
    'parameters-file': '',
  });
  const shown = async () => await guest.type('ip -o address show to 192.0.2.30/32');
  t.is((await run('start')).code, 0);
  t.is((await run('status')).code, 0);
  t.is((await run('promote', ON_MASTER)).code, 0);
  t.regex(await shown(), /inet 192\.0\.2\.30\/32 /);
  t.is((await run('status', ON_MASTER)).code, 90);
  t.is((await run('demote', ON_MASTER)).code, 0);
  t.is(await shown(), '');
  t.is((await run('stop')).code, 0);
});

here("Debian's Stateful is promoted, and its score is told", async (t) => {
  const run = service('ocf', {
    'resource-agent': 'heartbeat/Stateful',
    promotable: 'yes',
    notify: 'yes',
    parameters: '',
    'parameters-file': '',
  });
  const data = async () => await guest.type('cat /run/tell/50-trial/data');
  t.is((await run('status')).code, 92);
  t.is((await run('start')).code, 0);
  t.deepEqual([(await run('status')).code, await data()], [91, '5']);
  t.is((await run('promote', ON_MASTER)).code, 0);
  t.deepEqual([(await run('status', ON_MASTER)).code, await data()], [90, '10']);
  t.is((await run('demote', ON_MASTER)).code, 0);
  t.is((await run('status')).code, 91);
  t.is((await run('stop')).code, 0);
  t.is((await run('status')).code, 92);
});

/** A replacement for koi-runner's unit: it takes a while to end, and demotes before that. */
const RUNNER = `[Unit]
Wants=koi-units.target
After=koi-units.target
[Service]
ExecStart=/bin/sleep infinity
ExecStop=/bin/sh -c "sleep 1; echo koi demotes >>/root/log; /root/demote; echo koi has demoted >>/root/log"
TimeoutStopSec=60s
`;

here(
  'neither a stop of koi-runner nor a shutdown ends a unit before koi, or waits for it',
  async (t) => {
    const run = unitService('web.service');
    const settings = { unit: 'web.service', 'base-unit': '' };
    const shutdown = { ...ON_MASTER, KOI_REASON: 'shutdown' };
    const demote = `#!/bin/sh\n${commandOf('systemd-unit', settings, 'demote', shutdown)}\n`;
    await guest.type(`cat >/root/demote <<'END'\n${demote}END\nchmod +x /root/demote`);
    const unit = '/etc/systemd/system/koi-runner.service';
    await guest.type(`cat >${unit} <<'END'\n${RUNNER}END\nsystemctl daemon-reload`);
    const log = join(guest.upper, 'root/log');
    const order = ['koi demotes', 'web stops', 'koi has demoted', ''].join('\n');
    for (const command of ['systemctl stop koi-runner', 'systemctl poweroff']) {
      await guest.type('rm -f /root/log; systemctl start koi-runner');
      t.is((await run('start')).code, 0);
      t.is((await run('promote', ON_MASTER)).code, 0);
      const began = performance.now();
      await guest.attempt(command);
      if (command.endsWith('poweroff')) await guest.ended;
      const took = performance.now() - began;
      t.true(took < 30_000, `${command}: ${took} ms`);
      t.is(existsSync(log) ? readFileSync(log, 'utf8') : '', order, command);
    }
  },
);
