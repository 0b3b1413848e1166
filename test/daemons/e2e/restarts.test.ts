// Kills koi-runner ten times at random moments, and tests that its services are not affected unless a lease
// ended meanwhile. KOI_SEED=N chooses other moments, and KOI_KILLS=N changes the number of kills.

import test from 'ava';
import { SEED } from '../../suite/seed.ts';
import { runRestartTrial } from '../cluster/restart-trial.ts';

test.serial('random kills restart no service, and demote none with a valid lease', async (t) => {
  // For the whole trial, on a busy machine.
  t.timeout(600_000);
  const kills = Number(process.env['KOI_KILLS'] ?? 10);
  const tally = await runRestartTrial({ seed: SEED, kills, say: (line) => t.log(line) });
  t.deepEqual(tally.faults, []);
  t.deepEqual(tally.overlaps, []);
  t.true(tally.kills >= kills);
  t.true(tally.onMaster >= kills / 2);
  t.true(tally.pastLease >= kills / 3);
  t.true(tally.insideScript >= Math.floor(kills / 5) - 1, `${tally.insideScript}`);
  // Otherwise the trial would prove nothing about a runner that returns in time.
  t.true(tally.late < tally.soon, `${tally.late} of ${tally.soon} came back too late`);
});
