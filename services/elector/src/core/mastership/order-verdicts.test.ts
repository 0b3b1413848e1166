// Tests when a leader accepts a rolling restart or forgets a runner. The stories in test/sim/stories run whole
// restarts.
import { PROBATION_CHECK, type Report, type ServiceReport } from '@koi/lib/protocol/report';
import { serviceReportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { DurablePositions } from '../choice/durable-positions.ts';
import { emptySet } from '../choice/sealed-data.ts';
import { type Driver, LED_AT } from '../elector-core.fixture.ts';
import { type Charter, foundingRole, type Restart } from '../facts/charter.ts';
import type { Command } from '../facts/input.ts';
import { attachAll, HOLDING, led, reporting } from './led-cluster.fixture.ts';

type Runners = Readonly<Record<string, Partial<Report>>>;

const AT = LED_AT + 1_000;
const RESTART_ALL: Command = { kind: 'restart', runners: [] };
const HEALTHY: Runners = { r: HOLDING, s: {}, u: {} };

/** A rolling restart that waits for s to come back. */
const STARTING_S: Restart = {
  number: 1,
  group: undefined,
  step: 'start',
  left: ['s', 'u'],
  done: [],
  failure: '',
  synced: [],
  reviews: true,
};

function cluster(runners: Runners, charter: Partial<Charter> = {}): Driver {
  const driver = led({ runners: ['r', 's', 'u'], ...charter });
  attachAll(driver, Object.keys(runners));
  reporting(driver, LED_AT + 50, AT, runners);
  return driver;
}

/** Gives an order, and commits its changes. Returns its refusal; empty if it was accepted. */
function refusalOf(driver: Driver, command: Command): string {
  driver.order(command, AT);
  const answer = driver.answered();
  for (let count = 0; count < 5; count += 1) driver.storeAll(['b', 'c'], AT);
  return answer?.kind === 'refuse' ? `${answer.reason}: ${answer.text}` : '';
}

test('a rolling restart leaves out stopped hosts, and takes the master last', (t) => {
  const driver = cluster({ ...HEALTHY, s: { state: 'stopped' } }, { stopped: ['s'] });
  t.is(refusalOf(driver, RESTART_ALL), '');
  t.deepEqual(driver.disk.charter?.restart?.left, ['u', 'r']);
});

const wouldNotStart = serviceReportOf('db', {
  checks: [
    { name: 'configuration-starts', result: 'warning', text: 'a wrong line', prevents: 'restart' },
  ],
});

const REFUSED: readonly (readonly [string, Runners, Partial<Charter>, RegExp])[] = [
  ['in maintenance', HEALTHY, { maintenance: true }, /^MAINTENANCE: /],
  ['without a master', { s: {}, u: {} }, {}, /^RESTART_REFUSED: nobody is master now$/],
  ['without a successor', { r: HOLDING }, {}, /: no other host could take over from r \(s: /],
  [
    'if each successor lacks a service',
    { ...HEALTHY, r: { ...HOLDING, services: [serviceReportOf('db', { state: 'promoted' })] } },
    {},
    /\(s: it lacks a service; u: it lacks a service\)/,
  ],
  [
    'if a service would not start again',
    { ...HEALTHY, u: { services: [wouldNotStart] } },
    {},
    /: db on u would not start again: a wrong line$/,
  ],
];

for (const [title, runners, charter, says] of REFUSED) {
  test(`a rolling restart is refused ${title}`, (t) => {
    const driver = cluster(runners, charter);
    t.regex(refusalOf(driver, RESTART_ALL), says);
    t.is(driver.disk.charter?.restart, undefined);
  });
}

test('the same rolling restart can be ordered twice, but no other one beside it', (t) => {
  const driver = cluster(HEALTHY);
  for (const _ of [1, 2]) t.is(refusalOf(driver, { kind: 'restart', runners: ['s'] }), '');
  t.is(driver.disk.charter?.restart?.number, 1);
  t.regex(refusalOf(driver, RESTART_ALL), /another rolling restart is in progress, with s left/);
});

test('a rolling restart ends if the master is demoted, and starts the host that it has stopped', (t) => {
  const driver = cluster(HEALTHY);
  refusalOf(driver, RESTART_ALL);
  t.deepEqual(driver.disk.charter?.stopped, ['s']);
  refusalOf(driver, { kind: 'demote' });
  const restart = { step: 'over', failure: 'another command has demoted the master' };
  t.like(driver.disk.charter, { restart });
  t.deepEqual(driver.disk.charter?.stopped, []);
});

test('a rolling restart waits for a new service on the master, until one of them has failed', (t) => {
  const waiting = serviceReportOf('web', { state: 'stopped', onProbation: true });
  const checks = [{ name: PROBATION_CHECK, result: 'failed', text: 'start has failed' }] as const;
  const failed = { ...waiting, name: 'disk', state: 'failed', checks } as const;
  const stoppedWith = (...services: readonly ServiceReport[]) => {
    const driver = cluster({ ...HEALTHY, r: { ...HOLDING, services } });
    t.is(refusalOf(driver, RESTART_ALL), '');
    return driver.disk.charter?.stopped;
  };
  t.deepEqual(stoppedWith(waiting), []);
  t.deepEqual(stoppedWith(failed, waiting), ['s']);
});

test('a rolling restart goes on only when the master relies on the restarted host again', (t) => {
  const leftWith = (members: readonly string[], inForce: number) => {
    const unsealed = { sealed: 0, ended: 0, position: '', acceptsLoss: false };
    const replication = { ...unsealed, commits: 'available', inForce, replicas: [] } as const;
    const services = [serviceReportOf('db', { state: 'promoted', replication })];
    const set = { service: 'db', number: 2, members, next: [], commits: 'available' } as const;
    const inSync = [{ ...set, needed: undefined, end: undefined }];
    const restart = { ...STARTING_S, synced: ['db'] };
    const driver = cluster({ ...HEALTHY, r: { ...HOLDING, services } }, { inSync, restart });
    return driver.disk.charter?.restart?.left;
  };
  t.deepEqual(leftWith(['r'], 2), ['s', 'u']);
  t.deepEqual(leftWith(['r', 's'], 1), ['s', 'u']);
  t.deepEqual(leftWith(['r', 's'], 2), ['u']);
});

test('a standby that still needs a restart after all others gets a second one, and no third', (t) => {
  const runners = {
    ...HEALTHY,
    s: { services: [serviceReportOf('db', { pendingRestart: 'port' })] },
  };
  const stoppedWith = (reviews: boolean) => {
    const driver = cluster(runners, { restart: { ...STARTING_S, left: ['s'], reviews } });
    reporting(driver, AT + 50, AT + 3_000, runners);
    return driver.disk.charter?.stopped;
  };
  t.deepEqual(stoppedWith(true), ['s']);
  t.deepEqual(stoppedWith(false), []);
});

test('a runner that has fallen silent is forgotten, although its stream is open', (t) => {
  const driver = cluster(HEALTHY, { stopped: ['u'] });
  const others = { r: HOLDING, s: {} };
  reporting(driver, AT + 50, AT + 2_000, others);
  driver.order({ kind: 'forget', runner: 'u' }, AT + 2_000);
  driver.storeAll(['b', 'c'], AT + 2_000);
  reporting(driver, AT + 2_050, AT + 4_000, others);
  t.deepEqual(driver.disk.charter?.stopped, []);
  t.deepEqual(driver.disk.charter?.runners, ['r', 's']);
  const { runners } = driver.core.cluster(AT + 4_000);
  t.deepEqual(
    runners.map(({ name }) => name),
    ['r', 's'],
  );
});

test('a removed runner comes back if it reports again', (t) => {
  const first = cluster({ r: HOLDING, s: {} });
  t.is(refusalOf(first, { kind: 'forget', runner: 'u' }), '');
  const next = led({ decisions: first.disk.charter?.decisions ?? [] });
  attachAll(next, ['r', 's', 'u']);
  reporting(next, LED_AT + 50, AT, HEALTHY);
  t.deepEqual(next.disk.charter?.runners, ['r', 's', 'u']);
});

test('neither a runner that is heard nor a silent master is forgotten', (t) => {
  const driver = cluster({ s: {} });
  t.regex(
    refusalOf(driver, { kind: 'forget', runner: 's' }),
    /^RUNNER_IN_USE: s is still responding/,
  );
  t.regex(refusalOf(driver, { kind: 'forget', runner: 'r' }), /^RUNNER_IN_USE: r is the master/);
  t.deepEqual(driver.disk.charter?.runners, ['r', 's', 'u']);
});

const FORGET_DB: Command = { kind: 'forget-service', service: 'db' };
const STORED: Partial<Charter> = {
  values: ['db', 'cache'].map((service) => ({ service, text: '7' })),
  inSync: [emptySet('db', ['r', 's'])],
};
const EMPTY: Runners = {
  r: { ...HOLDING, services: [] },
  s: { services: [] },
  u: { services: [] },
};

test('D12: a service that no host has is forgotten, and the others are not', (t) => {
  const driver = cluster(EMPTY, STORED);
  t.is(driver.disk.charter?.inSync.length, 1);
  t.is(refusalOf(driver, FORGET_DB), '');
  t.deepEqual(driver.disk.charter?.values, [{ service: 'cache', text: '7' }]);
  t.deepEqual(driver.disk.charter?.inSync, []);
  t.is(refusalOf(driver, FORGET_DB), '');
});

test('D12: a service is not forgotten while a host has it, or is not heard', (t) => {
  const having = cluster({ ...EMPTY, u: { services: [serviceReportOf('db')] } }, STORED);
  t.regex(refusalOf(having, FORGET_DB), /^RUNNER_IN_USE: u still has db/);
  const silent = cluster({ r: { ...HOLDING, services: [] }, s: { services: [] } }, STORED);
  t.regex(refusalOf(silent, FORGET_DB), /^RUNNER_IN_USE: u is not responding/);
  t.is(silent.disk.charter?.values.length, 2);
});

for (const state of ['disconnected', 'live', 'stopped'] as const) {
  test(`D12: a runner that is ${state} without services may not have read them yet`, (t) => {
    const driver = cluster({ ...EMPTY, u: { services: [], state } }, STORED);
    t.regex(refusalOf(driver, FORGET_DB), /^RUNNER_IN_USE: u has not reported its services/);
  });
}

test('D12: a stopped runner whose service was removed has read its directory', (t) => {
  const driver = led({ runners: ['r', 's', 'u'], ...STORED });
  attachAll(driver, ['r', 's', 'u']);
  const stopped = (...services: ServiceReport[]): Runners => ({
    ...EMPTY,
    u: { services, state: 'stopped' },
  });
  reporting(driver, LED_AT + 50, LED_AT + 500, stopped(serviceReportOf('db')));
  reporting(driver, LED_AT + 550, AT, stopped());
  t.is(refusalOf(driver, FORGET_DB), '');
});

test('D12: a group that has stored nothing objects too, if a host has the service there', (t) => {
  const driver = cluster({ ...EMPTY, u: { services: [serviceReportOf('db')] } });
  t.regex(refusalOf(driver, FORGET_DB), /^RUNNER_IN_USE: u still has db/);
});

test('D12: a host in sync that was forgotten for its silence counts until it is given up', (t) => {
  const driver = cluster(EMPTY, { inSync: [emptySet('db', ['r', 'gone'])] });
  t.regex(
    refusalOf(driver, FORGET_DB),
    /^RUNNER_IN_USE: gone is not responding.*koi-admin forget gone/,
  );
  t.is(refusalOf(driver, { kind: 'forget', runner: 'gone' }), '');
  t.is(refusalOf(driver, FORGET_DB), '');
  t.deepEqual(driver.disk.charter?.inSync, []);
});

test('D12: a new service need not have the positions of a forgotten one of its name', (t) => {
  const forgotten = { ...foundingRole(), epoch: 4, runners: ['r', 's'] };
  const stored = { ...forgotten, inSync: [emptySet('db', ['r', 's'])] };
  const positions = new DurablePositions();
  const told = { service: 'db', host: 's', epoch: 4 };
  positions.add([{ ...told, position: '4.900' }], stored);
  positions.add([], forgotten);
  positions.add([{ ...told, position: '4.100' }], stored);
  t.is(positions.of('s', 'db', stored), '4.100');
});

test('M8: a rolling restart begins no switchover in maintenance', (t) => {
  const restart: Restart = { ...STARTING_S, step: 'begin', left: ['r'] };
  const targetWith = (maintenance: boolean) =>
    cluster({ s: {}, r: HOLDING }, { restart, maintenance }).disk.charter?.target;
  t.is(targetWith(true), undefined);
  t.is(targetWith(false), 's');
});

for (const [title, command] of [
  ['stopped', { kind: 'stop', runner: 's' }],
  ['forgotten', { kind: 'forget', runner: 's' }],
] as const) {
  test(`a rolling restart ends before the master's turn if the awaited host is ${title}`, (t) => {
    const driver = cluster({ r: HOLDING, u: {} }, { restart: { ...STARTING_S, left: ['s', 'r'] } });
    t.is(driver.disk.charter?.restart?.step, 'start');
    t.is(refusalOf(driver, command), '');
    t.like(driver.disk.charter, { target: undefined, restart: { step: 'over' } });
  });
}

test('a replica whose replay is paused is not restarted, since it would replay what was held back', (t) => {
  const refusalWith = (readReplica: 'paused' | 'delayed') => {
    const unsealed = { sealed: 0, ended: 0, position: '', acceptsLoss: false };
    const replication = { ...unsealed, commits: undefined, inForce: 0, replicas: [], readReplica };
    const services = [serviceReportOf('db', { promotable: false, replication })];
    const driver = cluster({ ...HEALTHY, u: { state: 'live', services } });
    return refusalOf(driver, { kind: 'restart', runners: ['u'] });
  };
  t.regex(refusalWith('paused'), /^RESTART_REFUSED: .* paused replay on u/);
  t.is(refusalWith('delayed'), '');
});
