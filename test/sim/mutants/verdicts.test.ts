// Tests that only a broken promise counts as a catch, and that a mutant leaves nothing behind for the next one.
import test from 'ava';
import { breach, type Edit, editorOf } from './mutant.ts';
import { runMutant } from './mutant-run.ts';
import { applyEdits } from './mutant-sources.ts';
import { mutantNamed } from './mutant-table.ts';
import { MutantThread } from './mutant-thread.ts';

const SAMPLE = mutantNamed('a term is granted twice');
const voter = editorOf('services/elector/src/core/leadership/voter.ts');
const CLASS = 'export class Voter';

const thread = new MutantThread();
test.after.always(() => thread.end());

async function playWith(edits: readonly Edit[]) {
  const sources = applyEdits(edits);
  if (typeof sources === 'string') throw new Error(sources);
  return await thread.tryOut({ sources, story: SAMPLE.story });
}

test.serial('the edits of one mutant are gone for the next one', async (t) => {
  t.truthy(breach(await playWith(SAMPLE.edits), SAMPLE.promise));
  t.like(await playWith([voter(CLASS, `\n${CLASS}`)]), { broken: [], breakdown: undefined });
});

test.serial('a mutant that cannot be loaded breaks no promise', async (t) => {
  const line = await playWith([...SAMPLE.edits, voter(CLASS, `throw new Error('torn');${CLASS}`)]);
  t.deepEqual(line.broken, []);
  t.regex(line.breakdown ?? '', /torn/);
});

test.serial('an edit that does not fit is reported', async (t) => {
  const result = await runMutant({ ...SAMPLE, edits: [voter('no such code', '')] }, thread);
  t.is(result.verdict, 'not applied');
});

test.serial('a story that fails without the mutant catches nothing', async (t) => {
  const result = await runMutant({ ...SAMPLE, story: 'no-such-story' }, thread);
  t.is(result.verdict, 'story fails');
});

test.serial('a mutant that breaks only another promise survives', async (t) => {
  const result = await runMutant({ ...SAMPLE, promise: 'one script at a time' }, thread);
  t.is(result.verdict, 'survived', result.text);
});
