// Tests what services and koi-runner exchange besides exit codes: a declined promotion, the amount of data, a value for
// all hosts, the name of a new master, a script before planned demotions, and how many statuses in a row count.
import test from 'ava';
import type { Effect } from '../facts/effect.ts';
import type { ServiceDefinition } from '../facts/service-definition.ts';
import { DECLINE_PAUSE } from '../lease/declining.ts';
import { begun, definition, reports, Trial } from '../runner-core.fixture.ts';

const WEB = definition('web');
const DATABASE = definition('database', 10);

function changed(change: Partial<ServiceDefinition>): ServiceDefinition {
  return { ...WEB, ...change };
}

/** Ends the promote script of a service with a reason to decline. */
function decline(trial: Trial, service: string, declined: string) {
  const { run } = trial.script(service);
  const end = { kind: 'exited', code: 94 } as const;
  return trial.feed({ kind: 'script-ended', run, end, reported: { declined } });
}

test('after a promote script has declined, the service is a backup, and this runner wants another master', (t) => {
  const trial = Trial.standby(WEB);
  trial.promote(1);
  decline(trial, 'web', 'b has more');
  t.is(trial.stateOf('web'), 'started');
  t.is(trial.report?.promoted, false);
  t.is(trial.report?.mode, 'passive', 'every leader understands that');
  t.is(trial.report?.declined, 'web: b has more');
  t.not(trial.runner.state, 'failed');
  t.deepEqual(trial.scripts, [], 'it is not promoted again under this lease');
});

test('if one service declines, the others are demoted, and the runner can be chosen again after a pause', (t) => {
  const trial = Trial.standby(DATABASE, definition('front', 20));
  trial.promote(1);
  trial.end('database');
  decline(trial, 'front', 'not yet');
  t.deepEqual(trial.scripts, ['database demote']);
  trial.end('database');
  trial.assign({ release: 1 });
  t.is(trial.report?.released, 1);
  trial.pass(DECLINE_PAUSE + 200);
  t.is(trial.report?.mode, 'active');
  t.is(trial.report?.declined, undefined);
  t.true((trial.report?.sinceDeclined ?? 0) >= DECLINE_PAUSE);
  trial.promote(2);
  t.deepEqual(trial.scripts, ['database promote']);
});

test('exit code 94 without a reason is a failure', (t) => {
  const trial = Trial.standby(WEB);
  trial.promote(1);
  trial.end('web', 94);
  t.is(trial.runner.state, 'failed');
});

test('a promote script that gives a reason but ends with another exit code has not declined', (t) => {
  for (const code of [0, 1]) {
    const trial = Trial.standby(WEB);
    trial.promote(1);
    const { run } = trial.script('web');
    const end = { kind: 'exited', code } as const;
    trial.feed({ kind: 'script-ended', run, end, reported: { declined: 'not me' } });
    t.true(trial.runner.promoted, `exit code ${code}`);
    t.is(trial.report?.declined, undefined);
  }
});

test('a runner that has declined can be chosen again even if its lease ran out', (t) => {
  const trial = Trial.standby(WEB);
  trial.promote(1);
  decline(trial, 'web', 'not now');
  trial.pass(1_600 + DECLINE_PAUSE);
  t.is(trial.report?.released, 0, 'nobody has told it to release the epoch');
  t.is(trial.report?.mode, 'active');
});

/** Ends the status script of a service that watches itself for some time. */
function rest(trial: Trial, code: number, length: number) {
  const { run } = trial.script('web');
  const end = { kind: 'exited', code } as const;
  return trial.feed({ kind: 'script-ended', run, end, reported: { rest: length } });
}

test('a change of the members ends the rest of a service, also one that a running status asks for', (t) => {
  const trial = Trial.standby(changed({ status: { every: 1_000 } }));
  const tell = (number: number, ...names: readonly string[]) => {
    const members = names.map((name) => ({ name, address: '192.0.2.1' }));
    trial.assign({ bulletin: { number, members, values: [], inSync: [], proven: [] } });
  };
  trial.pass(1_000);
  rest(trial, 91, 60_000);
  tell(1, 'a');
  t.deepEqual(trial.scripts, ['web status']);
  tell(2, 'a', 'b');
  rest(trial, 91, 60_000);
  trial.pass(1_000);
  t.is(trial.script('web').environment.members?.length, 2);
  rest(trial, 91, 60_000);
  tell(3, 'a', 'b');
  trial.pass(30_000);
  t.deepEqual(trial.scripts, [], 'other changes of the bulletin do not count');
});

