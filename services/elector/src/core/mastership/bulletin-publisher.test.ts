// Tests the choice by data, services that decline a promotion, and the values that the leader passes between services.
import { bulletinOf, VALUES_MAX } from '@koi/lib/protocol/bulletin';
import type { Report, ServiceReport } from '@koi/lib/protocol/report';
import { reportOf, serviceReportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { DATA_WAIT } from '../choice/data-question.ts';
import { type Driver, LED_AT, TIMES } from '../elector-core.fixture.ts';
import { attachAll, DRIFT, HOLDING, led, master, reporting } from './led-cluster.fixture.ts';

const NAMES = ['r', 's', 't'];

function having(data: string, change: Partial<Report> = {}): Partial<Report> {
  const service: ServiceReport = {
    name: 'database',
    priority: 10,
    state: 'started',
    promotable: true,
    action: '',
    processId: 0,
    failure: '',
    data,
  };
  return { services: [service], bulletin: 0, ...change };
}

/** Runners answer each question of the leader at once, like runners with fast scripts. */
function answering(
  driver: Driver,
  from: number,
  to: number,
  runners: Record<string, Partial<Report>>,
) {
  for (let now = from; now <= to; now += 50) {
    const asked = driver.assigned('s')?.dataRound ?? driver.assigned('t')?.dataRound;
    if (asked !== undefined) {
      for (const name of Object.keys(runners))
        runners[name] = { ...runners[name], dataRound: asked };
    }
    reporting(driver, now, now, runners);
  }
}

const COUNTED_OUT = (TIMES.masterLease + TIMES.demoteGrace) * DRIFT + 100;

test('the runner with the most data follows a dead master, even with a lower priority and uptime', (t) => {
  const driver = led({ runners: NAMES });
  attachAll(driver, NAMES);
  const others = {
    s: having('3.900', { priority: 50, uptime: 9_000_000 }),
    t: having('3.1000'),
  };
  reporting(driver, LED_AT + 50, LED_AT + 2_000, { r: having('3.1000', HOLDING), ...others });
  answering(driver, LED_AT + 2_050, LED_AT + 2_000 + COUNTED_OUT, others);
  t.is(
    master(driver, LED_AT + 2_000 + COUNTED_OUT),
    't',
    'the question was answered before the lease ended',
  );
  t.is(driver.disk.charter?.decisions.at(-1)?.rule, 'most-data');
});

test('the leader waits a limited time for a runner that does not report its data', (t) => {
  const driver = led({ runners: NAMES });
  attachAll(driver, NAMES);
  const others = { s: having('3.900'), t: having('3.1000') };
  reporting(driver, LED_AT + 50, LED_AT + 2_000, { r: having('3.1000', HOLDING), ...others });
  reporting(driver, LED_AT + 2_050, LED_AT + 2_000 + COUNTED_OUT + DATA_WAIT + 100, others);
  t.is(master(driver, LED_AT + 2_000 + COUNTED_OUT + DATA_WAIT + 100), 't');
});

test('a switchover to a named runner does not ask how much data there is', (t) => {
  const driver = led({ runners: NAMES });
  attachAll(driver, NAMES);
  const others = { s: having('3.1000'), t: having('3.1000') };
  reporting(driver, LED_AT + 50, LED_AT + 500, { r: having('3.1000', HOLDING), ...others });
  driver.order({ kind: 'promote', runner: 's' }, LED_AT + 510);
  driver.storeAll(['b', 'c'], LED_AT + 510);
  const gone = having('3.1000', { state: 'standby', released: 4 });
  const choice = driver.report('r', reportOf(LED_AT + 550, gone), LED_AT + 550);
  driver.report('t', reportOf(LED_AT + 560, others.t), LED_AT + 560);
  t.falsy(driver.assigned('t')?.dataRound, 'while the choice waits for its commit');
  driver.effects = choice;
  driver.storeAll(['b', 'c'], LED_AT + 570);
  t.is(master(driver, LED_AT + 570), 's');
});

test('a master that declines must step down, and a runner that has not declined follows', (t) => {
  const driver = led({ runners: NAMES });
  attachAll(driver, NAMES);
  reporting(driver, LED_AT + 50, LED_AT + 2_000, { r: HOLDING, s: {}, t: {} });
  const declining = {
    ...HOLDING,
    promoted: false,
    mode: 'passive',
    declined: 'database: not me',
  } as const;
  reporting(driver, LED_AT + 2_050, LED_AT + 2_050, { s: {}, t: {}, r: declining });
  t.is(driver.assigned('r')?.release, 4);
  t.regex(driver.assigned('r')?.reason ?? '', /it has declined: database: not me/);
  const gone = { ...declining, state: 'standby', released: 4 } as const;
  reporting(driver, LED_AT + 2_100, LED_AT + 2_100, {
    s: { sinceDeclined: 5_000 },
    t: {},
    r: gone,
  });
  t.is(master(driver, LED_AT + 2_100), 't', 's has declined recently');
});

test("values of the master's service are stored in the charter, and sent to every runner once", (t) => {
  const driver = led();
  attachAll(driver);
  const at = { r: { address: '192.0.2.1' }, s: { address: '192.0.2.2' } };
  const values = [{ service: 'database', text: 'in step: s' }];
  const holding = { ...HOLDING, ...at.r, bulletin: 0 };
  reporting(driver, LED_AT + 50, LED_AT + 500, {
    r: { ...holding, values },
    s: { ...at.s, bulletin: 0 },
  });
  t.deepEqual(driver.disk.charter?.values, values);
  const members = [
    { name: 'r', address: '192.0.2.1' },
    { name: 's', address: '192.0.2.2' },
  ];
  const bulletin = bulletinOf(members, values, []);
  t.deepEqual(driver.assigned('s')?.bulletin, bulletin);
  reporting(driver, LED_AT + 550, LED_AT + 600, {
    r: { ...holding, bulletin: bulletin.number },
    s: { ...at.s, bulletin: bulletin.number },
  });
  t.is(driver.assigned('s')?.bulletin, undefined);
});

test('the next master gets the values that the last one stored with its release', (t) => {
  const driver = led();
  attachAll(driver);
  const other = { s: { bulletin: 0 } };
  reporting(driver, LED_AT + 50, LED_AT + 500, { r: HOLDING, ...other });
  driver.order({ kind: 'promote', runner: 's' }, LED_AT + 510);
  driver.storeAll(['b', 'c'], LED_AT + 510);
  const values = [{ service: 'database', text: 'ended' }];
  const released = { state: 'standby', released: 4, bulletin: 0, values } as const;
  reporting(driver, LED_AT + 550, LED_AT + 550, { r: released, ...other });
  t.is(master(driver, LED_AT + 550), 's');
  t.like(driver.assigned('s'), { target: 'master', bulletin: { values } });
});

test('a runner gets the values with its first assignment, also before its first report', (t) => {
  const values = [{ service: 'database', text: 'seven' }];
  const driver = led({ values });
  attachAll(driver, ['r']);
  reporting(driver, LED_AT + 50, LED_AT + 500, { r: HOLDING });
  driver.attach('s', LED_AT + 510);
  t.deepEqual(driver.assigned('s')?.bulletin?.values, values);
});

test('a standby cannot store values in the cluster', (t) => {
  const driver = led();
  attachAll(driver);
  const values = [{ service: 'database', text: 'mine' }];
  reporting(driver, LED_AT + 50, LED_AT + 500, { r: HOLDING, s: { values, bulletin: 0 } });
  t.deepEqual(driver.disk.charter?.values ?? [], []);
});

function checked(result: 'passed' | 'failed', change: Partial<Report> = {}): Partial<Report> {
  const checks = [{ name: 'bgp', result, text: '' }];
  return { services: [serviceReportOf('address', { checks })], bulletin: 0, ...change };
}

for (const [title, own, other, expected] of [
  ['a standby whose check passes', 'failed', checked('passed'), ['s']],
  ['no standby while its own check passes', 'passed', checked('passed'), []],
  ['no standby whose check fails too', 'failed', checked('failed'), []],
  ['no standby that lacks the service', 'failed', having('1'), []],
  ['no standby that cannot be elected', 'failed', checked('passed', { mode: 'passive' }), []],
] as const) {
  test(`the master's bulletin marks as healthy ${title}`, (t) => {
    const driver = led();
    attachAll(driver);
    reporting(driver, LED_AT + 50, LED_AT + 500, { r: checked(own, HOLDING), s: other });
    const healthyFor = (runner: string) =>
      driver
        .assigned(runner)
        ?.bulletin?.members.flatMap(({ name, healthyStandby }) => (healthyStandby ? [name] : []));
    t.deepEqual(healthyFor('s'), []);
    reporting(driver, LED_AT + 550, LED_AT + 550, { r: checked(own, HOLDING) });
    t.deepEqual(healthyFor('r'), [...expected]);
  });
}

test('the bulletin has the addresses from which a runner connects, if it reports any', (t) => {
  const driver = led();
  attachAll(driver);
  const sources = ['192.0.2.2', '198.51.100.2'];
  const runners = { r: having('1', HOLDING), s: having('1', { sources }) };
  reporting(driver, LED_AT + 50, LED_AT + 500, runners);
  reporting(driver, LED_AT + 550, LED_AT + 550, { r: runners.r });
  const { members = [] } = driver.assigned('r')?.bulletin ?? {};
  t.deepEqual(
    members.map((member) => member.sources),
    [undefined, sources],
  );
});

test('a service that fails on all hosts alike hides no healthy standby from the other services', (t) => {
  const checks = [{ name: 'any', result: 'failed', text: '' } as const];
  const failing = (...names: readonly string[]) => ({
    services: ['address', 'name'].map((name) =>
      serviceReportOf(name, { checks: names.includes(name) ? checks : [] }),
    ),
    bulletin: 0,
  });
  const driver = led();
  attachAll(driver);
  const r = { ...HOLDING, ...failing('address', 'name') };
  reporting(driver, LED_AT + 50, LED_AT + 500, { r, s: failing('name') });
  reporting(driver, LED_AT + 550, LED_AT + 550, { r });
  const member = driver.assigned('r')?.bulletin?.members.find(({ name }) => name === 's');
  t.like(member, { healthyStandby: undefined, healthyIn: ['address'] });
});

test('K3: the check of an application without failover hides no healthy standby from a database', (t) => {
  const failing = (name: string) => [{ name, result: 'failed', text: '' } as const];
  const web = serviceReportOf('web', { contained: true, checks: failing('status-standby') });
  const driver = led();
  attachAll(driver);
  const r = {
    ...HOLDING,
    services: [serviceReportOf('db', { checks: failing('disk') })],
    bulletin: 0,
  };
  reporting(driver, LED_AT + 50, LED_AT + 500, {
    r,
    s: { services: [serviceReportOf('db'), web] },
  });
  reporting(driver, LED_AT + 550, LED_AT + 550, { r });
  t.true(driver.assigned('r')?.bulletin?.members.find(({ name }) => name === 's')?.healthyStandby);
});

test("the values of many timers do not push out a database's", (t) => {
  const database = { service: 'database', text: 'seven' };
  const timers = Array.from({ length: VALUES_MAX }, (_, index) => ({
    service: `timer${index}`,
    text: '1',
  }));
  const inSync = [
    {
      service: 'database',
      number: 1,
      members: ['r'],
      next: [],
      commits: 'available',
      needed: undefined,
      end: undefined,
    } as const,
  ];
  const driver = led({ values: [database], inSync });
  attachAll(driver, ['r']);
  reporting(driver, LED_AT + 50, LED_AT + 500, { r: { ...HOLDING, values: timers } });
  t.like(driver.disk.charter?.values, { 0: database, length: VALUES_MAX });
});
