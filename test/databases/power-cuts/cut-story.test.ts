// Tests how often a mutant is played.
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { diskFor, playMutant, test } from './cut-story.ts';

/** Plays a mutant that writes a file without a sync. In the first plays, the file reaches the disk all the same. */
async function outcomeOf(t: ExecutionContext, luckyPlays: number, isBroken = false) {
  let plays = 0;
  async function play(t: ExecutionContext): Promise<readonly string[]> {
    const disk = diskFor(t);
    writeFileSync(join(disk.path, 'file'), '');
    plays += 1;
    if (isBroken) throw new Error('the story is broken');
    if (plays <= luckyPlays) disk.settle();
    disk.cutAndRestart();
    return readdirSync(disk.path);
  }
  const attempt = await t.try((t) => playMutant(t, play, { edits: [], leaves: [] }));
  attempt.discard();
  return { passed: attempt.passed, plays };
}

test('a mutant is played again if the kernel has written for it', async (t) => {
  t.deepEqual(await outcomeOf(t, 1), { passed: true, plays: 2 });
});

test('the test of a mutant that never loses anything fails', async (t) => {
  t.deepEqual(await outcomeOf(t, Number.POSITIVE_INFINITY), { passed: false, plays: 3 });
});

test('an error in a play fails the test at once', async (t) => {
  t.deepEqual(await outcomeOf(t, 0, true), { passed: false, plays: 1 });
});
