// A group with two services that replicate their data, of which hosts may lack one, or be in sync for only one.
import type { InSyncSet, ReplicationReport } from '@koi/lib/protocol/in-sync-set';
import type { ServiceReport } from '@koi/lib/protocol/report';
import { serviceReportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { RunningCluster } from './running-cluster.fixture.ts';

/** The seals of each host, by service. */
type Seals = Record<string, Record<string, Partial<ReplicationReport>>>;

function setsOf(cache: readonly string[], sql: readonly string[]): InSyncSet[] {
  const rest = { number: 1, next: [], needed: undefined, end: undefined };
  return [
    { service: 'cache', members: cache, commits: 'off', ...rest },
    { service: 'sql', members: sql, commits: 'available', ...rest },
  ];
}

/** The master r dies, and the others seal. */
function afterDeath(inSync: readonly InSyncSet[], seals: Seals): RunningCluster {
  const cluster = new RunningCluster({ s: {}, t: {} }, { inSync });
  const rest = { inForce: 0, commits: undefined, replicas: [], ended: 0, acceptsLoss: false };
  let sealed = 0;
  for (let round = 0; round < 80; round += 1) {
    sealed = (cluster.driver.assigned('s') ?? cluster.driver.assigned('t'))?.seal ?? sealed;
    const reports = Object.entries(seals).map(([host, own]) => {
      const services = Object.entries(own).map(([name, told]) =>
        serviceReportOf(name, { replication: { ...rest, sealed, position: '4.5', ...told } }),
      );
      return [host, { services, bulletin: 0 }];
    });
    cluster.runWithoutMaster(200, Object.fromEntries(reports));
  }
  return cluster;
}

/** The first reason against READY if the master has the cache, and these services. */
function reasonWith(...others: readonly ServiceReport[]) {
  const r = { services: [serviceReportOf('cache', { state: 'promoted' }), ...others] };
  const s = { services: [serviceReportOf('cache'), serviceReportOf('sql')] };
  const inSync = setsOf(['r', 's'], ['r', 's']);
  return new RunningCluster({ r, s }, { inSync }).view.reasons[0]?.cause ?? '';
}

test('D12: koi is not READY while a database has no primary', (t) => {
  t.is(reasonWith(serviceReportOf('sql', { state: 'promoted' })), '');
  t.regex(
    reasonWith(),
    /^sql is missing from the services of r: .*"koi-admin forget-service sql"$/,
  );
  t.is(reasonWith(serviceReportOf('sql', { onProbation: true })), 'r has not promoted sql yet');
});

test('D12: an election that waits for a removed service names forget-service, and no loss', (t) => {
  const { view } = afterDeath(setsOf(['r', 's'], ['r']), { s: { cache: {} } });
  t.regex(view.blocked[0] ?? '', /^nobody is master: sql is missing .*forget-service sql"$/);
});

test('D11: if no host is in both sets, koi names the order, which keeps the confirmed commits', (t) => {
  const { view, driver, now } = afterDeath(setsOf(['r', 's'], ['r', 't']), {
    s: { cache: {}, sql: { position: '4.1' } },
    t: { cache: { position: '4.1' }, sql: {} },
  });
  t.regex(view.blocked[0] ?? '', /\(cache on r and s, sql on r and t\).*promote --accept-loss"$/);
  driver.order({ kind: 'accept-loss' }, now);
  driver.storeAll(['b', 'c'], now);
  t.like(driver.answered(), { choice: { runner: 't' } });
});

test("D7: a service's setting does not accept the loss of another service's commits", (t) => {
  const seals = { s: { cache: { acceptsLoss: true }, sql: {} } };
  t.is(afterDeath(setsOf(['r'], ['r']), seals).view.master, undefined);
  t.is(afterDeath(setsOf(['r'], ['r', 's']), seals).view.master, 's');
});

test('F9: the verdict names the orders that end the wait of a database that has declined', (t) => {
  const reason = reasonWith(serviceReportOf('sql', { contained: true }));
  t.regex(
    reason,
    /^sql has no primary .*demote --wait", then "koi-admin promote r --accept-loss"$/,
  );
});

test('D4: the verdict offers no loss while the awaited server is starting', (t) => {
  const cluster = afterDeath(setsOf(['r', 's'], ['s']).slice(1), {});
  const s = { services: [serviceReportOf('sql', { state: 'starting' })] };
  cluster.runWithoutMaster(2_000, { s });
  t.regex(
    cluster.view.blocked[0] ?? '',
    /sql is waiting for s, where the server is still starting$/,
  );
});
