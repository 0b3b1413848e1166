// Tests the forms of MariaDB and MySQL that need no server: GTIDs, the role file, statements and events.

import test from 'ava';
import { planEvents, type ScheduledEvent } from './event-plan.ts';
import { writersIn } from './gtid-form.ts';
import { isHarmless } from './harmless-statements.ts';
import {
  ANCHOR_DOMAIN,
  hasPassedAll,
  MARIADB_GTIDS,
  primaryId,
  STANDBY_IDS,
} from './mariadb-gtids.ts';
import { ANCHOR_START, MYSQL_GTIDS } from './mysql-gtids.ts';
import { markOf, newRole, roleIn, roleText, withMark } from './role-text.ts';

const [THIRD, FIFTH] = [primaryId(3), primaryId(5)];

test("MariaDB's position counts every domain except that of the anchor", (t) => {
  const list = `0-${THIRD}-40,0-${FIFTH}-50,7-${THIRD}-20,${ANCHOR_DOMAIN}-99-1`;
  t.deepEqual(MARIADB_GTIDS.positionOf(list, ''), { history: 5, offset: 70n });
  t.deepEqual(MARIADB_GTIDS.positionOf('0-1-9', ''), { history: 0, offset: 9n });
  t.true(MARIADB_GTIDS.hasAnchor(list));
});

test('MariaDB contains a list by its last transactions, and not after a reset', (t) => {
  const standby = `0-${THIRD}-40,0-${FIFTH}-50,${ANCHOR_DOMAIN}-99-1`;
  t.true(MARIADB_GTIDS.contains(`0-${FIFTH}-60,${ANCHOR_DOMAIN}-99-1`, standby, ''));
  t.false(MARIADB_GTIDS.contains(`0-${FIFTH}-49,${ANCHOR_DOMAIN}-99-1`, standby, ''));
  t.false(MARIADB_GTIDS.contains(`0-${FIFTH}-60,${ANCHOR_DOMAIN}-12-1`, standby, ''));
});

test('what a standby has written itself is left out', (t) => {
  const own = `${STANDBY_IDS + 1}`;
  t.is(
    MARIADB_GTIDS.merge([`0-${THIRD}-4,0-${own}-5`], { writer: own, after: 0n }),
    `0-${THIRD}-4`,
  );
  t.is(MYSQL_GTIDS.merge([`${ONE}:1-9`], { writer: ONE, after: 6n }), `${ONE}:1-6`);
  t.is(MYSQL_GTIDS.merge([`${ONE}:1-9`], { writer: ONE, after: 0n }), '');
});

const ONE = '11111111-1111-1111-1111-111111111111';
const CLUSTER = 'cccccccc-1111-1111-1111-111111111111';

test("MySQL's sets are merged, counted and compared, also with tags", (t) => {
  const set = MYSQL_GTIDS.merge([`${ONE}:1-3:8,\n${CLUSTER}:1:4`, `${ONE}:4-5:batch:1-2`]);
  t.is(set, `${ONE}:1-5:8-8,${CLUSTER}:1-1:4-4,${ONE}:batch:1-2`);
  t.deepEqual(MYSQL_GTIDS.positionOf(set, CLUSTER), { history: 4, offset: 10n });
  t.true(MYSQL_GTIDS.contains(set, `${ONE}:2-5`, 'nobody'));
  t.false(MYSQL_GTIDS.contains(set, `${ONE}:5-8`, 'nobody'));
  t.true(MYSQL_GTIDS.contains(set, `${ONE}:5-8`, ONE), 'its own commits may still wait');
  t.false(MYSQL_GTIDS.hasAnchor(set));
  t.true(MYSQL_GTIDS.hasAnchor(`${ANCHOR_START}${ONE.slice(8)}:1`));
});

test("an older GTID does not set MariaDB's position back, in either order", (t) => {
  const lists = [`0-${THIRD}-9`, `0-${THIRD}-4`];
  for (const all of [lists, lists.toReversed()]) t.is(MARIADB_GTIDS.merge(all), `0-${THIRD}-9`);
});

test('MariaDB has passed a list if it has its number in each domain, from any server', (t) => {
  const executed = `0-${FIFTH}-50,7-${FIFTH}-20`;
  t.true(hasPassedAll(executed, `0-${THIRD}-40,7-${FIFTH}-20`));
  t.false(hasPassedAll(executed, `0-${THIRD}-40,7-${FIFTH}-21`));
  t.false(hasPassedAll(executed, `8-${FIFTH}-1`));
});

test("MariaDB tells a server's own last transaction from those of others", (t) => {
  const lastOf = (writer: number) =>
    MARIADB_GTIDS.lastOf(`0-${THIRD}-40,0-${FIFTH}-50`, `${writer}`);
  t.deepEqual([THIRD, STANDBY_IDS].map(lastOf), [40n, 0n]);
});

