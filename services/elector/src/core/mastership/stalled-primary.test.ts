// D16: the leader makes a master whose writes have stalled the only member of the in-sync set.
import { deepEqual } from '@koi/lib/base/deep-equal';
import type { InSyncSet, ReplicationReport } from '@koi/lib/protocol/in-sync-set';
import type { Report } from '@koi/lib/protocol/report';
import test from 'ava';
import { type Driver, LED_AT } from '../elector-core.fixture.ts';
import type { Charter } from '../facts/charter.ts';
import { attachAll, HOLDING, led, reporting } from './led-cluster.fixture.ts';

const SET: InSyncSet = {
  service: 'disk',
  number: 1,
  members: ['r', 's'],
  next: [],
  commits: 'available',
  needed: undefined,
  end: undefined,
};

const MAINTENANCE = { maintenance: true, maintenanceChange: 1 };

function stalled(part: Partial<ReplicationReport> = {}, change = HOLDING): Partial<Report> {
  const idle = { sealed: 0, inForce: 0, commits: undefined, replicas: [], ended: 0, position: '' };
  const replication = { ...idle, acceptsLoss: false, stalled: true, ...part };
  const service = { name: 'disk', priority: 10, promotable: true, action: '', processId: 0 };
  const services = [{ ...service, state: 'promoted', failure: '', replication } as const];
  return { services, bulletin: 0, ...change };
}

/** Returns a leader that has got a single report from the master r, and has committed what follows from it. */
function afterReport(charter: Partial<Charter>, report = stalled()): Driver {
  const driver = led({ inSync: [SET], ...charter });
  attachAll(driver);
  reporting(driver, LED_AT + 50, LED_AT + 200, { r: HOLDING, s: {} });
  reporting(driver, LED_AT + 250, LED_AT + 250, { r: report });
  return driver;
}

const setOf = (driver: Driver) => driver.disk.charter?.inSync[0];

/** `t.like` would accept a longer list of members, so this compares the whole set, apart from its number. */
function isAlone(set: InSyncSet | undefined): boolean {
  return deepEqual({ ...set, number: SET.number }, { ...SET, members: ['r'] });
}

const cases: Readonly<Record<string, readonly [Partial<Charter>, Partial<Report>?]>> = {
  'while it serves': [{}, stalled({ commits: 'available' })],
  'in maintenance': [MAINTENANCE],
  'while its report still has a seal': [{}, stalled({ sealed: 7, position: '3.9' })],
  'while it steps down': [{ target: 's' }],
  'while a standby joins': [{ inSync: [{ ...SET, members: ['r'], next: ['r', 's'] }] }],
  'without a set': [{ inSync: [] }],
};

for (const [when, [charter, report]] of Object.entries(cases)) {
  test(`a master that stalls ${when} becomes the only member, and is told at once`, (t) => {
    const driver = afterReport(charter, report);
    t.true(isAlone(setOf(driver)));
    t.true(isAlone(driver.assigned('r')?.bulletin?.inSync[0]));
  });
}

test('the timeline says that the next writes exist only on the master', (t) => {
  const { charter } = afterReport(MAINTENANCE).disk;
  t.regex(JSON.stringify(charter), /disk: no standby is in sync with r/);
});

test('a stall changes nothing with strict or off', (t) => {
  for (const commits of ['strict', 'off'] as const) {
    const set = { ...SET, commits };
    t.deepEqual(setOf(afterReport({ inSync: [set] })), set);
    t.deepEqual(setOf(afterReport(MAINTENANCE, stalled({ commits }))), SET);
  }
});

test('a stall counts only for a member that holds the present epoch', (t) => {
  t.deepEqual(setOf(afterReport({}, stalled({}, { ...HOLDING, epoch: 3, released: 2 }))), SET);
  const foreign = { ...SET, members: ['s'] };
  t.deepEqual(setOf(afterReport({ inSync: [foreign] })), foreign);
});

test('nothing but a stall changes a set in maintenance', (t) => {
  const set = { ...SET, members: ['r'], next: ['r', 's'] };
  const report = stalled({ stalled: undefined, commits: 'available', inForce: 1 });
  t.deepEqual(setOf(afterReport({ ...MAINTENANCE, inSync: [set] }, report)), set);
});

test('D15: a standby that leaves the set in maintenance is no longer listed as unproven', (t) => {
  const unproven = { primary: 'r', standbys: [{ host: 's', incarnation: '1' }] };
  const driver = afterReport({ ...MAINTENANCE, inSync: [{ ...SET, unproven }] });
  t.true(isAlone(setOf(driver)));
  t.is(setOf(driver)?.unproven, undefined);
});
