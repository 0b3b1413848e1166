// Tests on a real systemd which changes of a unit make the agent systemd-unit ask for a status, what that reports,
// and how quickly the unit goes down.
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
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
  guest = new Guest({ name: 'a', folder, layers, namespace, shared: [], visible: [] });
  writeHostNames(guest.upper, 'a', ['a'], network);
  await guest.start();
  await guest.type(`cat >/etc/systemd/system/app@.service <<'END'\n${UNIT_FILE}\nEND`);
});
test.beforeEach('take the unit', async (t) => {
  await guest.type(`mkdir -p -m 700 '${TELL}'/{trial,ask} && echo PAUSE=0 >/etc/pause`);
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
  const command = `env -i ${words.join(' ')} ${AGENT}/${action} >>/var/log/scripts.log 2>&1`;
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

here(
  'a unit with the drop-in of an earlier release gets a new one without a restart',
  async (t) => {
    await promote();
    const main = await systemctl('show -P MainPID');
    await guest.type(`cd /run/systemd/system && rm koi-notice-* &&
    sed -i /koi-notice/d */zz-koi.conf && systemctl daemon-reload`);
    t.is(await run('status', ON_MASTER), 90);
    t.regex(await systemctl('show -P OnFailure'), /koi-notice/);
    t.is(await systemctl('show -P MainPID'), main);
  },
);

/** Adds a drop-in of an administrator to the unit, until the end of the test. */
async function edit(t: ExecutionContext, lines: string): Promise<void> {
  const directory = '/etc/systemd/system/app@.service.d';
  t.teardown(async () => void (await guest.type(`rm -r ${directory} && systemctl daemon-reload`)));
  await guest.type(`mkdir ${directory} && printf '[Service]\\n${lines}\\n' >${directory}/zzz.conf &&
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
