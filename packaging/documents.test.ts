// Tests that the generated documentation is up to date, and that every dependency has an allowed licence.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { missingProgram, skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { boundsIn, generatedPages, knownServices, rightsTable, withPart } from './documents.ts';
import { ALLOWED_LICENCES, isAllowed } from './licence-rule.fixture.ts';
import { readLock } from './shipped-packages.ts';

const withMandoc = skipIfMissing(test, missingProgram('mandoc'));

withMandoc('each generated page says what the code says', async (t) => {
  for (const { path, present, wanted } of await generatedPages())
    t.is(present, wanted, `\`npm run docs\` brings ${path} up to date`);
});

test('without mandoc, `npm run docs` fails and names it', (t) => {
  const program = join(import.meta.dirname, 'documents.ts');
  const { status, stdout, stderr } = spawnSync(process.execPath, [program], {
    env: { PATH: '/nowhere' },
    encoding: 'utf8',
  });
  t.deepEqual([status, stdout], [1, '']);
  t.regex(stderr, /Install the package mandoc/);
});

test('every dependency has an allowed licence', (t) => {
  const refused = [...readLock().values()]
    .filter(({ license }) => !isAllowed(license))
    .map(({ name, version, license }) => `${name} ${version}: ${license || 'no licence'}`);
  t.deepEqual(refused, [], 'choose another package, or ask whether this licence can be met');
});

test('an expression can be satisfied or not', (t) => {
  for (const one of ALLOWED_LICENCES) t.true(isAllowed(one), one);
  for (const one of [
    '(MIT)',
    'MIT OR GPL-3.0-only',
    '(GPL-2.0-only OR (MIT AND ISC))',
    'GPL-3.0-only OR Apache-2.0 AND BSD-3-Clause',
  ]) {
    t.true(isAllowed(one), one);
  }
  for (const one of [
    '',
    'UNLICENSED',
    'SEE LICENSE IN LICENSE',
    'GPL-3.0-only',
    'AGPL-3.0-or-later',
    'MIT AND GPL-3.0-only',
    '(MIT OR ISC) AND SSPL-1.0',
    'Apache-2.0 WITH LLVM-exception',
    'MIT OR',
    '(MIT',
    'MIT)',
    'mit',
  ]) {
    t.false(isAllowed(one), one);
  }
});

test('a service without a row is refused, and a row without a service', async (t) => {
  const services = await knownServices();
  const added = { name: 'koi.new.v1.NewService', methods: ['Do'] };
  t.throws(() => rightsTable([...services, added]), {
    message: /no row for koi\.new\.v1\.NewService: who may call it\?/,
  });
  t.throws(() => rightsTable(services.slice(1)), {
    message: /has a row for .*, which does not exist/,
  });
  t.true(services.some(({ methods }) => methods.includes('PromoteRunner')));
});

test('limits are read with the comments above them', (t) => {
  const source = [
    '/** One bound. */',
    'export const ONE_MAX = 1;',
    '',
    '/**',
    ' * Two that',
    ' * share one.',
    ' */',
    'export const TWO_MAX: Duration = 2;',
    'export const THREE = { rate: 1, burst: 2 } as const;',
    '',
    '/** Not exported. */',
    'const FOUR_MAX = 4;',
    '/** No bound. */',
    'export function five() {}',
    '',
  ].join('\n');
  t.deepEqual(boundsIn(source), [
    '| `ONE_MAX = 1` | One bound. |',
    '| `TWO_MAX = 2` ms<br>`THREE = { rate: 1, burst: 2 }` | Two that share one. |',
  ]);
});

test('a part of a page is replaced, and nothing else', (t) => {
  const part = (text: string) => `<!-- written by \`npm run docs\`: x -->\n${text}\n<!-- end -->`;
  t.is(withPart(`a\n${part('old')}\nb`, 'x', 'new'), `a\n${part('new')}\nb`);
  t.throws(() => withPart('a', 'x', 'new'), { message: /the page has no part/ });
});
