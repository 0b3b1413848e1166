// Tables for the changes that go past the binary log, or past a standby.
import test from 'ava';
import {
  compareTables,
  type Filtering,
  isImport,
  mayBeImporting,
  mayDefineTable,
  nextFiltering,
} from './missed-changes.ts';
import { ANCHOR_START } from './mysql-gtids.ts';

const [OWN = '', OTHER, CLUSTER = '', ANCHOR] = [
  '11111111',
  '22222222',
  'cccccccc',
  ANCHOR_START,
].map((start) => `${start}-1111-1111-1111-111111111111`);

for (const [title, before, logged, purged, isSo] of [
  ['a dump of another server', `${OWN}:1-5`, `${OWN}:1-5,${OTHER}:1-3`, `${OTHER}:1-3`, true],
  ['a dump after a reset', `${OWN}:1-5`, `${OWN}:1-2`, `${OWN}:1-2`, true],
  [
    "a purge of an earlier primary's commits",
    `${OTHER}:1-3`,
    `${OTHER}:1-3`,
    `${OTHER}:1-2`,
    false,
  ],
  ['a purge of the latest commits', `${OWN}:1-5`, `${OWN}:1-9`, `${OWN}:1-8`, false],
  ['a reset', `${OWN}:1-5`, '', '', false],
  ["koi's marks", '', `${CLUSTER}:4,${ANCHOR}:1-9`, `${CLUSTER}:4,${ANCHOR}:1-9`, false],
] as const) {
  test(`${title} is ${isSo ? 'an' : 'no'} import`, (t) => {
    t.is(isImport(before, { logged, purged, writer: OWN }, CLUSTER), isSo);
  });
}

// Each look is the number of executed transactions, and `f` while a filter is set.
for (const [looks, kind] of [
  ['1 2 3', 'none'],
  ['1 1f 1f 1 2', 'none'],
  ['1 1f 2f', 'skipped'],
  ['1 1f 2 3', 'skipped'],
  ['1 2f', 'skipped'],
  ['1f 2f', 'unknown'],
] as const) {
  test(`the filtering after the looks ${looks} is ${kind}`, (t) => {
    const next = (before: Filtering, look: string) =>
      nextFiltering(before, look.endsWith('f'), look.charAt(0));
    t.is(looks.split(' ').reduce(next, { kind: 'unknown' }).kind, kind);
  });
}

for (const [title, changes, isSo] of [
  ["an administrator's", {}, true],
  ['a briefly idle', { command: 'Sleep', time: 29n }, true],
  ['a long idle', { command: 'Sleep' }, false],
  ["another user's", { user: 'shop' }, false],
  ['a logging', { id: 8n }, false],
] as const) {
  test(`${title} connection ${isSo ? 'may be' : 'is not'} importing`, (t) => {
    const connection = { id: 7n, user: 'root', command: 'Query', time: 30n, ...changes };
    t.is(mayBeImporting(connection, [8n], ['root']), isSo);
  });
}

test('any user may be importing while the administrators are unknown', (t) => {
  t.true(mayBeImporting({ id: 7n, user: 'shop', command: 'Query', time: 0n }, [], undefined));
});

// The table last had the id 1 on the primary, and 2 on the standby.
for (const [title, name, ids, isMissed] of [
  ['that is as before', 'shop/deed', ['1', '2', '1'], false],
  ['that the standby lacks', 'crm/new', ['5', '', '5'], true],
  ['that was dropped meanwhile', 'crm/new', ['5', '', ''], false],
  ['of the system', 'mysql/own', ['5', '', '5'], false],
  ['of an index for words', 'shop/FTS_0000000000000012_CONFIG', ['5', '', '5'], false],
  ['that both have replaced', 'shop/deed', ['5', '6', '5'], false],
  ['that only the primary has replaced', 'shop/deed', ['5', '2', '5'], true],
  ['that the standby has from a copy', 'shop/deed', ['2', '2', '2'], false],
] as const) {
  test(`a table ${title} is ${isMissed ? '' : 'not '}missed`, (t) => {
    const listOf = (id: string) => new Map(id === '' ? [] : [[name, id]]);
    const lists = { before: listOf(ids[0]), standby: listOf(ids[1]), after: listOf(ids[2]) };
    const { missed } = compareTables(new Map([['shop/deed', ['1', '2']]]), lists);
    t.deepEqual(missed, isMissed ? [name] : []);
  });
}

test('no tables are compared while a statement may create or rebuild one', (t) => {
  const defines = (info: string) => mayDefineTable({ info });
  t.true(
    [
      'CREATE OR REPLACE\nTABLE t SELECT 1',
      '/*!40000 ALTER TABLE t */',
      `/* ${'x'.repeat(97)}`,
    ].every(defines),
  );
  t.false(['', 'select created from t', '/* x */ insert into t values (1)'].some(defines));
});
