// Tests the scripts of the agent systemd-timer on a real systemd: when each kind of timer runs on a new master, and
// what the status reports.
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { TestNetwork } from '../daemons/cluster/test-network.ts';
import { ON_MASTER, ROOT, scriptEnvironment } from '../programs/agents/trial-service.ts';
import { Guest } from './guest.ts';
import { guestBase, missingForGuests } from './guest-base.ts';
import { GuestFolder } from './guest-folder.ts';
import { writeHostNames } from './guest-layer.ts';

const here = skipIfMissing(test.serial, missingForGuests());
let folder: GuestFolder | undefined;
let network: TestNetwork | undefined;
let guest: Guest;
let count = 0;
let name = '';

const AGENT = '/opt/agents/systemd-timer';
const HOUR = 3_600;

/** It was due 12 hours ago, in the guest's time zone. */
const DAILY = `OnCalendar=${(new Date().getUTCHours() + 9 + 12) % 24}:00`;
const HOURLY = 'OnUnitActiveSec=1h';

test.before('boot', async (t) => {
  t.timeout(1_800_000);
  network = await TestNetwork.open(['a']);
  folder = new GuestFolder();
  const common = folder.makeFolder('common');
  for (const path of ['agents', 'packaging/koi-service.sh'])
    cpSync(join(ROOT, path), join(common, 'opt', path), { recursive: true });
  const [, option = ''] = network.enter('a');
  const namespace = option.slice('--net='.length);
  guest = new Guest({
    name: 'a',
    folder,
    layers: [common, guestBase()],
    namespace,
    shared: [],
    visible: [],
  });
  writeHostNames(guest.upper, 'a', ['a'], network);
  await guest.start();
  await guest.type(
    'ln -sf /usr/share/zoneinfo/Asia/Tokyo /etc/localtime && systemctl daemon-reexec',
  );
  await guest.type('date +%z | grep +0900');
});
test.beforeEach('name the timer', async () => {
  name = `job${++count}`;
  await guest.type('rm -rf /run/tell /run/koi-* && mkdir /run/tell && : >/run/runs');
});
test.afterEach.always('stop it', async (t) => {
  t.is((await run('stop', ON_MASTER)).code, 0);
});
test.after.always('remove', async () => {
  await folder?.close();
  network?.close();
});

async function install(timer: string, job = 'Type=oneshot'): Promise<void> {
  await guest.type(`cd /etc/systemd/system
    printf '[Install]\nWantedBy=timers.target\n[Timer]\nAccuracySec=1ms\n${timer}\n' >${name}.timer
    printf '[Service]\nExecStart=sh -c "echo >>/run/runs"\n${job}\n' >${name}.service`);
}

/** Runs a script. `said` has its output and its checks. */
async function run(action: string, changes: Readonly<Record<string, string>> = {}) {
  const places = { KOI_AGENT: AGENT, KOI_TELL: '/run/tell' };
  const variables = { ...scriptEnvironment(action, { unit: name }), ...places, ...changes };
  const words = Object.entries(variables).map(([key, value]) => `'${key}=${value}'`);
  const { code, out } = await guest.attempt(`: >/run/tell/health
    env -i ${words.join(' ')} ${AGENT}/${action} 2>&1; code=$?; cat /run/tell/health; exit $code`);
  return { code, said: out };
}

/** The environment of a master whose cluster knows of a run so many seconds ago. */
const after = (seconds: number) => ({
  ...ON_MASTER,
  KOI_VALUE: `${Math.floor(Date.now() / 1_000) - seconds}`,
});

async function runs(): Promise<number> {
  await sleep(700);
  return Number(await guest.type('wc -l </run/runs'));
}

const timerState = () => guest.property(`${name}.timer`, 'ActiveState');

const SCHEDULES: readonly (readonly [timer: string, early: number, late: number])[] = [
  [`${DAILY}\nPersistent=true`, HOUR, 20 * HOUR],
  [`${DAILY}\nPersistent=true\n[Unit]\nRequires=%%N.service`, HOUR, 20 * HOUR],
  [`${DAILY}\nOnBootSec=1ms`, HOUR, 20 * HOUR],
  [`OnBootSec=1ms\n${HOURLY}`, HOUR - 60, HOUR],
  [`OnBootSec=1ms\n${HOURLY}\nPersistent=true`, HOUR - 60, HOUR],
  [`OnActiveSec=1ms\nOnUnitInactiveSec=1h 30min`, HOUR, 2 * HOUR],
  [`${DAILY}\n${HOURLY}\nPersistent=true`, 60, 20 * HOUR],
  [HOURLY, 60, HOUR],
];

