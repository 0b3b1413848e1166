// Tests what a master does if a service may still be active because its stop has failed (L1 to L3).
import { DOWN_CHECK } from '@koi/lib/protocol/leftover';
import type { Assignment } from '@koi/lib/protocol/report';
import test from 'ava';
import type { KillReach } from './facts/input.ts';
import type { ServiceDefinition } from './facts/service-definition.ts';
import { begun, definition, logged, Trial } from './runner-core.fixture.ts';

const DISK = definition('disk', 10);
const BUSY = 'umount: /data: target is busy.';
const SWITCHOVER = { number: 7, successor: 'b', forced: false, waits: false, objection: undefined };

function master(hasFence: boolean, service: ServiceDefinition = DISK): Trial {
  const trial = new Trial({ hasFence });
  trial.pass(0);
  trial.folder(service);
  trial.assign();
  trial.finish();
  trial.promote(1);
  trial.finish();
  return trial;
}

function askForRole(trial: Trial, change: Partial<Assignment> = {}): void {
  trial.promote(1, 1_600, { target: 'standby', release: 1, ...change });
}

/** Lets each demote and stop fail, and each kill end, until no script runs. Returns the scripts that have failed. */
function failAll(trial: Trial, reach: KillReach = 'cgroups'): readonly string[] {
  const failed: string[] = [];
  for (let round = 0; round < 20; round += 1) {
    const [script] = trial.running.values();
    if (script === undefined) return failed;
    const { run, action } = script;
    const fails = (action === 'demote' || action === 'stop') && !isMissing(trial, action);
    if (fails) failed.push(action);
    const end = { kind: 'exited', code: fails ? 32 : 0 } as const;
    const effects = trial.feed({ kind: 'script-ended', run, end, reported: { output: BUSY } });
    if (effects.some(({ kind }) => kind === 'kill'))
      trial.feed({ kind: 'killed', service: 'disk', reach });
  }
  throw new Error('the scripts do not end');
}

function isMissing({ effects }: Trial, action: 'demote' | 'stop'): boolean {
  const { record } = effects.findLast((effect) => effect.kind === 'record') ?? {};
  return record?.services[0]?.definition.missing?.includes(action) === true;
}

function breakDisk(trial: Trial): void {
  trial.feed({ kind: 'status-wanted', service: 'disk' });
  trial.end('disk', 1);
  askForRole(trial);
}

const downCheck = ({ report }: Trial) =>
  report?.services[0]?.checks?.find(({ name }) => name === DOWN_CHECK)?.text;
const isFenced = ({ effects }: Trial) => effects.some(({ kind }) => kind === 'fence');
const isDisarmed = ({ effects }: Trial) =>
  effects.some((one) => one.kind === 'lease' && one.isDown);

test('L1: after a lost lease, a failed stop keeps the watchdog running, and the hook is called', (t) => {
  const trial = master(true);
  trial.pass(1_600);
  t.deepEqual(failAll(trial), ['demote', 'stop', 'stop']);
  trial.pass(1_000);
  t.true(isFenced(trial));
  t.false(isDisarmed(trial));
  t.true(trial.runner.promoted);
});

test('L1: a stop that succeeds after the kill needs no fence', (t) => {
  const trial = master(true);
  trial.pass(1_600);
  trial.end('disk', 1);
  trial.end('disk');
  trial.end('disk', 1);
  t.deepEqual(begun(trial.feed({ kind: 'killed', service: 'disk' })), ['disk stop']);
  trial.finish();
  trial.pass(1_000);
  t.false(isFenced(trial));
  t.true(isDisarmed(trial));
});

test('L1: a kill that has reached the whole server is enough', (t) => {
  const trial = master(true);
  trial.pass(1_600);
  t.deepEqual(failAll(trial, 'server'), ['demote', 'stop']);
  trial.pass(1_000);
  t.false(isFenced(trial));
  t.false(trial.runner.promoted);
});

test('L1: a missing stop script proves nothing, so the demote has to succeed', (t) => {
  const trial = master(true, { ...DISK, missing: ['stop'] });
  trial.pass(1_600);
  t.deepEqual(failAll(trial), ['demote', 'demote']);
  trial.pass(1_000);
  t.true(isFenced(trial));
});

test('L1: a service without a demote script has no role, and so leaves nothing behind', (t) => {
  const trial = master(true, { ...DISK, missing: ['promote', 'demote'] });
  breakDisk(trial);
  t.deepEqual(failAll(trial), ['stop']);
  t.is(trial.report?.released, 1);
  t.is(downCheck(trial), undefined);
});

