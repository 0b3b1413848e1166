// What the command does, by what the hosts have stored.
import type { Stage, Upgrade, VersionChange } from '@koi/lib/services/major-upgrade';
import test from 'ava';
import { type Course, courseOf, type RequestedAction } from './upgrade-course.ts';

const LAYOUT = { data: '/d', configuration: '/c', rules: '/r', bin: '/b', version: 15 };
const MOVE: VersionChange = { old: LAYOUT, next: LAYOUT, oldSettings: {}, nextSettings: {} };

function upgradeAt(stage: Stage, number = 2): Upgrade {
  const moves = { a: MOVE, b: MOVE, c: MOVE };
  return {
    number,
    stage,
    version: 18,
    service: 'db',
    primary: 'a',
    wayBack: 'c',
    inSync: [],
    moves,
  };
}

/** A host without an entry does not answer. */
const ROWS: readonly (readonly [
  RequestedAction,
  readonly (Stage | Upgrade | undefined)[],
  Course['kind'],
])[] = [
  ['upgrade', [undefined, undefined, undefined], 'begin'],
  ['finish', [undefined, undefined, undefined], 'refuse'],
  ['upgrade', ['begun', upgradeAt('finished', 1), undefined], 'go-back'],
  ['upgrade', ['begun', 'open', 'begun'], 'open'],
  ['upgrade', ['open', 'going-back', 'begun'], 'go-back'],
  ['upgrade', ['upgraded', 'gone-back', 'gone-back'], 'go-back'],
  ['upgrade', ['gone-back', 'gone-back', 'gone-back'], 'begin'],
  ['upgrade', ['upgraded', 'finishing', 'upgraded'], 'finish'],
  ['finish', ['begun', 'begun', 'begun'], 'refuse'],
  ['finish', ['upgraded', 'open', 'upgraded'], 'refuse'],
  ['finish', ['upgraded', 'upgraded', 'upgraded'], 'finish'],
  ['finish', ['finished', 'finished', 'finishing'], 'finish'],
  ['finish', ['finished', 'finished'], 'nothing'],
  ['go-back', ['upgraded', 'upgraded'], 'go-back'],
  ['go-back', [{ ...upgradeAt('upgraded'), wayBack: '' }], 'refuse'],
  ['go-back', ['upgraded', 'upgraded', 'finishing'], 'refuse'],
  ['go-back', ['finished', 'finished', 'finished'], 'refuse'],
  ['go-back', ['gone-back', 'gone-back', 'gone-back'], 'nothing'],
];

for (const [wish, stages, kind] of ROWS) {
  const all = stages.map((one) => (typeof one === 'string' ? upgradeAt(one) : one));
  const stored = new Map(all.map((one, place) => ['abc'.charAt(place), one]));
  test(`${wish} with ${all.map((one) => one?.stage ?? 'nothing').join(', ')}: ${kind}`, (t) => {
    t.is(courseOf(wish, 18, stored).kind, kind);
  });
}

test('if watchers have started both versions, that of the primary decides', (t) => {
  const stored = new Map([
    ['a', { ...upgradeAt('open'), openedAt: 'today' }],
    ['b', upgradeAt('released')],
  ]);
  t.is(courseOf('upgrade', 18, stored, 'a').kind, 'open');
  for (const wish of ['upgrade', 'go-back'] as const)
    t.like(courseOf(wish, 18, stored, 'b'), { kind: 'go-back', upgrade: { openedAt: undefined } });
  t.is(courseOf('go-back', 18, stored, 'c').kind, 'refuse');
});

test('an upgrade to another version waits for the end of the last', (t) => {
  t.like(courseOf('upgrade', 19, new Map([['a', upgradeAt('upgraded')]])), {
    kind: 'refuse',
    remedy: 'run `koi-setup upgrade-postgresql 18 --finish`',
  });
});