for (const [timer, early, late] of SCHEDULES) {
  here(`${timer.replace(DAILY, 'daily').replaceAll('\n', ' ')}: runs once, when due`, async (t) => {
    await install(timer);
    t.is((await run('promote', after(early))).code, 0);
    t.deepEqual(await run('status', after(early)), { code: 90, said: '' });
    t.is(await runs(), 0);
    t.deepEqual(await run('demote', after(early)), { code: 0, said: '' });
    await guest.type(`touch -d '9 days ago' /var/lib/systemd/timers/stamp-${name}.timer`);
    t.deepEqual(await run('promote', after(late)), { code: 0, said: '' });
    t.is(await runs(), 1);
    t.deepEqual(await run('status', after(late)), { code: 90, said: '' });
    t.is(await timerState(), 'active');
    t.true(Date.now() / 1_000 - Number(await guest.type('cat /run/tell/value')) < 60);
    t.is(await runs(), 1);
  });
}

here('a waiting timer is started by the status, but only under the lease', async (t) => {
  await install(`OnBootSec=1ms\nOnUnitActiveSec=3s`);
  const master = { ...after(0), KOI_LEASE: '/run' };
  await guest.type('echo 1 0 0 >/run/lease');
  t.regex((await run('promote', master)).said, /when its next run is due/);
  await sleep(3_000);
  await run('status', master);
  t.is(await runs(), 0);
  await guest.type(`echo 1 ${Number.MAX_SAFE_INTEGER} 0 >/run/lease`);
  await run('status', master);
  t.is(await runs(), 1);
});

for (const persistent of [true, false]) {
  here(`a timer that stays loaded repeats no run (Persistent=${persistent})`, async (t) => {
    const soon = Math.ceil(Date.now() / 1_000) + 3;
    const times = [soon, soon + 3].map((one) => `OnCalendar=@${one}`).join('\n');
    await install(`${DAILY}\n${times}\nPersistent=${persistent}`);
    await guest.type(`printf '[Unit]\nAfter=${name}.timer\n' >/etc/systemd/system/keeps-${name}.target
      systemctl start keeps-${name}.target`);
    await run('promote', after(60));
    await guest.untilSucceeds('[ -s /run/runs ]');
    await run('demote', after(60));
    // Another master has the second run.
    await sleep((soon + 5) * 1_000 - Date.now());
    await run('promote', after(1));
    t.deepEqual(await run('status', after(1)), { code: 90, said: '' });
    t.is(await runs(), 1);
  });
}

here('a value from the future, or one that is no time, does no harm', async (t) => {
  await install(`${DAILY}\nPersistent=true`);
  await run('promote', after(-99 * HOUR));
  t.true(Number(await guest.type('cat /run/tell/value')) <= Date.now() / 1_000);
  t.deepEqual(await run('status', { ...ON_MASTER, KOI_VALUE: 'next year' }), {
    code: 90,
    said: '',
  });
  t.is(await runs(), 0);
});

here('a standby stops an active timer, and disables it', async (t) => {
  await install(DAILY);
  await guest.type(`systemctl enable --now ${name}.timer`);
  const { code, said } = await run('status', { KOI_MASTER: 'b' });
  t.is(code, 0);
  t.regex(said, /koi has disabled job\d+.timer/);
  t.is(await timerState(), 'inactive');
  t.is(await guest.property(`${name}.timer`, 'UnitFileState'), 'disabled');
});

here("a timer that is started on a standby does not catch up on the master's run", async (t) => {
  await install(`${DAILY}\nPersistent=true`);
  await guest.type(
    `cd /var/lib/systemd && mkdir -p timers && touch -d '2 days ago' timers/stamp-${name}.timer`,
  );
  await run('status', { KOI_MASTER: 'b', KOI_VALUE: after(HOUR).KOI_VALUE });
  await guest.type(`systemctl start ${name}.timer`);
  t.is(await runs(), 0);
});

here("a standby that lacks a job's environment file fails a check", async (t) => {
  await install(DAILY, 'Type=oneshot\nEnvironmentFile=/etc/default/report');
  t.regex(
    (await run('status')).said,
    /timer-can-start failed .*\/etc\/default\/report of job\d+.service is missing/,
  );
});

here('an enabled job is disabled, keeps its linked file, and can be restored', async (t) => {
  await install(DAILY, 'Type=oneshot\n[Install]\nWantedBy=multi-user.target');
  await guest.type(
    `mv /etc/systemd/system/${name}.service /opt && systemctl enable /opt/${name}.service`,
  );
  const jobState = () => guest.property(`${name}.service`, 'UnitFileState');
  t.is((await run('dry-run')).code, 0);
  t.regex((await run('status')).said, /^koi has disabled job\d+.service, because multi-user.*\n$/);
  t.is(await jobState(), 'linked');
  t.deepEqual(await run('status'), { code: 0, said: '' });
  await guest.type(`${AGENT}/boot-links restore ${name}.service`);
  t.is(await jobState(), 'enabled');
});

