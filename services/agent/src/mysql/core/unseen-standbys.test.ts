// Tests which standbys the primary names because it cannot ask them.
import type { Instant } from '@koi/lib/base/time';
import test from 'ava';
import {
  type AskedPeer,
  type Failures,
  findUnseenStandbys,
  withFailure,
} from './unseen-standbys.ts';

const B: AskedPeer = { host: 'b', isReadReplica: false, isReceiving: true, failures: undefined };

function failingAt(...times: readonly Instant[]): AskedPeer {
  let failures: Failures | undefined;
  for (const time of times) failures = withFailure(failures, 'no answer', time);
  return { host: 'c', isReadReplica: false, isReceiving: false, failures };
}

const C = failingAt(1_000, 3_000, 6_000);

test('a standby that follows is named once it has not answered for 5 s', (t) => {
  t.deepEqual(findUnseenStandbys([B, failingAt(1_000, 5_999)], 2, 6_000), []);
  t.deepEqual(findUnseenStandbys([B, C], 2, 6_000), [{ host: 'c', why: 'no answer' }]);
});

test('a standby that does not follow either is not named', (t) => {
  t.deepEqual(findUnseenStandbys([B, C], 1, 6_000), []);
});

test('a read replica is not named, since it is never in sync', (t) => {
  t.deepEqual(findUnseenStandbys([B, { ...C, isReadReplica: true }], 2, 6_000), []);
});

test('failures from an earlier time as the primary do not count', (t) => {
  t.deepEqual(findUnseenStandbys([B, C], 2, 60_000), []);
  t.deepEqual(findUnseenStandbys([B, failingAt(1_000, 6_000, 60_000)], 2, 60_000), []);
});
