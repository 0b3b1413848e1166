// Shows that the judge of the week finds each kind of harm, and excuses no more than the README lists.
import test from 'ava';
import type { Work } from './week-alarms.ts';
import { hasControl, PIECE_NAMES, piecesOf } from './week-draw.ts';
import {
  changesBetween,
  compareDumps,
  INCIDENT_KINDS,
  type Incident,
  judgeWork,
  type Snapshot,
} from './week-judge.ts';

const WORK: Work = { database: 'mariadb', name: 'import', primary: 'a', standby: 'b' };

const ALL = INCIDENT_KINDS.flatMap((kind): Incident[] =>
  kind === 'alarm'
    ? [{ kind, text: 'a check fails' }]
    : ['a', 'b', 'c'].map((host) => ({ kind, host, text: 'error' })),
);

const named = (incidents: readonly Incident[]) =>
  incidents.map(({ kind, host = '' }) => `${kind} ${host}`.trim()).join(', ');
const explainedBy = (work: Partial<Work>) => named(judgeWork({ ...WORK, ...work }, ALL).explained);

function snapshot(master: string, epoch: bigint, process = 1, copyMark = 1): Snapshot {
  return { master, epoch, servers: [{ host: 'c', process, copyMark }] };
}

test('a job of the week explains nothing', (t) => {
  for (const { name } of piecesOf(1, PIECE_NAMES).filter(hasControl))
    t.deepEqual(judgeWork({ ...WORK, name }, ALL).harm, ALL);
});

test("the application's crashes and deployments explain nothing, and have no control", (t) => {
  for (const piece of piecesOf(1, ['crash', 'deployment', 'broken-deployment'])) {
    t.is(explainedBy({ name: piece.name }), '');
    t.false(hasControl(piece));
  }
});

test('a reboot explains what happens to its host, but a copy only after an import into Redis', (t) => {
  const own = 'failed-statement b, ended-session b, restart b';
  t.is(explainedBy({ name: 'import-during-reboot' }), own);
  t.is(explainedBy({ name: 'reboot', database: 'redis' }), own);
  t.is(explainedBy({ name: 'import-during-reboot', database: 'redis' }), `${own}, full-copy b`);
});

test('a switchover explains nothing on the third host, and a restart only with PostgreSQL', (t) => {
  const clients = 'failed-statement a, failed-statement b, ended-session a, ended-session b';
  t.is(explainedBy({ name: 'switchover' }), `${clients}, master-change b`);
  t.is(
    explainedBy({ name: 'switchover', database: 'postgresql' }),
    `${clients}, restart a, master-change b`,
  );
});

test("neither an outage nor the standbys' stop explains an ended session of the primary", (t) => {
  t.is(explainedBy({ name: 'switch-away' }), 'master-change a');
  t.notRegex(explainedBy({ name: 'standbys-stop' }), / a\b|full-copy|master-change/);
});

test('a switchover explains only one election', (t) => {
  const harmAt = (epoch: bigint) =>
    judgeWork(
      { ...WORK, name: 'switchover' },
      changesBetween(snapshot('a', 1n), snapshot('b', epoch)),
    ).harm;
  t.is(named(harmAt(2n)), '');
  t.is(named(harmAt(3n)), 'master-change');
});

test('an upgrade explains only the alarms about an absent daemon', (t) => {
  const vote: Incident = {
    kind: 'alarm',
    text: 'only 1 of 3 electors would be left, but 2 are needed: b is not responding',
  };
  t.deepEqual(judgeWork({ ...WORK, name: 'upgrade' }, [vote, ...ALL]).harm, ALL);
});

test('planned work explains only its own alarms, on its own hosts', (t) => {
  const piecesFor = (text: string) =>
    (['reboot', 'switchover', 'switch-away', 'standbys-stop'] as const)
      .filter((name) => judgeWork({ ...WORK, name }, [{ kind: 'alarm', text }]).harm.length === 0)
      .join(' ');
  t.is(piecesFor('b cannot take over: no response for 2.0 s'), 'reboot switch-away standbys-stop');
  t.is(piecesFor('c cannot take over: no response for 2.0 s'), 'switch-away standbys-stop');
  t.is(piecesFor('nobody is master'), 'switchover switch-away');
  t.is(piecesFor('b cannot take over: it has failed: db: start exited with code 1'), '');
  t.is(piecesFor('db on b fails the check serves-same-clients: it lacks a user'), '');
  t.is(piecesFor('only 1 of 3 electors would be left, but 2 are needed: b: its disk is full'), '');
});

test("a batch explains a long statement only on MySQL's standbys", (t) => {
  const all = [{ kind: 'alarm', text: 'b: it is executing a long statement' } as const, ...ALL];
  t.deepEqual(judgeWork({ ...WORK, name: 'batch', database: 'mysql' }, all).harm, ALL);
  t.deepEqual(judgeWork({ ...WORK, name: 'batch' }, all).harm, all);
});

test('snapshots show a restart, a copy, and a new election of the same master', (t) => {
  const before = snapshot('a', 1n);
  t.deepEqual(changesBetween(before, before), []);
  t.is(
    named(changesBetween(before, snapshot('a', 2n, 2, 2))),
    'restart c, full-copy c, master-change a',
  );
});

test('the control excuses only the same error of a client on the same host', (t) => {
  const error: Incident = { kind: 'failed-statement', host: 'a', text: 'deadlock with 17' };
  const harmWith = (other: Partial<Incident>) =>
    judgeWork(WORK, [error], [{ ...error, ...other }]).harm;
  t.deepEqual(harmWith({ text: 'deadlock with 230' }), []);
  t.deepEqual(harmWith({ text: 'access denied' }), [error]);
  t.deepEqual(harmWith({ host: 'b' }), [error]);
  const excused = new Set(judgeWork(WORK, ALL, ALL).native.map(({ kind }) => kind));
  t.deepEqual([...excused], ['failed-statement', 'ended-session', 'failed-work']);
});

test('a dump with a changed, missing or further line differs, and empty dumps prove nothing', (t) => {
  const textFor = (dump: string) => compareDumps('b', dump, 'one\ntwo')[0]?.text ?? '';
  t.is(textFor('one\ntwo'), '');
  t.regex(textFor('one\nzwo'), /line 2 .*"zwo".*"two"/);
  t.regex(textFor('one'), /line 2 .*"missing"/);
  t.regex(textFor('one\ntwo\nthree'), /line 3 .*"three"/);
  t.is(compareDumps('b', '', '').length, 1);
});
