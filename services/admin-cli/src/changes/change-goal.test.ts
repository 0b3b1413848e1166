// Tests when `stop --wait` and `start --wait` are complete on a host with several groups.
import { create } from '@bufbuild/protobuf';
import { ClusterSchema } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import test from 'ava';
import { startChange, stopChange } from './change-goal.ts';

function runnerB(state: RunnerState, service: ServiceState, stopped: boolean) {
  return { name: 'b', state, stopped, services: [{ name: 'db', state: service }] };
}

const DOWN = runnerB(RunnerState.STOPPED, ServiceState.STOPPED, true);
const STOPPING = runnerB(RunnerState.STOPPED, ServiceState.STOPPING, true);
const STARTING = runnerB(RunnerState.LIVE, ServiceState.STARTING, false);
const UP = runnerB(RunnerState.STANDBY, ServiceState.STARTED, false);

function clusterWith(ungrouped: typeof UP, inGroup: typeof UP, master = '') {
  const groups = [{ name: 'wiki', runners: [inGroup] }];
  return create(ClusterSchema, { master, runners: [ungrouped], groups });
}

const BEFORE = clusterWith(UP, UP);

test('stop waits for the groups of the host, unless it leaves them alone', (t) => {
  const done = 'b is stopped, nobody is master';
  t.is(stopChange('b').goal?.(clusterWith(DOWN, STOPPING), BEFORE), undefined);
  t.is(stopChange('b').goal?.(clusterWith(DOWN, DOWN), BEFORE), done);
  t.is(stopChange('b', { ungrouped: true }).goal?.(clusterWith(DOWN, UP), BEFORE), done);
});

test('start waits for the groups of the host, unless it leaves them alone', (t) => {
  t.is(startChange('b').goal?.(clusterWith(UP, STARTING), BEFORE), undefined);
  t.is(startChange('b').goal?.(clusterWith(UP, UP), BEFORE), 'b is running');
  t.is(startChange('b', { ungrouped: true }).goal?.(clusterWith(UP, DOWN), BEFORE), 'b is running');
});

test('stop does not end while the leader still calls the stopped host master', (t) => {
  t.is(stopChange('b').goal?.(clusterWith(DOWN, DOWN, 'b'), BEFORE), undefined);
});