test('L1: the next koi-runner knows that a service may still be active', (t) => {
  const trial = master(true);
  askForRole(trial);
  failAll(trial);
  trial.restart(10, true, { hasFence: true });
  askForRole(trial);
  t.like(trial.report, { promoted: true, released: 0, leaseEnded: false });
  t.not(trial.runner.state, 'failed');
});

test('L1: a removed service is supervised until its stop has succeeded', (t) => {
  const trial = master(false);
  trial.folder();
  t.deepEqual(failAll(trial), ['demote', 'stop']);
  t.regex(downCheck(trial) ?? '', /target is busy/);
  t.deepEqual(begun(trial.folder()), ['disk stop']);
  trial.finish();
  t.deepEqual(trial.runner.services, []);
});

test('L1: a service that comes back during its removal starts again after its second try', (t) => {
  const trial = master(false);
  trial.folder();
  trial.end('disk', 1);
  trial.folder(DISK);
  trial.feed({ kind: 'killed', service: 'disk' });
  trial.finish();
  t.is(trial.stateOf('disk'), 'promoted');
});

test('L1: `recover` makes koi forget a removed service, but no other one', (t) => {
  const trial = master(false);
  breakDisk(trial);
  failAll(trial);
  trial.assign({ release: 1, recovery: 1 });
  failAll(trial);
  t.is(downCheck(trial), `stop exited with code 32: ${BUSY}`);
  trial.folder();
  failAll(trial);
  t.regex(downCheck(trial) ?? '', /busy\. The service has been removed: if nothing is left of it/);
  trial.assign({ release: 1, recovery: 2 });
  t.deepEqual(trial.runner.services, []);
});

/** Returns a master with a fence, whose service has failed at each start. */
function masterWithTypo(): Trial {
  const trial = new Trial({ hasFence: true });
  trial.pass(0);
  trial.folder({ ...DISK, onFailure: { failover: false } });
  trial.assign();
  trial.finish(92, ['start']);
  trial.promote(1);
  trial.end('disk', 6);
  failAll(trial);
  return trial;
}

test('L1: the next koi-runner knows that a service has never come up', (t) => {
  const trial = masterWithTypo();
  askForRole(trial, { switchover: SWITCHOVER });
  trial.restart(10, true, { hasFence: true });
  askForRole(trial, { switchover: SWITCHOVER });
  failAll(trial);
  t.like(trial.report, { released: 1, leaseEnded: false, declinedSwitchover: undefined });
});

test('L1: a service that has never come up leaves nothing behind', (t) => {
  const trial = masterWithTypo();
  askForRole(trial, { switchover: SWITCHOVER });
  t.deepEqual(failAll(trial), ['demote', 'stop']);
  t.like(trial.report, { released: 1, leaseEnded: false, declinedSwitchover: undefined });
});

test('L2: a standby does not fail again because its status finds what is left', (t) => {
  const trial = master(false);
  breakDisk(trial);
  failAll(trial);
  trial.pass(10_000);
  t.deepEqual(begun(trial.assign({ release: 1, master: 'b' })), []);
  t.deepEqual(
    [...trial.running.values()].map(({ action }) => action),
    ['status'],
  );
  trial.end('disk', 90);
  failAll(trial);
  t.is(trial.runner.state, 'standby');
  t.not(downCheck(trial), undefined);
});

test('L3: a service that cannot be stopped for a restart on request is promoted again', (t) => {
  const trial = master(true);
  trial.promote(1, 1_600, { restartOrders: [{ service: 'disk', number: 1 }] });
  t.deepEqual(failAll(trial), ['demote', 'stop', 'stop']);
  t.like(trial.report, { state: 'master', leaseEnded: false });
  t.like(trial.report?.services[0], { state: 'promoted', restarts: 1 });
});

test('L2: a failed master with a fence gives up its lease, and never its epoch', (t) => {
  const trial = master(true);
  breakDisk(trial);
  failAll(trial);
  t.like(trial.report, { leaseEnded: true, released: 0, promoted: true });
  trial.pass(1_000);
  t.true(isFenced(trial));
});

test('L2: a host that outlives its fence holds up no later election', (t) => {
  const trial = master(true);
  breakDisk(trial);
  failAll(trial);
  trial.pass(11_000);
  t.true(trial.runner.promoted);
  trial.pass(1_100);
  t.false(trial.runner.promoted, logged(trial.effects));
  t.regex(logged(trial.effects), /disk could not be stopped, and may still be active/);
});

