// Tests the runner's side of the rules M1 to M9: when it may be master, and when it releases an epoch.
import test from 'ava';
import { begun, cut, definition, killed, logged, reports, Trial } from '../runner-core.fixture.ts';

const WEB = definition('web');

test('M1: a renewal never shortens the lease', (t) => {
  const trial = Trial.master(WEB);
  const left = trial.runner.leaseLeft;
  trial.promote(1, 100);
  t.is(trial.runner.leaseLeft, left);
  trial.assign({ target: 'master', release: 0 });
  t.is(trial.runner.leaseLeft, left);
  t.is(trial.runner.state, 'master');
});

test('M2: without a lease, a runner with the target master promotes nothing', (t) => {
  const trial = Trial.standby(WEB);
  t.deepEqual(begun(trial.assign({ target: 'master', release: 0 })), []);
  t.is(trial.runner.state, 'standby');
});

test('M2: an epoch is released on request, in the step in which the last service is demoted', (t) => {
  const trial = Trial.master(WEB);
  trial.assign({ target: 'standby', release: 1 });
  t.is(trial.report?.released, 0);
  trial.end('web');
  t.is(trial.report?.released, 1);
  t.false(trial.report?.promoted);
});

test('M2: an epoch is not released without a request', (t) => {
  const trial = Trial.master(WEB);
  trial.assign({ target: 'standby', release: 0 });
  trial.finish();
  t.false(trial.report?.promoted);
  t.is(trial.report?.released, 0);
});

test('M2: a lease holder with nothing promoted releases its epoch at once', (t) => {
  const trial = new Trial();
  trial.pass(0);
  trial.folder(WEB);
  trial.promote(4);
  trial.assign({ target: 'standby', release: 4 });
  t.is(trial.report?.released, 4);
});

test('M2: a service that its status reports as promoted delays the release', (t) => {
  const trial = Trial.standby(WEB);
  trial.pass(10_000);
  trial.folder(WEB);
  trial.end('web', 90);
  t.deepEqual(trial.scripts, ['web demote']);
  trial.assign({ target: 'standby', release: 3 });
  t.is(trial.report?.released, 0);
  trial.end('web');
  t.is(trial.report?.released, 3);
});

test('M2: a lease of a released epoch is ignored', (t) => {
  const trial = Trial.master(WEB);
  trial.assign({ target: 'standby', release: 1 });
  trial.finish();
  const effects = trial.promote(1);
  t.deepEqual(begun(effects), []);
  t.is(trial.runner.leaseLeft, undefined);
  t.regex(logged(effects), /ignored a lease of epoch 1: this runner has already released/);
});

test('M2: after the lease of an epoch has ended, another lease of that epoch is ignored', (t) => {
  const trial = Trial.master(WEB);
  trial.pass(1_600);
  t.true(trial.report?.leaseEnded);
  trial.finish();
  const effects = trial.promote(1);
  t.deepEqual(begun(effects), []);
  t.regex(logged(effects), /ignored a lease of epoch 1: its lease has already expired here/);
  t.true(trial.report?.leaseEnded);
});

test('M2: a runner with the target standby does not accept a lease of a higher epoch', (t) => {
  const trial = Trial.standby(WEB);
  trial.promote(1, 1_600, { target: 'standby' });
  t.is(trial.report?.epoch, 0);
  t.is(trial.runner.leaseLeft, undefined);
});

test('M2: a holder that is told to release its epoch demotes, even if its target is master', (t) => {
  const trial = Trial.master(WEB);
  t.deepEqual(begun(trial.promote(1, 1_600, { release: 1 })), ['web demote']);
});

test('M2: a lease holder with nothing promoted does not release its epoch without a request', (t) => {
  const trial = new Trial();
  trial.pass(0);
  trial.folder(WEB);
  trial.promote(5);
  t.is(trial.report?.released, 0);
});

test('M2: after a lease has ended, a lease of a higher epoch is accepted', (t) => {
  const trial = Trial.master(WEB);
  trial.pass(1_600);
  trial.finish();
  t.deepEqual(begun(trial.promote(2)), ['web promote']);
  t.false(trial.report?.leaseEnded);
  t.is(trial.report?.epoch, 2);
});

test('M2: a lease that was over when it arrived is ignored', (t) => {
  const trial = Trial.standby(WEB);
  const number = trial.report?.number ?? 0;
  trial.pass(2_000);
  trial.promote(3, 1_600, { number });
  t.is(trial.report?.epoch, 0);
});

test('M2: a lease of an older epoch than the present one is ignored', (t) => {
  const trial = Trial.standby(WEB);
  trial.promote(5);
  trial.promote(4, 100_000);
  t.is(trial.report?.epoch, 5);
  t.true((trial.runner.leaseLeft ?? 0) <= 1_600);
});