test('a service that watches itself needs no status for the time that it names, unless it asks for one', (t) => {
  const trial = Trial.standby(changed({ status: { every: 1_000 } }));
  trial.pass(1_000);
  rest(trial, 91, 10_000);
  trial.pass(9_800);
  t.deepEqual(trial.scripts, []);
  trial.feed({ kind: 'status-wanted', service: 'web' });
  t.deepEqual(trial.scripts, ['web status']);
  rest(trial, 93, 10_000);
  trial.pass(1_000);
  t.deepEqual(trial.scripts, ['web status'], 'a backup that is not ready is asked as usual');
  rest(trial, 91, 1_000_000);
  trial.pass(59_800);
  t.deepEqual(trial.scripts, []);
  trial.pass(400);
  t.deepEqual(trial.scripts, ['web status'], 'no service rests for more than a minute');
});

test('before a planned demotion, before-demote runs while all services are still promoted', (t) => {
  const step = { extra: ['before-demote'] } as const;
  const trial = Trial.master({ ...DATABASE, ...step }, definition('front', 20));
  trial.assign({ target: 'standby', lease: { epoch: 1, duration: 1_600 } });
  t.deepEqual(trial.scripts, ['database before-demote']);
  t.is(trial.script('database').environment.reason, 'planned');
  t.is(trial.report?.promoted, true);
  trial.end('database', 1);
  t.deepEqual(trial.scripts, ['front demote'], 'how it ends does not matter');
});

test('after an interrupted promote, before-demote runs once, and then demote', (t) => {
  const trial = Trial.standby(changed({ extra: ['before-demote'] }));
  trial.promote(1);
  trial.assign({ target: 'stopped', lease: { epoch: 1, duration: 1_600 } });
  trial.assign({ target: 'master', lease: { epoch: 1, duration: 1_600 } });
  trial.endAs('web', { kind: 'cut-short' });
  t.deepEqual(trial.scripts, ['web before-demote']);
  trial.end('web');
  t.deepEqual(trial.scripts, ['web demote']);
});

test('if another service declines, before-demote does not run, because nobody is master meanwhile', (t) => {
  const trial = Trial.standby({ ...DATABASE, extra: ['before-demote'] }, definition('front', 20));
  trial.promote(1);
  trial.end('database');
  decline(trial, 'front', 'no carrier');
  t.deepEqual(trial.scripts, ['database demote']);
});

test('after a lost lease there is no time for before-demote, and a running one is ended', (t) => {
  const trial = Trial.master(changed({ extra: ['before-demote'] }));
  trial.assign({ target: 'standby', lease: { epoch: 1, duration: 1_600 } });
  t.deepEqual(trial.scripts, ['web before-demote']);
  trial.pass(1_600);
  t.true(trial.effects.some(({ kind }) => kind === 'cut-short'));
  trial.endAs('web', { kind: 'cut-short' });
  t.deepEqual(trial.scripts, ['web demote']);
  t.is(trial.script('web').environment.reason, 'lost-lease');
  const other = Trial.master(changed({ extra: ['before-demote'] }));
  other.pass(1_600);
  t.deepEqual(other.scripts, ['web demote']);
});

test('master-changed runs once on a backup for each new master', (t) => {
  const trial = Trial.standby(changed({ extra: ['master-changed'] }));
  trial.assign({ master: 'b' });
  t.deepEqual(trial.scripts, ['web master-changed']);
  t.is(trial.script('web').environment.master, 'b');
  trial.finish();
  t.deepEqual(begun(trial.assign({ master: 'b' })), []);
  t.deepEqual(begun(trial.assign({ master: 'c' })), ['web master-changed']);
});

