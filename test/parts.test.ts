// Tests that the parts of the test suite contain every test file, and how they are selected.
import { existsSync, globSync } from 'node:fs';
import { basename, join, matchesGlob } from 'node:path';
import test from 'ava';
import { ROOT } from '../packaging/bundles.ts';
import { commandsOf, NEWEST_POSTGRESQL, PARTS, partsNamed } from './parts.ts';
import { readSecondTries } from './second-try.ts';

test('each test file belongs to exactly one set of paths', (t) => {
  // The parts for the newest PostgreSQL repeat files of another one.
  const paths = PARTS.filter(({ needs }) => !needs.includes(NEWEST_POSTGRESQL)).flatMap(
    (part) => part.paths,
  );
  const exclude = (path: string) => basename(path) === 'node_modules';
  const files = globSync('**/*.test.ts', { cwd: ROOT, exclude });
  t.true(files.includes('test/parts.test.ts'));
  for (const file of files) {
    const own = paths.filter((path) => file.startsWith(`${path}/`) || matchesGlob(file, path));
    t.is(own.length, 1, `${file}: test/parts.ts has ${own.join(' and ') || 'no place for it'}`);
  }
});

test('parts of the same lane run in one call of ava', (t) => {
  const [one, other, ...more] = commandsOf(['hosts', 'unit', 'e2e']);
  t.true(one?.includes('lib'));
  t.true(other?.includes('test/hosts') && other.includes('test/e2e'));
  t.deepEqual(more, []);
});

test('the tests of PostgreSQL run a second time, with other programs', (t) => {
  const commands = commandsOf(['postgresql', 'nightly-postgresql']).map((words) => words.join(' '));
  t.is(commands.length, 2);
  t.regex(commands[0] ?? '', /^env KOI_TEST_SHARED=1 ava .* test\/postgresql$/);
  t.regex(commands[1] ?? '', /^env KOI_TEST_POSTGRESQL=\/.* test\/postgresql$/);
});

test('`all` selects every part once, and an unknown name is refused', (t) => {
  t.is(partsNamed(['unit', 'all']).length, PARTS.length);
  t.deepEqual(partsNamed(['e2e', 'unit']), ['unit', 'e2e']);
  t.throws(() => partsNamed(['unti']), { message: /^there is no part "unti": choose from unit, / });
  t.throws(() => partsNamed([]), { message: /^no part is named/ });
});

test('`regular` selects all parts but the nightly ones', (t) => {
  const regular = partsNamed(['regular']);
  t.deepEqual(
    partsNamed(['all']).filter((name) => !regular.includes(name)),
    ['nightly-mysql', 'nightly-postgresql', 'nightly-systemd'],
  );
});

test('second-tries.txt names existing files', (t) => {
  const files = readSecondTries().map((line) => line.split(': ')[0] ?? '');
  t.deepEqual(
    files.filter((file) => !existsSync(join(ROOT, file))),
    [],
  );
});
