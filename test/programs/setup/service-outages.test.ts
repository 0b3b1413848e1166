// What koi-setup's waits do while a contained service is down (F4).
import { create } from '@bufbuild/protobuf';
import { ClusterSchema } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { CheckResult, ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { RUNNING_CHECK } from '@koi/lib/protocol/report';
import test from 'ava';
import { delayOf } from '../../../services/setup/src/adding/adding-waits.ts';
import { act, interpreterOn } from '../../../services/setup/src/hosts/host-interpreter.ts';
import type { Executor, Wait } from '../../../services/setup/src/hosts/host-work.ts';
import { REAL_CLOCK } from '../../../services/setup/src/hosts/setup-steps.ts';
import { thisHost } from '../../../services/setup/src/hosts/shell-host.ts';
import type { UpgradeHosts } from '../../../services/setup/src/upgrade/upgrade-hosts.ts';
import { UpgradeInterpreter } from '../../../services/setup/src/upgrade/upgrade-interpreter.ts';
import { failed, printed } from './memory/executor-basics.ts';

const host = thisHost('a');
const names = ['a'];
const WARNED = { kind: 'done', notes: ['warning: shop on a: it keeps failing'] };

function clusterWith(state: ServiceState = ServiceState.STOPPED) {
  const checks = [{ name: RUNNING_CHECK, result: CheckResult.FAILED, text: 'it keeps failing' }];
  const services = [
    { name: 'db', state: ServiceState.PROMOTED },
    { name: 'shop', state, contained: true, checks },
  ];
  const runners = [{ name: 'a', state: RunnerState.MASTER, services }];
  return create(ClusterSchema, { leader: 'a', master: 'a', runners });
}

function look(wait: Wait, state?: ServiceState) {
  const executor: Partial<Executor> = {
    cluster: async () => clusterWith(state),
    order: async () => printed(undefined),
  };
  return interpreterOn(executor as Executor).attempt(wait, 0);
}

test('continue-without ends with a warning, unless the host may still fail', async (t) => {
  const wait = { kind: 'await-masters', host, lost: [], runners: names } as const;
  t.deepEqual(await look(wait), WARNED);
  t.like(await look(wait, ServiceState.FAILED), { kind: 'waiting' });
});

test('reboot, copy-services and a major upgrade continue with a warning', async (t) => {
  t.deepEqual(await look({ kind: 'await-all-ready', host, names }), WARNED);
  t.deepEqual(await look({ kind: 'await-poolers', host, names }), WARNED);
  const hosts = { cluster: async () => clusterWith() } as UpgradeHosts;
  const upgrade = new UpgradeInterpreter(hosts, REAL_CLOCK, Date.now);
  t.deepEqual(await upgrade.attempt({ kind: 'await-ready', names }), WARNED);
});

test('copy-services and add-host fail if the service fails on the host that they watch', async (t) => {
  const message = /shop on a: it keeps failing/;
  await t.throwsAsync(look({ kind: 'await-calm', host, name: 'a' }), { message });
  await t.throwsAsync(look({ kind: 'await-newcomer', host, name: 'a', runsServices: true }), {
    message,
  });
});

test('add-service fails for its own service, and waits while that proves a repair', (t) => {
  const delay = (service: string, state?: ServiceState) =>
    delayOf({ kind: 'await-ready', host, service, group: '', names }, clusterWith(state), 6_000);
  t.throws(() => delay('shop'), { message: 'shop has failed on a: it keeps failing' });
  t.deepEqual(delay('shop', ServiceState.PROMOTED), { missing: 'shop on a: it keeps failing' });
  t.is(delay('db'), undefined);
});

test('a switchover that is complete but for the service is a warning', async (t) => {
  const said = { ...failed(), errors: 'shop on a: it keeps failing', effect: 'complete' } as const;
  const executor: Partial<Executor> = { clock: REAL_CLOCK, order: async () => said };
  const step = { kind: 'promote', host, name: 'a', group: '' } as const;
  t.deepEqual(await act(executor as Executor, step), WARNED);
});
