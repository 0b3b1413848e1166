// Writes the metrics for Prometheus: the cluster as this host's elector sees it.
import type { Clock, Duration } from '@koi/lib/base/time';
import { addHostMetrics, addWatchdogMetric } from '@koi/lib/protocol/host-metrics';
import { READ_REPLICA_STATES } from '@koi/lib/protocol/in-sync-set';
import {
  createMetricsText,
  type Labels,
  type Sample,
  type Value,
} from '@koi/lib/protocol/metrics-text';
import { IMPACTS } from '@koi/lib/protocol/verdict-impact';
import type { Elector } from '../../core/elector.ts';
import { type ClusterView, type RunnerView, VERDICT_STATES } from '../../core/facts/view.ts';
import { failoversOf } from '../../core/timeline/failovers.ts';
import { verdictOf } from '../../core/views/verdict.ts';
import type { CertificateDates } from '../admin/certificate-dates.ts';
import type { Identity } from '../wire/wire.ts';

export interface MetricsSource {
  readonly self: Identity;
  readonly clock: Pick<Clock, 'now'>;
  readonly core: Pick<Elector, 'cluster' | 'publicRolesOf'>;
  readonly certificates: CertificateDates;
  readonly lag: () => Duration;
  readonly notificationsFailed: () => number;
}

/** Returns a function that renders the present metrics in Prometheus' text format. */
export function createMetrics(source: MetricsSource): () => string {
  const view = () => source.core.cluster(source.clock.now());
  /** The changes of the master that are complete: both the old and the new master are known. */
  const completed = (seen: ClusterView) =>
    failoversOf(seen).filter(
      ({ from, promotedAt, resumed }) => from !== undefined && promotedAt !== undefined && !resumed,
    );
  /** The epochs that began before this elector started. All service groups share one count of epochs. */
  const earlier = new Set(completed(view()).map(({ epoch }) => epoch));
  /** The later ones, and whether each change of the master was planned. */
  const changes = new Map<number, boolean>();
  return () => {
    const seen = view();
    for (const { epoch, planned } of completed(seen))
      if (!earlier.has(epoch)) changes.set(epoch, planned);
    return metricsText(source, seen, [...changes.values()]);
  };
}

