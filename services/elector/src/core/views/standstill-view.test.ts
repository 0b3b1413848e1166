// P10: tests how the cluster view shows electors and runners whose loop was paused.

import type { Report } from '@koi/lib/protocol/report';
import { reportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { goOn, LED_AT, lead } from '../elector-core.fixture.ts';
import { attachAll, led, master, reporting } from '../mastership/led-cluster.fixture.ts';

function absenceOf(driver: ReturnType<typeof lead>, name: string, now: number) {
  return driver.core.cluster(now).electors.find((elector) => elector.name === name)?.standstill;
}

test('an elector reports its longest pause with each heartbeat, and shows it in its own view', (t) => {
  const driver = lead();
  const now = LED_AT + 500;
  const effects = driver.step({ kind: 'late', away: 700 }, now);
  t.true(effects.some(({ kind }) => kind === 'changed'));
  t.deepEqual(absenceOf(driver, 'a', now), { longest: 700, since: 0 });
  driver.until(now + 5_000);
  const [said] = driver.sent('heartbeat').slice(-1);
  const since = said?.body.standstill?.since ?? 0;
  t.is(said?.body.standstill?.longest, 700);
  t.true(since > 4_700 && since <= 5_000);
});

test('a pause shorter than a heartbeat is not reported', (t) => {
  const driver = lead();
  driver.step({ kind: 'late', away: driver.options.times.heartbeat - 1 }, LED_AT + 500);
  t.is(absenceOf(driver, 'a', LED_AT + 500), undefined);
  t.false(driver.effects.some(({ kind }) => kind === 'log' || kind === 'changed'));
});

test('the pause of another elector is shown, and is reported as a change only once', (t) => {
  const driver = lead();
  const at = LED_AT + 10;
  const heard = (longest: number, since: number, now: number) =>
    driver.hear(
      'b',
      { kind: 'heartbeat', leading: false, term: 0, round: 2, standstill: { longest, since } },
      now,
    );
  const hasChanged = () => driver.effects.some(({ kind }) => kind === 'changed');
  heard(3_200, 12_000, at);
  t.true(hasChanged());
  t.deepEqual(absenceOf(driver, 'b', at + 100), { longest: 3_200, since: 12_100 });
  heard(3_200, 12_150, at + 150);
  t.false(hasChanged());
  t.deepEqual(absenceOf(driver, 'b', at + 150), { longest: 3_200, since: 12_150 });
  driver.keepHearing(['b'], at + 200);
  t.is(absenceOf(driver, 'b', at + 200), undefined);
});

test('a runner’s pause is a change only once, though its age grows with each report', (t) => {
  const driver = led();
  attachAll(driver);
  const changes = (number: number, part: Partial<Report>) => {
    driver.report('s', reportOf(number, part), LED_AT + number);
    return driver.effects.some(({ kind }) => kind === 'changed');
  };
  changes(2, {});
  t.true(changes(3, { standstill: { longest: 2_000, since: 0 } }));
  t.false(changes(4, { standstill: { longest: 2_000, since: 200 } }));
  const seen = driver.core.cluster(LED_AT + 4).runners.find(({ name }) => name === 's');
  t.deepEqual(seen?.report?.standstill, { longest: 2_000, since: 200 });
});

test('M4: a runner is not held back for a lost lease', (t) => {
  const text =
    'epoch 4: down 310 ms after the lease ended, 690 ms before anybody else could be promoted';
  const lost = { failures: [{ at: 1, service: '', action: 'lease', text }] };
  const driver = lead();
  attachAll(driver, ['s']);
  goOn(driver, LED_AT + 2, LED_AT + 100);
  reporting(driver, LED_AT + 100, LED_AT + 20_000, { s: lost });
  t.is(master(driver, LED_AT + 20_000), 's');
  const seen = driver.core.cluster(LED_AT + 20_000).runners.find(({ name }) => name === 's');
  t.deepEqual(seen?.report?.failures, lost.failures);
});
