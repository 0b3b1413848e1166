// Tests what a leader makes of hosts that differ: its warnings, its verdict on a failover, and its choice of a master.
import { PROBATION_CHECK, type Report, type ServiceReport } from '@koi/lib/protocol/report';
import { serviceReportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { emptySet } from '../choice/sealed-data.ts';
import { type Driver, LED_AT } from '../elector-core.fixture.ts';
import { attachAll, HOLDING, led, reporting } from '../mastership/led-cluster.fixture.ts';
import { needing, RunningCluster } from '../mastership/running-cluster.fixture.ts';
import { emptinessWarnings } from './host-warnings.ts';

type Runners = Readonly<Record<string, Partial<Report>>>;

const AT = LED_AT + 1_000;

function having(part: Partial<ServiceReport> = {}): Partial<Report> {
  return { services: [serviceReportOf('web', { digests: 'agent=aaaa port=1111', ...part })] };
}

function installed(text: string): Partial<Report> {
  const checks = [{ name: 'unit-package', result: 'passed', text }] as const;
  const readings = [{ service: 'web', statusAge: 0, checks, lags: [], progress: undefined }];
  return { ...having(), readings };
}

const MASTER = { ...HOLDING, ...installed('2.4'), ...having({ state: 'promoted' }) };

const NEVER_WORKED = having({
  state: 'failed',
  onProbation: true,
  checks: [{ name: PROBATION_CHECK, result: 'failed', text: 'start has failed' }],
});

function cluster(others: Runners, master: Partial<Report> = {}): Driver {
  const runners = { r: { ...MASTER, ...master }, ...others };
  const driver = led({ runners: Object.keys(runners) });
  attachAll(driver, Object.keys(runners));
  reporting(driver, LED_AT + 50, AT, runners);
  return driver;
}

function warningsOf(driver: Driver): string {
  return (driver.core.cluster(AT).warnings ?? []).join('\n');
}

const WARNED: readonly (readonly [title: string, standby: Partial<Report>, says: RegExp])[] = [
  ['lacks a service', {}, /^s differs from the master r: it lacks web\. /],
  [
    'has another service',
    { services: [serviceReportOf('mail')] },
    /: it lacks web; the master lacks mail\. /,
  ],
  ['has another value', having({ digests: 'agent=aaaa port=2222' }), /values for web\.port\. /],
  ['leaves a setting out', having({ digests: 'agent=aaaa' }), /values for web\.port\. /],
  ['has another agent', having({ digests: 'agent=bbbb unit=3333' }), /values for web\.agent\. /],
  ['has another package', installed('2.2'), /in web: .* package is 2\.2 instead of 2\.4\. /],
  ['has another priority', having({ priority: 7 }), /values for web\.priority\. /],
  ['has a service that never worked', NEVER_WORKED, /^web has never worked on s: /],
  ['is an hour ahead', { ...having(), reportTime: AT + 3_600_000 }, /^the clock of s is .* ahead /],
  [
    'is an hour behind',
    { ...having(), reportTime: AT - 3_600_000 },
    /^the clock of s is .* behind /,
  ],
];

for (const [title, standby, says] of WARNED) {
  test(`a warning names a host that ${title}`, (t) => {
    t.regex(warningsOf(cluster({ s: standby })), says);
  });
}

const QUIET: readonly (readonly [title: string, standby: Partial<Report>])[] = [
  ['is the same', having()],
  ['lacks a service on purpose', { differs: ['web'] }],
  ['has another value on purpose', { ...having({ digests: 'agent=aaaa' }), differs: ['web.port'] }],
  ['has the same package', installed('2.4')],
  ['has another package on purpose', { ...installed('2.2'), differs: ['web.unit-package'] }],
  ['is passive', { mode: 'passive' }],
  ['has not read its services directory yet', { state: 'disconnected' }],
  ['is some seconds ahead', { ...having(), reportTime: AT + 59_000 }],
];

for (const [title, standby] of QUIET) {
  test(`no warning names a host that ${title}`, (t) => {
    t.is(warningsOf(cluster({ s: standby })), '');
  });
}

test('a disabled service causes a warning only if it leaves no host', (t) => {
  const disabled = { ...having({ state: 'stopped', disabled: true }), state: 'failed' } as const;
  t.is(warningsOf(cluster({ s: disabled })), '');
  t.regex(warningsOf(cluster({ s: disabled }, disabled)), /^the file "disabled" in web keeps all/);
});

test('BLOCKED: each standby lacks a service of the master, unless that service is new or leaves', (t) => {
  const blocked = (part: Partial<ServiceReport>) =>
    cluster({ s: {} }, having({ state: 'promoted', ...part })).core.cluster(AT).blocked;
  t.deepEqual(blocked({}), ['s could take over only some of the services: it lacks web']);
  t.deepEqual(blocked({ onProbation: true }), []);
  t.deepEqual(blocked({ removed: true }), []);
});

test('`why` ranks a host that lacks a service last, even behind one that has failed lately', (t) => {
  const driver = cluster({ s: { priority: 9 }, u: { ...having(), sinceFailure: 1_000 } });
  const found = driver.core.explain(undefined, 0, AT);
  const standbys = found.kind === 'explained' ? found.candidates.filter((one) => !one.master) : [];
  t.like(standbys, [{ runner: 'u' }, { runner: 's', rule: 'lacks-service' }]);
});

const CHOSEN: readonly (readonly [title: string, others: Runners, chosen: string])[] = [
  ['is the last choice', { s: { priority: 9 }, u: having() }, 'u'],
  ['is chosen if no other is left', { s: {} }, 's'],
  ['on purpose keeps its priority', { s: { priority: 9, differs: ['web'] }, u: having() }, 's'],
];

for (const [title, others, chosen] of CHOSEN) {
  test(`a host that lacks a service of the dead master ${title}`, (t) => {
    const driver = cluster(others);
    reporting(driver, AT + 50, AT + 4_000, others);
    t.is(driver.core.cluster(AT + 4_000).master, chosen);
  });
}

test('a host learns that a service on probation works on the master, and not before', (t) => {
  const proven = (part: Partial<ServiceReport>) => {
    const standby = { ...having({ onProbation: true }), bulletin: 0 };
    return cluster({ s: standby }, having(part)).assigned('s')?.bulletin?.proven;
  };
  t.deepEqual(proven({ state: 'promoted' }), ['web']);
  t.deepEqual(proven({ state: 'promoted', onProbation: true }), []);
  t.deepEqual(proven({ state: 'promoting' }), []);
});

test('strict gets a warning on the only runner', (t) => {
  const inSync = [{ ...emptySet('s1', ['r']), commits: 'strict' } as const];
  const r = needing({});
  t.regex(
    `${new RunningCluster({ r }, { inSync }).view.warnings}`,
    /commits do not wait for any standby/,
  );
  t.deepEqual(new RunningCluster({ r, s: r }, { inSync }).view.warnings, []);
});

test('a cluster without any service gets a warning', (t) => {
  t.regex(`${emptinessWarnings(new RunningCluster({ s: {} }).view)}`, /protects nothing/);
  t.deepEqual(emptinessWarnings(new RunningCluster({ s: needing({}) }).view), []);
});

test('an elector that would notify nobody is a warning, which does not block', (t) => {
  const running = new RunningCluster({ b: {} }, { master: 'a', masterSession: 'session-a' });
  const condition = {
    http: 'unset',
    httpProblem: '',
    diskProblem: '',
    lacksReceiver: true,
  } as const;
  const heartbeat = { kind: 'heartbeat', leading: false, term: 0, round: 1, condition } as const;
  running.driver.hear('b', heartbeat, running.now);
  t.regex(`${running.view.warnings}`, /because b has no receiver: run `koi-setup notify`/);
  t.deepEqual(running.view.blocked, []);
});
