// Plays random accidents under writers to SQLite, Git and Dovecot. KOI_ACCIDENTS sets their number. By default each is
// played once.
import * as fc from 'fast-check';
import { SEED } from '../suite/seed.ts';
import { ACCIDENTS } from './accidents.ts';
import { volumeTrials } from './volume-trials.ts';

const all = Object.entries(ACCIDENTS);
const COUNT = Number(process.env['KOI_ACCIDENTS'] ?? all.length);

const orders = fc.shuffledSubarray(all, { minLength: all.length });
const rounds = (await fc.sample(orders, { seed: SEED, numRuns: COUNT })).flat().slice(0, COUNT);

const trial = volumeTrials();

for (const [index, [name, accident]] of rounds.entries())
  trial(`V1: round ${index + 1} loses nothing in ${name}`, (_, scene) => accident(scene));
