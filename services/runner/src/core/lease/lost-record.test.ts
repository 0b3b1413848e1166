// Tests that koi-runner treats services as promoted after it has lost its record, until a script proves otherwise (M6).
import test from 'ava';
import type { Action, ServiceDefinition } from '../facts/service-definition.ts';
import { begun, definition, logged, Trial } from '../runner-core.fixture.ts';

const DISK = definition('disk', 10);
const WEB = definition('web', 20);

/** The record of a master is lost with everything promoted; the leader waits for the epoch's release. */
function lost(...services: readonly ServiceDefinition[]): Trial {
  const trial = Trial.master(...services);
  trial.restart(10, false);
  return trial;
}

function without(...missing: readonly Action[]): ServiceDefinition {
  return { ...WEB, missing };
}

test('M2, M6: no epoch is released before the state of each service in the directory is proved', (t) => {
  const trial = lost(WEB);
  trial.assign({ release: 1 });
  t.true(trial.report?.promoted);
  t.is(trial.report?.released, 0);
  trial.folder(WEB);
  trial.assign({ release: 1 });
  t.deepEqual(trial.scripts, ['web status']);
  t.is(trial.report?.released, 0);
  // Exit code 0 confirms the state that koi-runner has recorded, but there is no record.
  t.deepEqual(begun(trial.end('web')), ['web demote']);
  t.is(trial.report?.released, 0);
  t.deepEqual(begun(trial.end('web')), ['web start']);
  t.false(trial.report?.promoted);
  t.is(trial.report?.released, 1);
});

for (const code of [1, 0] as const) {
  test(`M6: a status of ${code} proves nothing: the service is demoted and started`, (t) => {
    const trial = lost(WEB);
    trial.folder(WEB);
    trial.assign();
    t.deepEqual(begun(trial.end('web', code)), ['web demote']);
    t.deepEqual(begun(trial.end('web')), ['web start']);
    trial.finish();
    t.is(trial.runner.state, 'standby');
  });
}

test('M6: a status that reports the state is believed, and running services are not restarted', (t) => {
  for (const [code, next] of [
    [91, []],
    [93, []],
    [92, ['web start']],
    [90, ['web demote']],
  ] as const) {
    const trial = lost(WEB);
    trial.folder(WEB);
    trial.assign();
    t.deepEqual(begun(trial.end('web', code)), next);
    t.is(trial.report?.promoted, code === 90);
  }
});

test('M6: a service without a demote script is stopped and started again', (t) => {
  const web = without('demote', 'status', 'failed');
  const trial = lost(web);
  trial.folder(web);
  trial.assign();
  t.deepEqual(begun(trial.end('web')), ['web stop']);
  t.true(trial.report?.promoted);
  t.deepEqual(begun(trial.end('web')), ['web start']);
  t.false(trial.report?.promoted);
});

test('M6: a service without promote and demote scripts has nothing to prove', (t) => {
  const web = without('promote', 'demote', 'status');
  const trial = lost(web);
  trial.folder(web);
  trial.assign();
  t.false(trial.report?.promoted);
  t.deepEqual(begun(trial.end('web')), ['web start']);
});

test('M6: if demote fails in an unknown state, the service is stopped and does not count as failed', (t) => {
  const trial = lost(WEB);
  trial.folder(WEB);
  trial.assign();
  trial.end('web');
  t.deepEqual(begun(trial.end('web', 1)), ['web stop']);
  t.true(trial.report?.promoted);
  t.deepEqual(begun(trial.end('web')), ['web start']);
  t.not(trial.runner.state, 'failed');
});

test('M6: if stop fails too, the state stays unknown, and all steps are repeated later', (t) => {
  const trial = lost(WEB);
  trial.folder(WEB);
  trial.assign();
  for (const code of [0, 1, 1]) trial.end('web', code);
  trial.finish();
  trial.feed({ kind: 'killed', service: 'web' });
  t.is(trial.runner.state, 'failed');
  t.true(trial.report?.promoted);
  t.regex(logged(trial.pass(10_000)), /failures were cleared/);
  t.deepEqual(trial.scripts, ['web status']);
});

test('M6: a service whose state stays unknown is soon demoted, even if no leader is heard', (t) => {
  const trial = lost(DISK, WEB);
  trial.folder(DISK, WEB);
  t.deepEqual(begun(trial.pass(589)), []);
  t.deepEqual(begun(trial.pass(11)), ['web demote']);
  t.deepEqual(begun(trial.end('web')), ['disk demote']);
  t.deepEqual(begun(trial.end('disk')), []);
  t.false(trial.report?.promoted);
});

test('M6: a status script that hangs does not delay the demotion', (t) => {
  const trial = lost(WEB);
  trial.folder(WEB);
  trial.assign();
  t.deepEqual(trial.scripts, ['web status']);
  trial.pass(600);
  t.deepEqual(begun(trial.endAs('web', { kind: 'cut-short' })), ['web demote']);
});

test('M8: during maintenance, no status is asked for and no epoch is released', (t) => {
  const trial = lost(WEB);
  trial.folder(WEB);
  trial.assign({ maintenance: { on: true, change: 1 } });
  t.deepEqual(begun(trial.pass(60_000)), []);
  t.true(trial.report?.promoted);
  trial.assign({ maintenance: { on: false, change: 2 } });
  t.deepEqual(trial.scripts, ['web status']);
  t.deepEqual(begun(trial.end('web')), ['web demote']);
});

test('M6: an unknown state stays unknown if koi-runner restarts', (t) => {
  const unread = lost(WEB);
  unread.restart(10);
  t.true(unread.report?.promoted);
  const trial = lost(WEB);
  trial.folder(WEB);
  trial.assign();
  trial.restart(10);
  trial.endAs('web', { kind: 'unknown', reason: 'nobody was there' });
  trial.folder(WEB);
  trial.assign({ release: 1 });
  t.is(trial.report?.released, 0);
  t.deepEqual(begun(trial.end('web')), ['web demote']);
});

test('M6: koi-runner demotes services in an unknown state before it exits', (t) => {
  const trial = lost(WEB);
  trial.folder(WEB);
  t.deepEqual(begun(trial.feed({ kind: 'stop' })), ['web demote']);
  t.deepEqual(begun(trial.end('web')), ['web stop']);
  t.is(trial.end('web').at(-1)?.kind, 'exit');
});

test('M6: a promote that ended during a restart is repeated if the status does not report the state', (t) => {
  const trial = Trial.standby(WEB);
  trial.promote(1);
  trial.restart(10);
  trial.endAs('web', { kind: 'unknown', reason: 'it had not begun' });
  trial.folder(WEB);
  trial.promote(1);
  t.deepEqual(trial.scripts, ['web status']);
  t.deepEqual(begun(trial.end('web')), ['web demote']);
  t.deepEqual(begun(trial.end('web')), ['web promote']);
  trial.finish();
  t.is(trial.runner.state, 'master');
});
