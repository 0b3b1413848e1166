// Tests that no format is forgotten: each has a test, and a row in the documentation that names its commits.
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { allFixtures } from './fixtures.ts';

const textOf = (path: string) => readFileSync(join(import.meta.dirname, path), 'utf8');

const FORMATS = [...new Set(allFixtures().map(({ format }) => format))].toSorted();

test('each format that has fixtures is tested once', (t) => {
  const sources = globSync('*.test.ts', { cwd: import.meta.dirname }).map(textOf);
  const declarations = sources.join('\n').matchAll(/^testFormat\(\s*'([\w-]+)'/gm);
  t.deepEqual([...declarations].map(([, format]) => format).toSorted(), FORMATS);
});

test('FORMATS.md lists each format with the commits of its fixtures', (t) => {
  const rows = textOf('../../docs/development/FORMATS.md').matchAll(/^\| `([\w-]+)` \|(.*)$/gm);
  const listed = [...rows].flatMap(([, format, rest = '']) =>
    (rest.match(/\b[0-9a-f]{7,8}\b/g) ?? []).map((commit) => `${commit}/${format}`),
  );
  const stored = allFixtures().map(({ commit, format }) => `${commit}/${format}`);
  t.deepEqual([...new Set(listed)].toSorted(), stored.toSorted());
});
