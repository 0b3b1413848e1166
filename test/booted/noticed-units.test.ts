// Tests on a real systemd which changes of a unit make the agent systemd-unit ask for a status, what that reports,
// and how quickly the unit goes down.
import { cpSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import { readTraits } from '@koi/lib/settings/agent-traits';
import test, { type ExecutionContext } from 'ava';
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

const AGENT = '/opt/agents/systemd-unit';
/** These names have characters with a meaning in a unit's file. */
const TELL = '/run/tell 100%n';
const UNIT = String.raw`app@one\x2dtwo.service`;

const SERVICE = '/opt/services/70-trial';
const LEASED = { ...ON_MASTER, KOI_LEASE: '/run' };

/** It has a sandbox and no rights. Like Java, it exits with an error when it is told to stop. */
const UNIT_FILE = `[Unit]
StartLimitIntervalSec=0
[Service]
User=nobody
ProtectSystem=strict
NoNewPrivileges=yes
EnvironmentFile=/etc/pause
ExecStartPre=/bin/sleep $PAUSE
ExecStart=/bin/sh -c "trap 'sleep $$PAUSE; exit 143' TERM; sleep 1000 & wait"
KillMode=mixed
Restart=always`;

test.before('boot', async (t) => {
  t.timeout(1_800_000);
  network = await TestNetwork.open(['a']);
  folder = new GuestFolder();
  const common = folder.makeFolder('common');
  for (const path of ['agents', 'packaging/koi-service.sh']) {
    cpSync(join(ROOT, path), join(common, 'opt', path), { recursive: true });
  }
  const [, option = ''] = network.enter('a');
  const namespace = option.slice('--net='.length);
  const layers = [common, guestBase()];
  guest = new Guest({
    name: 'a',
    folder,
    layers,
    namespace,
    shared: [],
    visible: [ROOT, dirname(process.execPath)],
  });
  writeHostNames(guest.upper, 'a', ['a'], network);
  await guest.start();
  await guest.type(`cat >/etc/systemd/system/app@.service <<'END'\n${UNIT_FILE}\nEND`);
});
test.beforeEach('take the unit', async (t) => {
  await guest.type(`mkdir -p -m 700 '${TELL}'/{trial,ask} && echo PAUSE=0 >/etc/pause`);
  await guest.type(`mkdir -p ${SERVICE} && echo 1 ${Number.MAX_SAFE_INTEGER} 0 >/run/lease`);
  t.is(await run('start'), 0);
  await takeChecks();
  await hasAsked();
});
test.afterEach.always('give it back', async (t) => {
  t.is(await run('stop'), 0);
  t.is(await guest.type('ls /run/systemd/system'), '');
});
test.after.always('remove', async () => {
  await folder?.close();
  network?.close();
});

/** Runs a script, and returns its exit code. */
async function run(action: string, changes: Readonly<Record<string, string>> = {}) {
  const places = { KOI_AGENT: AGENT, KOI_TELL: `${TELL}/trial` };
  const variables = { ...scriptEnvironment(action, { unit: UNIT }), ...places, ...changes };
  const words = Object.entries(variables).map(([name, value]) => `'${name}=${value}'`);
  const command = `env -C ${SERVICE} -i ${words.join(' ')} ${AGENT}/${action} >>/var/log/scripts.log 2>&1`;
  return (await guest.attempt(command)).code;
}

const systemctl = (verb: string) => guest.type(`systemctl ${verb} '${UNIT}'`);

/** Waits until systemd is idle, and takes the request for a status, as koi-runner does. */
async function hasAsked(): Promise<boolean> {
  await guest.untilSucceeds('[ -z "$(systemctl list-jobs --no-legend)" ]');
  return (await guest.attempt(`rm '${TELL}/ask/trial'`)).code === 0;
}

async function promote(): Promise<void> {
  await run('promote', ON_MASTER);
  await guest.untilSucceeds("pgrep -xf 'sleep 1000'");
  await hasAsked();
}

const untilEnded = () =>
  guest.untilSucceeds(`systemctl is-active '${UNIT}' | grep -xE 'inactive|failed'`);

async function endCleanly(): Promise<void> {
  await guest.untilSucceeds("kill $(pgrep -u nobody -xf 'sleep 1000')");
  await untilEnded();
}

const lastLine = () => guest.type('tail -n 1 /var/log/scripts.log');

here('a crash is noticed, and so is a start by hand before the next attempt', async (t) => {
  await promote();
  await systemctl('kill --signal=KILL');
  await guest.untilSucceeds(`systemctl is-failed '${UNIT}'`);
  t.true(await hasAsked());
  t.is(await run('status', ON_MASTER), 1);
  t.is(await run('stop', { ...ON_MASTER, KOI_REASON: 'failure' }), 0);
  t.is(await run('status', { KOI_STATE: 'master' }), 0);
  t.false(await hasAsked());
  await systemctl('restart');
  t.true(await hasAsked());
  t.is(await run('status', { KOI_STATE: 'master' }), 90);
});

here('a start by hand on a standby is noticed', async (t) => {
  await systemctl('start');
  t.true(await hasAsked());
  t.is(await run('status'), 90);
});

here('a stop by hand is left to the regular status, even if it fails the unit', async (t) => {
  await promote();
  await systemctl('stop');
  t.is(await systemctl('is-failed'), 'failed\n');
  t.false(await hasAsked());
});

here('a restart that fails is noticed', async (t) => {
  await promote();
  await guest.type(`echo PAUSE=wrong >/etc/pause && ! systemctl restart '${UNIT}'`);
  t.true(await hasAsked());
  t.is(await run('status', ON_MASTER), 1);
});

for (const [limit, changes] of [
  ['its default limit', {}],
  ['a configured limit', { KOI_TIME_SET: '1' }],
] as const) {
  here(`a slow restart does not fail a status with ${limit}`, async (t) => {
    await guest.type('echo PAUSE=3 >/etc/pause');
    await promote();
    for (const phase of ['deactivating', 'activating']) {
      await systemctl('restart --no-block');
      await guest.untilSucceeds(`systemctl is-active '${UNIT}' | grep -x ${phase}`);
      t.is(await run('status', { ...ON_MASTER, KOI_TIME: '1000', ...changes }), 90, phase);
    }
  });
}

here('a unit starts although koi cannot be told', async (t) => {
  await guest.type(`rm -r '${TELL}/ask'`);
  await systemctl('start');
  await hasAsked();
  t.is(await systemctl('is-active'), 'active\n');
  t.notRegex(await guest.type('systemctl --failed'), /koi-notice/);
});

here('a running unit whose drop-in is lost gets a new one without a restart', async (t) => {
  await promote();
  const main = await systemctl('show -P MainPID');
  await guest.type(`cd /run/systemd/system && systemctl stop 'koi-started-*' && rm koi-* */zz-koi.conf &&
    systemctl daemon-reload`);
  t.is(await run('status', ON_MASTER), 90);
  t.regex(await systemctl('show -P OnFailure'), /koi-notice/);
  t.is(await systemctl('show -P MainPID'), main);
  await endCleanly();
  t.is(await run('status', LEASED), 90);
  await guest.untilSucceeds("pgrep -xf 'sleep 1000'");
});

/** Adds a drop-in of an administrator to the unit, until the end of the test. */
async function edit(t: ExecutionContext, lines: string, name = 'zzz'): Promise<void> {
  const directory = '/etc/systemd/system/app@.service.d';
  t.teardown(async () => void (await guest.type(`rm -rf ${directory} && systemctl daemon-reload`)));
  await guest.type(`mkdir -p ${directory} && printf '[Service]\\n${lines}\\n' >${directory}/${name}.conf &&
    systemctl daemon-reload`);
}

/** Returns the checks that scripts have reported since the last call. */
const takeChecks = () =>
  guest.type(`cd '${TELL}/trial' && touch health && cat health && : >health`);

for (const [action, cause, changes] of [
  ['demote', 'a lost lease', { KOI_REASON: 'lost-lease', KOI_TIME: '700' }],
  ['demote', "a database's failure", { KOI_REASON: 'failure', KOI_HURRY: '1', KOI_TIME: '1500' }],
  ['stop', "a database's failure", { KOI_REASON: 'failure', KOI_HURRY: '1', KOI_TIME: '360000' }],
] as const) {
  here(`after ${cause}, ${action} waits for no slow command of the unit`, async (t) => {
    const slow = '-/bin/sh -c "sleep 10; touch /dev/shm/waited"';
    await edit(t, `ExecStop=${slow}\nExecStopPost=${slow}\nExecStopPost=${slow}`);
    await promote();
    t.is(await run(action, { ...ON_MASTER, ...changes }), 0);
    t.is(await guest.type('ls /dev/shm; pgrep -u nobody || :'), '');
  });
}

here('a unit that is still starting on a standby counts as promoted', async (t) => {
  await guest.type('echo PAUSE=20 >/etc/pause');
  await systemctl('start --no-block');
  t.is(await run('status', { KOI_STATE: 'standby' }), 90);
  t.is(await systemctl('show -P ActiveState'), 'activating\n');
});

here('a restart that hangs is reported, and fails after the limit of the status', async (t) => {
  await edit(t, 'TimeoutStartSec=infinity');
  await promote();
  await guest.type('echo PAUSE=80 >/etc/pause');
  await systemctl('restart --no-block');
  t.is(await run('status', ON_MASTER), 90);
  t.notRegex(await takeChecks(), /unit-active/);
  await guest.type('sleep 31');
  t.is(await run('status', ON_MASTER), 90);
  t.regex(await takeChecks(), /unit-active.*failed/);
  t.is(await run('status', { ...ON_MASTER, KOI_TIME: '20000', KOI_TIME_SET: '1' }), 1);
});

here('a standby reports a Restart= that would fail its promotion', async (t) => {
  await edit(t, 'Restart=always');
  t.is(await run('status', { KOI_STATE: 'standby' }), 0);
  t.regex(await takeChecks(), /unit-can-start.*Restart=always/);
});

here('a slow reload of systemd does not fail a status with a short limit', async (t) => {
  await promote();
  const generator = '/etc/systemd/system-generators/slow';
  t.teardown(async () => void (await guest.type(`rm ${generator}`)));
  await guest.type(`printf '#!/bin/sh\\nsleep 6\\n' | install -D /dev/stdin ${generator}`);
  const reload = guest.type('systemctl daemon-reload');
  await guest.untilSucceeds("pgrep -xf 'sleep 6'");
  t.is(await run('status', { ...ON_MASTER, KOI_TIME: '1000', KOI_TIME_SET: '1' }), 90);
  t.regex(await takeChecks(), /unit-active.*warning/);
  await reload;
});

here("the master's running base unit is taken over, and its failure is reported", async (t) => {
  const withBase = { ...ON_MASTER, KOI_SET_BASE_UNIT: 'app@base.service' };
  await promote();
  await guest.type('systemctl start app@base');
  t.is(await run('status', withBase), 90);
  await guest.type('systemctl kill --signal=KILL app@base');
  await guest.untilSucceeds('systemctl is-failed app@base');
  t.is(await run('status', withBase), 90);
  t.regex(await takeChecks(), /base-unit-active/);
});

here('a clean end is noticed, and the unit starts again only under the lease', async (t) => {
  await promote();
  await endCleanly();
  t.true(await hasAsked());
  t.is(await run('status', { ...LEASED, KOI_EPOCH: '2' }), 90);
  t.is(await systemctl('show -P ActiveState'), 'inactive\n');
  t.is(await run('status', LEASED), 90);
  await guest.untilSucceeds("pgrep -xf 'sleep 1000'");
  t.notRegex(await takeChecks(), /failed|warning/);
});

here('a clean end waits for RestartSec=, and a stop in that pause counts', async (t) => {
  await edit(t, 'RestartSec=4', 'own');
  await promote();
  await endCleanly();
  await hasAsked();
  t.is(await run('status', LEASED), 90);
  await guest.untilSucceeds(`rm '${TELL}/ask/trial'`);
  t.is(await systemctl('show -P ActiveState'), 'inactive\n');
  t.is(await run('status', LEASED), 90);
  await endCleanly();
  await systemctl('stop');
  t.is(await run('status', LEASED), 1);
});

here('a clean end just before the takeover from systemd is no failure', async (t) => {
  await edit(t, 'RestartSec=1h', 'own');
  t.is(await run('stop'), 0);
  await systemctl('start');
  await guest.untilSucceeds(`kill $(pgrep -xf 'sleep 1000')`);
  await guest.untilSucceeds(`systemctl show -P SubState '${UNIT}' | grep -x auto-restart`);
  t.is(await run('status', LEASED), 91);
  await promote();
  t.is(await run('status', LEASED), 90);
});

here("a clean end while systemd is reading koi's drop-in is no failure", async (t) => {
  await edit(t, 'RestartSec=1h', 'own');
  await promote();
  const dropIn = `'/run/systemd/system/${UNIT}.d/zz-koi.conf'`;
  await guest.type(`mv ${dropIn} /run/unread.conf && systemctl daemon-reload`);
  await guest.untilSucceeds(`kill $(pgrep -xf 'sleep 1000')`);
  await guest.untilSucceeds(`systemctl show -P SubState '${UNIT}' | grep -x auto-restart`);
  await guest.type(`mv /run/unread.conf ${dropIn} && systemctl daemon-reload`);
  t.is(await run('status', LEASED), 91);
  await promote();
  t.is(await run('status', LEASED), 90);
});

const exits = (code: number) => `ExecStart=\nExecStart=sh -c "echo bye; sleep 0.2; exit ${code}"`;

for (const [what, lines, line] of [
  ['SuccessExitStatus=', `${exits(3)}\nSuccessExitStatus=3`, /will be restarted/],
  ['RuntimeMaxSec=', 'RuntimeMaxSec=1', /will be restarted/],
  [
    'a forced restart',
    `${exits(75)}\nRestart=no\nSuccessExitStatus=75\nRestartForceExitStatus=TEMPFAIL`,
    /will be restarted/,
  ],
  ['a prevented restart', `${exits(0)}\nRestartPreventExitStatus=0`, /exited with code 0: bye/],
  ['Restart=on-failure', `${exits(0)}\nRestart = on-failure`, /exited with code 0: bye/],
  ['an error', `${exits(3)}\nExecStopPost=echo later`, /exited with code 3: bye/],
  ['a failed start', 'ExecStartPre=sh -c "echo wrong; exit 4"', /exited with code 4: wrong/],
] as const) {
  here(`the status judges an end with ${what}`, async (t) => {
    await edit(t, lines, 'own');
    await run('promote', ON_MASTER);
    await untilEnded();
    t.is(await run('status', LEASED), line.test('will be restarted') ? 90 : 1);
    t.regex(await lastLine(), line);
  });
}

here('clean ends fail at the start limit', async (t) => {
  await edit(t, '[Unit]\nStartLimitIntervalSec=1h\nStartLimitBurst=2', 'own');
  await promote();
  for (const _ of [1, 2]) {
    await endCleanly();
    t.is(await run('status', LEASED), 90);
  }
  await hasAsked();
  t.is(await run('status', LEASED), 1);
  t.regex(await lastLine(), /start-limit-hit/);
});

/** Returns the checks of a standby's status that remembers nothing. */
async function standbyChecks(changes = {}): Promise<string> {
  await guest.type('rm -f /run/koi-*.inspected');
  await run('status', changes);
  return await takeChecks();
}

const MISSING = 'ExecStart=\nExecStart=/srv/app/run';

here('a standby reports what its unit lacks, and nothing else', async (t) => {
  for (const [lines, lack] of [
    [MISSING, 'program /srv/app/run'],
    ['ExecStartPre=absent', 'program /usr/bin/absent'],
    ['User=absent', 'user absent'],
    ['EnvironmentFile=/etc/absent', 'EnvironmentFile= /etc/absent'],
    ['User=absent\nDynamicUser=yes\nExecStartPre=-/usr/bin/absent\nExecStartPre=true'],
    ['EnvironmentFile=-/etc/absent\nEnvironmentFile=/etc/paus*\nEnvironmentFile=/run/absent'],
    [`${MISSING}\nRootDirectory=/srv/root`],
    [`${MISSING}\nUser=absent\nExecStartPre=+/bin/sh /srv/install`],
  ] as const) {
    await edit(t, lines);
    t.is<unknown, unknown>(
      /unit-can-start failed \d+ the (.*) of /.exec(await standbyChecks())?.[1],
      lack,
      lines,
    );
  }
  await edit(t, MISSING);
  await guest.type(`mkdir ${SERVICE}/../20-mount`);
  t.notRegex(await standbyChecks(), /unit-can-start/);
  await systemctl('mask');
  t.regex(await standbyChecks(), /unit-can-start failed.*masked/);
  await systemctl('unmask');
});

here('a standby reports the package of a unit', async (t) => {
  t.regex(await standbyChecks({ KOI_SET_UNIT: 'getty@tty9' }), /unit-package passed \d+ 2\d\d/);
});

here('a socket listens only on the master, for a unit without a suffix', async (t) => {
  const settings = { ...ON_MASTER, KOI_SET_UNIT: 'app@8.4', KOI_SET_TRIGGERS: 'app@8.4.socket' };
  const states = () => guest.type('systemctl is-active app@8.4.{socket,service} || :');
  await guest.type(
    "printf '[Socket]\nListenStream=/run/app.sock' >/etc/systemd/system/app@.socket",
  );
  t.is(await run('promote', settings), 0);
  t.is(await states(), 'active\nactive\n');
  t.is(await run('demote', settings), 0);
  t.notRegex(await states(), /^active/m);
});

here('koi-setup finds what belongs to a unit, and gives its socket back', async (t) => {
  await guest.type(String.raw`cd /etc/systemd/system && mkdir -p /etc/cron.d /var/lib/shop &&
    printf '[Service]\nExecStart=sleep 999\nUser=games\nStateDirectory=shop\n' | tee shop.service >bills.service &&
    printf '[Socket]\nListenStream=/run/shop.sock\n[Install]\nWantedBy=sockets.target\n' >shop.socket &&
    printf '[Timer]\nOnActiveSec=1d\n' >bills.timer && systemctl start shop.socket bills.timer && cd /etc/cron.d &&
    echo '@daily games true' | tee carts >carts.dpkg-old && echo '# @daily games true' >shop &&
    echo '@daily games koi-admin is-master && true' >shop-mail`);
  const call = (file: string, code: string) =>
    guest.type(
      `${process.execPath} -e "import('${join(ROOT, 'services/setup/src', file)}')
        .then((it) => ${code}).then((result) => console.log(JSON.stringify(result)))"`,
    );
  const { unit } = JSON.parse(
    await call('adding/unit-inventory.ts', "it.unitFindings({ settings: { unit: 'shop' } })"),
  );
  t.deepEqual(unit.triggers, ['shop.socket']);
  t.deepEqual(
    unit.leftovers.map(({ name }: { name: string }) => name),
    ['shop.socket', 'bills.timer', '/etc/cron.d/carts', '/var/lib/shop'],
  );
  const leaver =
    "{ role: 'primary', setting: (name) => ({ unit: 'shop', triggers: 'shop.socket' })[name] ?? '' }";
  const traits = await readTraits(join(ROOT, 'agents/systemd-unit'));
  const declared = JSON.stringify(traits['hand-back']).replaceAll('"', "'");
  await call(
    'leaving/unit-release.ts',
    `it.SYSTEMD_UNIT.release(${leaver}, it.SYSTEMD_UNIT.inspect(${leaver}, ${declared}))`,
  );
  t.is(
    await guest.type('systemctl is-enabled shop.socket; systemctl is-active shop'),
    'enabled\nactive\n',
  );
});

here(
  'a unit that koi has found running on a standby is taken over, and must be disabled',
  async (t) => {
    await run('stop');
    await edit(t, '[Install]\nWantedBy=multi-user.target');
    await systemctl('enable --now');
    t.is(await run('demote', ON_MASTER), 0);
    // The first status gives it the drop-in.
    for (const _ of [1, 2]) t.is(await run('status', { KOI_STATE: 'standby' }), 0);
    await systemctl('disable');
    t.regex(await takeChecks(), /unit-under-control.*at each boot/);
  },
);

/** Its worker ignores SIGTERM, and systemd would wait for that for ever. */
const stubborn = (main: string) => `ExecStart=
ExecStart=/bin/sh -c "(trap : TERM; while :; do sleep 1; done) & ${main}"
KillMode=control-group
TimeoutStopSec=infinity`;

/** Runs a script, and checks that it takes about as long as koi waits for the remains of a unit. */
async function runBriefly(t: ExecutionContext, action: string, reason: string) {
  const began = performance.now();
  const code = await run(action, { ...ON_MASTER, KOI_REASON: reason });
  const took = performance.now() - began;
  t.true(took > 4_000 && took < 20_000, `${took} ms`);
  t.is((await guest.attempt('pgrep -u nobody')).out, '');
  return code;
}

for (const action of ['stop', 'demote']) {
  here(`${action} kills the remains of a crashed unit after 5 s`, async (t) => {
    await edit(t, stubborn('exec sleep 1000'));
    await promote();
    await systemctl('kill --kill-whom=main --signal=KILL');
    t.is(await run('status', ON_MASTER), 1);
    t.is(await runBriefly(t, action, 'failure'), 0);
  });
}

here('a configured timeout gives a crashed unit the time for its cleanup', async (t) => {
  await edit(t, 'ExecStopPost=+sh -c "sleep 7; touch /run/cleaned"');
  await promote();
  await systemctl('kill --kill-whom=main --signal=KILL');
  t.is(await run('stop', { ...ON_MASTER, KOI_REASON: 'failure', KOI_TIME_SET: '1' }), 0);
  t.is((await guest.attempt('rm /run/cleaned')).code, 0);
});

here('the stop after its failure kills a hung unit after 5 s', async (t) => {
  await edit(t, stubborn("trap '' TERM; sleep 1000"));
  await promote();
  t.is(await runBriefly(t, 'stop', 'failure'), 0);
});

here('a start that fails does not wait for its remains', async (t) => {
  await edit(t, `Type=notify\n${stubborn('sleep 0.3; exit 1')}`);
  t.is(await runBriefly(t, 'promote', ''), 1);
});

here("a sound unit has its own time to stop after another service's failure", async (t) => {
  await promote();
  await guest.type('echo PAUSE=7 >/etc/pause');
  await edit(t, 'ExecStartPre=\nSuccessExitStatus=143');
  await systemctl('restart');
  t.is(await run('demote', { ...ON_MASTER, KOI_REASON: 'failure' }), 0);
  t.notRegex(await lastLine(), /killing/);
});
