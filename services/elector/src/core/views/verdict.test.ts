// Tests the verdict on groups, on old checks, and on a promotion that does not end.
import type { Report, ServiceReport } from '@koi/lib/protocol/report';
import { downReportOf, serviceReportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import type { Charter, Decision } from '../facts/charter.ts';
import { type Runners, RunningCluster } from '../mastership/running-cluster.fixture.ts';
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
  const findings = [{ group: 'web', code: 'check-failed', host: 'r', service: 'shop' }];
  t.like(wholeVerdictOf(view), { state: 'down', reason, outages: [reason], findings });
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

const checks = [{ name: 'disk', result: 'failed', text: 'make room' }] as const;
const DOUBTED: Partial<Report> = { services: [serviceReportOf('db', { checks })] };
const PROMOTING: Partial<Report> = { services: [serviceReportOf('db', { state: 'promoting' })] };
const THREE = { runners: ['r', 's', 'u'] };

type Case = readonly [Runners, Partial<Charter>, impact: string, first: RegExp, remedy?: RegExp];

const IMPACTS: Readonly<Record<string, Case>> = {
  'a standby with a failed check': [{ s: DOUBTED }, {}, 'risky-failover', /^db on s fails/],
  'such a standby next to a dead one': [{ u: DOUBTED }, THREE, 'risky-failover', /^db on u fails/],
  'a dead standby': [{}, { runners: ['r', 's'] }, 'no-failover', /^s cannot/, /^start s\./],
  'a dead standby next to a failed check of the master': [
    { r: { services: [serviceReportOf('db', { checks, state: 'promoted' })] } },
    { runners: ['r', 's'] },
    'no-failover',
    /^s cannot/,
    /^start s\./,
  ],
  'a stopped standby': [{ s: {} }, { stopped: ['s'] }, 'no-failover', /^s cannot/, /start s"$/],
  maintenance: [
    { s: {} },
    { maintenance: true, maintenanceChange: 1 },
    'no-failover',
    /^maintenance/,
    /maintenance off/,
  ],
  'a demoted master': [{ s: {} }, { manual: true }, 'not-serving', /demoted/, /koi-admin elect/],
  'a promotion without a standby': [{ r: PROMOTING }, {}, 'not-serving', /^r has not promoted db/],
};

for (const [title, [runners, charter, impact, first, remedy = /^$/]] of Object.entries(IMPACTS))
  test(`BLOCKED means ${impact} for ${title}`, (t) => {
    const verdict = verdictOf(new RunningCluster(runners, charter).view);
    t.like(verdict, { state: 'blocked', impact });
    t.regex(verdict.reasons?.[0] ?? '', first);
    t.regex(verdict.remedy ?? '', remedy);
  });

test('an outage of a group comes before a doubt, and a shared reason is given once', (t) => {
  const doubted = new RunningCluster({ s: DOUBTED }).view;
  const groups = [
    { ...doubted, name: 'mail' },
    { ...viewWith('promoting'), name: 'web' },
  ];
  const { impact, reasons } = wholeVerdictOf({ ...doubted, groups });
  t.is(impact, 'not-serving');
  t.deepEqual(reasons, ['group web: r has not promoted db yet', ...doubted.blocked]);
});

const BUSY = [{ name: 'is-down', result: 'failed', text: 'it is busy' }] as const;

const WAYS_DOWN: Readonly<Record<string, readonly [Partial<ServiceReport>, Partial<Charter>]>> = {
  'r could not stop db': [{ state: 'failing', checks: BUSY }, { stopped: ['r'] }],
  'r is still stopping db': [{ state: 'stopping' }, { stopped: ['r'] }],
  'r is still stopping db after a failure': [{ state: 'failing', failure: 'it has crashed' }, {}],
  'r is demoting db': [{ state: 'demoting' }, { target: 's' }],
  'r is giving up the master role': [{ state: 'started' }, { target: 's' }],
};

for (const [reason, [service, charter]] of Object.entries(WAYS_DOWN))
  test(`a master on its way down is not taken for one that promotes: ${reason}`, (t) => {
    const r = { services: [serviceReportOf('db', service)] };
    const { view } = new RunningCluster({ r, s: { services: [serviceReportOf('db')] } }, charter);
    t.like(verdictOf(view), { impact: 'not-serving', reason });
  });
