// Tables for the changes that go past the binary log, or past a standby.
import test from 'ava';
import { type Filtering, isImport, missingTables, nextFiltering } from './missed-changes.ts';
import { ANCHOR_START } from './mysql-gtids.ts';

const [OWN = '', OTHER, CLUSTER = '', ANCHOR] = ['11111111', '22222222', 'cccccccc', ANCHOR_START].map(
  (start) => `${start}-1111-1111-1111-111111111111`,
);

for (const [title, before, logged, purged, isSo] of [
  ['a dump of another server', `${OWN}:1-5`, `${OWN}:1-5,${OTHER}:1-3`, `${OTHER}:1-3`, true],
  ['a dump after a reset', `${OWN}:1-5`, `${OWN}:1-2`, `${OWN}:1-2`, true],
  ["a purge of an earlier primary's commits", `${OTHER}:1-3`, `${OTHER}:1-3`, `${OTHER}:1-2`, false],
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

test("a standby has to have each table of users that the primary keeps", (t) => {
  const kept = ['shop/both', 'crm/new', 'mysql/own', 'SYS_TABLES', 'shop/FTS_0000000000000012_CONFIG'];
  const before = new Set([...kept, 'shop/dropped']);
  t.deepEqual(missingTables(before, new Set(['shop/both']), new Set(kept)), ['crm/new']);
});
