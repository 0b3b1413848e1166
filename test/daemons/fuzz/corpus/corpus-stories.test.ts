// Plays the fixed cases of the fuzzer against simulated clusters with production cores and services: attacks
// that once succeeded, or might have.
import test from 'ava';
import { playFuzzRun } from '../fuzz-run.ts';
import { HostileTally } from '../hostile-tally.ts';
import type { CorpusStory } from './corpus-story.ts';
import { FOREIGN_ELECTOR } from './foreign-elector.ts';
import { TOLD_COUNTS } from './told-counts.ts';

const STORIES: readonly CorpusStory[] = [...TOLD_COUNTS, ...FOREIGN_ELECTOR];

for (const { name, speakers, harmless, steps, refused } of STORIES) {
  test(name, async (t) => {
    const tally = new HostileTally();
    const { offence } = await playFuzzRun(
      { seed: 1, steps },
      { speakers, tally, trusted: !harmless },
    );
    t.is(offence, undefined);
    if (refused !== undefined) t.true(tally.said(refused), tally.sentences(20).join('\n'));
  });
}
