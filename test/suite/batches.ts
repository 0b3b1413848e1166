// Turns the names of parts into calls of ava, each with its files.
import { globSync } from 'node:fs';
import { basename } from 'node:path';
import { ROOT } from '../../packaging/bundles.ts';
import { type Command, LANES } from './lanes.ts';
import { GATE, OUTSIDE_THE_GATE, PARTS, type Part } from './parts.ts';

/** One call of ava. */
export interface Batch {
  readonly part: string;
  readonly command: Command;
  readonly files: readonly string[];
}

const SELECTIONS = new Map<string, readonly Part[]>([
  ...PARTS.map((part) => [part.name, [part]] as const),
  ['gate', GATE],
  ['release', OUTSIDE_THE_GATE],
  ['all', PARTS],
]);

export function partsNamed(names: readonly string[]): readonly Part[] {
  const unknown = names.find((name) => !SELECTIONS.has(name));
  if (unknown !== undefined)
    throw new Error(
      `there is no part "${unknown}": choose from ${[...SELECTIONS.keys()].join(', ')}`,
    );
  return PARTS.filter((part) => names.some((name) => SELECTIONS.get(name)?.includes(part)));
}

export function testFilesAt(path: string): readonly string[] {
  const exclude = (file: string) => ['node_modules', 'dist'].includes(basename(file));
  return globSync(`${path}.test.ts`, { cwd: ROOT, exclude }).toSorted();
}

const hasWildcard = (path: string) => path.includes('*');

export function batchesOf(parts: readonly Part[]): readonly Batch[] {
  const allPaths = PARTS.flatMap(({ lanes }) => lanes).flatMap(({ paths }) => paths);
  const named = new Set(allPaths.filter((path) => !hasWildcard(path)).flatMap(testFilesAt));
  const filesOf = (path: string) =>
    testFilesAt(path).filter((file) => !hasWildcard(path) || !named.has(file));
  return parts.flatMap(({ name, lanes }) =>
    lanes.map(({ lane, paths }) => ({
      part: name,
      command: LANES[lane],
      files: paths.flatMap(filesOf),
    })),
  );
}
