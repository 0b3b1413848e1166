// Tests when a replica passes on the hosts that the stored value lists.
import test from 'ava';
import { ON_B } from '../../core/synchronous/snapshots.fixture.ts';
import { listedHosts } from './value.ts';

test("Redis's stored list of hosts goes only to a leader without a set", (t) => {
  const list = { master: 'a', followers: ['b'] };
  t.deepEqual(listedHosts(list, { inSync: undefined }), {
    replicas: { commits: 'off', hosts: ['a', 'b'] },
  });
  t.deepEqual(listedHosts(list, ON_B), {});
});
