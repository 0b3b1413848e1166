// Applies the edits of a mutant to the sources, in memory.
import { readFileSync } from 'node:fs';
import type { Edit } from './mutant.ts';

export const ROOT = new URL('../../../', import.meta.url);

/** The new text of each changed file, by its path from the top of the repository. */
export type Sources = ReadonlyMap<string, string>;

/** Returns the changed files, or a sentence about the first edit that does not fit. */
export function applyEdits(edits: readonly Edit[]): Sources | string {
  const sources = new Map<string, string>();
  for (const { file, text, instead } of edits) {
    const source = sources.get(file) ?? readFileSync(new URL(file, ROOT), 'utf8');
    const pieces = source.split(text);
    if (pieces.length !== 2) return `${file} has this ${pieces.length - 1} times: ${text.trim()}`;
    sources.set(file, pieces.join(instead));
  }
  return sources;
}
