// W1: tests when koi-watchdog lets its device reset the host, and how koi-runner keeps it running. test/kernel has real
// devices.
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '@koi/lib/base/until.fixture';
import { uptime } from '@koi/lib/loop/uptime';
import test, { type ExecutionContext } from 'ava';
import { Watchdog } from './watchdog.ts';
import { DEVICE, WatchdogStage } from './watchdog-stage.fixture.ts';

/** Starts koi-watchdog, and lets it arm the device for a lease of 20 s. */
async function armed(t: ExecutionContext) {
  const stage = new WatchdogStage(t);
  const child = stage.start();
  await until(() => stage.output.includes('idle 1000\n'), { explain: () => stage.output });
  t.is(stage.expiry, undefined, 'nothing is promoted');
  stage.lease(20_000);
  await until(() => stage.output.includes('armed 1000\n'), { explain: () => stage.output });
  t.not(stage.expiry, undefined);
  return { stage, child };
}

for (const step of [1, 2]) {
  test(`W1: a timer with steps of ${step} s ends at the end of demoteGrace, and never later`, async (t) => {
    const stage = new WatchdogStage(t, { step });
    const demoteGrace = step * 1_000;
    stage.start(demoteGrace);
    await until(() => stage.output.includes('idle'), { explain: () => stage.output });
    const before = stage.expiries.length;
    const deadline = stage.lease(3_700, { demoteGrace });
    await sleep(deadline - uptime());
    const expiries = stage.expiries.slice(before).filter((expiry) => expiry !== undefined);
    // The model reads the clock a moment after koi-watchdog, which a busy machine stretches.
    t.true(Math.max(...expiries) <= deadline + 20, `${deadline}: ${expiries}`);
    t.true((stage.expiry ?? 0) >= deadline - 150, `${deadline}: ${expiries}`);
  });
}

test('W1: renewals keep the timer ahead, and the group with the first deadline decides', async (t) => {
  const { stage } = await armed(t);
  const renewed = stage.lease(25_000);
  await until(() => (stage.expiry ?? 0) > renewed - 1_100);
  t.true((stage.expiry ?? Number.NaN) <= renewed + 20, 'never beyond the deadline');
  const first = stage.lease(8_000, { group: 'group.shop' });
  await until(() => (stage.expiry ?? Number.NaN) <= first + 20);
  t.true((stage.expiry ?? 0) > first - 1_100, 'at most a second before the deadline');
});

test('W1: a lease that is cut off shortens the timer, once', async (t) => {
  const { stage } = await armed(t);
  const deadline = stage.lease(-100);
  await until(() => (stage.expiry ?? Number.NaN) < deadline + 5_000);
  await sleep(100);
  const { expiry } = stage;
  await sleep(300);
  t.is(stage.expiry, expiry);
});

const HARMLESS: Readonly<Record<string, (stage: WatchdogStage) => unknown>> = {
  'nothing is promoted': (stage) => stage.write('watch', '# 0 promoted\n'),
  'koi-deadman has taken the services down': (stage) => stage.write('down.1', ''),
  'maintenance is on': (stage) => stage.lease(-5_000, { maintenance: true }),
  'koi-runner has no watchdog any more': (stage) => stage.lease(20_000, { hasWatchdog: false }),
};

for (const [when, bringAbout] of Object.entries(HARMLESS)) {
  test(`W1: the timer stops when ${when}`, async (t) => {
    const { stage } = await armed(t);
    bringAbout(stage);
    await until(() => stage.expiry === undefined);
    await until(() => stage.output.endsWith('idle 1000\n'));
  });
}

test('W1: removed files do not stop the timer, but the end of the takedown does', async (t) => {
  const { stage } = await armed(t);
  rmSync(join(stage.directory, 'deadman'), { recursive: true });
  await sleep(500);
  t.not(stage.expiry, undefined);
  stage.write('down.1', '');
  await until(() => stage.expiry === undefined);
});

test('W1: the takedown of an earlier epoch does not stop the timer', async (t) => {
  const { stage } = await armed(t);
  stage.write('down.0', '');
  await sleep(400);
  t.not(stage.expiry, undefined);
});

test('W1: without koi-runner it goes on until nothing is promoted', async (t) => {
  const { stage, child } = await armed(t);
  const exit = once(child, 'exit');
  child.stdin?.end();
  await sleep(400);
  t.is(child.exitCode, null);
  t.not(stage.expiry, undefined);
  stage.write('down.1', '');
  t.deepEqual(await exit, [0, null]);
  t.is(stage.expiry, undefined);
});

for (const hangs of [false, true]) {
  test(`W1: the next koi-watchdog takes over from one that ${hangs ? 'hangs' : 'works'}`, async (t) => {
    const { stage, child } = await armed(t);
    const exit = once(child, 'exit');
    if (hangs) child.kill('SIGSTOP');
    stage.start();
    await exit;
    const deadline = stage.lease(25_000);
    await until(() => (stage.expiry ?? 0) > deadline - 1_100);
    t.notRegex(stage.output, /failed/);
  });
}

test('W1: while services go down, the next koi-watchdog leaves the timer alone', async (t) => {
  const { stage, child } = await armed(t);
  stage.lease(-1, { demoteGrace: 20_000 });
  const before = stage.expiries.length;
  stage.start();
  await sleep(1_000);
  t.is(child.exitCode, null);
  t.false(stage.expiries.slice(before).includes(undefined));
});

