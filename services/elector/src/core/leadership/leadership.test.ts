// One test or more for each clause of P6 to P8 and P10. "!" marks a clause without which a model of the protocol
// failed.

import { reportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { BOUND, LED_AT, lead, TIMES } from '../elector-core.fixture.ts';
import { candidate, coordinator, follower, HEARTBEAT, leading } from './ballot.fixture.ts';

test('P6: a claim takes a term above all reported terms, and leads when a majority has granted it', (t) => {
  const { driver, now } = candidate();
  const probe = driver.sent('election')[0]?.body.probe ?? 0;
  const free = { wouldGrant: true, boundTo: undefined, boundFor: 0, reason: undefined };
  driver.hear('c', { kind: 'prospect', probe, ...free, highestTerm: 41 }, now);
  driver.hear('a', { kind: 'prospect', probe, ...free, highestTerm: 3 }, now);
  t.is(driver.sent('coordinator')[0]?.body.term, 42);
  t.is(driver.core.role, 'claimant');
  driver.grantAll(['c'], now + 5);
  t.is(driver.core.role, 'leader');
});

test('P6: its own grant must be on disk before it leads', (t) => {
  const { driver, now } = candidate();
  driver.holdDisk = true;
  driver.prospects(['a', 'c'], now);
  driver.grantAll(['a', 'c'], now + 5);
  t.is(driver.core.role, 'claimant');
  driver.releaseDisk(now + 10);
  t.is(driver.core.role, 'leader');
});

test('P6: a claim not granted within 2.5 heartbeats is over, and its term never leads', (t) => {
  const { driver, now } = candidate();
  driver.prospects(['a', 'c'], now);
  const claim = driver.sent('coordinator')[0]?.body;
  driver.until(now + 2.5 * HEARTBEAT);
  t.is(driver.core.role, 'follower');
  const grant = { kind: 'grant', term: claim?.term ?? 0, round: claim?.round ?? 0 } as const;
  driver.hear('c', { ...grant, residue: 0, carriesCharter: true, charter: undefined }, now + 501);
  t.is(driver.core.role, 'follower');
  // It stands again 0.6 heartbeat after its binding to itself ends. Its last round was sent at 2 heartbeats.
  const again = now + 2 * HEARTBEAT + BOUND + 0.6 * HEARTBEAT;
  driver.keepHearing(['a', 'c'], again - 1);
  driver.until(again + 0.15 * HEARTBEAT - 1);
  t.is(driver.core.role, 'follower');
  driver.until(again + 0.15 * HEARTBEAT);
  t.is(driver.core.role, 'candidate');
});

test('the wall clock determines when heartbeats are sent, at the same moments on all hosts', (t) => {
  const driver = lead();
  driver.step({ kind: 'wall', offset: 1_800_000_000_030 }, LED_AT + 1);
  driver.until(LED_AT + HEARTBEAT);
  t.is(driver.sent('heartbeat').length, 2, 'the heartbeat that was due already');
  driver.grantAll(['b'], LED_AT + HEARTBEAT + 1);
  driver.until(LED_AT + 2 * HEARTBEAT - 31);
  t.is(driver.sent('heartbeat').length, 0);
  driver.until(LED_AT + 2 * HEARTBEAT - 30);
  t.is(driver.sent('heartbeat').length, 2);
});

test('P7: the lease runs from the sending of the newest round that a majority granted', (t) => {
  const driver = lead();
  driver.until(LED_AT + HEARTBEAT);
  driver.grantAll(['b'], LED_AT + HEARTBEAT + 90);
  driver.until(LED_AT + HEARTBEAT + TIMES.leaderLease - 1);
  t.is(driver.core.role, 'leader');
  driver.until(LED_AT + HEARTBEAT + TIMES.leaderLease);
  t.not(driver.core.role, 'leader', 'not from the arrival of the grant');
});

test('P7: a leader that hears no elector sends no heartbeat that would bind others, until it hears one again', (t) => {
  const driver = lead();
  const rounds = () => driver.sent('heartbeat').map(({ body }) => body.round);
  driver.until(LED_AT + HEARTBEAT);
  const [round = 0] = rounds();
  driver.until(LED_AT + 2 * HEARTBEAT);
  t.deepEqual(rounds(), []);
  driver.keepHearing(['b'], LED_AT + 2.5 * HEARTBEAT);
  t.deepEqual(rounds(), [round + 1, round + 1]);
});

test('P7: if a stream breaks, a leader repeats on the next one what it had sent', (t) => {
  const driver = lead();
  driver.until(LED_AT + HEARTBEAT);
  driver.until(LED_AT + 2 * HEARTBEAT);
  driver.step({ kind: 'peer-lost', peer: 'b' }, LED_AT + 2 * HEARTBEAT + 1);
  driver.step({ kind: 'peer-connected', peer: 'b' }, LED_AT + 2 * HEARTBEAT + 2);
  t.is(driver.sent('heartbeat').length, 2);
});

test('P7: a leader assigns nothing in the step in which its lease ends', (t) => {
  const driver = lead();
  driver.attach('r', LED_AT + 10);
  driver.report('r', reportOf(1), LED_AT + TIMES.leaderLease);
  t.is(driver.assigned('r'), undefined);
  t.not(driver.core.role, 'leader');
});

test('P7: a leader whose lease has ended resigns its term, which still counts as residue', (t) => {
  const driver = lead();
  const end = LED_AT + TIMES.leaderLease;
  driver.until(end + 1);
  t.not(driver.core.role, 'leader');
  // Its last heartbeat may have bound the others for longer than the leader's own lease.
  t.is(driver.sent('resign').length, 2);
  driver.hear('b', coordinator(9), end + 2);
  const [grant] = driver.sent('grant');
  t.true((grant?.body.residue ?? 0) > 0);
});

test('P7!: a leader refused by an elector that can no longer grant its term resigns and claims a higher one', (t) => {
  const driver = lead();
  const refusal = {
    kind: 'refusal',
    term: 1,
    round: 1,
    reason: 'term',
    boundTo: undefined,
    boundFor: 0,
  } as const;
  driver.hear('c', refusal, LED_AT + 50, { term: 7, hasCharter: true });
  t.deepEqual(
    driver.sent('resign').map(({ body }) => body.term),
    [1, 1],
  );
  t.is(driver.sent('election').length, 2, 'it starts a probe immediately');
  driver.prospects(['b', 'c'], LED_AT + 55);
  t.is(driver.sent('coordinator')[0]?.body.term, 8);
  driver.grantAll(['b', 'c'], LED_AT + 60);
  t.is(driver.core.role, 'leader');
  driver.hear('c', { ...refusal, term: 8 }, LED_AT + 100, { term: 9, hasCharter: true });
  t.is(driver.core.role, 'leader', 'at most once a leaderLease');
});

test('P7!: a leader refused by an elector that is only bound, or has another digest, still leads', (t) => {
  const driver = lead();
  const refusal = { kind: 'refusal', term: 1, round: 1, boundTo: 'b', boundFor: 10 } as const;
  driver.hear('c', { ...refusal, reason: 'bound' }, LED_AT + 50);
  t.is(driver.core.role, 'leader');
  driver.meet(['c'], LED_AT + 60, undefined, 'other');
  driver.hear('c', { ...refusal, reason: 'term' }, LED_AT + 70);
  t.is(driver.core.role, 'leader');
});

test('P7!: a leader that learns of a higher term from a runner resigns, and claims only above that term', (t) => {
  const driver = lead();
  driver.attach('r', LED_AT + 10);
  driver.report('r', reportOf(1, { highestTerm: 20 }), LED_AT + 20);
  t.is(driver.sent('resign').length, 2);
  driver.prospects(['b', 'c'], LED_AT + 25);
  t.is(driver.sent('coordinator')[0]?.body.term, 21);
});

test('P8: a stopped leader resigns, neither stands nor answers, and repeats this after a late grant', (t) => {
  const driver = lead();
  driver.step({ kind: 'stop' }, LED_AT + 50);
  t.is(driver.sent('resign').length, 2);
  t.is(driver.core.role, 'follower');
  const grant = {
    kind: 'grant',
    term: 1,
    round: 1,
    residue: 0,
    carriesCharter: false,
    charter: undefined,
  } as const;
  driver.hear('b', grant, LED_AT + 60);
  t.deepEqual(driver.sent('resign'), [{ to: 'b', body: { kind: 'resign', term: 1 } }]);
  driver.hear('c', { kind: 'election', probe: 1 }, LED_AT + 70);
  t.is(driver.sent('answer').length, 0);
  t.is(driver.sent('prospect').length, 1);
});

test('P8: a resignation frees its granters at once, and no probe waits for the elector that resigned', (t) => {
  const { driver, now } = follower();
  driver.hear('a', coordinator(1), now);
  driver.hear('a', { kind: 'resign', term: 1 }, now + 100);
  driver.keepHearing(['a', 'c'], now + 101);
  driver.until(now + 101 + 0.15 * HEARTBEAT);
  t.is(driver.sent('election').length, 2, 'it is asked, because its vote may be needed');
  driver.prospects(['c'], now + 140);
  t.is(driver.core.role, 'claimant', 'but the probe does not wait for it');
});

test('P8: a claimant that is stopped does not become leader, and frees its granters', (t) => {
  const { driver, now } = candidate();
  driver.prospects(['a', 'c'], now);
  const asked = driver.effects;
  driver.step({ kind: 'stop' }, now + 1);
  t.is(driver.sent('resign').length, 2);
  driver.effects = asked;
  driver.grantAll(['a', 'c'], now + 3);
  t.is(driver.core.role, 'follower');
  t.is(driver.sent('resign').length, 2, 'each late grant gets the resignation again');
});

test('P8: a resignation of another term frees nothing', (t) => {
  const { driver, now } = follower();
  driver.hear('a', coordinator(2), now);
  driver.hear('a', { kind: 'resign', term: 1 }, now + 100);
  driver.hear('c', coordinator(3), now + 100);
  t.is(driver.sent('refusal')[0]?.body.reason, 'bound');
});

test('P8: an elector that has missed a resignation takes the one that led last for the leader', (t) => {
  for (const [earlier, later] of [
    ['a', 'c'],
    ['c', 'a'],
  ] as const) {
    const { driver, now } = follower();
    driver.hear(earlier, leading(1), now);
    driver.hear(later, leading(2), now + HEARTBEAT);
    t.is(driver.core.leader, later);
  }
});
