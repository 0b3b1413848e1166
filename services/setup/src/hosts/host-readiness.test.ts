// Which hosts the commands of koi-setup wait for.
import { create } from '@bufbuild/protobuf';
import { ClusterSchema } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerMode, RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { CommitPolicy } from '@koi/gen/koi/cluster/v1/service_pb';
import { checks } from '@koi/lib/protocol/wire-health';
import test from 'ava';
import { whyStillWaiting } from './cluster-waits.ts';
import { whyNotReady } from './host-readiness.ts';
import { thisHost } from './shell-host.ts';

function clusterWith(mode: RunnerMode, inSync: string[], replicas: string[] = [], lag = 0n) {
  const lags = [{ host: 'c', bytes: lag }];
  const services = [{ name: 'db', replication: { inForce: 4n, replicas }, lags }];
  return create(ClusterSchema, {
    master: 'a',
    replicated: [{ service: 'db', number: 4n, inSync }],
    runners: [
      { name: 'a', state: RunnerState.MASTER, services },
      { name: 'c', state: RunnerState.STANDBY, mode, services },
    ],
  });
}

test('a standby has to be in sync', (t) => {
  t.is(whyNotReady(clusterWith(RunnerMode.ACTIVE, ['a', 'b']), 'c'), 'db on c is not in sync yet');
  t.is(whyNotReady(clusterWith(RunnerMode.ACTIVE, ['a', 'c']), 'c'), undefined);
});

test('a passive host has to be in sync only if no other standby is', (t) => {
  t.is(whyNotReady(clusterWith(RunnerMode.PASSIVE, ['a', 'b']), 'c'), undefined);
  t.is(whyNotReady(clusterWith(RunnerMode.PASSIVE, ['a']), 'c'), 'db on c is not in sync yet');
});

test('a standby for which the set has no room only has to keep up', (t) => {
  const why = (replicas: string[], lag: bigint) =>
    whyNotReady(clusterWith(RunnerMode.ACTIVE, ['a', 'b', 'd'], replicas, lag), 'c');
  t.is(why(['b', 'd'], 0n), undefined);
  t.is(why(['b', 'd'], 50_000_000n), 'db on c is not in sync yet');
  t.is(why(['b', 'c', 'd'], 0n), 'db on c is not in sync yet');
});

test('if commits do not wait, a host in sync is ready although no set is in force', (t) => {
  const whyNot = (commits: CommitPolicy) => {
    const services = [{ name: 'db', replication: { commits } }];
    const runners = [{ name: 'a', state: RunnerState.MASTER, services }];
    const replicated = [{ service: 'db', inSync: ['a'], number: 1n }];
    return whyNotReady(create(ClusterSchema, { master: 'a', runners, replicated }), 'a');
  };
  t.is(whyNot(CommitPolicy.OFF), undefined);
  t.is(whyNot(CommitPolicy.AVAILABLE), 'db on a is not in sync yet');
});

test('a check that has begun to prevent a restart stops the reboot of its host', (t) => {
  const check = {
    name: 'survives-a-restart',
    result: 'warning',
    text: 'it costs a copy',
    prevents: 'restart',
  } as const;
  const services = [{ name: 'db', checks: checks.toWire([check]) }];
  const runners = [{ name: 'c', state: RunnerState.STANDBY, services }];
  const cluster = create(ClusterSchema, { leader: 'a', runners });
  const before = (rebooting: string) =>
    whyStillWaiting(
      { kind: 'await-all-ready', host: thisHost('a'), names: ['c'], rebooting },
      cluster,
      0,
    );
  t.is(before('b'), undefined);
  t.throws(() => before('c'), {
    message: 'a service on c must not be restarted now: it costs a copy',
  });
});
