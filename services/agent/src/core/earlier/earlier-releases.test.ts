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
import { flagsInFiles, sourceIn } from './earlier-postgres.ts';
import { listedHosts } from './earlier-redis.ts';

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

test('without a set a host is promoted if commits have never waited', (t) => {
  const off = { ...PROMOTE, commits: 'off' } as const;
  const ready = sealed({ synchronousStandbys: { needed: 0, hosts: [] } });
  t.like(
    moveAfter(ready, { ...off, value: '42 3 7 off a b c' }),
    step({ mark: { role: 'primary' } }),
  );
  t.like(moveAfter(ready, off), ends('declined'));
});

test("D7: without a set a host is promoted if it accepts the loss of the last primary's commits", (t) => {
  t.like(moveAfter(sealed(), { ...PROMOTE, acceptedLoss: 3 }), step({ mark: { role: 'primary' } }));
  t.like(moveAfter(sealed(), { ...PROMOTE, acceptedLoss: 2 }), ends('declined'));
});

test("Redis's stored list of hosts goes only to a leader without a set", (t) => {
  const list = { master: 'a', followers: ['b'] };
  t.deepEqual(listedHosts(list, { ...ON_B, inSync: undefined }), {
    replicas: { commits: 'off', hosts: ['a', 'b'] },
  });
  t.deepEqual(listedHosts(list, ON_B), {});
});

for (const [title, address, note, source] of [
  ['a name and an epoch', '192.0.2.9', ' # a # epoch 7', { host: 'a', epoch: 7 }],
  ['no name', '192.0.2.1', ' # epoch 7', { host: 'a', epoch: 7 }],
  ['no epoch', '192.0.2.1', '', { host: 'a', epoch: undefined }],
  ['an unknown address', '192.0.2.9', ' # epoch 7', { host: '192.0.2.9', epoch: 7 }],
] as const) {
  test(`a standby's source is read from a line with ${title}`, (t) => {
    t.deepEqual(
      sourceIn(`primary_conninfo = 'host=${address} user=koi'${note}\n`, ON_B.members),
      source,
    );
  });
}

test('the flag files of earlier releases still tell which WAL to keep', (t) => {
  const segment = '000000030000000000000005';
  const files = new Map([
    ['unarchived', segment],
    ['inherited', ''],
  ]);
  t.like(
    flagsInFiles((name) => files.get(name)),
    { unarchived: segment, inherited: '' },
  );
  t.like(
    flagsInFiles(() => undefined),
    { unarchived: undefined, inherited: undefined },
  );
});
