// Tests groups of services: each has its own master by the same rules, and all share one count of epochs and events.
import { reportOf, serviceReportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { charterOf as charterSeenBy } from '../choice/group-charter.ts';
import { charterOf, type Driver, goOn, LED_AT, lead, optionsFor } from '../elector-core.fixture.ts';
import type { Input } from '../facts/input.ts';

const GROUP = 'web';

/** Runners r and s report every 50 ms, both for the services in no group and for the group's. */
function run(driver: Driver, from: number, to: number, each: (now: number) => void = () => {}) {
  goOn(driver, from, to, (now) => {
    for (const runner of ['r', 's']) {
      for (const group of [undefined, GROUP]) {
        const ofGroup = group === undefined ? {} : { group };
        const report = reportOf(now, held(driver, runner, group));
        driver.step({ kind: 'report', ...sessionOf(runner, group), ...ofGroup, report }, now);
        if (driver.sent('store').length > 0) driver.storeAll(['b', 'c'], now);
      }
    }
    each(now);
  });
}

function sessionOf(runner: string, group = '') {
  return { runner, session: `${runner}-${group}` };
}

/** The report of a runner that obeys its assignment at once. */
function held(driver: Driver, runner: string, group = '') {
  const { charter } = driver.disk;
  if (charter === undefined) return {};
  const { master, epoch } = charterSeenBy(charter, group);
  return master === runner ? ({ state: 'master', epoch, promoted: true } as const) : {};
}

function attachBoth(driver: Driver, groups: readonly (string | undefined)[] = [undefined, GROUP]) {
  for (const runner of ['r', 's']) {
    for (const group of groups) {
      const ofGroup = group === undefined ? {} : { group };
      const stream: Input = {
        kind: 'runner-connected',
        ...sessionOf(runner, group),
        digest: 'times',
        ...ofGroup,
      };
      driver.step(stream, LED_AT + 1);
    }
  }
}

function ledWithGroup(): Driver {
  const driver = lead();
  attachBoth(driver);
  run(driver, LED_AT + 50, LED_AT + 8_000);
  return driver;
}

test('M3: each group has a master, on different hosts, under epochs of one count', (t) => {
  const driver = ledWithGroup();
  const { master, epoch, groups = [] } = driver.core.cluster(LED_AT + 8_000);
  const [group] = groups;
  t.deepEqual([master, group?.master].toSorted(), ['r', 's']);
  t.deepEqual([epoch, group?.epoch].toSorted(), [1, 2]);
  const numbers = driver.disk.charter?.decisions.map(({ number }) => number) ?? [];
  t.deepEqual(
    numbers,
    numbers.toSorted((a, b) => a - b),
  );
  t.is(new Set(numbers).size, numbers.length);
});

test('fewest-roles: the decision has the reason', (t) => {
  const driver = ledWithGroup();
  const now = LED_AT + 8_000;
  const rules = driver.disk.charter?.decisions.map(({ rule }) => rule) ?? [];
  t.true(rules.includes('fewest-roles'), rules.join(', '));
  const found = driver.core.explain(undefined, 0, now, GROUP);
  t.regex(found.text, /is master \(epoch \d\) for .*it is the master of fewer other groups/);
});

test('an order is for one group, or for a host with all its groups', (t) => {
  const driver = ledWithGroup();
  const now = LED_AT + 8_010;
  const order = (
    id: number,
    command: Extract<Input, { kind: 'command' }>['command'],
    group?: string,
  ) => {
    driver.step({ kind: 'command', id, command, ...(group === undefined ? {} : { group }) }, now);
    driver.storeAll(['b', 'c'], now);
    return driver.disk.charter;
  };
  t.true(order(1, { kind: 'demote' }, GROUP)?.groups?.[GROUP]?.manual);
  t.false(driver.disk.charter?.manual);
  const stopped = order(2, { kind: 'stop', runner: 'r' });
  t.deepEqual([stopped?.stopped, stopped?.groups?.[GROUP]?.stopped], [['r'], ['r']]);
  driver.step({ kind: 'command', id: 3, command: { kind: 'elect' }, group: 'wep' }, now);
  const refusal = driver.effects.find(({ kind }) => kind === 'refuse');
  t.like(refusal, {
    reason: 'GROUP_UNKNOWN',
    text: 'there is no group named wep; known groups: web',
  });
});

test('M15: a host is stopped in no group if one of them refuses', (t) => {
  const driver = ledWithGroup();
  const now = LED_AT + 8_010;
  const runner = driver.disk.charter?.groups?.[GROUP]?.master ?? '';
  const loss = { name: 'keeps', result: 'warning', text: 'feed', prevents: 'step-down' } as const;
  const services = [serviceReportOf('db', { state: 'promoted', checks: [loss] })];
  const report = reportOf(now, { ...held(driver, runner, GROUP), services });
  driver.step({ kind: 'report', ...sessionOf(runner, GROUP), group: GROUP, report }, now);
  driver.order({ kind: 'stop', runner }, now);
  t.like(driver.answered(), { kind: 'refuse', reason: 'RUNNER_IN_USE' });
});

test('a group that nobody reports any more is forgotten, and its epochs are not used again', (t) => {
  const options = { ...optionsFor('a'), forgetAfter: 2_000 };
  const driver = lead({ options });
  attachBoth(driver);
  run(driver, LED_AT + 50, LED_AT + 8_000);
  const highest = Math.max(driver.disk.charter?.epoch ?? 0, driver.disk.charter?.groupEpoch ?? 0);
  for (const runner of ['r', 's']) {
    driver.step({ kind: 'runner-lost', ...sessionOf(runner, GROUP), group: GROUP }, LED_AT + 8_001);
  }
  goOn(driver, LED_AT + 8_050, LED_AT + 16_000, (now) => {
    for (const runner of ['r', 's']) {
      driver.report(runner, reportOf(now, held(driver, runner)), now, `${runner}-`);
      if (driver.sent('store').length > 0) driver.storeAll(['b', 'c'], now);
    }
  });
  const { charter } = driver.disk;
  t.is(charter?.groups, undefined);
  t.true((charter?.groupEpoch ?? 0) <= highest && highest > 1);
});

test('a group sees a charter of its own', (t) => {
  const whole = charterOf(3, { master: 'r', epoch: 4 });
  t.is(charterSeenBy(whole, ''), whole, 'without groups it is the same object');
  const seen = charterSeenBy(whole, GROUP);
  t.like(seen, { master: undefined, epoch: 0, groupEpoch: 4, revision: whole.revision });
  t.deepEqual(seen.otherMasters, ['r']);
});

/** The charter in the first step of a rolling restart of the host that is master of the services in no group. */
function restartingMaster(scope: { readonly group?: string }) {
  const driver = ledWithGroup();
  const now = LED_AT + 8_010;
  const runners = [driver.disk.charter?.master ?? ''];
  driver.step({ kind: 'command', id: 1, command: { kind: 'restart', runners }, ...scope }, now);
  driver.storeAll(['b', 'c'], now);
  return driver.disk.charter;
}

test('M13: a rolling restart of a host moves only the groups of which it is master', (t) => {
  const charter = restartingMaster({});
  t.is(charter?.target, charter?.groups?.[GROUP]?.master);
  t.is(charter?.groups?.[GROUP]?.target, undefined);
  t.is(charter?.decisions.filter(({ rule }) => rule === 'promote').length, 1);
});

test('M13: a rolling restart of one group leaves the master of another one alone', (t) => {
  const charter = restartingMaster({ group: GROUP });
  t.deepEqual(charter?.groups?.[GROUP]?.stopped, [charter?.master]);
  t.deepEqual([charter?.target, charter?.stopped], [undefined, []]);
});
