// What a watcher does, by what its host has stored and by what the cluster shows.
import type { Stage, Upgrade, Watch } from '@koi/lib/services/major-upgrade';
import test from 'ava';
import { CANDIDATE_MAX, dutyOf, SILENCE_MAX, WATCH_MAX, type WatcherView } from './watcher-duty.ts';

const WATCH: Watch = {
  cluster: 'shop',
  number: 2,
  group: '',
  epoch: '7',
  candidate: 'a',
  acceptsLoss: false,
};
const PAUSED = { epoch: '7', manual: true, master: '', heard: ['a', 'b', 'c'] };

type Row = readonly [Stage | undefined, Partial<WatcherView>, string];

function dutyFor(watch: Watch, [stage, change]: Row): string {
  const roles = { primary: 'a', wayBack: 'c', inSync: ['a', 'b', 'c'], moves: {} };
  const stored: Upgrade | undefined = stage && {
    number: 2,
    stage,
    version: 18,
    service: 'db',
    ...roles,
  };
  const usual = { host: 'b', votes: true, silentFor: SILENCE_MAX, taken: undefined, group: PAUSED };
  const duty = dutyOf(watch, { ...usual, stored, ...change });
  return duty.kind === 'step' ? `${duty.request.step} ${duty.request.upgrade.stage}` : duty.kind;
}

test('a watcher starts the version of its own stage, and then ends manual mode', (t) => {
  const rows: readonly Row[] = [
    ['begun', {}, 'release released'],
    ['begun', { votes: false, group: undefined }, 'release released'],
    ['released', {}, 'release released'],
    ['released', { taken: '2 released' }, 'promote'],
    ['released', { taken: '2 released', votes: false, group: undefined }, 'end'],
    ['open', {}, 'open open'],
    ['open', { host: 'c' }, 'promote'],
    ['open', { host: 'replica' }, 'promote'],
    ['upgraded', {}, 'end'],
    [undefined, { silentFor: CANDIDATE_MAX }, 'elect'],
    [undefined, { group: { ...PAUSED, heard: ['b', 'c'] } }, 'elect'],
    [undefined, { group: undefined }, 'wait'],
    [undefined, { group: { ...PAUSED, manual: false } }, 'end'],
    // An administrator has demoted a later primary.
    [undefined, { group: { ...PAUSED, epoch: '8' } }, 'end'],
    ['begun', { silentFor: WATCH_MAX + 1 }, 'end'],
  ];
  for (const row of rows) t.is(dutyFor(WATCH, row), row[2], JSON.stringify(row));
});

test('only the watcher of the way back accepts the loss, and only after the demotion', (t) => {
  const rows: readonly Row[] = [
    ['upgraded', { host: 'c' }, 'end'],
    ['going-back', {}, 'end'],
    ['going-back', { host: 'c', group: { ...PAUSED, manual: false, master: 'a' } }, 'end'],
    ['going-back', { host: 'c', group: { ...PAUSED, master: 'a' } }, 'wait'],
    ['going-back', { host: 'c' }, 'undo going-back'],
    ['going-back', { host: 'c', taken: '2 going-back' }, 'note returning'],
    ['returning', { host: 'c' }, 'promote'],
    ['returning', { host: 'c', group: { ...PAUSED, epoch: '8' } }, 'end'],
  ];
  const watch = { ...WATCH, candidate: 'c', acceptsLoss: true };
  for (const row of rows) t.is(dutyFor(watch, row), row[2], JSON.stringify(row));
});
