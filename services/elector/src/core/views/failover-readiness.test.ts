// Tests whether an automatic failover is reported as possible (READY), or which reasons are reported against it
// (BLOCKED).

import type { Report, ServiceReport } from '@koi/lib/protocol/report';
import { reportOf, serviceReportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { emptySet } from '../choice/sealed-data.ts';
import { charterOf, type Driver, LED_AT, lead, optionsFor } from '../elector-core.fixture.ts';
import type { Charter } from '../facts/charter.ts';
import { attachAll, HOLDING, reporting } from '../mastership/led-cluster.fixture.ts';

const AT = LED_AT + 1_000;

/** Elector a leads, and the master has the given name. */
function ready(
  part: Partial<Charter> = {},
  runners: Readonly<Record<string, Partial<Report>>> = { r: HOLDING, s: {} },
): Driver {
  const charter = charterOf(1, {
    master: 'r',
    masterSession: 'session-r',
    epoch: 4,
    runners: ['r', 's'],
    ...part,
  });
  const driver = lead({ record: { grantedTerm: 1, grantedTo: 'b', charter }, charter });
  attachAll(driver, Object.keys(runners));
  reporting(driver, LED_AT + 50, AT, runners);
  return driver;
}

function blocked(driver: Driver, now = AT): readonly string[] {
  return driver.core.cluster(now).blocked;
}

test('READY: another runner can be master, and a majority of the electors is left', (t) => {
  t.deepEqual(blocked(ready()), []);
  const onHosts = { master: 'b', masterSession: 'session-b', runners: ['b', 'c'] };
  t.deepEqual(blocked(ready(onHosts, { b: HOLDING, c: {} })), []);
});

function withNew(part: Partial<ServiceReport>): Partial<Report> {
  return { services: [serviceReportOf('database', { onProbation: true, ...part })] };
}

const FIRST_PRIMARY = { ...HOLDING, ...withNew({ state: 'promoted', promotable: false }) };
const WITHOUT_DATA = withNew({ promotable: false });

test('READY: a new service serves nobody yet, or a standby could promote it, or need not', (t) => {
  const starting = { ...HOLDING, ...withNew({ state: 'starting' }) };
  t.deepEqual(blocked(ready({}, { r: starting, s: WITHOUT_DATA })), []);
  t.deepEqual(blocked(ready({}, { r: FIRST_PRIMARY, s: withNew({}) })), []);
  t.deepEqual(blocked(ready({}, { r: FIRST_PRIMARY, s: { differs: ['database'] } })), []);
});

test("a standby that has closed an address is in the way only if the master's database has clients there", (t) => {
  const warning = (...names: readonly string[]): Partial<Report> => {
    const checks = names.map((name) => ({ name, result: 'warning', text: 'the remedy' }) as const);
    return { services: [serviceReportOf('db', { checks })], sources: ['192.0.2.1'] };
  };
  const used = { ...HOLDING, ...warning('keeps-clients', 'stays-private') };
  const unused = { ...HOLDING, ...warning('stays-private') };
  t.deepEqual(blocked(ready({}, { r: used, s: warning() })), [
    'db on s may turn clients away, because it has been restarted already. On r, the remedy',
  ]);
  t.deepEqual(blocked(ready({}, { r: used, s: warning('stays-private') })), []);
  t.deepEqual(blocked(ready({}, { r: used, s: { ...warning(), sources: undefined } })), []);
  t.deepEqual(blocked(ready({}, { r: unused, s: warning() })), []);
});

const BLOCKED: readonly {
  readonly title: string;
  readonly charter?: Partial<Charter>;
  readonly runners?: Readonly<Record<string, Partial<Report>>>;
  readonly says: RegExp;
}[] = [
  {
    title: 'maintenance',
    charter: { maintenance: true, maintenanceChange: 1 },
    says: /^maintenance is on$/,
  },
  { title: 'manual mode', charter: { manual: true }, says: /^an administrator has demoted/ },
  {
    title: 'no master',
    charter: { master: undefined, masterSession: undefined, runners: ['s'] },
    runners: { s: {} },
    says: /^nobody is master: a master unknown to this leader/,
  },
  {
    title: 'each other runner has its reason',
    charter: { runners: ['r', 's', 'u'], stopped: ['s'] },
    says: /^u cannot take over: it has not reported yet; s cannot take over: stopped by an administrator$/,
  },
  {
    title: 'a new database is promoted, and its standby has no data yet',
    runners: { r: FIRST_PRIMARY, s: WITHOUT_DATA },
    says: /^s could take over only some of the services: it cannot promote the new service database yet$/,
  },
  {
    title: 'the first promotion of a new database is under way',
    runners: { r: { ...HOLDING, ...withNew({ state: 'promoting' }) }, s: WITHOUT_DATA },
    says: /^s could take over only some of the services: it cannot promote the new service database yet$/,
  },
  {
    title: 'a new database is promoted before its standby has loaded the service',
    runners: { r: FIRST_PRIMARY, s: {} },
    says: /^s could take over only some of the services: it cannot promote the new service database yet$/,
  },
  {
    title: 'the master has booted, and its lease is not over yet',
    charter: { masterSession: 'before-the-boot' },
    runners: { r: {}, s: {} },
    says: /^the master r has restarted without its lease$/,
  },
  {
    title: 'the master has not come back with the other hosts',
    runners: { s: {} },
    says: /^the master r has not reported yet$/,
  },
  {
    title: 'nobody else',
    charter: { runners: ['r'] },
    runners: { r: HOLDING },
    says: /^there is no other runner$/,
  },
  {
    title: 'the leader waits for the target of a promote',
    charter: { target: 'u', runners: ['r', 's', 'u'] },
    says: /^u, the requested master, has not responded yet$/,
  },
  {
    title: 'another runner still has a promoted service',
    runners: { r: HOLDING, s: {}, u: { promoted: true, state: 'failed' } },
    says: /^u still has a promoted service$/,
  },
  {
    title: 'the master has not confirmed the end of maintenance',
    charter: { maintenanceChange: 2, maintenanceAcknowledged: 0 },
    says: /^r has not confirmed the end of maintenance/,
  },
];

for (const { title, charter, runners, says } of BLOCKED) {
  test(`BLOCKED: ${title}`, (t) => {
    const found = blocked(ready(charter, runners));
    t.is(found.length, says.source.split(/; [su] cannot/).length, found.join('\n'));
    t.regex(found.join('; '), says);
  });
}

test("BLOCKED: with the elector on the master's host too few would be left", (t) => {
  const onHosts = { master: 'b', masterSession: 'session-b', runners: ['b', 's'] };
  const driver = ready(onHosts, { b: HOLDING, s: {} });
  // Elector c becomes silent. Elector b, which is left, would die with the master.
  for (let now = AT + 50; now <= AT + 1_000; now += 50) {
    driver.until(now);
    if (driver.sent('heartbeat').length > 0) driver.grantAll(['b'], now);
    driver.report('b', reportOf(now, HOLDING), now);
    driver.report('s', reportOf(now), now);
  }
  t.deepEqual(blocked(driver, AT + 1_000), [
    "only 1 of 3 electors would be left, but 2 are needed: b is on the master's host, and c is not responding",
  ]);
});

test('BLOCKED: nobody leads', (t) => {
  const driver = ready();
  driver.until(AT + 5_000);
  t.deepEqual(blocked(driver, AT + 5_000), ['nobody leads']);
});

test('BLOCKED: one of two electors alone has no majority', (t) => {
  const charter = charterOf(1, {
    master: 'b',
    masterSession: 'session-b',
    epoch: 4,
    runners: ['b', 's'],
    electors: ['a', 'b'],
  });
  const options = optionsFor('a', 2);
  const record = { grantedTerm: 1, grantedTo: 'b', charter };
  const driver = lead({ record, charter, options, others: ['b'] });
  attachAll(driver, ['b', 's']);
  driver.report('b', reportOf(1, HOLDING), LED_AT + 50);
  driver.report('s', reportOf(1), LED_AT + 50);
  t.deepEqual(blocked(driver, LED_AT + 60), [
    "only 1 of 2 electors would be left, but 2 are needed: b is on the master's host",
  ]);
});

test('no host is called in sync with a master that no longer has the service', (t) => {
  const textWith = (...services: readonly ServiceReport[]) => {
    const driver = ready(
      { inSync: [emptySet('db', ['r', 's'])] },
      { r: { ...HOLDING, services }, s: {} },
    );
    return driver.core.cluster(AT).replicated[0]?.text ?? '';
  };
  t.regex(textWith(serviceReportOf('db', { state: 'promoted' })), /^db: s is in sync with r/);
  for (const text of [textWith(), textWith(serviceReportOf('db', { removed: true }))])
    t.is(text, 'db: the master r does not have this service; last in sync: r, s');
});

test('in maintenance, when no status runs, no standby is said to be in sync now', (t) => {
  const services = [serviceReportOf('db', { state: 'promoted' })];
  const driver = ready(
    { inSync: [emptySet('db', ['r', 's'])], maintenance: true },
    { r: { ...HOLDING, services }, s: {} },
  );
  t.is(driver.core.cluster(AT).replicated[0]?.text, 'db: in sync with r when maintenance began: s');
});
