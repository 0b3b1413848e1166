// Tests which parts a change touches, and that the table in TESTING.md fits the checkout.
import { existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { ROOT } from '../../packaging/bundles.ts';
import { readReaches } from './part-reach.ts';
import {
  describeTouches,
  pathsInTable,
  type Reach,
  TABLE_PAGE,
  touchedParts,
} from './touched-parts.ts';

const REACHES: readonly Reach[] = [
  { part: 'mysql', product: ['agents/mysql', 'docs/mysql.md'], tests: ['test/cluster.ts'] },
  {
    part: 'redis',
    product: ['agents/redis'],
    tests: ['test/cluster.ts', 'agents/redis/slow.test.ts'],
  },
];
const real = readReaches();

const partsFor = (changed: readonly string[], reaches = REACHES) =>
  touchedParts(changed, reaches).map(({ part }) => part);

test('a path of a part stands for a file, or for all that is in a directory', (t) => {
  t.deepEqual(partsFor(['docs/mysql.md']), ['mysql']);
  t.deepEqual(partsFor(['agents/mysql/deep/.hidden']), ['mysql']);
  t.deepEqual(partsFor(['agents/mysql-family/start', 'old/agents/mysql/start', '']), []);
});

test('a renamed file touches the parts of both names, which need not exist and may have spaces', (t) => {
  t.deepEqual(touchedParts(['agents/redis/old name', 'agents/mysql/new name'], REACHES), [
    { part: 'mysql', files: ['agents/mysql/new name'] },
    { part: 'redis', files: ['agents/redis/old name'] },
  ]);
});

test('tests and their harness touch only the parts that run them', (t) => {
  t.deepEqual(partsFor(['test/cluster.ts']), ['mysql', 'redis']);
  t.deepEqual(partsFor(['agents/redis/slow.test.ts']), ['redis']);
  t.deepEqual(
    partsFor(['a.test.ts', 'a.fixture.ts', 'README.md'].map((name) => `agents/redis/${name}`)),
    [],
  );
});

test('the choice of parts names the gate, and a file for each part', (t) => {
  const changed = ['agents/redis/a b', 'test/cluster.ts', 'test/cluster.ts'];
  t.deepEqual(describeTouches(touchedParts(changed, REACHES)).split('\n'), [
    'The change calls for the gate, and for these parts:',
    '  mysql: because of test/cluster.ts',
    '  redis: because of agents/redis/a b and 1 more',
    '',
  ]);
  t.is(describeTouches([]), 'The change calls for the gate, and for no other part.\n');
});

test("a part's row has paths with braces, and no prose", (t) => {
  const page = [
    '| `one` | `another table` |',
    '## The other parts',
    '| `one` | the `x` | `{a,b}/{c,d}`, `e` |',
    '| `two` | more | `a`, and any other code |',
  ].join('\n');
  t.deepEqual(pathsInTable(page, 'one'), ['a/c', 'a/d', 'b/c', 'b/d', 'e']);
  for (const part of ['two', 'three'])
    t.throws(() => pathsInTable(page, part), {
      message: new RegExp(`a row for ${part},`),
    });
});

test('each path in the table of parts exists', (t) => {
  for (const { part, product } of real)
    for (const path of product)
      t.true(
        existsSync(join(ROOT, path)) && !path.endsWith('/'),
        `correct ${path} for ${part} in ${TABLE_PAGE}`,
      );
});

test('each agent touches a part', (t) => {
  for (const agent of globSync('agents/*', { cwd: ROOT }))
    t.notDeepEqual(partsFor([agent], real), [], `add ${agent} to a row in ${TABLE_PAGE}`);
});

test('each module by which a daemon starts a program touches the part booted', (t) => {
  const starters = globSync('{lib/src,services/{elector,runner}/src/io}/**/*.ts', { cwd: ROOT })
    .filter((file) => !/\.(test|fixture)\./.test(file))
    .filter((file) => readFileSync(join(ROOT, file), 'utf8').includes(':child_process'));
  t.not(starters.length, 0);
  for (const file of starters)
    t.true(partsFor([file], real).includes('booted'), `add ${file} to booted in ${TABLE_PAGE}`);
});

test("a part's harness is what its tests import or start, but not the product", (t) => {
  const partsOf = (file: string) => partsFor([file], real);
  t.deepEqual(partsOf('test/kernel/memory.test.ts'), ['kernel']);
  t.deepEqual(partsOf('test/drbd/writers.sh'), ['drbd']);
  t.deepEqual(partsOf('test/booted/story/receivers.ts'), ['booted']);
  t.deepEqual(partsOf('test/addresses/hosters/aws-permissions.ts'), ['addresses']);
  t.true(partsOf('test/databases/applications/programs/JdbcClient.java').includes('clients'));
  t.true(partsOf('test/daemons/cluster/exclusive-web').includes('hosts'));
  t.true(partsOf('lib/src/base/until.fixture.ts').includes('redis'));
  t.deepEqual(partsOf('lib/src/base/time.ts'), []);
  t.deepEqual(partsOf('test/suite/summary.ts'), []);
});
