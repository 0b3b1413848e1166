// Declares one test for each mutant. Two files share the mutants, so that two processors can work on them.
import test from 'ava';
import type { Mutant } from './mutant.ts';
import { runMutant } from './mutant-run.ts';
import { MUTANTS } from './mutant-table.ts';
import { MutantThread } from './mutant-thread.ts';

function partOf({ edits }: Mutant): 'elector' | 'others' {
  return edits.every(({ file }) => file.startsWith('services/elector/')) ? 'elector' : 'others';
}

export function declareMutants(part: 'elector' | 'others'): void {
  const thread = new MutantThread();
  test.after.always(() => thread.end());
  for (const mutant of MUTANTS.filter((one) => partOf(one) === part)) {
    test.serial(`${mutant.rule}: ${mutant.name}`, async (t) => {
      const { verdict, text } = await runMutant(mutant, thread);
      t.is(verdict, 'caught', text);
    });
  }
}
