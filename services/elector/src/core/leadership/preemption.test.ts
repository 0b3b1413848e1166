// P9: tests that a returning elector of higher rank takes over only if the configuration allows it, and only by asking.
import test from 'ava';
import { charterOf, Driver, LED_AT, lead, optionsFor } from '../elector-core.fixture.ts';
import { Network } from '../elector-network.fixture.ts';
import type { Body } from '../facts/message.ts';
import { PREEMPT_INTERVAL } from './preemption.ts';

function cutAndHealed(preempt: boolean): Network {
  const network = new Network(3, { preempt });
  network.run(3_000);
  network.isolate('a');
  network.run(3_000);
  network.heal();
  return network;
}

test('P9: without `preempt` a returning higher-ranked elector does not unseat a leader', (t) => {
  const network = cutAndHealed(false);
  network.run(5 * PREEMPT_INTERVAL);
  t.deepEqual(network.leaders(), ['b']);
});

test('P9: with `preempt` it takes over after hearing a majority for a minute, and there are never two leaders', (t) => {
  const network = cutAndHealed(true);
  network.run(PREEMPT_INTERVAL - 5_000);
  t.deepEqual(network.leaders(), ['b']);
  network.run(10_000);
  t.deepEqual(network.leaders(), ['a']);
  t.deepEqual(network.doubleLeaders, []);
  network.run(2 * PREEMPT_INTERVAL);
  t.deepEqual(network.leaders(), ['a'], 'and stays');
});

/** Elector a of three, which hears leader b of term 5 for a minute and then probes. */
function returning(slowWrite?: number): { driver: Driver; now: number; probe: number } {
  const charter = charterOf(5);
  const record = { grantedTerm: 5, grantedTo: 'b', charter };
  const driver = new Driver({ ...optionsFor('a'), preempt: true }, record);
  driver.meet(['b', 'c'], 0, charter);
  const condition = { http: 'unset', httpProblem: '', diskProblem: '', slowWrite } as const;
  let probe = 0;
  let now = 0;
  for (let round = 1; probe === 0 && now < 2 * PREEMPT_INTERVAL; round += 1) {
    now = round * 200;
    driver.hear('c', { kind: 'heartbeat', leading: false, term: 0, round, condition }, now);
    probe = driver.sent('election')[0]?.body.probe ?? 0;
    driver.hear('b', { kind: 'heartbeat', leading: true, term: 5, round }, now);
    probe ||= driver.sent('election')[0]?.body.probe ?? 0;
  }
  return { driver, now, probe };
}

function bound(probe: number, boundTo: string): Body {
  return {
    kind: 'prospect',
    probe,
    wouldGrant: false,
    boundTo,
    boundFor: 500,
    highestTerm: 5,
    reason: 'bound',
  };
}

test('P9: an elector asks after a probe in which a majority is bound to no elector but the leader', (t) => {
  const { driver, now, probe } = returning();
  t.true(now >= PREEMPT_INTERVAL);
  driver.hear('b', bound(probe, 'b'), now + 1);
  t.is(driver.sent('handover').length, 0, 'c has not replied');
  driver.hear('c', bound(probe, 'b'), now + 2);
  t.deepEqual(driver.sent('handover'), [{ to: 'b', body: { kind: 'handover', term: 5 } }]);
});

test('P9: nobody asks while an elector reports a slow write', (t) => {
  t.is(returning(4_000).probe, 0);
});

test('P9: an elector that no majority would grant does not ask', (t) => {
  const { driver, now, probe } = returning();
  const no = { ...bound(probe, 'b'), reason: 'list' } as Body;
  driver.hear('b', no, now + 1);
  driver.hear('c', no, now + 2);
  t.is(driver.sent('handover').length, 0);
});

/** Elector b as the leader of term 1, which hands over if `preempt` is on. */
function leader(preempt: boolean): Driver {
  return lead({ options: { ...optionsFor('b'), preempt }, others: ['a', 'c'] });
}

test('P9: a leader hands over to a higher-ranked elector that names its term, by resigning', (t) => {
  const driver = leader(true);
  const term = driver.core.cluster(LED_AT).term;
  driver.hear('c', { kind: 'handover', term }, LED_AT + 50);
  t.is(driver.core.role, 'leader', 'c ranks lower');
  driver.hear('a', { kind: 'handover', term: term + 1 }, LED_AT + 51);
  t.is(driver.core.role, 'leader', 'another term');
  driver.hear('a', { kind: 'handover', term }, LED_AT + 52);
  t.is(driver.core.role, 'follower');
  t.is(driver.sent('resign').length, 2);
});

test('P9: a leader without `preempt` in its own configuration does not hand over', (t) => {
  const driver = leader(false);
  driver.hear('a', { kind: 'handover', term: driver.core.cluster(LED_AT).term }, LED_AT + 50);
  t.is(driver.core.role, 'leader');
});

test("P9: a handover takes a moment only, even if the new leader needs the old one's vote", (t) => {
  const network = cutAndHealed(true);
  network.kill('c');
  let leaderless = 0;
  for (let now = 0; now < PREEMPT_INTERVAL + 10_000; now += 5) {
    network.run(5);
    if (network.leaders().length === 0) leaderless += 5;
  }
  t.deepEqual(network.leaders(), ['a']);
  t.true(leaderless < 200, `leaderless for ${leaderless} ms`);
});

test('P9: an elector asks at the end of its probe if a majority is willing without the missing reply', (t) => {
  const { driver, now, probe } = returning();
  driver.hear('b', bound(probe, 'b'), now + 1);
  driver.until(now + 99);
  t.is(driver.sent('handover').length, 0);
  driver.until(now + 100);
  t.is(driver.sent('handover').length, 1);
});

test('P9: an elector that cannot write its record does not ask the leader to hand over', (t) => {
  const handoversWith = (fails: boolean) => {
    const { driver, now, probe } = returning();
    driver.holdDisk = true;
    const charter = charterOf(5, { version: { term: 5, index: 2 } });
    for (const effect of driver.hear('b', { kind: 'store', charter }, now)) {
      if (fails && effect.kind === 'persist')
        driver.step({ kind: 'persist-failed', number: effect.number, reason: 'no space' }, now);
    }
    for (const name of ['b', 'c']) driver.hear(name, bound(probe, 'b'), now + 1);
    return driver.sent('handover').length;
  };
  t.is(handoversWith(true), 0);
  t.is(handoversWith(false), 1);
});
