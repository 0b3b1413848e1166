// Tests that the leader asks for a new status before it accepts an order that the master cannot decline.
import type { Report } from '@koi/lib/protocol/report';
import { reportOf, serviceReportOf } from '@koi/lib/protocol/report.fixture';
import type { Check } from '@koi/lib/protocol/service-health';
import test from 'ava';
import { type Driver, LED_AT } from '../elector-core.fixture.ts';
import type { Charter } from '../facts/charter.ts';
import type { Command } from '../facts/input.ts';
import { attachAll, HOLDING, led, reporting } from './led-cluster.fixture.ts';
import { INQUIRY_MAX } from './step-down-inquiry.ts';

const AT = LED_AT + 2_000;

const LOSS: Check = { name: 'keeps-slots', result: 'warning', text: 'feed', prevents: 'step-down' };
const OUTAGE: Check = { name: 'accepts', result: 'failed', text: 'hangs', prevents: 'serving' };

const STOP = { kind: 'stop', runner: 'r' } as const;
const FORCE = { kind: 'promote', runner: 's', force: true } as const;
const STANDBY = { services: [serviceReportOf('db', { data: '1' })] };

function masterWith(...checks: readonly Check[]): Partial<Report> {
  const services = [serviceReportOf('db', { state: 'promoted', data: '1', checks })];
  return { ...HOLDING, services };
}

/** r is master and s is a standby, both with a database. */
function serving(part: Partial<Charter> = {}, master = masterWith()): Driver {
  const driver = led(part);
  attachAll(driver);
  reporting(driver, LED_AT + 50, AT, { r: master, s: STANDBY });
  return driver;
}

/** Gives an order, and returns the number of the question that the master gets for it. */
function ask(driver: Driver, command: Command): number {
  driver.order(command, AT + 1);
  return driver.assigned('r')?.dataRound ?? 0;
}

function isProposed(driver: Driver): boolean {
  return driver.sent('store').length > 0;
}

for (const command of [STOP, FORCE, { kind: 'demote' }] as const) {
  test(`M15: ${command.kind} is refused for data that only the next status finds`, (t) => {
    const driver = serving();
    const dataRound = ask(driver, command);
    t.false(isProposed(driver));
    driver.report('r', reportOf(AT + 2, masterWith()), AT + 2);
    t.false(isProposed(driver), 'this status may have begun before the order');
    driver.report('r', reportOf(AT + 3, { ...masterWith(LOSS), dataRound }), AT + 3);
    t.like(driver.answered(), {
      kind: 'refuse',
      text: 'db would lose data if r stepped down: feed',
    });
  });

  test(`M15: ${command.kind} is accepted as soon as that status has found nothing`, (t) => {
    const driver = serving();
    const dataRound = ask(driver, command);
    driver.report('r', reportOf(AT + 2, { ...masterWith(), dataRound }), AT + 2);
    driver.storeAll(['b', 'c'], AT + 2);
    t.like(driver.answered(), { kind: 'answer', held: false });
  });
}

test('M15: no status is awaited for a standby, a rescue, a master that can decline, or one without data', (t) => {
  for (const [command, master] of [
    [{ kind: 'stop', runner: 's' }, masterWith()],
    [FORCE, masterWith(OUTAGE)],
    [{ kind: 'promote', runner: 's' }, masterWith()],
    [STOP, HOLDING],
  ] as const) {
    const driver = serving({}, master);
    driver.order(command, AT + 1);
    t.true(isProposed(driver), JSON.stringify(command));
  }
});

/** Returns how long the order to stop r waits while these runners report, and none answers the question. */
function waitWith(runners: Readonly<Record<string, Partial<Report>>>): number {
  const driver = serving();
  ask(driver, STOP);
  for (let now = AT + 50; now < AT + 2 * INQUIRY_MAX; now += 50) {
    reporting(driver, now, now, runners);
    if (driver.disk.charter?.stopped.includes('r')) return now - AT;
  }
  return Number.POSITIVE_INFINITY;
}

test('M15: the wait ends if the status hangs, and earlier if the master falls silent', (t) => {
  t.is(waitWith({ r: masterWith(), s: STANDBY }), INQUIRY_MAX + 50);
  t.true(waitWith({ s: STANDBY }) < INQUIRY_MAX / 2);
});

test('M15: a later order does not overtake the one that waits', (t) => {
  const driver = serving();
  const dataRound = ask(driver, STOP);
  driver.order({ kind: 'start', runner: 'r' }, AT + 2);
  t.is(driver.answered(), undefined);
  reporting(driver, AT + 50, AT + 500, { r: { ...masterWith(), dataRound }, s: STANDBY });
  const rules = driver.disk.charter?.decisions.map(({ rule }) => rule);
  t.deepEqual(
    rules?.filter((rule) => rule === 'stop' || rule === 'start'),
    ['stop', 'start'],
  );
});

test('M15: an order that waits is refused if the leadership ends', (t) => {
  const driver = serving();
  ask(driver, STOP);
  driver.step({ kind: 'stop' }, AT + 2);
  t.like(driver.answered(), { kind: 'refuse', reason: 'NO_LEADER' });
  t.deepEqual(driver.disk.charter?.stopped, []);
});

test('M15: in maintenance, a master with data is stopped only by force, and a standby as usual', (t) => {
  const give = (command: Command) => {
    const driver = serving({ maintenance: true, maintenanceChange: 1 });
    driver.order(command, AT + 1);
    return driver;
  };
  t.like(give(STOP).answered(), { kind: 'refuse', reason: 'MAINTENANCE' });
  t.true(isProposed(give({ ...STOP, force: true })));
  t.true(isProposed(give({ kind: 'stop', runner: 's' })));
});

for (const command of [STOP, { kind: 'promote', runner: 's' }, { kind: 'demote' }] as const) {
  test(`M15: ${command.kind} is not refused for data that have just been removed`, (t) => {
    const driver = serving({}, masterWith(LOSS));
    const dataRound = ask(driver, command);
    t.is(driver.answered(), undefined);
    driver.report('r', reportOf(AT + 2, { ...masterWith(), dataRound }), AT + 2);
    t.true(isProposed(driver));
  });
}
