// Tests how a new koi-runner process continues after the previous one. During a lease, it leaves services alone (M6).
import test from 'ava';
import type { Effect } from './facts/effect.ts';
import { begun, definition, killed, logged, Trial } from './runner-core.fixture.ts';

const DISK = definition('disk', 10);
const WEB = definition('web', 20);

test('M6: during the lease, a new process continues as master without running a script', (t) => {
  const trial = Trial.master(DISK, WEB);
  t.deepEqual(begun(trial.restart(100)), []);
  t.is(trial.report?.state, 'master');
  t.is(trial.report?.epoch, 1);
  t.true(trial.report?.promoted);
  t.false(trial.report?.leaseEnded);
  trial.folder(DISK, WEB);
  t.deepEqual(begun(trial.pass(100)), []);
  // When a leader is heard, only status scripts run, to confirm the recorded states.
  trial.promote(1);
  t.deepEqual(trial.scripts, ['disk status', 'web status']);
  trial.finish(90);
  t.deepEqual(trial.scripts, []);
  t.is(trial.runner.state, 'master');
});

test('M6: the recorded lease still ends at its time, and all services are demoted then', (t) => {
  const trial = Trial.master(DISK, WEB);
  trial.restart(100);
  t.deepEqual(begun(trial.pass(1_499)), []);
  t.deepEqual(begun(trial.pass(1)), ['web demote']);
});

test('M6: after the lease has ended, a new process demotes at once, without waiting for a leader', (t) => {
  const trial = Trial.master(DISK, WEB);
  t.deepEqual(begun(trial.restart(1_700)), ['web demote']);
  t.true(trial.report?.leaseEnded);
  t.deepEqual(begun(trial.end('web')), ['disk demote']);
  trial.end('disk');
  t.false(trial.report?.promoted);
});

test('M6: long after the lease has ended, promoted services are killed at once', (t) => {
  const trial = Trial.master(WEB);
  t.deepEqual(killed(trial.restart(60_000)), ['web']);
});

test('M6: after a kill, the stop scripts run without waiting for a leader', (t) => {
  const trial = Trial.master(DISK, WEB);
  t.deepEqual(begun(trial.restart(60_000)), ['web stop']);
  for (const service of ['web', 'disk']) trial.feed({ kind: 'killed', service });
  trial.end('web');
  trial.end('web');
  t.deepEqual(trial.scripts, ['disk stop']);
  trial.end('disk');
  t.false(trial.report?.promoted);
  // Everything is down, so no more scripts run.
  t.deepEqual(trial.scripts, []);
});

test('M4: even after a late kill, the fence hook waits for the effect of the kill', (t) => {
  const trial = Trial.master(WEB);
  const fences = (effects: readonly Effect[]) => effects.filter(({ kind }) => kind === 'fence');
  t.is(fences(trial.restart(60_000)).length, 0);
  t.is(fences(trial.pass(299)).length, 0);
  t.is(fences(trial.pass(2)).length, 1);
});

test('M6: after a new process has demoted a service, a status script checks whether it runs', (t) => {
  const trial = Trial.master(WEB);
  trial.restart(1_700);
  trial.end('web');
  trial.folder(WEB);
  trial.promote(2);
  t.deepEqual(trial.scripts, ['web status']);
});

test('M6: before a leader is heard, no script runs except to demote services without a lease', (t) => {
  const trial = Trial.standby(DISK, WEB);
  t.deepEqual(begun(trial.restart(100)), []);
  trial.folder(DISK, WEB);
  t.deepEqual(begun(trial.pass(60_000)), []);
  t.is(trial.report?.state, 'disconnected');
});

test('M6: a running script continues during a restart, and the new process receives its result', (t) => {
  const trial = Trial.standby(DISK, WEB);
  trial.promote(1);
  t.deepEqual(trial.scripts, ['disk promote']);
  trial.restart(10);
  trial.end('disk');
  t.is(trial.stateOf('disk'), 'promoted');
  trial.folder(DISK, WEB);
  trial.promote(1);
  t.deepEqual(trial.scripts, ['disk status', 'web status']);
  trial.end('disk', 90);
  t.deepEqual(begun(trial.end('web', 91)), ['web promote']);
});

