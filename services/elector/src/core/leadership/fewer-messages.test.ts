// Tests P11: while a leader is heard, electors that decide nothing exchange fewer messages.

import type { Report } from '@koi/lib/protocol/report';
import { reportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { ASKED_FOR } from '../choice/public-role.ts';
import { type Driver, LED_AT, lead } from '../elector-core.fixture.ts';
import { attachAll, HOLDING, led, reporting } from '../mastership/led-cluster.fixture.ts';
import { follower, HEARTBEAT, leading } from './ballot.fixture.ts';

/** With the default times. */
const [FEWER_HEARTBEATS, HEARD_HEARTBEATS] = [5, 3];

const idle = { kind: 'heartbeat', leading: false, term: 0, round: 1 } as const;

/** Lets heartbeats pass. Returns, for each of them, the electors to which this one sent its own. */
function receivers(driver: Driver, from: number, beats: number, leader?: string): string[] {
  return Array.from({ length: beats }, (_, beat) => {
    const now = from + beat * HEARTBEAT;
    if (leader !== undefined) driver.hear(leader, leading(1, beat), now);
    driver.until(now + HEARTBEAT - 1, now);
    return driver
      .sent('heartbeat')
      .map(({ to }) => to)
      .join();
  });
}

test('P11: a follower sends every fifth heartbeat to electors that need no more', (t) => {
  const { driver, now } = follower();
  driver.hear('c', { kind: 'heard', round: 1, fewer: true }, now);
  const told = receivers(driver, now, 10, 'a');
  t.deepEqual([...new Set(told)].sort(), ['a', 'a,c']);
  t.is(told.filter((names) => names === 'a,c').length, 2);
});

test('P11: an elector that has reconnected gets every heartbeat, because its release may be older', (t) => {
  const { driver, now } = follower();
  driver.hear('c', { kind: 'heard', round: 1, fewer: true }, now);
  driver.step({ kind: 'peer-connected', peer: 'c' }, now);
  t.deepEqual(new Set(receivers(driver, now, 4, 'a')), new Set(['a,c']));
});

test('P11: an elector that misses the leader sends every heartbeat, before it counts the leader as silent', (t) => {
  const { driver, now } = follower();
  for (const peer of ['a', 'c']) driver.hear(peer, { kind: 'heard', round: 1, fewer: true }, now);
  driver.hear('a', leading(1), now);
  const late = now + 1.5 * HEARTBEAT;
  driver.until(late, now);
  t.is(driver.core.leader, 'a');
  t.deepEqual(receivers(driver, late, 2), ['a,c', 'a,c']);
});

test('P11: a follower needs fewer messages while it hears the leader', (t) => {
  const { driver, now } = follower();
  driver.attach('r', now);
  const needsFewer = (at: number) => {
    driver.hear('c', idle, at);
    const [heard] = driver.sent('heard');
    const [reply] = driver.report('r', reportOf(at), at).filter(({ kind }) => kind === 'heard');
    t.like(reply, { fewer: heard?.body.fewer });
    return heard?.body.fewer;
  };
  t.false(needsFewer(now));
  driver.hear('a', leading(1), now);
  t.true(needsFewer(now + 1.5 * HEARTBEAT - 1));
  t.false(needsFewer(now + 1.5 * HEARTBEAT));
  driver.hear('a', leading(1, 2), now + 2 * HEARTBEAT);
  t.true(needsFewer(now + 2 * HEARTBEAT));
  driver.hear('a', { kind: 'resign', term: 1 }, now + 2 * HEARTBEAT + 1);
  t.false(needsFewer(now + 2 * HEARTBEAT + 1));
});

test('P11: a leader needs fewer reports of standbys while it hears a healthy master', (t) => {
  const driver = led({ runners: ['r', 's'] });
  attachAll(driver, ['r', 's']);
  const needsFewer = (runner: string, part: Partial<Report>, at: number) => {
    reporting(driver, at, at, { [runner]: part });
    return driver.assigned(runner)?.fewer;
  };
  t.false(needsFewer('s', {}, LED_AT + 50), 'the master is not heard yet');
  t.false(needsFewer('r', HOLDING, LED_AT + 100));
  t.true(needsFewer('s', {}, LED_AT + 150));
  const silent = LED_AT + 100 + 1.5 * HEARTBEAT;
  t.is(needsFewer('s', {}, silent - 1), true);
  driver.step({ kind: 'time' }, silent);
  t.false(driver.assigned('s')?.fewer);
});

test('P11: a leader needs fewer heartbeats, but all reports of a new group', (t) => {
  const driver = lead();
  driver.hear('c', idle, LED_AT + 1);
  t.true(driver.sent('heard')[0]?.body.fewer);
  // A group that this leader does not know yet.
  const runner = { runner: 'r', session: 's', group: 'web' };
  driver.step({ kind: 'runner-connected', ...runner, digest: 'times' }, LED_AT + 2);
  const effects = driver.step({ kind: 'report', ...runner, report: reportOf(1) }, LED_AT + 2);
  t.false(effects.some((effect) => effect.kind === 'heard' && effect.fewer));
});

test('P11: a peer and a runner that were told to send less are no sooner silent', (t) => {
  const { driver, now } = follower();
  driver.attach('r', now);
  driver.hear('a', leading(1), now);
  driver.report('r', reportOf(1), now);
  driver.keepHearing(['c'], now);
  const seen = (at: number) => {
    driver.hear('a', leading(1, at), at);
    const { electors, runners } = driver.core.cluster(at);
    return [electors.find(({ name }) => name === 'c')?.heard, runners[0]?.state !== 'disconnected'];
  };
  const after = (heartbeats: number) => now + heartbeats * HEARTBEAT;
  t.deepEqual(seen(after(HEARD_HEARTBEATS + FEWER_HEARTBEATS - 1) - 1), [true, true]);
  t.deepEqual(seen(after(HEARD_HEARTBEATS + FEWER_HEARTBEATS - 1)), [false, false]);
});

test('P11: a runner whose stream breaks is soon silent, although it was told to send less', (t) => {
  const { driver, now } = follower();
  driver.attach('r', now);
  driver.hear('a', leading(1), now);
  driver.report('r', reportOf(1), now);
  driver.step({ kind: 'runner-lost', runner: 'r', session: 'session-r' }, now + 1);
  const stateAt = (at: number) => driver.core.cluster(at).runners[0]?.state;
  t.is(stateAt(now + HEARD_HEARTBEATS * HEARTBEAT), 'standby');
  t.is(stateAt(now + 1 + HEARD_HEARTBEATS * HEARTBEAT), 'disconnected');
});

test('P11: a runner that reconnects in its allowed pause, as with a new certificate, stays heard', (t) => {
  const { driver, now } = follower();
  driver.attach('r', now);
  driver.hear('a', leading(1), now);
  driver.report('r', reportOf(1), now);
  for (const beat of [1, 2, 3, 4]) driver.hear('a', leading(1, beat + 1), now + beat * HEARTBEAT);
  const back = now + 4 * HEARTBEAT;
  driver.step({ kind: 'runner-lost', runner: 'r', session: 'session-r' }, back);
  driver.attach('r', back);
  const stateAt = (at: number) => driver.core.cluster(at).runners[0]?.state;
  t.is(stateAt(back), 'standby');
  t.is(stateAt(back + HEARD_HEARTBEATS * HEARTBEAT), 'disconnected');
});

test('P11: if the leader resigns, its followers still hear each other', (t) => {
  const { driver, now } = follower();
  driver.keepHearing(['c'], now);
  const late = now + (FEWER_HEARTBEATS - 1) * HEARTBEAT;
  driver.hear('a', leading(1, 1), late);
  driver.hear('a', { kind: 'resign', term: 1 }, late + 1);
  const { electors } = driver.core.cluster(late + 1);
  t.true(electors.find(({ name }) => name === 'c')?.heard);
});

test('P11: a follower that needs to send nothing is not woken for each heartbeat', (t) => {
  const { driver, now } = follower();
  for (const peer of ['a', 'c']) driver.hear(peer, { kind: 'heard', round: 1, fewer: true }, now);
  const sent = receivers(driver, now, 10, 'a');
  t.is(sent.filter((names) => names === 'a,c').length, 2);
  t.is(sent.filter((names) => names === '').length, 8);
  const last = now + 9 * HEARTBEAT;
  t.true(driver.core.deadline >= last + 1.5 * HEARTBEAT);
});

test('P11, M12: a master that a client asks for is asked for all its reports at once', (t) => {
  const { driver, now } = follower();
  driver.attach('r', now);
  const master = { state: 'master', epoch: 4, released: 3, promoted: true } as const;
  let number = 0;
  const report = (at: number) => {
    driver.hear('a', leading(1, at), at);
    number += 1;
    const effects = driver.report('r', reportOf(number, master), at);
    return effects.find(({ kind }) => kind === 'heard');
  };
  const beat = (count: number) => now + count * HEARTBEAT;
  for (const count of [0, 5]) t.like(report(beat(count)), { fewer: true });
  const { core } = driver;
  t.is(core.publicRolesOf('').master(beat(9)), undefined);
  driver.hear('a', leading(1, 9), beat(9));
  t.deepEqual(driver.step({ kind: 'master-asked', host: 's' }, beat(9)), []);
  const asked = driver.step({ kind: 'master-asked', host: 'r' }, beat(9));
  t.like(asked[0], { kind: 'heard', runner: 'r', session: 'session-r', number, fewer: false });
  t.true(core.awaitsMaster('r', beat(9)));
  t.false(core.awaitsMaster('s', beat(9)));
  t.like(report(beat(9) + 1), { fewer: false });
  t.like(report(beat(10)), { fewer: false });
  t.is(core.publicRolesOf('').master(beat(10)), 'r');
  t.false(core.awaitsMaster('r', beat(10)));
  t.like(report(beat(10) + ASKED_FOR), { fewer: true });
});
