// What `add-service` says while it waits.
import { create } from '@bufbuild/protobuf';
import { ClusterSchema } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { CheckResult, ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import test from 'ava';
import { delayOf } from '../../../../services/setup/src/adding/adding-waits.ts';
import { overSsh } from '../../../../services/setup/src/hosts/shell-host.ts';

test('the wait for the first promotion names what the leader waits for', (t) => {
  const waiting = 'run "koi-admin confirm-down a"';
  const services = [{ name: 'db', state: ServiceState.STARTED, onProbation: true }];
  const runners = [{ name: 'a', services }];
  const cluster = create(ClusterSchema, { leader: 'w', master: 'a', waiting, runners });
  const wait = { host: overSsh('w', 'w', 'root'), service: 'db', group: '', names: ['a'] };
  t.deepEqual(delayOf({ ...wait, kind: 'await-promotion' }, cluster, 0), { missing: waiting });
});

test('the wait for READY ends early if no server listens on a virtual address', (t) => {
  const checks = [{ name: 'has-listener', result: CheckResult.FAILED, text: 'no server listens' }];
  const runners = [{ name: 'b', services: [{ name: 'address', checks }] }];
  const cluster = create(ClusterSchema, { leader: 'w', master: 'a', blocked: ['b'], runners });
  const wait = { host: overSsh('w', 'w', 'root'), service: 'db', group: '', names: ['a', 'b'] };
  const after = (waited: number) => delayOf({ ...wait, kind: 'await-ready' }, cluster, waited);
  t.deepEqual(after(1_000), { missing: 'b' });
  t.throws(() => after(20_000), { message: 'on b: no server listens' });
});

test('K6: the wait for READY ends if a standby lacks a file, but awaits its first comparison', (t) => {
  const delayWith = (check: { readonly name: string; readonly untried?: boolean }) => {
    const runners = [
      {
        name: 'b',
        services: [{ name: 'web', checks: [{ ...check, result: CheckResult.FAILED }] }],
      },
    ];
    const cluster = create(ClusterSchema, { leader: 'w', master: 'a', blocked: ['b'], runners });
    const wait = { host: overSsh('w', 'w', 'root'), service: 'web', group: '', names: ['a', 'b'] };
    return delayOf({ ...wait, kind: 'await-ready' }, cluster, 0);
  };
  t.is(delayWith({ name: 'same-files' }), undefined);
  t.deepEqual(delayWith({ name: 'comparison', untried: true }), { missing: 'b' });
});
