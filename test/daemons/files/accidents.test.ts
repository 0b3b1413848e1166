// Plays random accidents while an application writes files on the master. ledger.ts says what none may destroy.
// KOI_ACCIDENTS sets their number. By default each is played once.
import { setTimeout as sleep } from 'node:timers/promises';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import * as fc from 'fast-check';
import { SEED } from '../../suite/seed.ts';
import { AccidentTrial } from './accident-trial.ts';
import { ACCIDENTS, type Accident } from './accidents.ts';
import { missingForFiles } from './files-cluster.ts';
import { missingForDisks } from './host-disk.ts';

const here = skipIfMissing(test.serial, missingForFiles() ?? missingForDisks());
const all = Object.entries(ACCIDENTS);
const COUNT = Number(process.env['KOI_ACCIDENTS'] ?? all.length);

/** koi renames a file to set it aside. From another mount, it has to copy it. */
const PARENT = SEED % 2 === 1 ? '/var/lib/shop' : '/srv/shop';

const drawn = { seed: SEED, numRuns: COUNT };
const orders = fc.shuffledSubarray(all, { minLength: all.length });
const accidents = (await fc.sample(orders, drawn)).flat();
const draws = await fc.sample(
  fc.noBias(
    fc.record({
      delay: fc.integer({ min: 800, max: 2_000 }),
      side: fc.nat(1),
      percent: fc.nat(99),
    }),
  ),
  drawn,
);

let running: AccidentTrial | undefined;

async function closeTrial(): Promise<void> {
  const trial = running;
  running = undefined;
  await trial?.close();
}

test.after.always(closeTrial);

/** Returns the round's faults. */
async function play(trial: AccidentTrial, accident: Accident, index: number): Promise<string[]> {
  const { delay = 0, side = 0, percent = 0 } = draws[index] ?? {};
  const { master } = await trial.files.untilReady();
  const standby = trial.files.cluster.others(master)[side] ?? '';
  await sleep(delay);
  await accident.strike({ trial, number: index + 1, master, standby, chance: percent / 100 });
  const faults = [...(await trial.recover(accident.cost))];
  const { master: next } = await trial.files.untilReady();
  if (next !== master && !accident.movesMaster) faults.push(`${next} has replaced ${master}`);
  return faults.map((fault) => `${fault} [the master was ${master}, and is ${next}]`);
}

for (const [index, [title, accident]] of accidents.slice(0, COUNT).entries()) {
  here(`${index + 1}: ${title} destroys no file`, async (t) => {
    running ??= await AccidentTrial.start(PARENT);
    const faults = await play(running, accident, index).catch(async (error: unknown) => {
      // Hosts that are stuck would fail all later rounds too.
      await closeTrial();
      throw error;
    });
    // ava prints a difference only at the end of a long run.
    for (const fault of faults) t.log(fault);
    t.deepEqual(faults, []);
  });
}