test('master-changed ends a running status script, and a master-changed for an older master', (t) => {
  const trial = Trial.standby(changed({ extra: ['master-changed'] }));
  const cut = (effects: readonly Effect[]) => effects.some(({ kind }) => kind === 'cut-short');
  trial.feed({ kind: 'status-wanted', service: 'web' });
  t.false(cut(trial.assign({ master: 'b' })), 'it has followed nobody yet');
  trial.finish();
  trial.feed({ kind: 'status-wanted', service: 'web' });
  t.true(cut(trial.assign({ master: 'c' })));
  trial.endAs('web', { kind: 'cut-short' });
  t.deepEqual(trial.scripts, ['web master-changed']);
  t.false(cut(trial.assign({ master: 'c' })));
  t.true(cut(trial.assign({ master: 'd' })));
  trial.endAs('web', { kind: 'cut-short' });
  t.deepEqual(trial.scripts, ['web master-changed']);
  t.is(trial.script('web').environment.master, 'd');
  trial.end('web');
  t.deepEqual(trial.scripts, ['web status'], 'it is asked again');
});

test('a former master is told about the next master, even if it has followed that one before', (t) => {
  const trial = Trial.standby(changed({ extra: ['master-changed'] }));
  trial.assign({ master: 'b' });
  trial.finish();
  t.deepEqual(begun(trial.assign({ master: 'a' })), [], 'it does not follow itself');
  trial.promote(1);
  trial.finish();
  trial.assign({ master: 'a', lease: { epoch: 1, duration: 1_600 } });
  t.deepEqual(trial.scripts, ['web demote']);
  trial.end('web');
  t.deepEqual(trial.scripts, [], 'nobody follows it yet');
  t.deepEqual(begun(trial.assign({ master: 'b', release: 1 })), ['web master-changed']);
});

test('fall: a service fails after this many bad statuses in a row; a backup is not promotable meanwhile', (t) => {
  const trial = Trial.standby(changed({ status: { every: 1_000, fall: 3 } }));
  for (const left of [2, 1]) {
    trial.pass(1_000);
    trial.end('web', 1);
    t.is(trial.stateOf('web'), 'started', `${left} left`);
    t.is(trial.runner.services[0]?.promotable, false);
  }
  trial.pass(1_000);
  trial.end('web', 0);
  t.is(trial.runner.services[0]?.promotable, true, 'a good one ends the row');
  for (let answers = 0; answers < 3; answers += 1) {
    trial.pass(1_000);
    trial.end('web', 1);
  }
  t.is(trial.runner.state, 'failed');
});

test('rise: a backup is promotable after this many good statuses in a row; a master stays promoted meanwhile', (t) => {
  const rule = changed({ status: { every: 1_000, fall: 2, rise: 2 } });
  const trial = Trial.standby(rule);
  t.is(trial.runner.services[0]?.promotable, false, 'one answer is not enough');
  trial.pass(1_000);
  trial.end('web', 91);
  t.is(trial.runner.services[0]?.promotable, true);
  const master = Trial.standby(rule);
  master.pass(1_000);
  master.finish();
  master.promote(1, 60_000);
  master.finish();
  master.pass(1_000);
  master.end('web', 1);
  t.is(master.runner.state, 'master');
});

test('rise: a promotable backup stays promotable if koi-runner restarts', (t) => {
  const trial = Trial.standby(changed({ status: { every: 1_000, rise: 2 } }));
  trial.pass(1_000);
  trial.end('web', 91);
  trial.restart();
  trial.assign();
  trial.pass(1_000);
  trial.end('web', 91);
  t.is(trial.runner.services[0]?.promotable, true);
});

test('the status script runs at once if the service asks for it', (t) => {
  const trial = Trial.standby(WEB);
  t.deepEqual(begun(trial.feed({ kind: 'status-wanted', service: 'web' })), ['web status']);
});

test("the amount of a service's data is reported, and updated when the leader asks for it", (t) => {
  const trial = Trial.standby(WEB);
  const tell = (data: string) => {
    const { run } = trial.script('web');
    trial.feed({ kind: 'script-ended', run, end: { kind: 'exited', code: 0 }, reported: { data } });
  };
  trial.feed({ kind: 'status-wanted', service: 'web' });
  tell('3.100');
  trial.pass(200);
  t.is(trial.report?.services[0]?.data, '3.100');
  trial.assign({ dataRound: 7 });
  t.deepEqual(trial.scripts, ['web status']);
  t.not(trial.report?.dataRound, 7);
  tell('3.250');
  t.is(trial.report?.dataRound, 7);
  t.is(trial.report?.services[0]?.data, '3.250');
  t.deepEqual(begun(trial.assign({ dataRound: 7 })), [], 'one question is answered once');
});

