// Tests the last wait before `koi-setup reboot` reboots a host that has just given up its role (M19).
import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { ClusterSchema } from '@koi/gen/koi/cluster/v1/cluster_pb';
import test from 'ava';
import { whyStillWaiting } from './cluster-waits.ts';
import type { ClusterWait } from './host-work.ts';

function beforeRebootOfA(part: MessageInitShape<typeof ClusterSchema>) {
  const wait = { kind: 'await-all-ready', names: [], rebooting: 'a' } as unknown as ClusterWait;
  return whyStillWaiting(wait, { ...create(ClusterSchema, part), leader: 'c' }, 0);
}

test('the last master is not rebooted while the role may still go back to it', (t) => {
  t.regex(`${beforeRebootOfA({ master: 'b', returnTo: 'a' })}`, /not run for long enough on b/);
  t.is(beforeRebootOfA({ master: 'b' }), undefined);
});

test('the command ends if the role has gone back', (t) => {
  const message = 'a is master, so it was not rebooted: shop has failed';
  t.throws(() => beforeRebootOfA({ master: 'a', undone: 'shop has failed' }), { message });
  t.throws(() => beforeRebootOfA({ master: 'b', target: 'a' }));
});
