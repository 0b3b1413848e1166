// Tests what the leader makes of a standby whose packages or files differ from the master's (K6).
import { serviceReportOf } from '@koi/lib/protocol/report.fixture';
import type { Check } from '@koi/lib/protocol/service-health';
import test from 'ava';
import { RunningCluster } from '../mastership/running-cluster.fixture.ts';

const LACKS: Check = {
  name: 'same-files',
  result: 'failed',
  text: 'it lacks /etc/x',
  prevents: 'serving',
};
const NOT_FOUND: Check = {
  name: 'status-master',
  result: 'failed',
  text: '404',
  prevents: 'serving',
  untried: true,
};

function clusterWith(onStandby: Check, ...onMaster: readonly Check[]) {
  const runners = {
    r: { services: [serviceReportOf('web', { state: 'promoted', checks: onMaster })], bulletin: 0 },
    s: { services: [serviceReportOf('web', { checks: [onStandby] })], bulletin: 0 },
  };
  const cluster = new RunningCluster(runners);
  const isSwitchoverTaken = () => {
    cluster.driver.order({ kind: 'promote', runner: 's' }, cluster.now);
    cluster.run(100, runners);
    return cluster.view.target === 's';
  };
  return { cluster, runners, isSwitchoverTaken };
}

test('K6: a standby that lacks a file blocks, gets no switchover, and still takes over', (t) => {
  const { cluster, runners, isSwitchoverTaken } = clusterWith(LACKS);
  t.regex(cluster.view.blocked.join(), /web on s fails the check same-files: it lacks \/etc\/x/);
  t.false(isSwitchoverTaken());
  cluster.runWithoutMaster(5_000, { s: runners.s });
  t.is(cluster.view.master, 's');
});

test('K6: another difference is a warning next to READY', (t) => {
  const { view } = clusterWith({
    name: 'same-packages',
    result: 'warning',
    text: 'it has shop 1',
  }).cluster;
  t.deepEqual([view.blocked, view.warnings], [[], ['web on s: it has shop 1']]);
});

test("K6: a difference does not count against a standby while the master's application fails", (t) => {
  const { cluster, runners, isSwitchoverTaken } = clusterWith(LACKS, NOT_FOUND);
  cluster.run(50, { r: runners.r });
  t.like(cluster.driver.assigned('r')?.bulletin?.members.at(-1), {
    name: 's',
    healthyStandby: true,
  });
  t.true(isSwitchoverTaken());
});

test("a timer's fault is still shown when its host is master", (t) => {
  const fault: Check = { name: 'timer-runs', result: 'warning', text: 'its job is missing' };
  const { view } = clusterWith({ ...fault, result: 'passed' }, fault).cluster;
  t.deepEqual(view.warnings, ['web on r: its job is missing']);
});
