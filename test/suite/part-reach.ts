// Finds the files that each part outside the gate depends on: its row in TESTING.md, its tests, and their harness.
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ROOT } from '../../packaging/bundles.ts';
import { batchesOf } from './batches.ts';
import { OUTSIDE_THE_GATE } from './parts.ts';
import { pathsInTable, type Reach, TABLE_PAGE } from './touched-parts.ts';

/** A path in quotes: an import, or a program that a test starts. dependency-cruiser would find only the imports. */
const REFERENCE = /(?<=')[@\w.][\w./-]*[./][\w-]+(?=')|(?<=import\.meta\.dirname, ')[\w-]+(?=')/g;

/** Imports of the product are not followed: they would lead from nearly each part to all of lib/. */
const HARNESS = /^test\/|\.fixture\.ts$/;

const textOf = (file: string) => readFileSync(join(ROOT, file), 'utf8');

export function readReaches(): readonly Reach[] {
  const [page, batches] = [textOf(TABLE_PAGE), batchesOf(OUTSIDE_THE_GATE)];
  return OUTSIDE_THE_GATE.map(({ name }) => ({
    part: name,
    product: pathsInTable(page, name),
    tests: withHarness(batches.filter(({ part }) => part === name).flatMap(({ files }) => files)),
  }));
}

function withHarness(tests: readonly string[]): readonly string[] {
  const found = new Set(tests);
  // The loop also visits what it adds.
  for (const file of found) for (const path of harnessOf(file)) found.add(path);
  return [...found];
}

function harnessOf(file: string): readonly string[] {
  if (!file.endsWith('.ts') || !existsSync(join(ROOT, file))) return [];
  const pathOf = (name: string) => {
    if (name.startsWith('@koi/lib/')) return `${name.replace('@koi/lib', 'lib/src')}.ts`;
    return name.startsWith('test/') ? name : join(dirname(file), name);
  };
  return (textOf(file).match(REFERENCE) ?? []).map(pathOf).filter((path) => HARNESS.test(path));
}
