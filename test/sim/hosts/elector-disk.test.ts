// Tests the simulated disk: synced records stay, a full disk accepts nothing, and the production code refuses a
// damaged file however its bytes were changed.
import test from 'ava';
import type { ElectorRecord } from '../../../services/elector/src/core/facts/effect.ts';
import { DamagedRecordError } from '../../../services/elector/src/io/record-file.ts';
import { HostClock } from '../simulation/host-clock.ts';
import { Random } from '../simulation/random.ts';
import { SimProcess } from '../simulation/sim-process.ts';
import { Simulation } from '../simulation/simulation.ts';
import { ElectorDisk } from './elector-disk.ts';

/** How many damaged files to try: the kind of damage is random, so this covers every kind. */
const DAMAGES = 300;

const RECORD: ElectorRecord = {
  grantedTerm: 7,
  grantedTo: 'e-b',
  charter: undefined,
  reach: { binding: 900, mastership: 3_000 },
};

function makeDisk(keepsBytes: boolean) {
  const sim = new Simulation(false);
  const random = new Random(1, 'disk');
  const process = new SimProcess(sim, new HostClock(sim, 1, 0), random);
  const kept: number[] = [];
  const disk = new ElectorDisk({
    sim,
    random,
    keepsBytes,
    onDurable: ({ grantedTerm }) => kept.push(grantedTerm),
  });
  const input: string[] = [];
  const write = (number: number, record: ElectorRecord) => {
    disk.persist(number, record, process, {
      persisted: (done) => input.push(`persisted ${done}`),
      failed: (failed, reason) => input.push(`failed ${failed}: ${reason}`),
    });
    sim.run(sim.now + 100);
  };
  return { sim, disk, write, input, kept };
}

test('a written record can be read again from the bytes of the production file', (t) => {
  const { disk, write, input } = makeDisk(true);
  write(1, RECORD);
  t.deepEqual(input, ['persisted 1']);
  t.deepEqual(disk.read(), RECORD);
  t.not(disk.read(), RECORD);
});

test('a full disk accepts no record, a failing one may', (t) => {
  const { disk, write, input, kept } = makeDisk(false);
  disk.health = { slow: 1, fails: false, full: true };
  for (let number = 1; number <= 20; number += 1) write(number, { ...RECORD, grantedTerm: number });
  t.deepEqual(kept, []);
  t.is(input.at(-1), 'failed 20: no space left on device');
  disk.health = { slow: 1, fails: true };
  for (let number = 21; number <= 60; number += 1)
    write(number, { ...RECORD, grantedTerm: number });
  t.is(input.at(-1), 'failed 60: i/o error');
  t.true(kept.length > 0 && kept.length < 40);
});

test('a damaged file is refused, and accepted again once it is restored', (t) => {
  for (const keepsBytes of [false, true]) {
    const { sim, disk, write } = makeDisk(keepsBytes);
    t.false(disk.damage(), 'there is no file yet');
    write(1, RECORD);
    for (let times = 0; times < DAMAGES; times += 1) {
      t.true(disk.damage());
      t.false(disk.damage(), 'once is enough');
      t.is(disk.durable.grantedTerm, 0);
      t.throws(() => disk.read(), { instanceOf: DamagedRecordError });
      disk.restore();
      t.deepEqual(disk.read(), RECORD);
    }
    disk.damage();
    disk.wipe();
    t.is(disk.read().grantedTerm, 0);
    t.is(sim.violation, undefined);
  }
});
