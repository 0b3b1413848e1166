// Defines a mutant: production code without one rule, and the story that must then break a promise. If no story
// can, the simulator has a gap or the rule is unnecessary.
import type { PromiseName } from '../simulation/promises.ts';

/** One change in one file. `text` must occur there exactly once. */
export interface Edit {
  /** Relative to the top of the repository. */
  readonly file: string;
  readonly text: string;
  readonly instead: string;
}

/** Creates edits for one file. */
export function editorOf(file: string): (text: string, instead: string) => Edit {
  return (text, instead) => ({ file, text, instead });
}

/** Creates edits for a file of the database agent. */
export function agent(file: string): (text: string, instead: string) => Edit {
  return editorOf(`services/agent/src/${file}`);
}

/** Creates edits for a file of the decisions that PostgreSQL and MySQL share. */
export function common(file: string): (text: string, instead: string) => Edit {
  return agent(`core/synchronous/${file}`);
}

/** A promise that is checked in every run, or one that the story makes. */
export type Promised = PromiseName | { readonly mustHold: string };

/** Production code without one rule. */
export interface Mutant {
  /** The wrong behaviour, in a few words. */
  readonly name: string;
  /** The broken rule in docs/development/PROTOCOL.md, or of the agent; `2` means the charter's text in section 2. */
  readonly rule: string;
  readonly edits: readonly Edit[];
  /** A name in test/sim/stories. A seed would not do: any new kind of fault turns it into another storm. */
  readonly story: string;
  /** The promise that must be broken. A run that breaks only another one proves nothing. */
  readonly promise: Promised;
  readonly cover?: Cover;
}

/**
 * Another rule that prevents the same fault, so that either one is enough. Both are kept. The proof has two halves:
 * without the cover, the rule alone still keeps the promise; without both, the promise is broken.
 */
export interface Cover {
  /** Why the cover is enough, and why the rule is kept anyway. */
  readonly argument: string;
  readonly edits: readonly Edit[];
}

/** The result of one play of a story. */
export interface Outcome {
  /** The broken promises, each with what happened. */
  readonly broken: readonly string[];
  /** Any other reason why the run ended, such as an exception. It proves nothing. */
  readonly breakdown: string | undefined;
}

export interface TrialOrder {
  /** The new text of each changed file. */
  readonly sources: ReadonlyMap<string, string>;
  readonly story: string;
}

/** The text of the broken promise; undefined if it was kept. */
export function breach({ broken }: Outcome, promise: Promised): string | undefined {
  const start = typeof promise === 'string' ? `${promise}: ` : `"${promise.mustHold}" `;
  return broken.find((text) => text.startsWith(start));
}
