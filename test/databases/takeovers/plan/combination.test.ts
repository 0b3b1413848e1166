// Tests how combinations are drawn, and how the command line selects them.
import test from 'ava';
import { commandFor, drawCombination, FAILURE_NAMES } from './combination.ts';
import { CONDITIONS, DATABASES, type DatabaseName } from './condition-list.ts';
import { WORK_NAMES } from './drill.ts';
import { drawFew } from './small-draw.ts';
import { readRequest } from './takeover-command-line.ts';

function combinationsOf(line: string) {
  const request = readRequest(line.split(' '), 1);
  return request === 'help' ? [] : request.combinations;
}

const drawn = (database: DatabaseName) => combinationsOf(`--database ${database} --count 200`);

test('exactly half of the combinations have a witness, with any seed', (t) => {
  for (const seed of [0, 1, 2, 999_999_999]) {
    const all = combinationsOf(`--database mysql --count 50 --seed ${seed}`);
    t.is(all.filter(({ layout }) => layout === 'witness').length, 25);
  }
});

test('200 combinations have each condition and each failure in both layouts', (t) => {
  for (const database of DATABASES) {
    for (const layout of ['three', 'witness']) {
      const all = drawn(database).filter((one) => one.layout === layout);
      const names = all.flatMap(({ conditions }) => conditions.map(({ name }) => name));
      t.is(new Set(names).size, Object.keys(CONDITIONS[database]).length);
      t.is(new Set(all.map(({ failure }) => failure)).size, FAILURE_NAMES.length);
    }
  }
});

test('a combination has one or two conditions, in the order of their list and on hosts that they fit', (t) => {
  for (const { database, layout, conditions } of DATABASES.flatMap(drawn)) {
    const names = conditions.map(({ name }) => name);
    t.true(names.length === 1 || names.length === 2);
    t.deepEqual(
      names,
      Object.keys(CONDITIONS[database]).filter((name) => names.includes(name)),
    );
    for (const { name, place } of conditions) {
      t.not(CONDITIONS[database][name]?.on, place === 'primary' ? 'standby' : 'primary');
      t.false(layout === 'witness' && place === 'standbys');
    }
  }
});

test('the printed command draws the same combination alone, and another seed draws others', (t) => {
  const all = combinationsOf('--database redis --count 20 --seed 7');
  for (const one of all) t.deepEqual(combinationsOf(commandFor(one).split(' -- ')[1] ?? ''), [one]);
  t.notDeepEqual(
    all.map(({ conditions }) => conditions),
    all.map((one) => drawCombination({ ...one, seed: 9 }).conditions),
  );
});

test('the command line of the takeovers selects by words, and refuses mistakes', (t) => {
  const selected = combinationsOf('--database redis --count 50 --with switchover');
  t.deepEqual(new Set(selected.map(({ failure }) => failure)), new Set(['switchover']));
  t.is(readRequest(['--help'], 1), 'help');
  t.throws(() => combinationsOf('--count 3'), { message: /^--database takes one of postgresql, / });
  t.throws(() => combinationsOf('--database redis --count 0'), { message: /^--count takes / });
  t.throws(() => combinationsOf('--database redis --only 1,x'), { message: /not "x"$/ });
  t.throws(() => combinationsOf('--database redis --with snow'), { message: /^no combination / });
});

test('two rounds of drills have each work with and without an outage, and each can be repeated alone', (t) => {
  const all = combinationsOf(`--database postgresql --drills --count ${2 * WORK_NAMES.length}`);
  t.is(new Set(all.map(({ drill }) => `${drill?.work} ${drill?.followsOutage}`)).size, all.length);
  for (const one of all) t.deepEqual(combinationsOf(commandFor(one).split(' -- ')[1] ?? ''), [one]);
  t.throws(() => combinationsOf('--database redis --drills'), { message: /only for postgresql$/ });
});

test('the small draw has five combinations in both layouts', (t) => {
  for (let seed = 1; seed <= 20; seed += 1) {
    const all = drawFew(seed);
    t.is(all.length, 5);
    t.is(new Set(all.map(({ layout }) => layout)).size, 2);
    t.is(new Set(all.map(({ database, layout }) => `${database} ${layout}`)).size, 3);
  }
});
