// Judges one mutant: its story must pass with the unchanged code, and break the expected promise with the mutant.
import { breach, type Mutant, type Trap, type TrialLine } from './mutant.ts';
import { applyEdits, type Sources } from './mutant-sources.ts';
import type { MutantThread } from './mutant-thread.ts';
import { typeErrorIn } from './mutant-types.ts';

/** The result for one mutant. */
export interface MutantResult {
  readonly verdict: 'caught' | 'survived' | 'not applied' | 'not compiled' | 'story fails';
  /** The broken promise, or why the mutant does not count as caught. */
  readonly text: string;
}

/** What went wrong in each story with the unchanged code. Many mutants share a story. */
const unchangedFaults = new Map<string, readonly string[]>();

export async function runMutant(mutant: Mutant, thread: MutantThread): Promise<MutantResult> {
  const { edits, cover, trap, promise } = mutant;
  const coverEdits = cover?.edits ?? [];
  const [uncovered, sources] = [applyEdits(coverEdits), applyEdits([...edits, ...coverEdits])];
  if (typeof uncovered === 'string') return { verdict: 'not applied', text: uncovered };
  if (typeof sources === 'string') return { verdict: 'not applied', text: sources };

  const [fault] = await faultsOfUnchanged(trap, thread);
  if (fault !== undefined) return { verdict: 'story fails', text: `unchanged code: ${fault}` };

  if (cover !== undefined) {
    // The first half of the proof: without the cover, the rule alone keeps the promise.
    const lines = await thread.tryOut({ sources: uncovered, trap, promise });
    const [early] = lines.flatMap((line) => breach(line, promise) ?? []);
    if (early !== undefined) return { verdict: 'story fails', text: `without the cover: ${early}` };
  }

  const lines = await thread.tryOut({ sources, trap, promise });
  const [violation] = lines.flatMap((line) => breach(line, promise) ?? []);
  if (violation === undefined) return explainSurvivor(sources, lines);
  return { verdict: 'caught', text: `${lines.at(-1)?.run}: ${violation}` };
}

async function faultsOfUnchanged(trap: Trap, thread: MutantThread): Promise<readonly string[]> {
  const key = JSON.stringify(trap);
  const faults =
    unchangedFaults.get(key) ?? faultsIn(await thread.tryOut({ sources: new Map(), trap }));
  unchangedFaults.set(key, faults);
  return faults;
}

function faultsIn(lines: readonly TrialLine[]): readonly string[] {
  return lines.flatMap(({ run, broken, breakdown }) =>
    [...broken, breakdown ?? []].flat().map((text) => `${run}: ${text}`),
  );
}

/** The type check takes far longer than a story. It tells whether a survivor's edits have become nonsense. */
function explainSurvivor(sources: Sources, lines: readonly TrialLine[]): MutantResult {
  const faults = faultsIn(lines);
  const text = faults.length === 0 ? 'nothing broke' : `only ${faults.join('; ')}`;
  const complaint = typeErrorIn(sources);
  if (complaint === undefined) return { verdict: 'survived', text };
  return { verdict: 'not compiled', text: `${complaint}; ${text}` };
}