test("a gap in MySQL's set stays when a standby's own writes are left out", (t) => {
  t.is(MYSQL_GTIDS.merge([`${ONE}:1-3:5-9`], { writer: ONE, after: 6n }), `${ONE}:1-3:5-6`);
});

test('no other text passes as GTIDs', (t) => {
  for (const form of [MARIADB_GTIDS, MYSQL_GTIDS]) t.throws(() => form.merge(["0-1-2'; shutdown"]));
});

test('role files with one line are read, and the first line keeps its form', (t) => {
  const marks = ['x standby a\n', 'x primary \n', 'x copied\n', 'x broken \n', "x' standby\n"].map(
    (text) => {
      const role = roleIn(text);
      return role && markOf(role);
    },
  );
  const good = { state: 'good' } as const;
  t.deepEqual(marks, [
    { ...good, role: 'standby' },
    { ...good, role: 'primary' },
    good,
    { state: 'broken' },
    undefined,
  ]);
  const standby = { ...newRole('x', 'standby'), source: 'a', own: 4n, harmless: 6n };
  const role = withMark(standby, { state: 'diverged', role: 'by-hand' });
  t.is(roleText(role).split('\n')[0], 'x standby a');
  t.deepEqual(roleIn(roleText(role)), role);
});

for (const mark of [
  { state: 'broken' },
  { state: 'diverged' },
  { state: 'diverged', role: 'by-hand' },
  { state: 'good', role: 'primary' },
  { state: 'good', role: 'standby' },
] as const) {
  test(`the mark "${Object.values(mark).join(' ')}" replaces the last one in the role file`, (t) => {
    for (const divergence of [undefined, 'diverged', 'by-hand'] as const) {
      const role = roleIn(roleText(withMark({ ...newRole('x', 'standby'), divergence }, mark)));
      t.deepEqual(role && markOf(role), mark);
    }
  });
}

test('a role file keeps an unknown last transaction apart from none', (t) => {
  for (const own of [undefined, 0n]) {
    const role = { ...newRole('x', 'standby'), own, harmless: 2n };
    t.deepEqual(roleIn(roleText(role)), role);
  }
});

test('a missing role file gives the data no role', (t) => {
  t.is(roleIn(undefined), undefined);
});

test('only statements that change no data are harmless', (t) => {
  const emptied =
    'TRUNCATE TABLE `a`.`b` /* generated by server for memory table after a restart */';
  for (const text of ['flush privileges', '/* GUI */ FLUSH TABLES', emptied])
    t.true(isHarmless(text), text);
  for (const text of [
    'TRUNCATE TABLE `a`.`b`',
    '/*!50000 drop table x */ flush logs',
    'update flush set a = 1',
  ])
    t.false(isHarmless(text), text);
});

test('only changes of temporary tables are harmless, although the server flags more', (t) => {
  t.true(isHarmless('-- report\ncreate temporary table sums select 1'));
  const limited = 'set statement max_statement_time = 60 for';
  t.true(isHarmless(`${limited} create temporary table sums select 1`));
  t.false(isHarmless(`${limited} delete from deed where text = 'for flush '`));
  for (const text of ['alter table sums add x int', 'create unique index i on sums (x)'])
    t.deepEqual([isHarmless(text, true), isHarmless(text, false)], [true, false], text);
  for (const text of [
    'DROP TABLE `deed` /* generated by server */',
    'insert into deed select * from sums',
  ])
    t.false(isHarmless(text, true), text);
});

test('an event is enabled only if exactly this version of it was', (t) => {
  const event = (name: string, state: ScheduledEvent['state']) => ({
    characterSet: 'utf8mb4',
    collation: 'utf8mb4_bin',
    schema: 's',
    name,
    altered: '2',
    definer: 'x@',
    state,
  });
  const note = (name: string, altered: string, isEnabled: boolean) => ({
    schema: 's',
    name,
    altered,
    isEnabled,
  });
  const events = [
    ...['ran', 'rested', 'altered', 'new'].map((name) => event(name, 'replicated')),
    event('own', 'disabled'),
  ];
  const notes = [
    note('ran', '2', true),
    note('rested', '2', false),
    note('altered', '1', true),
    note('own', '2', true),
    note('gone', '1', true),
  ];
  const names = Object.entries(planEvents(events, notes)).map(
    ([key, list]) => `${key}: ${list.map(({ name }: { name: string }) => name)}`,
  );
  t.deepEqual(names, ['enable: ran', 'unknown: altered,new', 'note: own', 'forget: gone']);
});

test('the writers of a list stay the same while they write', (t) => {
  t.is(writersIn('0-7-120,9-31-1'), '0-7,9-31');
  const name = '3e11fa47-71ca-11e1-9e33-000000000007';
  t.is(writersIn(`${name}:1-5:8,${name}:2`), `${name},${name}`);
});
