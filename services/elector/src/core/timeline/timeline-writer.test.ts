// Tests when changes are written to the timeline: with the next commit, or after a while in a commit of their own, and
// without delaying any decision.

import { reportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { LED_AT } from '../elector-core.fixture.ts';
import { attachAll, HOLDING, led, master, reporting } from '../mastership/led-cluster.fixture.ts';
import { changes, lastOf, timeline } from './timeline.fixture.ts';
import { FLUSH_AFTER } from './timeline-writer.ts';

const RUNNERS = { r: HOLDING, s: {} };

test("a change is written with the next commit, before that commit's decision", (t) => {
  const driver = led();
  attachAll(driver);
  reporting(driver, LED_AT + 50, LED_AT + 1_000, RUNNERS);
  t.deepEqual(changes(driver), [], 'a change alone causes no commit at first');
  driver.order({ kind: 'promote', runner: 's' }, LED_AT + 1_010);
  driver.storeAll(['b', 'c'], LED_AT + 1_011);
  const events = timeline(driver);
  t.deepEqual(
    events.map(({ kind, rule }) => `${kind} ${rule}`),
    ['decision leader', 'change master', 'change standby', 'decision promote'],
  );
  t.deepEqual(
    events.map(({ number }) => number),
    [1, 2, 3, 4],
  );
});

test('a change has the time when it was seen, and the epoch and the term of that time', (t) => {
  const driver = led();
  driver.step({ kind: 'wall', offset: 1_000_000 }, LED_AT + 1);
  attachAll(driver);
  reporting(driver, LED_AT + 50, LED_AT + 1_000, RUNNERS);
  driver.order({ kind: 'maintenance', on: true }, LED_AT + 1_010);
  driver.storeAll(['b', 'c'], LED_AT + 1_011);
  t.like(lastOf(driver, 'standby'), {
    at: 1_000_000 + LED_AT + 50,
    epoch: 4,
    term: 2,
    subject: 's',
    kind: 'change',
  });
});

test('without decisions, changes get a commit of their own after a while, and not sooner', (t) => {
  const driver = led();
  attachAll(driver);
  const seenAt = LED_AT + 50;
  reporting(driver, seenAt, seenAt + FLUSH_AFTER - 50, RUNNERS);
  t.deepEqual(changes(driver), []);
  t.true(driver.core.deadline <= seenAt + FLUSH_AFTER);
  reporting(driver, seenAt + FLUSH_AFTER, seenAt + FLUSH_AFTER + 50, RUNNERS);
  t.is(changes(driver).length, 2);
  const { revision } = driver.disk.charter ?? {};

  // The next commit comes after the same time again, and none if there is no change.
  const failing = { ...RUNNERS, s: { state: 'live' } as const };
  const second = seenAt + FLUSH_AFTER + 100;
  reporting(driver, second, second + FLUSH_AFTER - 50, failing);
  t.is(driver.disk.charter?.revision, revision);
  reporting(driver, second + FLUSH_AFTER, second + FLUSH_AFTER + 50, failing);
  t.is(driver.disk.charter?.revision, (revision ?? 0) + 1);
  reporting(driver, second + FLUSH_AFTER + 100, second + 3 * FLUSH_AFTER, failing);
  t.is(driver.disk.charter?.revision, (revision ?? 0) + 1);
});

test('the end of a promotion is written at once', (t) => {
  const driver = led();
  attachAll(driver);
  reporting(driver, LED_AT + 50, LED_AT + 500, RUNNERS);
  driver.order({ kind: 'promote', runner: 's' }, LED_AT + 510);
  driver.storeAll(['b', 'c'], LED_AT + 511);
  driver.report('r', reportOf(LED_AT + 512, { epoch: 4, released: 4 }), LED_AT + 512);
  driver.storeAll(['b', 'c'], LED_AT + 513);
  const done = { state: 'master', epoch: 5, promoted: true } as const;
  driver.report('s', reportOf(LED_AT + 600, done), LED_AT + 600);
  driver.storeAll(['b', 'c'], LED_AT + 601);
  t.is(lastOf(driver, 'promoted')?.subject, 's');
});

test('changes wait for a decision that will be made soon', (t) => {
  const driver = led();
  attachAll(driver);
  // The change is seen at LED_AT + 50 and due at LED_AT + 5050. The master becomes silent so that it is counted out
  // soon after that.
  const silentAt = LED_AT + 2_750;
  reporting(driver, LED_AT + 50, silentAt, RUNNERS);
  reporting(driver, silentAt + 50, LED_AT + 5_200, { s: {} });
  t.deepEqual(changes(driver), []);
  t.is(master(driver, LED_AT + 5_200), 'r');
  reporting(driver, LED_AT + 5_250, LED_AT + 6_000, { s: {} });
  t.is(master(driver, LED_AT + 6_000), 's');
  const rules = timeline(driver).map(({ rule }) => rule);
  t.true(rules.indexOf('not-heard') < rules.indexOf('only-one'), rules.join());
});

test('no decision waits for a version that contains only changes', (t) => {
  const driver = led();
  attachAll(driver);
  reporting(driver, LED_AT + 50, LED_AT + 5_000, RUNNERS);
  // The version with the changes is sent, but no elector has stored it yet.
  const dueAt = LED_AT + 50 + FLUSH_AFTER;
  driver.report('r', reportOf(dueAt, HOLDING), dueAt);
  t.true(driver.sent('store').length > 0);
  driver.order({ kind: 'promote', runner: 's' }, dueAt + 1);
  driver.storeAll(['b', 'c'], dueAt + 2);
  driver.report('r', reportOf(dueAt + 3, { epoch: 4, released: 4 }), dueAt + 3);
  driver.storeAll(['b', 'c'], dueAt + 4);
  t.is(master(driver, dueAt + 4), 's');
});
