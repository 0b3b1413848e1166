// Tests which host may speak for the cluster.
import { create } from '@bufbuild/protobuf';
import { ClusterSchema } from '@koi/gen/koi/cluster/v1/cluster_pb';
import test from 'ava';
import { type Member, requireLeaderView } from './cluster-survey.ts';

function member(name: string, list: string): Member {
  const electors = [...list].map((one) => ({ name: one, address: `${one}:42012`, priority: 0 }));
  return { name, config: { electors } } as unknown as Member;
}

test('a host that has missed a change of the list is told so, and the others are not', (t) => {
  const [current, stale] = [member('a', 'abcd'), member('c', 'abc')];
  const members = [current, member('b', 'abcd'), stale];
  const cluster = create(ClusterSchema, { leader: 'a' });
  const seenBy = (via: Member) => ({ via, members, cluster, absent: new Map(), user: 'root' });
  t.is(requireLeaderView(seenBy(current)), cluster);
  t.throws(() => requireLeaderView(seenBy(stale)), {
    message: /^the elector list on c differs from the one on a, b/,
  });
});
