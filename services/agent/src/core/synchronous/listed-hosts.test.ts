// Tests that the hosts which the stored value lists count as in sync while the leader keeps no in-sync set.
import test from 'ava';
import { clusterIdentityIn, inSyncOf } from '../stored/stored-value.ts';
import { ends, moveAfter, ON_A, ON_B, primary, sealed, step } from './snapshots.fixture.ts';

const LISTED = { inSync: undefined, value: '42 3 7 sync a b c' };
const PROMOTE = { ...ON_A, ...LISTED, host: 'b', action: 'promote', epoch: 8 } as const;
const LONG = { before: [0], now: 30_000 };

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

test('until the leader has a set, the listed hosts stay in sync', (t) => {
  const alone = moveAfter(primary({ followers: [] }), { ...ON_A, ...LISTED }, LONG);
  t.like(alone, ends('promoted', { keep: undefined, isSetInForce: true }));
  const seal = moveAfter(sealed(), { ...ON_B, ...LISTED, isSealing: true, master: undefined });
  t.like(seal, ends('standby', { position: '3.5000', replicas: { hosts: ['a', 'b', 'c'] } }));
  const withSet = moveAfter(primary(), { ...ON_A, value: LISTED.value });
  t.like(withSet, ends('promoted', { keep: '42 3 7 sync =' }));
});

test('without a set a host declines', (t) => {
  t.is(sayOf(sealed(), PROMOTE), 'declined: koi does not know yet which hosts are in sync');
  const ended = { ...PROMOTE, value: '42 3 7 sync a b c ended=a:7:0/1000' };
  t.regex(sayOf(sealed(), ended), /^declined/);
});

test('one of two listed hosts has all commits', (t) => {
  const pair = { ...PROMOTE, value: '42 3 7 sync a b' };
  t.like(moveAfter(sealed(), pair), step({ synchronousStandbys: { needed: 1, hosts: ['a'] } }));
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
