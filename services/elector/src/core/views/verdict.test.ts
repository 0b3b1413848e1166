// Tests the verdict on groups, on old checks, and on a promotion that does not end.
import { downReportOf, serviceReportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import type { Decision } from '../facts/charter.ts';
import { RunningCluster } from '../mastership/running-cluster.fixture.ts';
import { verdictOf, wholeVerdictOf } from './verdict.ts';

const CRASHING = { r: { services: [downReportOf('shop')] } };

function viewWith(state: 'promoting' | 'promoted', name = 'db') {
  const r = { services: [serviceReportOf(name, { state })] };
  return new RunningCluster({ r, s: { services: [serviceReportOf(name)] } }).view;
}

test('the worst group decides the verdict on the cluster', (t) => {
  const alone = { ...new RunningCluster({}).view, name: 'mail' };
  const down = { ...new RunningCluster(CRASHING).view, name: 'web' };
  const view = { ...viewWith('promoted'), groups: [alone, down] };
  t.is(verdictOf(view).state, 'ready');
  const reason = 'group web: shop on r fails the check keeps-running: it crashes';
  t.deepEqual(wholeVerdictOf(view), { state: 'down', reason, outages: [reason] });
  t.like(wholeVerdictOf({ ...view, groups: [alone] }), {
    state: 'blocked',
    reason: 'group mail: there is no standby',
  });
});

test('old checks give no verdict DOWN, in maintenance or of a silent master', (t) => {
  const cluster = new RunningCluster(CRASHING);
  t.is(verdictOf({ ...cluster.view, maintenance: true }).state, 'blocked');
  cluster.runWithoutMaster(1_000, {});
  t.is(verdictOf(cluster.view).state, 'blocked');
});

test('a slow promotion is BLOCKED, and DOWN once people were told so of its group', (t) => {
  const about = { number: 1, at: 0, term: 1, epoch: 4, subject: '', text: '', rejected: [] };
  const decisions: Decision[] = [{ ...about, kind: 'change', rule: 'down', group: 'web' }];
  t.like(verdictOf({ ...viewWith('promoting'), decisions }), {
    state: 'blocked',
    reason: 'r has not promoted db yet',
  });
  t.is(verdictOf({ ...viewWith('promoting'), decisions, name: 'web' }).state, 'down');
  t.is(verdictOf({ ...viewWith('promoted'), decisions, name: 'web' }).state, 'ready');
});

test('a hand-back is DOWN only when koi has stopped the service, in whatever group', (t) => {
  const view = new RunningCluster({ r: { handingBack: ['db'] }, s: {} }).view;
  t.is(verdictOf(view).state, 'down');
  t.is(verdictOf({ ...view, groups: [{ ...viewWith('promoted'), name: 'web' }] }).state, 'ready');
});

test('an application that is still being promoted is BLOCKED, unless it restarts on request', (t) => {
  const stateWith = (restarting: boolean) => {
    const shop = serviceReportOf('shop', { state: 'promoting', contained: true, restarting });
    const s = { services: [serviceReportOf('shop')] };
    return verdictOf(new RunningCluster({ r: { services: [shop] }, s }).view).state;
  };
  t.deepEqual([false, true].map(stateWith), ['blocked', 'ready']);
});
