// Tests that the fence hook and the watchdog spare a host whose services are down, although a report is late (M4, W1).
import test from 'ava';
import type { KillReach } from '../facts/input.ts';
import type { Action, ScriptSettings, ServiceDefinition } from '../facts/service-definition.ts';
import { definition, logged, Trial } from '../runner-core.fixture.ts';

const SHARED: readonly Action[] = ['start', 'promote', 'demote', 'stop', 'status'];

function withAgent(agent: string, changes: Partial<ScriptSettings> = {}): ServiceDefinition {
  const settings = { agent: `/usr/share/koi/agents/${agent}`, shared: SHARED, variables: {} };
  const place = { directory: '/etc/koi/services/web', settings: { ...settings, ...changes } };
  return { ...definition('web', 20), place: { kind: 'directory', ...place } };
}

const isFenced = (trial: Trial) => trial.effects.some(({ kind }) => kind === 'fence');

/** Whether koi-watchdog was told that it may stop its timer. */
const isSpared = (trial: Trial) => trial.effects.some((one) => one.kind === 'lease' && one.isDown);

/** Lets a master lose its lease. Its demote hangs, so the service is killed, and its stop script starts. */
function killedAfterLease(service: ServiceDefinition, reach?: KillReach): Trial {
  const trial = Trial.master(service);
  trial.pass(1_600 + 710);
  trial.endAs('web', { kind: 'signalled', signal: 'SIGKILL' });
  trial.feed({ kind: 'killed', service: 'web', reach });
  return trial;
}

const CASES: readonly (readonly [string, ServiceDefinition, KillReach | undefined, boolean])[] = [
  ['a unit', withAgent('systemd-unit'), 'cgroups', false],
  ['a program', withAgent('command'), 'cgroups', false],
  ['a database that was being suspended', withAgent('postgresql'), 'server', false],
  ['a database that may have been started by hand', withAgent('postgresql'), 'cgroups', true],
  ['a program on a host without cgroups', withAgent('command'), undefined, true],
  ['an address', withAgent('virtual-ip'), 'cgroups', true],
  ["a user's scripts", definition('web', 20), 'cgroups', true],
  ["a user's agent", withAgent('command', { isLocalAgent: true }), 'cgroups', true],
  [
    "a unit with a user's promote",
    withAgent('systemd-unit', { shared: ['demote', 'stop'] }),
    'cgroups',
    true,
  ],
  [
    'a unit with a socket',
    withAgent('systemd-unit', { variables: { KOI_SET_TRIGGERS: 'a.socket' } }),
    'cgroups',
    true,
  ],
];

for (const [what, service, reach, needsFence] of CASES) {
  test(`M4: after the kill of ${what}, a late stop ${needsFence ? 'needs a' : 'needs no'} fence`, (t) => {
    const trial = killedAfterLease(service, reach);
    trial.pass(2_000);
    t.deepEqual(trial.scripts, ['web stop']);
    t.deepEqual([isFenced(trial), isSpared(trial)], [needsFence, !needsFence]);
    const side = needsFence ? 'after somebody' : 'before anybody';
    t.regex(logged(trial.end('web')), new RegExp(`${side} else could be promoted`));
  });
}

test('M4: a unit whose status warns of processes outside its cgroup needs a fence', (t) => {
  const trial = Trial.master(withAgent('systemd-unit'));
  trial.feed({ kind: 'status-wanted', service: 'web' });
  const checks = [{ name: 'unit-under-control', result: 'warning', text: 'su' }] as const;
  const reported = { health: { checks, lags: [], progress: undefined } };
  const { run } = trial.script('web');
  trial.feed({ kind: 'script-ended', run, end: { kind: 'exited', code: 0 }, reported });
  trial.pass(1_600 + 710);
  trial.feed({ kind: 'killed', service: 'web', reach: 'cgroups' });
  trial.pass(1_000);
  t.true(isFenced(trial));
});

test('M4: a process that outlives the kill needs a fence', (t) => {
  const trial = Trial.master(withAgent('command'));
  trial.pass(4_000);
  t.deepEqual([isFenced(trial), isSpared(trial)], [true, false]);
});

test('M4: a kill before the end of the lease proves nothing', (t) => {
  const trial = Trial.master(withAgent('command'));
  trial.feed({ kind: 'killed', service: 'web', reach: 'cgroups' });
  trial.pass(4_000);
  t.true(isFenced(trial));
});

test('W1: the watchdog is told as soon as all services are demoted, and not before', (t) => {
  const trial = Trial.master(definition('web', 20));
  trial.pass(1_700);
  t.false(isSpared(trial));
  trial.end('web');
  t.true(isSpared(trial));
});

for (const hasEnded of [true, false]) {
  test(`M4: after a standstill koi-runner first reads whether the stop has ended: ${hasEnded}`, (t) => {
    const trial = killedAfterLease(definition('web', 20));
    trial.now += 500;
    trial.feed({ kind: 'time' });
    if (hasEnded) trial.end('web');
    trial.pass(50);
    t.is(isFenced(trial), !hasEnded);
  });
}