function metricsText(
  source: MetricsSource,
  view: ClusterView,
  changes: readonly boolean[],
): string {
  const { cluster, name: host } = source.self;
  const { add, text } = createMetricsText(cluster, host);

  /** The services in no group, and each group, with the last report of this host's runner if it is heard. */
  const groups = [{ ...view, name: '' }, ...(view.groups ?? [])].map((group) => {
    const runner = group.runners.find(({ name }) => name === host);
    const report = runner?.state === 'disconnected' ? undefined : runner?.report;
    const labels: Labels = group.name === '' ? {} : { group: group.name };
    return { ...group, labels, report, scriptTimes: runner?.scriptTimes ?? [] };
  });
  const each = (read: (group: (typeof groups)[0]) => Value) =>
    groups.map((group): Sample => [read(group), group.labels]);
  const report = groups[0]?.report;

  // M12: the charter alone does not show that a host is still master.
  const now = source.clock.now();
  const masters = each(({ name }) => source.core.publicRolesOf(name).master(now) === host);
  add('master', masters);
  add('leader', view.leader === host);
  add('electors', view.electors.length);
  const heard = view.electors.filter((elector) => elector.heard).length;
  add('electors_heard', heard);
  const epochs = each(({ epoch }) => epoch);
  add('epoch', epochs);
  add('maintenance', view.maintenance);
  add(
    'verdict',
    groups.flatMap((group) => verdictSamples(group, group.labels)),
  );
  add(
    'verdict_impact',
    groups.flatMap((group) => impactSamples(group, group.labels)),
  );
  add(
    'verdict_reason',
    groups.flatMap((group) => reasonSamples(group, group.labels)),
  );
  const ready = each(({ blocked }) => blocked.length === 0);
  add('failover_possible', ready);
  const takeovers = groups.flatMap(({ takeover, labels }): Sample[] =>
    takeover === undefined ? [] : [[Math.round(takeover) / 1_000, labels]],
  );
  add('takeover_seconds', takeovers);
  const inSyncHosts = groups.flatMap(({ replicated, labels }) =>
    replicated.map(({ service, inSync }): Sample => [inSync.length, { ...labels, service }]),
  );
  add('in_sync_hosts', inSyncHosts);
  add('runner_heard', report !== undefined);
  const otherElectors = view.electors.filter(({ name }) => name !== host);
  add('peer_heard', [
    ...otherElectors.map(
      ({ name: peer, heard }): Sample => [heard, { peer, daemon: 'koi-elector' }],
    ),
    ...view.runners.map(
      ({ name: peer, state }): Sample => [state !== 'disconnected', { peer, daemon: 'koi-runner' }],
    ),
  ]);
  const margins = failoversOf(view).flatMap(({ lostLease }) => {
    if (lostLease?.margin === undefined) return [];
    return lostLease.late ? -lostLease.margin : lostLease.margin;
  });
  const lastMargin = margins.slice(-1).map((margin): Sample => [margin / 1_000]);
  add('lost_lease_margin_seconds', lastMargin);
  const planned = changes.filter((one) => one).length;
  add('failovers_total', [
    [changes.length - planned, { planned: 'false' }],
    [planned, { planned: 'true' }],
  ]);
  add('notifications_failed_total', source.notificationsFailed());
  addHostMetrics(
    add,
    groups.map(({ labels, report, scriptTimes }) => ({ ...report, labels, scriptTimes })),
  );
  addWatchdogMetric(add, report?.watchdog);
  // Of all hosts, so that a read replica that is not heard has samples, too.
  const replicas = groups.flatMap(({ runners, labels }) =>
    runners.flatMap((runner) => replicaSamples(runner, labels)),
  );
  add('read_replica_state', replicas);
  add('loop_lag_seconds', [
    [source.lag() / 1_000, { daemon: 'koi-elector' }],
    [(report?.standstill?.longest ?? 0) / 1_000, { daemon: 'koi-runner' }],
  ]);
  const certificateEnd = source.certificates.expiryOf({ role: 'elector', name: host });
  if (certificateEnd !== undefined) {
    add('certificate_expiry_timestamp_seconds', certificateEnd / 1_000);
  }
  return text();
}

function verdictSamples(view: ClusterView, ofGroup: Labels): readonly Sample[] {
  const present = verdictOf(view).state;
  return VERDICT_STATES.map((state) => [state === present, { ...ofGroup, state }]);
}

function impactSamples(view: ClusterView, ofGroup: Labels): readonly Sample[] {
  const present = verdictOf(view).impact;
  return IMPACTS.map((impact) => [impact === present, { ...ofGroup, impact }]);
}

function reasonSamples(view: ClusterView, ofGroup: Labels): readonly Sample[] {
  const all = verdictOf(view).findings.map(
    ({ code, impact, host: subject = '', service = '' }) => ({
      ...ofGroup,
      code,
      impact,
      subject,
      service,
    }),
  );
  // Prometheus refuses two samples with the same labels.
  return [...new Map(all.map((labels) => [JSON.stringify(labels), labels])).values()].map(
    (labels) => [1, labels],
  );
}

function replicaSamples(
  { name: replica, state: own, report }: RunnerView,
  ofGroup: Labels,
): readonly Sample[] {
  return (report?.services ?? []).flatMap(({ name: service, replication }) => {
    const present = replication?.readReplica;
    if (present === undefined) return [];
    return READ_REPLICA_STATES.map(
      (state): Sample => [
        state === present && own !== 'disconnected',
        { ...ofGroup, service, replica, state },
      ],
    );
  });
}
