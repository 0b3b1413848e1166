// Tests that property tests draw the same cases in every run, and that KOI_SEED chooses others.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import test from 'ava';
import * as fc from 'fast-check';
import { SEED } from './seed.ts';

function drawWith(seed: string) {
  const setup = join(import.meta.dirname, 'property-seed.ts');
  const program =
    "import * as fc from 'fast-check'; console.log(String(await fc.sample(fc.integer())))";
  return spawnSync(process.execPath, ['--import', setup, '--input-type=module', '-e', program], {
    env: { ...process.env, KOI_SEED: seed },
    encoding: 'utf8',
  });
}

test('a property fails with the seed of the run, and prints it', async (t) => {
  const property = fc.property(fc.integer(), () => false);
  await t.throwsAsync(fc.assert(property), { message: new RegExp(`seed: ${SEED},`) });
});

test('KOI_SEED chooses the cases', async (t) => {
  const own = `${await fc.sample(fc.integer())}\n`;
  t.is(drawWith(`${SEED}`).stdout, own);
  const other = drawWith(SEED === 7 ? '8' : '7');
  t.is(other.status, 0, other.stderr);
  t.not(other.stdout, own);
});

test('a seed that is not a number is refused', (t) => {
  t.regex(drawWith('soon').stderr, /KOI_SEED must be a whole number .*, not "soon"/);
});