test('W1: a device whose shortest timeout exceeds demoteGrace is refused, and stays stopped', async (t) => {
  const stage = new WatchdogStage(t, { step: 3 });
  stage.lease(20_000);
  const child = stage.start();
  await until(() => stage.output.includes('\n'));
  t.regex(
    stage.output,
    /^failed 3000 the shortest timeout of \S+ is 3 s: raise timing.demoteGrace/,
  );
  child.kill();
  await once(child, 'exit');
  t.is(stage.expiry, undefined);
});

function probe(stage: WatchdogStage, device = '/dev/watchdog7') {
  return JSON.parse(execFileSync(stage.program, ['probe', device], { encoding: 'utf8' }));
}

test('a probe describes a device and leaves it stopped, or says what is wrong', (t) => {
  const good = new WatchdogStage(t, { step: 2 });
  t.deepEqual(probe(good), {
    device: '/dev/watchdog7',
    identity: 'a "model"',
    lastingName: DEVICE,
    shortest: 2_000,
  });
  t.is(good.expiry, undefined);
  t.regex(probe(good, '/dev/watchdog8').problem, /^this host has no \/dev\/watchdog8: /);
  t.regex(probe(good, '/dev/null').problem, /^\/dev\/null is not a watchdog: /);
  t.regex(probe(new WatchdogStage(t, { isBusy: true })).problem, /RuntimeWatchdogSec=/);
  t.regex(probe(new WatchdogStage(t, { devices: { 7: 'iTCO_wdt' } })).problem, /twice its timeout/);
  const unstoppable = new WatchdogStage(t, { nowayout: true });
  t.regex(probe(unstoppable).problem, /cannot be stopped once it runs/);
  t.deepEqual(unstoppable.expiries, [], 'it was never opened');
});

test('W1: a device is found by its identity under any number, and no other one takes its place', (t) => {
  const renumbered = new WatchdogStage(t, { devices: { 0: 'a "model"', 7: 'another' } });
  t.like(probe(renumbered, DEVICE), { device: '/dev/watchdog0' });
  const gone = new WatchdogStage(t, { devices: { 7: 'another' } });
  t.regex(probe(gone, DEVICE).problem, /^this host has no watchdog called "a "model"": load/);
  const twins = new WatchdogStage(t, { devices: { 0: 'a "model"', 7: 'a "model"' } });
  t.regex(probe(twins, DEVICE).problem, /^watchdog0 and watchdog7 are all called /);
  t.deepEqual([...gone.expiries, ...twins.expiries], [], 'none was opened');
  t.like(probe(twins), { device: '/dev/watchdog7', lastingName: '' });
});

test('W1: softdog is refused if it would only log the end of its timer', (t) => {
  const isRefused = (kernelLog: string, moduleOptions: string) => {
    const stage = new WatchdogStage(t, {
      devices: { 7: 'Software Watchdog' },
      kernelLog,
      moduleOptions,
    });
    return /soft_noboot=1, and would reset nothing/.test(probe(stage, 'softdog').problem ?? '');
  };
  const loaded = (value: number) =>
    `6,1,1,-;softdog: initialized. soft_noboot=${value} soft_margin=60 sec\n`;
  const option = 'options softdog soft_margin=9 soft_noboot=1\n';
  t.true(isRefused(loaded(1), ''));
  t.false(isRefused(loaded(1) + loaded(0), option), 'the last load counts');
  t.true(isRefused('', `blacklist other\n${option}`));
  t.true(isRefused('', 'ro quiet softdog.soft_noboot=1\n'));
  t.false(isRefused('', `# ${option}options softdog soft_noboot=0\noptions other soft_noboot=1\n`));
});

test('W1: koi-runner says which device a path has led to, and warns that a boot may change that', async (t) => {
  const { directory: stateDirectory, program } = new WatchdogStage(t);
  const warnings: string[] = [];
  const log = { info() {}, error() {}, warn: (text: string) => void warnings.push(text) };
  const watchdog = new Watchdog({
    device: '/dev/watchdog7',
    stateDirectory,
    demoteGrace: 1_000,
    log,
    program,
  });
  t.teardown(() => watchdog.leave());
  await watchdog.known;
  t.like(watchdog.state, { state: 'idle', problem: '', lastingName: DEVICE });
  t.regex(`${warnings}`, /^\/dev\/watchdog7 is currently identity:a "model", .*koi-setup watchdog/);
});

for (const signal of ['SIGKILL', 'SIGSTOP'] as const) {
  test(`W1: koi-runner replaces a koi-watchdog after ${signal}`, async (t) => {
    const stage = new WatchdogStage(t);
    const { directory: stateDirectory, program } = stage;
    const errors: string[] = [];
    const log = { info() {}, warn() {}, error: (text: string) => void errors.push(text) };
    stage.lease(20_000);
    const options = { device: DEVICE, stateDirectory, demoteGrace: 1_000, log, program };
    const watchdog = new Watchdog(options);
    t.teardown(() => watchdog.leave());
    await watchdog.known;
    t.deepEqual(watchdog.state, { device: DEVICE, state: 'armed', problem: '', shortest: 1_000 });
    const search = ['--parent', String(process.pid), '--full', program];
    process.kill(Number(execFileSync('pgrep', search, { encoding: 'utf8' })), signal);
    await until(() => errors.some((text) => text.includes('exited with SIGKILL')));
    const deadline = stage.lease(25_000);
    await until(() => watchdog.state.state === 'armed' && (stage.expiry ?? 0) > deadline - 1_100);
  });
}
