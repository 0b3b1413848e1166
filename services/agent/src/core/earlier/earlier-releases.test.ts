// What earlier releases have stored still opens, and a leader of ef68232 is refused.
import test from 'ava';
import { markIn, markLines } from '../stored/mark-text.ts';
import { clusterIdentityIn, inSyncOf } from '../stored/stored-value.ts';
import {
  ends,
  moveAfter,
  ON_A,
  ON_B,
  primary,
  sealed,
  standby,
  step,
} from '../synchronous/snapshots.fixture.ts';
import { withoutSetSince } from './earlier-leader.ts';

const LISTED = { inSync: undefined, value: '42 3 7 sync a b c' };
const PROMOTE = { ...ON_A, ...LISTED, host: 'b', action: 'promote', epoch: 8 } as const;
const LONG = { before: [0], now: 30_000 };
const BY_NAME = /ef68232 or older.* maintenance on, upgrade all hosts/;

function sayOf(...words: Parameters<typeof moveAfter>): string {
  const move = moveAfter(...words);
  return move.kind === 'end' ? `${move.ending}: ${move.say}` : move.kind;
}

test('the values of all releases are read', (t) => {
  const values = ['42 3 7 sync =', '42 3 7 off a b ended=a:7:0/3000060', '42 x 7 sync a', '42'];
  t.deepEqual(
    values.map((value) => {
      const { commits, members } = inSyncOf({ ...ON_A, inSync: undefined, value });
      return [...Object.values(clusterIdentityIn(value) ?? {}), commits, ...members].join(' ');
    }),
    ['42 3 7 available', '42 3 7 off a b', '42 0 0 available a', '42 0 0 available'],
  );
  t.deepEqual(inSyncOf({ ...ON_A, inSync: undefined, value: '7 + a b c' }).members, []);
});

test('the marks of earlier releases are read, and an unreadable one means broken data', (t) => {
  t.deepEqual(markIn('good\n'), { state: 'good' });
  t.deepEqual(markIn('good\nprimary 7\n'), { state: 'good', role: 'primary', history: 7 });
  t.deepEqual(
    [undefined, '', '\0\0', 'astray\n'].map((text) => markIn(text).state),
    ['none', 'broken', 'broken', 'diverged'],
  );
  t.deepEqual(markLines({ state: 'diverged', role: 'by-hand' }), ['astray', 'by-hand']);
});

test('until the leader has a set, the listed hosts stay in sync', (t) => {
  const alone = moveAfter(primary({ followers: [] }), { ...ON_A, ...LISTED }, LONG);
  t.like(alone, ends('promoted', { keep: undefined, isSetInForce: true }));
  const seal = moveAfter(sealed(), { ...ON_B, ...LISTED, isSealing: true, master: undefined });
  t.like(seal, ends('standby', { position: '3.5000', replicas: { hosts: ['a', 'b', 'c'] } }));
  const withSet = moveAfter(primary(), { ...ON_A, value: LISTED.value });
  t.like(withSet, ends('promoted', { keep: '42 3 7 sync =' }));
});

test('under a leader of ef68232 servers keep running, and their status names it', (t) => {
  t.is(sayOf(primary(), { ...ON_A, ...LISTED }), 'promoted: undefined');
  t.regex(sayOf(primary(), { ...ON_A, ...LISTED }, LONG), /^promoted: .*ef68232/);
  t.regex(sayOf(standby(), { ...ON_B, ...LISTED }, LONG), BY_NAME);
});

test('without a set a host declines, and blames the leader only after a long time', (t) => {
  t.is(sayOf(sealed(), PROMOTE), 'declined: koi does not know yet which hosts are in sync');
  t.regex(sayOf(sealed(), PROMOTE, LONG), /^declined: .*ef68232/);
  const ended = { ...PROMOTE, value: '42 3 7 sync a b c ended=a:7:0/1000' };
  t.regex(sayOf(sealed(), ended), /^declined/);
});

test('one of two listed hosts has all commits', (t) => {
  const pair = { ...PROMOTE, value: '42 3 7 sync a b' };
  t.like(moveAfter(sealed(), pair), step({ synchronousStandbys: { needed: 1, hosts: ['a'] } }));
});

test('a request to seal proves a later leader', (t) => {
  const waiting = { memory: { withoutSetSince: 0 }, now: 60_000 };
  t.is(withoutSetSince({ ...ON_B, ...LISTED }, waiting), 0);
  t.is(withoutSetSince({ ...ON_B, ...LISTED, isSealing: true }, waiting), undefined);
});