test('M6: if a script ended during a restart, a status script finds out its result', (t) => {
  const trial = Trial.standby(WEB);
  trial.promote(1);
  trial.restart(10);
  trial.endAs('web', { kind: 'unknown', reason: 'nobody was there' });
  t.true(trial.report?.promoted);
  trial.folder(WEB);
  trial.promote(1);
  t.deepEqual(trial.scripts, ['web status']);
  t.deepEqual(begun(trial.end('web', 91)), ['web promote']);
});

test('M6: a new process finishes a demotion', (t) => {
  const trial = Trial.master(DISK, WEB);
  trial.assign({ target: 'standby', release: 1 });
  t.deepEqual(trial.scripts, ['web demote']);
  trial.restart(10);
  t.deepEqual(begun(trial.end('web')), ['disk demote']);
  trial.end('disk');
  t.is(trial.report?.released, 1);
});

test('M6: a released epoch stays released after a restart', (t) => {
  const trial = Trial.master(WEB);
  trial.assign({ target: 'standby', release: 1 });
  trial.finish();
  trial.restart(10);
  t.is(trial.report?.released, 1);
  trial.folder(WEB);
  trial.promote(1);
  trial.finish(91);
  t.false(trial.report?.promoted);
});

test('M6: maintenance continues after a restart: the end of the lease has no effect', (t) => {
  const trial = Trial.master(WEB);
  trial.assign({ target: 'master', maintenance: { on: true, change: 1 } });
  t.deepEqual(begun(trial.restart(60_000)), []);
  t.true(trial.report?.maintenance);
  t.deepEqual(killed(trial.pass(60_000)), []);
});

test('M6: a new process knows earlier failures and their number', (t) => {
  const trial = Trial.standby(WEB);
  trial.feed({ kind: 'folder', services: [WEB] });
  trial.end('web', 1);
  trial.finish();
  t.is(trial.report?.state, 'failed');
  trial.restart(1_000);
  t.is(trial.report?.state, 'failed');
  t.is(trial.report?.failures.length, 1);
  trial.folder(WEB);
  trial.assign();
  t.regex(logged(trial.pass(9_000)), /failures were cleared/);
});

test('M6: without a record, status scripts find out the states, and promoted services are demoted', (t) => {
  const trial = Trial.master(WEB);
  t.deepEqual(begun(trial.restart(10, false)), []);
  trial.folder(WEB);
  trial.assign();
  t.deepEqual(trial.scripts, ['web status']);
  t.deepEqual(begun(trial.end('web', 90)), ['web demote']);
});

test('M6: a new process repeats a kill that had not finished', (t) => {
  const trial = Trial.standby(WEB);
  trial.assign({ target: 'stopped' });
  t.deepEqual(killed(trial.end('web', 1)), ['web']);
  trial.finish();
  t.deepEqual(killed(trial.restart(10)), ['web']);
});

test('detach leaves everything as it is, and the next process continues as master', (t) => {
  const trial = Trial.master(DISK, WEB);
  const effects = trial.feed({ kind: 'detach' });
  t.deepEqual(begun(effects), []);
  t.deepEqual(killed(effects), []);
  t.deepEqual(effects.at(-1), { kind: 'exit', detached: true });
  trial.restart(100);
  t.is(trial.runner.state, 'master');
});

test('a new process that has to stop before a leader is heard takes its services down', (t) => {
  const trial = Trial.master(WEB);
  trial.restart(10);
  trial.folder(WEB);
  t.deepEqual(begun(trial.feed({ kind: 'stop' })), ['web demote']);
  t.deepEqual(begun(trial.end('web')), ['web stop']);
});

test('M6: services that the previous process killed at its end start again automatically', (t) => {
  const trial = Trial.standby(WEB);
  trial.feed({ kind: 'stop' });
  t.deepEqual(killed(trial.feed({ kind: 'stop' })), ['web']);
  // Nobody knows whether the kill has finished, so it is repeated.
  t.deepEqual(killed(trial.restart(10)), ['web']);
  trial.folder(WEB);
  trial.assign();
  trial.finish();
  t.is(trial.report?.state, 'failed');
  trial.feed({ kind: 'killed', service: 'web' });
  t.regex(logged(trial.pass(11_000)), /failures were cleared/);
});