test('M3: scripts get the epoch; a service promoted under an older one is demoted first', (t) => {
  const trial = Trial.standby(WEB);
  trial.promote(1);
  t.is(trial.script('web').environment.epoch, 1);
  trial.finish();
  trial.pass(1_600);
  t.deepEqual(trial.scripts, ['web demote']);
  trial.promote(2);
  t.deepEqual(trial.scripts, ['web demote']);
  t.deepEqual(begun(trial.end('web')), ['web promote']);
  t.is(trial.script('web').environment.epoch, 2);
});

test('M3: services that are promoted under an old epoch are demoted before the new epoch promotes them', (t) => {
  const trial = Trial.master(WEB);
  t.deepEqual(begun(trial.promote(2)), ['web demote']);
  t.deepEqual(begun(trial.end('web')), ['web promote']);
});

test('M4: services are demoted exactly when the lease ends', (t) => {
  const trial = Trial.master(WEB);
  t.deepEqual(begun(trial.pass(1_599)), []);
  const effects = trial.pass(1);
  t.deepEqual(begun(effects), ['web demote']);
  t.regex(logged(effects), /the lease of epoch 1 ended 0 ms ago/);
  t.true(trial.report?.leaseEnded);
});

test('M4: the end of the lease ends a running promote script', (t) => {
  const trial = Trial.standby(WEB);
  trial.promote(1);
  const { run } = trial.script('web');
  t.deepEqual(cut(trial.pass(1_600)), [run]);
  t.deepEqual(begun(trial.endAs('web', { kind: 'cut-short' })), ['web demote']);
});

test('M4: the end of the lease ends the failed script of a promoted service', (t) => {
  const trial = Trial.master(WEB);
  trial.pass(200);
  trial.folder(WEB);
  trial.end('web', 1);
  t.deepEqual(trial.scripts, ['web failed']);
  const { run } = trial.script('web');
  t.deepEqual(cut(trial.pass(1_400)), [run]);
  t.deepEqual(begun(trial.endAs('web', { kind: 'cut-short' })), ['web stop']);
});

test('M4: services that are still promoted are killed after 0.7 of demoteGrace', (t) => {
  const trial = Trial.master(WEB);
  t.deepEqual(killed(trial.pass(1_600 + 699)), []);
  t.deepEqual(killed(trial.pass(1)), ['web']);
  t.true(trial.report?.promoted);
  trial.feed({ kind: 'killed', service: 'web' });
  t.is(trial.runner.state, 'failed');
});

test('M2: a killed service counts as promoted until stop has run, since an address has no process to kill', (t) => {
  const trial = Trial.master(WEB);
  trial.pass(1_600 + 700);
  trial.feed({ kind: 'killed', service: 'web' });
  t.true(trial.report?.promoted);
  trial.endAs('web', { kind: 'signalled', signal: 'SIGKILL' });
  // Stop runs before the failed script, because the address has to go down in the remaining time.
  t.deepEqual(trial.scripts, ['web stop']);
  t.true(trial.report?.promoted);
  t.deepEqual(begun(trial.end('web')), ['web failed']);
  t.false(trial.report?.promoted);
});

test('M2: if stop fails too, it runs once more after the next kill', (t) => {
  const trial = Trial.master(WEB);
  trial.pass(1_600 + 700);
  trial.feed({ kind: 'killed', service: 'web' });
  trial.endAs('web', { kind: 'signalled', signal: 'SIGKILL' });
  t.deepEqual(killed(trial.endAs('web', { kind: 'exited', code: 1 })), ['web']);
  trial.feed({ kind: 'killed', service: 'web' });
  t.true(trial.report?.promoted);
  trial.finish();
  t.false(trial.report?.promoted);
});

test('M4: a service that goes down in time is not killed', (t) => {
  const trial = Trial.master(WEB);
  trial.pass(1_600);
  trial.end('web');
  t.deepEqual(killed(trial.pass(10_000)), []);
});

test('M4: the stop script of a killed service starts after its demote script has ended', (t) => {
  const trial = Trial.master(WEB);
  trial.pass(1_600);
  t.is(trial.script('web').environment.time, 700, 'until the kill');
  trial.pass(700);
  t.deepEqual(trial.scripts, ['web demote']);
  t.deepEqual(begun(trial.endAs('web', { kind: 'signalled', signal: 'SIGKILL' })), ['web stop']);
  t.like(trial.script('web').environment, { reason: 'lost-lease', time: 300 });
  t.deepEqual(begun(trial.end('web')), ['web failed']);
  trial.end('web');
  t.is(trial.stateOf('web'), 'failed');
});

test('M4: after a pause longer than demoteGrace, promoted services are killed at once', (t) => {
  const trial = Trial.master(WEB);
  trial.now += 60_000;
  const effects = trial.feed({ kind: 'late', away: 60_000 });
  t.deepEqual(killed(effects), ['web']);
  t.is(reports(effects)[0]?.away, 60_000);
});

test('M4: a renewal that arrives exactly when the lease ends is too late (P10)', (t) => {
  const trial = Trial.master(WEB);
  trial.pass(1_500);
  trial.now += 100;
  // The renewal answers a report that was sent 100 ms ago, so it would be valid if it had arrived earlier.
  t.deepEqual(begun(trial.promote(1)), ['web demote']);
  t.true(trial.report?.leaseEnded);
});

