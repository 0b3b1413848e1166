// Tests what a leader shows, records and allows while a contained service is down (F4).
import type { FailureReport, ServiceReport } from '@koi/lib/protocol/report';
import { downReportOf, serviceReportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { failoversOf } from '../timeline/failovers.ts';
import { RunningCluster } from './running-cluster.fixture.ts';

const PRIMARY = serviceReportOf('db', { state: 'promoted' });
const SHOP = serviceReportOf('shop', { state: 'promoted', contained: true });
const DOWN = downReportOf('shop');
const STANDBY = { services: [serviceReportOf('shop'), serviceReportOf('db')] };
const BROKEN = { services: [DOWN, serviceReportOf('db')] };
const CRASH: FailureReport = { at: 1, service: 'shop', action: 'status', text: 'status 1' };

function hosts(shop: ServiceReport, s = STANDBY, failures: readonly FailureReport[] = []) {
  return { s, r: { services: [shop, PRIMARY], failures } };
}

function eventsOf({ view }: RunningCluster): readonly string[] {
  return view.decisions.map(({ rule, text }) => `${rule}: ${text}`);
}

test('F4: each restart is an event, and none is a failover', (t) => {
  const cluster = new RunningCluster(hosts(SHOP));
  cluster.run(6_000, hosts(SHOP));
  const { length } = eventsOf(cluster);
  cluster.run(500, hosts(DOWN, STANDBY, [CRASH]));
  t.regex(eventsOf(cluster)[length] ?? '', /^service-restarted/, 'it waits for no other commit');
  cluster.run(500, hosts({ ...DOWN, restarts: 2 }, STANDBY, [CRASH]));
  cluster.run(6_000, hosts({ ...SHOP, restarts: 2 }, STANDBY, [CRASH]));
  t.deepEqual(eventsOf(cluster).slice(length), [
    'service-restarted: shop on r: status 1',
    'check-failed: shop on r fails the check keeps-running: it crashes',
    'service-restarted: shop on r: failed again in the same way (restart 2)',
  ]);
  t.deepEqual(failoversOf(cluster.view), []);
});

test('F1: the failure after the last restart is that of the host', (t) => {
  const cluster = new RunningCluster(hosts(SHOP));
  const services = [serviceReportOf('shop', { state: 'failed', failure: 'status 1', restarts: 3 })];
  cluster.run(6_000, { ...hosts(SHOP), s: { state: 'failed', services, failures: [CRASH] } });
  t.true(eventsOf(cluster).includes('failed: shop on s: status 1'));
});

test('F4: load balancers find the primary and the read replica, and the warnings name each service', (t) => {
  const idle = { inForce: 0, commits: undefined, replicas: [], ended: 0, acceptsLoss: false };
  const replication = { ...idle, sealed: 0, position: '', readReplica: 'serving' } as const;
  const { driver, now, view } = new RunningCluster({
    r: { services: [PRIMARY, DOWN, downReportOf('mail')] },
    s: { state: 'live', services: [serviceReportOf('db', { replication }), DOWN] },
  });
  const roles = driver.core.publicRolesOf('');
  t.deepEqual([roles.of('r', now), roles.of('s', now)], ['master', 'read-replica']);
  t.deepEqual(view.warnings?.join().match(/\w+(?= on r fails)/g), ['shop', 'mail']);
});

test('F4: a contained service is not the cause of the failure of its host', (t) => {
  const failed = {
    state: 'failed',
    services: [{ ...DOWN, failure: 'status 1' }, serviceReportOf('db', { failure: 'no disk' })],
  } as const;
  const cluster = new RunningCluster({ ...hosts(SHOP), s: failed });
  t.is(cluster.view.reasons[0]?.cause, 'db has failed on s: no disk');
  t.is(cluster.view.runners[1]?.rejected, 'failed: db: no disk');
  cluster.run(100, { r: failed });
  t.is(cluster.driver.assigned('r')?.reason, 'db failed: no disk');
});

test('F4: a switchover to a host with a failed service needs --force, and ends without that service', (t) => {
  const cluster = new RunningCluster(hosts(SHOP, BROKEN));
  const { driver } = cluster;
  driver.order({ kind: 'promote', runner: 's' }, cluster.now);
  t.like(driver.answered(), { reason: 'RUNNER_HELD' });
  driver.order({ kind: 'promote', runner: 's', force: true }, cluster.now);
  driver.storeAll(['b', 'c'], cluster.now);
  const r = { ...STANDBY, epoch: 4, released: 4 };
  cluster.runWithoutMaster(3_000, { r, s: BROKEN });
  cluster.runWithoutMaster(500, {
    r,
    s: { state: 'master', epoch: 5, promoted: true, services: [DOWN, PRIMARY] },
  });
  t.regex(eventsOf(cluster).join('\n'), /^promoted: s is master .* all services except shop were/m);
});

function restarting(step: 'begin' | 'start', host: string) {
  const rest = { group: undefined, done: [], failure: '', synced: [], reviews: false };
  return { restart: { number: 1, step, left: [host], ...rest } };
}

test('F4: a rolling restart waits for no contained service', (t) => {
  const restartAt = (step: 'begin' | 'start', host: string) =>
    new RunningCluster(hosts(DOWN, BROKEN), restarting(step, host)).view.restart;
  t.like(restartAt('begin', 's'), { step: 'stop' });
  t.like(restartAt('start', 's'), { step: 'over', failure: '' });
  t.regex(
    restartAt('begin', 'r')?.failure ?? '',
    /"koi-admin promote s --force".* shop on s fails/,
  );
});

test('F6: the explanation has a database that cannot be suspended', (t) => {
  const { driver, now } = new RunningCluster({
    r: { services: [{ ...PRIMARY, noSuspension: 'why' }] },
  });
  t.like(driver.core.explain(undefined, 0, now), {
    candidates: [{ services: [{ noSuspension: 'why' }] }],
  });
});
