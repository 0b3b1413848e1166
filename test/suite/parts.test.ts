// Tests that no test file and no part is forgotten.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { ROOT } from '../../packaging/bundles.ts';
import { batchesOf, partsNamed, testFilesAt } from './batches.ts';
import { LANES } from './lanes.ts';
import { OUTSIDE_THE_GATE, PARTS } from './parts.ts';

const textOf = (file: string) => readFileSync(join(ROOT, file), 'utf8');

test('each test file runs once, and at most once more on the newest PostgreSQL', (t) => {
  const [batches, files] = [batchesOf(PARTS), testFilesAt('**/*')];
  t.true(files.includes('test/suite/parts.test.ts'));
  for (const file of files) {
    const own = batches.filter((batch) => batch.files.includes(file));
    const versions = new Set(own.map(({ command }) => command === LANES.newestPostgresql));
    const places = own.map(({ part }) => part).join(' and ') || 'no place';
    t.true(
      own.length > 0 && own.length === versions.size,
      `test/suite/parts.ts has ${places} for ${file}`,
    );
  }
});

test('each path of a part has a test file', (t) => {
  for (const path of PARTS.flatMap(({ lanes }) => lanes).flatMap(({ paths }) => paths))
    t.true(testFilesAt(path).length >= (path.includes('*') ? 1 : path.split(',').length), path);
  // Without files, ava would run all.
  for (const { part, files } of batchesOf(PARTS)) t.not(files.length, 0, part);
});

test('the gate and the release together have each part once', (t) => {
  t.deepEqual([...partsNamed(['gate']), ...partsNamed(['release'])], PARTS);
  t.deepEqual(partsNamed(['unit', 'all']), PARTS);
  t.throws(() => partsNamed(['unti']), { message: /^there is no part "unti": choose from unit, / });
});

test('the workflow runs each part, and TESTING.md describes it', (t) => {
  const matrix = textOf('.github/workflows/ci.yml').match(/(?<=^ {10}- ).*/gm);
  t.deepEqual(
    [...(matrix ?? [])],
    OUTSIDE_THE_GATE.map(({ name }) => name),
  );
  for (const { name } of PARTS)
    t.true(textOf('docs/development/TESTING.md').includes(`\n| \`${name}\` |`), name);
});