test('M5: the lease is renewed while a master demotes on request', (t) => {
  const trial = Trial.master(WEB);
  trial.pass(200);
  t.deepEqual(begun(trial.assign({ target: 'standby', release: 1 })), ['web demote']);
  for (let round = 0; round < 20; round += 1) {
    trial.pass(200);
    trial.assign({ target: 'standby', release: 1, lease: { epoch: 1, duration: 1_600 } });
  }
  t.is(trial.runner.leaseLeft, 1_600);
  t.false(trial.report?.leaseEnded);
  trial.end('web');
  t.is(trial.report?.released, 1);
});

test('M5: a demotion on request waits for a running promote script', (t) => {
  const trial = Trial.standby(WEB);
  trial.promote(1);
  t.deepEqual(cut(trial.assign({ target: 'standby', release: 1 })), []);
  t.deepEqual(begun(trial.end('web')), ['web demote']);
});

test('M6: no script runs before a leader is heard', (t) => {
  const trial = new Trial();
  trial.pass(0);
  trial.folder(WEB);
  trial.feed({ kind: 'elector-connected', elector: 'a' });
  t.deepEqual(begun(trial.pass(60_000)), []);
  t.is(trial.runner.state, 'disconnected');
  t.deepEqual(begun(trial.assign()), ['web status']);
});

test('M7: an assignment without a higher term or sequence is dropped', (t) => {
  const trial = Trial.standby(WEB);
  trial.assign({ term: 5, sequence: 10 });
  for (const [term, sequence] of [
    [4, 99],
    [5, 10],
    [5, 9],
  ] as const) {
    trial.promote(1, 1_600, { term, sequence });
    t.is(trial.runner.state, 'standby', `${term} ${sequence}`);
  }
  trial.promote(1, 1_600, { term: 5, sequence: 11 });
  t.is(trial.runner.state, 'master');
});

test('M7: the sequence may start again with a higher term', (t) => {
  const trial = Trial.standby(WEB);
  trial.assign({ term: 5, sequence: 10 });
  trial.promote(1, 1_600, { term: 6, sequence: 1 });
  t.is(trial.runner.state, 'master');
});

test('M7: assignments to another session are dropped', (t) => {
  const trial = Trial.standby(WEB);
  trial.promote(1, 1_600, { session: 's0' });
  t.is(trial.runner.state, 'standby');
});

test('P7: the highest term heard is reported', (t) => {
  const trial = Trial.standby(WEB);
  trial.assign({ term: 7 });
  t.is(trial.report?.highestTerm, 7);
  trial.assign({ term: 6 });
  t.is(trial.report?.highestTerm, 7);
});

test('a lease that ends long after its epoch was released kills nothing', (t) => {
  const trial = Trial.master(WEB);
  trial.assign({ target: 'standby', release: 1 });
  trial.end('web');
  const effects = trial.pass(5_000);
  t.deepEqual(killed(effects), []);
  t.notRegex(logged(effects), /ended/);
});

test('M1: after a late answer, the next report is sent at once, since the lease is short', (t) => {
  const trial = new Trial();
  trial.pass(0);
  trial.assign();
  const early = trial.report?.number ?? 0;
  trial.pass(200);
  const { number = 0 } = trial.report ?? {};
  t.is(number, early + 1);
  trial.pass(100);
  trial.assign({ number });
  t.is(trial.report?.number, number, 'half a heartbeat is not long');
  trial.pass(100);
  trial.pass(150);
  const before = trial.report?.number ?? 0;
  trial.assign({ number });
  t.is(trial.report?.number, before + 1);
});

test('M9: a report says if no assignment has arrived for 1.5 heartbeats', (t) => {
  const trial = new Trial();
  trial.pass(0);
  t.false(trial.report?.leaderUnheard);
  trial.assign();
  trial.pass(200);
  t.false(trial.report?.leaderUnheard);
  trial.pass(200);
  t.true(trial.report?.leaderUnheard);
  trial.assign();
  trial.pass(200);
  t.false(trial.report?.leaderUnheard);
});

test('M4: a lease ends at once when another host has a later epoch, and not in a switchover', (t) => {
  const leaseAfter = (change: Parameters<Trial['assign']>[0]) => {
    const trial = Trial.master(WEB);
    trial.assign(change);
    return trial.runner.leaseLeft;
  };
  t.is(leaseAfter({ target: 'standby', master: 'b', release: 1 }), undefined);
  t.not(leaseAfter({ target: 'standby', master: 'b', release: 0 }), undefined);
  t.not(leaseAfter({ target: 'standby', master: 'a', release: 1 }), undefined);
});

test('M7: a new process drops the terms that the previous one would have dropped', (t) => {
  const trial = Trial.master(WEB);
  trial.promote(1, 1_600, { term: 5 });
  trial.restart();
  trial.assign({ term: 4, target: 'standby', master: 'a', release: 1 });
  t.is(trial.runner.ownLease.told?.target, 'master');
});