here('a job of Type=simple that is enabled later is still disabled and stopped', async (t) => {
  await install(DAILY, 'ExecStart=\nExecStart=sleep 1000\n[Install]\nWantedBy=multi-user.target');
  await run('promote', ON_MASTER);
  await guest.type(`systemctl enable --now ${name}.service`);
  t.regex((await run('dry-run')).said, /because it is enabled/);
  t.is((await run('demote', ON_MASTER)).code, 0);
  t.is(await guest.property(`${name}.service`, 'ActiveState'), 'inactive');
  t.regex((await run('status')).said, /^koi has disabled job\d+.service/);
});

here('a job that a package starts at boot is refused, and reported', async (t) => {
  await install(DAILY);
  await guest.type(`ln -s /etc/systemd/system/${name}.service /usr/lib/systemd/system/multi-user.target.wants
    systemctl daemon-reload`);
  t.regex((await run('dry-run')).said, /^multi-user.target starts job\d+.service at each boot/);
  t.regex((await run('status')).said, /timer-under-control warning .*at each boot/);
});

/** Promotes a timer whose next run is due in 3 s, and turns maintenance on. */
async function waitInMaintenance() {
  await install('OnBootSec=1ms\nOnUnitActiveSec=1h');
  const master = { ...after(HOUR - 3), KOI_LEASE: '/run' };
  await guest.type('mkdir -p /run/ask && echo 1 0 1 >/run/lease');
  await run('promote', master);
  return master;
}

here('in maintenance, a waiting timer starts when it is due, and its run is stored', async (t) => {
  await waitInMaintenance();
  t.is(await timerState(), 'inactive');
  await guest.untilSucceeds('[ $(($(date +%s) - $(cat /run/tell/value))) -lt 60 ]');
  await guest.untilSucceeds('rm /run/ask/tell');
  t.is(await runs(), 1);
  t.is(await timerState(), 'active');
});

for (const end of ['demote', 'systemctl stop'] as const) {
  here(`in maintenance, a waiting timer does not start after ${end}`, async (t) => {
    const master = await waitInMaintenance();
    await (end === 'demote' ? run(end, master) : guest.type(`${end} ${name}.timer`));
    await sleep(6_000);
    t.is(await runs(), 0);
  });
}

here('a timer starts again as soon as a switchover is given up', async (t) => {
  await install(DAILY);
  const switching = { ...ON_MASTER, KOI_SWITCHOVER: '1' };
  await run('promote', ON_MASTER);
  await run('before-demote', { ...switching, KOI_SUCCESSOR: 'b' });
  await run('status', switching);
  t.is(await timerState(), 'inactive');
  await run('status', ON_MASTER);
  t.is(await timerState(), 'active');
});

here('a missing timer fails a check of the standby, and only warns on the master', async (t) => {
  t.regex(
    (await run('status')).said,
    /timer-can-start failed .*job\d+.timer does not exist on this host/,
  );
  t.is((await run('promote', ON_MASTER)).code, 0);
  const { code, said } = await run('status', ON_MASTER);
  t.is(code, 90);
  t.regex(said, /^check timer-runs warning /);
});

here('a failed job is a warning', async (t) => {
  await install(HOURLY, 'Type=oneshot\nExecStart=false');
  await run('promote', ON_MASTER);
  await runs();
  const { code, said } = await run('status', ON_MASTER);
  t.is(code, 90);
  t.regex(said, /^check job-succeeds warning /);
});

here('after a lost lease, a job that ignores SIGTERM is killed in time', async (t) => {
  await install(HOURLY, `Type=oneshot\nExecStart=sh -c "trap : TERM; while :; do sleep 1; done"`);
  await run('promote', ON_MASTER);
  await runs();
  t.is(await guest.type('cat /run/tell/cgroups'), `/system.slice/${name}.service\n`);
  t.is((await run('demote', { ...ON_MASTER, KOI_REASON: 'lost-lease', KOI_TIME: '700' })).code, 0);
  t.is(await guest.property(`${name}.service`, 'ActiveState'), 'inactive');
});

here('a timer without a repeating schedule is refused', async (t) => {
  await install('OnBootSec=1h');
  t.regex((await run('dry-run')).said, /job\d+.timer has no repeating schedule/);
  t.regex((await run('dry-run', { KOI_SET_UNIT: '*' })).said, /must name a timer/);
});

here('a job that keeps running on purpose is refused, and never stopped', async (t) => {
  await install(DAILY, 'Type=oneshot\nRemainAfterExit=yes');
  await guest.type(`systemctl start ${name}.service`);
  t.regex((await run('dry-run')).said, /meant to keep running, because it has RemainAfterExit/);
  for (const action of ['promote', 'before-demote', 'demote'])
    t.is((await run(action, ON_MASTER)).code, 0);
  t.is(await guest.property(`${name}.service`, 'ActiveState'), 'active');
});