test("M15: only the status that answers the leader's question is told that the master may step down", (t) => {
  const trial = Trial.master(WEB);
  const runStatus = () => {
    const { run, environment } = trial.script('web');
    const end = { kind: 'exited', code: 90 } as const;
    trial.feed({ kind: 'script-ended', run, end, reported: { data: '3.100' } });
    return environment.mayStepDown;
  };
  trial.feed({ kind: 'status-wanted', service: 'web' });
  t.is(runStatus(), undefined);
  trial.promote(1, 1_600, { dataRound: 7 });
  t.true(runStatus());
  trial.feed({ kind: 'status-wanted', service: 'web' });
  t.is(runStatus(), undefined);
});

test('what needs a restart is reported until a status no longer says so', (t) => {
  const trial = Trial.standby(WEB);
  const tell = (pendingRestart?: string) => {
    trial.feed({ kind: 'status-wanted', service: 'web' });
    const { run } = trial.script('web');
    const end = { kind: 'exited', code: 0 } as const;
    trial.feed({ kind: 'script-ended', run, end, reported: { pendingRestart } });
    return trial.report?.services[0]?.pendingRestart;
  };
  t.is(tell('max_connections'), 'max_connections');
  t.is(tell(), undefined);
});

test('a value that a demote script stores is sent once, with the release of the epoch', (t) => {
  const trial = Trial.master(WEB);
  trial.assign({ release: 1, master: 'a', reason: 'an administrator requested b as master' });
  if (trial.scripts[0] === 'web before-demote') trial.end('web');
  const { run, action } = trial.script('web');
  t.is(action, 'demote');
  const end = { kind: 'exited', code: 0 } as const;
  const effects = trial.feed({ kind: 'script-ended', run, end, reported: { value: 'ended' } });
  const [report] = reports(effects);
  t.like(report, { promoted: false, released: 1, values: [{ service: 'web', text: 'ended' }] });
  trial.pass(400);
  t.deepEqual(trial.report?.values, []);
});

test('other values that the cluster does not have yet are not sent with the release', (t) => {
  const trial = Trial.master(WEB);
  trial.feed({ kind: 'status-wanted', service: 'web' });
  const { run } = trial.script('web');
  const reported = { value: 'on its own' };
  trial.feed({ kind: 'script-ended', run, end: { kind: 'exited', code: 90 }, reported });
  trial.assign({ release: 1, master: 'a', reason: 'an administrator requested b as master' });
  t.deepEqual(reports(trial.end('web'))[0]?.values, []);
});

test("a value of the master's service is sent until the leader's bulletin contains it", (t) => {
  const trial = Trial.master(WEB);
  trial.feed({ kind: 'status-wanted', service: 'web' });
  const { run } = trial.script('web');
  const end = { kind: 'exited', code: 90 } as const;
  const effects = trial.feed({ kind: 'script-ended', run, end, reported: { value: 'a b' } });
  const values = [{ service: 'web', text: 'a b' }];
  t.deepEqual(reports(effects)[0]?.values, values, 'at once');
  trial.feed({ kind: 'status-wanted', service: 'web' });
  const early = trial.script('web');
  t.like(early.environment, { value: 'a b', kept: false }, 'a majority may not have it');
  trial.feed({ kind: 'script-ended', run: early.run, end });
  const members = [{ name: 'a', address: '192.0.2.1' }];
  trial.promote(1, 1_600, { bulletin: { number: 5, members, values, inSync: [], proven: [] } });
  trial.pass(200);
  t.deepEqual(trial.report?.values, []);
  t.is(trial.report?.bulletin, 5);
  trial.feed({ kind: 'status-wanted', service: 'web' });
  t.deepEqual(trial.script('web').environment.members, members);
  t.like(trial.script('web').environment, { value: 'a b', kept: true });
});
