// Tests a master's part in rule M15 as far as the written stories do not.
import type { SwitchoverOrders } from '@koi/lib/protocol/report';
import test from 'ava';
import { definition, Trial } from '../runner-core.fixture.ts';

const DATABASE = { ...definition('database', 10), extra: ['before-demote'] } as const;
const TO_B = { number: 1, successor: 'b', forced: false, waits: false, objection: undefined };
const SLOW = { objection: 'b is slow' };

function stepDown(trial: Trial, part?: Partial<SwitchoverOrders>): void {
  const switchover = part && { ...TO_B, ...part };
  trial.promote(1, 1_600, { target: 'standby', release: 1, switchover });
}

function preparing(part?: Partial<SwitchoverOrders>): Trial {
  const trial = Trial.master(DATABASE, definition('address', 20));
  stepDown(trial, part);
  return trial;
}

function decline(trial: Trial): void {
  const { run } = trial.script('database');
  const end = { kind: 'exited', code: 94 } as const;
  trial.feed({ kind: 'script-ended', run, end, reported: { declined: 'the disk is slow' } });
}

test('M15: a master that prepares is still master for load balancers, and checks its services', (t) => {
  const trial = preparing({});
  t.is(trial.script('database').environment.successor, 'b');
  trial.feed({ kind: 'status-wanted', service: 'address' });
  t.is(trial.script('address').environment.state, 'master');
  t.is(trial.report?.state, 'master');
  trial.end('address');
  trial.end('database');
  t.deepEqual([trial.report?.state, trial.scripts], ['standby', ['address demote']]);
});

test('M15: a declined switchover is reported until the leader gives it up', (t) => {
  const trial = preparing({});
  decline(trial);
  stepDown(trial, {});
  const declinedSwitchover = { number: 1, text: 'database: the disk is slow' };
  t.like(trial.report, { state: 'master', released: 0, declinedSwitchover });
  trial.promote(1);
  t.like(trial.report, { state: 'master', declinedSwitchover: undefined });
  t.deepEqual(trial.scripts, []);
});

test('M15: the exit code alone declines nothing', (t) => {
  const trial = preparing({});
  trial.end('database', 94);
  t.deepEqual(trial.scripts, ['address demote']);
});

test('M15: a demotion that is not part of a switchover cannot be declined', (t) => {
  const trial = preparing();
  t.is(trial.script('database').environment.successor, undefined);
  decline(trial);
  t.deepEqual(trial.scripts, ['address demote']);
});

test('M15: the end of the daemon does not wait for a declined switchover', (t) => {
  const trial = preparing({});
  decline(trial);
  trial.feed({ kind: 'stop' });
  decline(trial);
  t.deepEqual(trial.scripts, ['address demote']);
});

test('M15: services prepare again for another successor, and for the next leader', (t) => {
  const trial = preparing({});
  stepDown(trial, { number: 2, successor: 'c' });
  decline(trial);
  t.is(trial.report?.declinedSwitchover, undefined);
  t.is(trial.script('database').environment.successor, 'c');
  decline(trial);
  stepDown(trial, { number: 3, successor: 'c' });
  t.deepEqual(trial.scripts, ['database before-demote']);
});

test('M15: a master without before-demote declines with the objection of the leader', (t) => {
  const trial = Trial.master(definition('address', 20));
  stepDown(trial, SLOW);
  t.like(trial.report, { state: 'master', declinedSwitchover: { number: 1, text: 'b is slow' } });
  t.deepEqual(trial.scripts, []);
});

test('M15: a decline outlasts the objection, since the leader may have heard it', (t) => {
  const trial = preparing({});
  stepDown(trial, SLOW);
  stepDown(trial, {});
  trial.end('database');
  t.like(trial.report, { state: 'master', declinedSwitchover: { number: 1, text: 'b is slow' } });
  t.deepEqual(trial.scripts, []);
});

test('M15: an objection does not count for the next leader, or after force', (t) => {
  for (const next of [{ number: 2 }, { forced: true }]) {
    const trial = Trial.master(definition('address', 20));
    stepDown(trial, SLOW);
    stepDown(trial, next);
    t.like(trial.report, { state: 'standby', declinedSwitchover: undefined });
    t.deepEqual(trial.scripts, ['address demote']);
  }
});

test('M15: an objection is too late once a service is being demoted', (t) => {
  const trial = preparing({});
  trial.end('database');
  stepDown(trial, SLOW);
  t.like(trial.report, { state: 'standby', declinedSwitchover: undefined });
  trial.end('address');
  t.deepEqual(trial.scripts, ['database demote']);
});

test('M15: an objection is too late once proxies were told to hold their clients', (t) => {
  const trial = Trial.master(definition('address', 20));
  // A status that is being cut short keeps the master whole after the proxies have prepared.
  trial.feed({ kind: 'status-wanted', service: 'address' });
  for (const [awaited, part] of [
    [true, {}],
    [true, SLOW],
    [false, SLOW],
    [false, SLOW],
  ] as const) {
    const switchover = { ...TO_B, ...part };
    const proxies = { announcement: 0, awaited, promoted: [], restarting: false };
    trial.promote(1, 1_600, { target: 'standby', release: 1, switchover, proxies });
    t.is(trial.report?.announces, awaited || undefined);
    t.is(trial.report?.declinedSwitchover, undefined);
  }
  trial.end('address');
  t.deepEqual(trial.scripts, ['address demote']);
});