test('L2: without a fence the role moves, and koi says what is left until a stop succeeds', (t) => {
  const trial = master(false);
  breakDisk(trial);
  failAll(trial);
  t.like(trial.report, { released: 1, promoted: false });
  t.regex(
    logged(trial.effects),
    /disk may still be active on a: stop exited with code 32: .*busy\. Fix/,
  );
  t.is(downCheck(trial), `stop exited with code 32: ${BUSY}`);
  t.deepEqual(begun(trial.folder(DISK)), ['disk stop']);
  failAll(trial);
  t.not(downCheck(trial), undefined);
  trial.folder(DISK);
  trial.finish();
  trial.pass(200);
  t.is(downCheck(trial), undefined);
});

test('L2: such a host recovers as after any failure, and then repeats the demote', (t) => {
  const trial = master(false);
  breakDisk(trial);
  failAll(trial);
  trial.pass(10_000);
  trial.assign({ release: 1, master: 'b' });
  trial.finish();
  t.is(trial.runner.state, 'standby');
  t.not(downCheck(trial), undefined);
  t.deepEqual(begun(trial.folder(DISK)), ['disk demote']);
});

test('L2: a master that shuts down waits for its reset', (t) => {
  const trial = master(true);
  trial.feed({ kind: 'stop' });
  askForRole(trial);
  failAll(trial);
  trial.pass(1_000);
  t.true(isFenced(trial));
  t.false(trial.effects.some(({ kind }) => kind === 'exit'));
});

for (const hasFence of [true, false]) {
  test(`L3: a switchover is given up with the script's error, ${hasFence ? 'with' : 'without'} a fence`, (t) => {
    const trial = master(hasFence);
    askForRole(trial, { switchover: SWITCHOVER });
    failAll(trial);
    const text = `a cannot take down disk: stop exited with code 32: ${BUSY}`;
    t.like(trial.report, {
      declinedSwitchover: { number: 7, text },
      released: 0,
      leaseEnded: false,
    });
    t.deepEqual(begun(trial.promote(1)), ['disk status']);
    t.deepEqual(begun(trial.end('disk', 90)), ['disk promote'], 'the status may show only a rest');
    trial.finish(90);
    t.true(trial.runner.isMasterAt(trial.now));
    t.is(trial.report?.sinceFailure, undefined);
  });
}

test('L3: an application starts again only after the disk below it is promoted again', (t) => {
  const trial = master(true);
  trial.folder(DISK, definition('app', 20));
  trial.finish();
  askForRole(trial, { switchover: SWITCHOVER });
  trial.end('app');
  trial.end('disk', 1);
  trial.end('app');
  t.deepEqual(failAll(trial), ['stop', 'stop']);
  t.deepEqual(begun(trial.promote(1)), ['disk status', 'app status']);
  trial.end('app', 92);
  t.deepEqual(begun(trial.end('disk', 90)), ['disk promote']);
  t.deepEqual(begun(trial.end('disk')), ['app start']);
});

test('L3: a switchover goes on if the stop succeeds, and the host fails for its demote', (t) => {
  const trial = master(true);
  askForRole(trial, { switchover: SWITCHOVER });
  trial.end('disk', 1);
  trial.finish();
  t.like(trial.report, { state: 'failed', released: 1, declinedSwitchover: undefined });
});

test("L3: the failed demotion of one of koi's databases is never deferred, but that of a user's is", (t) => {
  const afterFailedStop = (service: ServiceDefinition) => {
    const trial = master(true, service);
    trial.feed({ kind: 'status-wanted', service: 'disk' });
    const { run } = trial.script('disk');
    const end = { kind: 'exited', code: 90 } as const;
    trial.feed({ kind: 'script-ended', run, end, reported: { data: '1.100' } });
    askForRole(trial, { switchover: SWITCHOVER });
    failAll(trial);
    return trial.report;
  };
  const database = afterFailedStop({ ...DISK, inSuspension: 'frozen' });
  t.like(database, { state: 'failed', leaseEnded: true, declinedSwitchover: undefined });
  t.like(afterFailedStop(DISK), { leaseEnded: false, declinedSwitchover: { number: 7 } });
});

test('L3: a forced switchover is treated like a failure', (t) => {
  const trial = master(true);
  askForRole(trial, { switchover: { ...SWITCHOVER, forced: true } });
  failAll(trial);
  t.like(trial.report, { state: 'failed', leaseEnded: true, declinedSwitchover: undefined });
});
