// Tests the leader's part in rule M15 as far as the written stories do not.
import type { Report, ServiceReport } from '@koi/lib/protocol/report';
import { serviceReportOf } from '@koi/lib/protocol/report.fixture';
import type { Check } from '@koi/lib/protocol/service-health';
import test from 'ava';
import type { Command } from '../facts/input.ts';
import { needing, RunningCluster } from './running-cluster.fixture.ts';

const QUICK = needing({});
const SLOW = needing({ backlog: 40_000 });

function order(cluster: RunningCluster, command: Command): void {
  const { driver, now } = cluster;
  driver.order(command, now);
  if (driver.sent('store').length > 0) driver.storeAll(['b', 'c'], now);
}

test('M15: a slow host is promoted without force if the master does not serve clients', (t) => {
  const cluster = new RunningCluster({ r: { state: 'live' }, s: SLOW });
  order(cluster, { kind: 'promote', runner: 's' });
  t.is(cluster.view.target, 's');
});

test('M15: the leader only objects to a slow successor, so a master that does not decline continues', (t) => {
  const cluster = new RunningCluster({ s: QUICK });
  const objection = () => cluster.driver.assigned('r')?.switchover?.objection;
  order(cluster, { kind: 'promote', runner: 's' });
  t.is(objection(), undefined);
  cluster.run(500, { s: SLOW });
  t.regex(objection() ?? '', /^a takeover would take about 40 s/);
  t.is(cluster.view.target, 's');
  cluster.run(500, { s: QUICK });
  t.is(objection(), undefined);
});

test('M15: the leader does not object to a forced switchover', (t) => {
  const cluster = new RunningCluster({ s: SLOW });
  order(cluster, { kind: 'promote', runner: 's', force: true });
  t.like(cluster.driver.assigned('r')?.switchover, { forced: true, objection: undefined });
});

test('M15: only a decline of the present switchover counts, and the view has its reason', (t) => {
  const cluster = new RunningCluster({ s: QUICK });
  order(cluster, { kind: 'promote', runner: 's' });
  const { number = 0 } = cluster.driver.assigned('r')?.switchover ?? {};
  const declining = (which: number) => ({ declinedSwitchover: { number: which, text: 's1: no' } });
  cluster.run(200, { r: declining(number - 1), s: QUICK });
  t.like(cluster.view, { target: 's', givenUp: undefined });
  cluster.run(200, { r: declining(number), s: QUICK });
  const givenUp = 'the switchover to s was abandoned, and r stays master: s1: no';
  t.like(cluster.view, { master: 'r', epoch: 4, target: undefined, givenUp });
});

test('M15: a master that an administrator has stopped cannot decline', (t) => {
  const cluster = new RunningCluster({ s: QUICK });
  order(cluster, { kind: 'promote', runner: 's' });
  order(cluster, { kind: 'stop', runner: 'r' });
  t.like(cluster.driver.assigned('r'), { target: 'stopped', switchover: undefined });
});

test('M15: a rolling restart waits for a quick successor, and ends with the reason if it is given up', (t) => {
  const cluster = new RunningCluster({ s: SLOW });
  order(cluster, { kind: 'restart', runners: ['r'] });
  cluster.run(1_000, { s: SLOW });
  t.like(cluster.view, { target: undefined, restart: { step: 'begin' } });
  cluster.run(200, { s: QUICK });
  t.is(cluster.view.target, 's');
  cluster.run(200, { s: SLOW });
  const { number = 0, objection: text = '' } = cluster.driver.assigned('r')?.switchover ?? {};
  cluster.run(500, { r: { declinedSwitchover: { number, text } }, s: SLOW });
  t.regex(
    cluster.view.restart?.failure ?? '',
    /^no other host .*: a takeover would take about 40 s/,
  );
});

function checkOf(meaning: Partial<Check> = {}): Check {
  return { name: 'test', result: 'failed', text: 'it is broken', ...meaning };
}

function failing(meaning?: Partial<Check>): Partial<Report> {
  return { services: [serviceReportOf('s1', { checks: [checkOf(meaning)] })] };
}

function masterWith(part: Partial<ServiceReport>): Partial<Report> {
  return { services: [serviceReportOf('s1', { state: 'promoted', ...part })] };
}

const FULL = failing({ prevents: 'serving' });
const DIFFERENT = failing({ prevents: 'some-clients' });
const PENDING = masterWith({ pendingRestart: 'port' });
const SICK = masterWith({ checks: [checkOf({ prevents: 'serving' })] });
const ROOTED = masterWith({ checks: [checkOf({ prevents: 'move' })] });

for (const [title, runners, isRefused] of [
  ['a full disk', { s: FULL }, true],
  ['a difference that turns clients away', { s: DIFFERENT }, true],
  ['a full disk while the master has a failed check', { r: SICK, s: FULL }, true],
  ['a full disk while the master awaits a restart', { r: PENDING, s: FULL }, true],
  ['a difference while the master awaits a restart', { r: PENDING, s: DIFFERENT }, false],
  ['a full disk while no master serves', { r: { state: 'live' }, s: FULL }, false],
  ['an untried disk', { s: failing({ prevents: 'serving', untried: true }) }, false],
  ['no fault while the master cannot serve', { r: SICK, s: {} }, false],
  ["no fault while the master's name cannot follow", { r: ROOTED, s: {} }, true],
  ['another failed check', { s: failing() }, false],
] as const) {
  test(`M15: a successor with ${title} is ${isRefused ? 'promoted only by force' : 'accepted'}`, (t) => {
    const cluster = new RunningCluster(runners);
    order(cluster, { kind: 'promote', runner: 's' });
    t.is(cluster.view.target, isRefused ? undefined : 's');
    order(cluster, { kind: 'promote', runner: 's', force: true });
    t.is(cluster.view.target, 's');
  });
}

test('M15: the leader objects if the disk of the successor fills up meanwhile', (t) => {
  const cluster = new RunningCluster({ s: QUICK });
  order(cluster, { kind: 'promote', runner: 's' });
  cluster.run(200, { s: FULL });
  const objection = 's1 on s fails the check test: it is broken';
  t.like(cluster.driver.assigned('r')?.switchover, { objection });
});

test('M15: a rolling restart waits for a successor that would serve, even with another failed check', (t) => {
  const cluster = new RunningCluster({ s: FULL, u: FULL });
  order(cluster, { kind: 'restart', runners: ['r'] });
  cluster.run(1_000, { s: FULL, u: FULL });
  t.like(cluster.view, { target: undefined, restart: { step: 'begin' } });
  cluster.run(200, { s: FULL, u: failing() });
  t.is(cluster.view.target, 'u');
});
