// Judges one mutant: its story must pass with the unchanged code, and break the expected promise with the mutant.
import { breach, type Mutant, type Outcome } from './mutant.ts';
import { typeErrorIn } from './mutant-compiler.ts';
import { applyEdits, type Sources } from './mutant-sources.ts';
import type { MutantThread } from './mutant-thread.ts';

/** The result for one mutant. */
export interface MutantResult {
  readonly verdict: 'caught' | 'survived' | 'not applied' | 'not compiled' | 'story fails';
  /** The broken promise, or why the mutant does not count as caught. */
  readonly text: string;
}

/** What went wrong in each story with the unchanged code. Many mutants share a story. */
const unchangedFaults = new Map<string, readonly string[]>();

export async function runMutant(mutant: Mutant, thread: MutantThread): Promise<MutantResult> {
  const { edits, cover, story, promise } = mutant;
  const coverEdits = cover?.edits ?? [];
  const [uncovered, sources] = [applyEdits(coverEdits), applyEdits([...edits, ...coverEdits])];
  if (typeof uncovered === 'string') return { verdict: 'not applied', text: uncovered };
  if (typeof sources === 'string') return { verdict: 'not applied', text: sources };

  const [fault] = await faultsOfUnchanged(story, thread);
  if (fault !== undefined) return { verdict: 'story fails', text: `unchanged code: ${fault}` };

  if (cover !== undefined) {
    // The first half of the proof: without the cover, the rule alone keeps the promise.
    const early = breach(await thread.tryOut({ sources: uncovered, story }), promise);
    if (early !== undefined) return { verdict: 'story fails', text: `without the cover: ${early}` };
  }

  const outcome = await thread.tryOut({ sources, story });
  const violation = breach(outcome, promise);
  if (violation === undefined) return explainSurvivor(sources, outcome);
  return { verdict: 'caught', text: `${story}: ${violation}` };
}

async function faultsOfUnchanged(story: string, thread: MutantThread): Promise<readonly string[]> {
  const faults =
    unchangedFaults.get(story) ?? faultsIn(await thread.tryOut({ sources: new Map(), story }));
  unchangedFaults.set(story, faults);
  return faults;
}

function faultsIn({ broken, breakdown }: Outcome): readonly string[] {
  return breakdown === undefined ? broken : [...broken, breakdown];
}

/** The type check takes far longer than a story. It tells whether a survivor's edits have become nonsense. */
function explainSurvivor(sources: Sources, outcome: Outcome): MutantResult {
  const faults = faultsIn(outcome);
  const text = faults.length === 0 ? 'nothing broke' : `only ${faults.join('; ')}`;
  const complaint = typeErrorIn(sources);
  if (complaint === undefined) return { verdict: 'survived', text };
  return { verdict: 'not compiled', text: `${complaint}; ${text}` };
}
