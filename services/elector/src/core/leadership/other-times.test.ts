// P3, M2: tests that a grant keeps the protocol times with which it was given, even if the elector restarts with
// others. So the times can be changed on one host after the other.
import { PRESETS } from '@koi/lib/config/timing-rules';
import test from 'ava';
import * as fc from 'fast-check';
import { BOUND, charterOf, Driver, optionsFor, TIMES } from '../elector-core.fixture.ts';
import { Network } from '../elector-network.fixture.ts';
import type { ElectorRecord } from '../facts/effect.ts';
import { grantReachOf } from '../facts/lease-lengths.ts';
import type { Times } from '../facts/options.ts';
import { coordinator, HEARTBEAT } from './ballot.fixture.ts';

const FAST = PRESETS.fast;
const SLOW: Times = {
  heartbeat: 300,
  leaderLease: 2_000,
  masterLease: 3_500,
  demoteGrace: 400,
  drift: 0.03,
};

function options(times: Times) {
  return { ...optionsFor('b'), times };
}

/** An elector that has granted a term to c, with the record that is then on its disk. */
function granted(times: Times, record?: ElectorRecord, term = 1): Driver {
  const driver = new Driver(options(times), record, 0);
  driver.meet(['a', 'c'], 0);
  const later = 10_000;
  driver.keepHearing(['a', 'c'], later);
  driver.hear('c', coordinator(term), later);
  return driver;
}

/** The elector starts again, and a asks it for term 5. */
function askedAt(driver: Driver, now: number): { readonly residue: number } | undefined {
  driver.meet(['a', 'c'], now);
  driver.hear('a', coordinator(5), now);
  return driver.sent('grant')[0]?.body;
}

test('P3!: an elector that starts with shorter times abstains until its earlier grants no longer bind', (t) => {
  const { disk } = granted(TIMES);
  t.is(askedAt(new Driver(options(FAST), disk, 0), BOUND - 1), undefined);
  t.truthy(askedAt(new Driver(options(FAST), disk, 0), BOUND));
});

test('P3!: an elector that starts twice in a row still abstains', (t) => {
  let { disk } = granted(TIMES);
  const again = new Driver(options(FAST), disk, 0);
  again.meet(['a', 'c'], 0);
  // The elector that it had granted before may be granted a new term. That grant is written to disk.
  again.hear('c', coordinator(2), 100);
  t.is(again.disk.grantedTerm, 2);
  disk = again.disk;
  t.is(askedAt(new Driver(options(FAST), disk, 0), BOUND - 1), undefined);
});

test('P3: longer times are removed from the record when the grants under them no longer matter', (t) => {
  const { disk } = granted(TIMES);
  const { disk: later } = granted(FAST, disk, 2);
  t.deepEqual(later.reach, grantReachOf(FAST));
  t.truthy(askedAt(new Driver(options(FAST), later, 0), FAST.leaderLease * 1.03));
});

test('P3!: a renewal that binds for longer than the stored one is written before it is sent', (t) => {
  const charter = charterOf(3);
  const record = { grantedTerm: 3, grantedTo: 'c', charter, reach: grantReachOf(FAST) };
  const driver = new Driver(options(TIMES), record, 0);
  driver.meet(['a', 'c'], 0, charter);
  driver.holdDisk = true;
  const heartbeat = { kind: 'heartbeat', leading: true, term: 3, round: 7 } as const;
  driver.hear('c', heartbeat, HEARTBEAT);
  t.is(driver.sent('grant').length, 0);
  driver.releaseDisk(HEARTBEAT + 3);
  t.is(driver.sent('grant').length, 1);
  t.deepEqual(driver.disk.reach, grantReachOf(TIMES));
  driver.hear('c', { ...heartbeat, round: 8 }, 2 * HEARTBEAT);
  t.is(
    driver.effects.filter(({ kind }) => kind === 'persist').length,
    0,
    'it is written only once',
  );
});

test('M2!: the residue outlasts a master that was leased under longer times', (t) => {
  const before = grantReachOf(SLOW).mastership;
  for (const times of [FAST, TIMES]) {
    const { disk } = granted(SLOW);
    const now = grantReachOf(SLOW).binding + 10;
    const grant = askedAt(new Driver(options(times), disk, 0), now);
    const { masterLease, leaderLease, demoteGrace, drift } = times;
    // How long a new leader waits after its start.
    const wait = ((grant?.residue ?? 0) + masterLease - leaderLease + demoteGrace) * (1 + drift);
    t.true(Math.abs(now + wait - before) < 0.01, `${now + wait}`);
  }
});

test('I1: if electors restart in any order with any times, there are never two leaders', async (t) => {
  const configurations = [TIMES, FAST, SLOW].map((times) => ({
    times,
    digest: `${times.leaderLease}`,
  }));
  const restart = fc.record({
    after: fc.integer({ min: 0, max: 1_500 }),
    name: fc.constantFrom('a', 'b', 'c'),
    changes: fc.constantFrom(...configurations),
  });
  const property = fc.property(fc.array(restart, { minLength: 4, maxLength: 12 }), (restarts) => {
    const network = new Network(3, configurations[0]);
    network.run(2_000);
    for (const { after, name, changes } of restarts) {
      network.run(after);
      network.restart(name, changes);
    }
    network.run(3_000);
    return network.doubleLeaders.length === 0;
  });
  await t.notThrowsAsync(fc.assert(property, { numRuns: 60, seed: 4 }));
});
