// Writes the metrics for Prometheus: the cluster as this host's elector sees it.
import type { Clock, Duration } from '@koi/lib/base/time';
import { VERSION } from '@koi/lib/base/version';
import { READ_REPLICA_STATES } from '@koi/lib/protocol/in-sync-set';
import { SCRIPT_TIME_BOUNDS, type ScriptTimes, SERVICE_STATES } from '@koi/lib/protocol/report';
import { CHECK_RESULTS } from '@koi/lib/protocol/service-health';
import type { ServiceView } from '@koi/lib/protocol/service-view';
import type { Elector } from '../../core/elector.ts';
import type { ClusterView, RunnerView } from '../../core/facts/view.ts';
import { failoversOf } from '../../core/timeline/failovers.ts';
import type { CertificateDates } from '../admin/certificate-dates.ts';
import type { Identity } from '../wire/wire.ts';
import { METRICS, type MetricName } from './metric-list.ts';

export interface MetricsSource {
  readonly self: Identity;
  readonly clock: Pick<Clock, 'now'>;
  readonly core: Pick<Elector, 'cluster' | 'publicRolesOf'>;
  readonly certificates: CertificateDates;
  readonly lag: () => Duration;
  readonly notificationsFailed: () => number;
}

type Labels = Readonly<Record<string, string>>;
type Value = number | boolean;
type Sample = readonly [value: Value, labels?: Labels, suffix?: string];

interface HealthGauge {
  readonly name: MetricName;
  /** A value that is not known has no sample. */
  readonly samples: (service: ServiceView) => readonly (readonly [Value | undefined, Labels?])[];
}

const secondsOf = (age: Duration | undefined) => age && age / 1_000;

const HEALTH_GAUGES: readonly HealthGauge[] = [
  {
    name: 'check_result',
    samples: ({ checks = [] }) =>
      checks.flatMap(({ name: check, result }) =>
        CHECK_RESULTS.map((one) => [one === result, { check, result: one }] as const),
      ),
  },
  {
    name: 'check_age_seconds',
    samples: ({ checks = [] }) => checks.map(({ name: check, age }) => [secondsOf(age), { check }]),
  },
  {
    name: 'status_age_seconds',
    samples: ({ statusAge }) => [[secondsOf(statusAge)]],
  },
  {
    name: 'standby_lag_bytes',
    samples: ({ lags = [] }) => lags.map(({ host, bytes }) => [bytes, { standby: host }]),
  },
  {
    name: 'standby_replay_lag_bytes',
    samples: ({ lags = [] }) =>
      lags.map(({ host, replayBytes }) => [replayBytes, { standby: host }]),
  },
  {
    name: 'progress_active',
    samples: ({ statusAge, progress }) =>
      statusAge === undefined ? [] : [[progress !== undefined]],
  },
  {
    name: 'progress_done_bytes',
    samples: ({ progress }) => [[progress?.doneBytes]],
  },
  {
    name: 'progress_expected_bytes',
    samples: ({ progress }) => [[progress?.totalBytes]],
  },
];

/** Returns the function that writes the present metrics. */
export function createMetrics(source: MetricsSource): () => string {
  const view = () => source.core.cluster(source.clock.now());
  /** The changes of the master that are complete: both the old and the new master are known. */
  const completed = (seen: ClusterView) =>
    failoversOf(seen).filter((one) => one.from !== undefined && one.promotedAt !== undefined);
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
  const lines: string[] = [];
  /** Adds a metric with one value, or with samples. Without samples it is left out. */
  const add = (metric: MetricName, value: Value | readonly Sample[]) => {
    const { type, help } = METRICS[metric];
    const name = `koi_${metric}`;
    const samples: readonly Sample[] = typeof value === 'object' ? value : [[value]];
    if (samples.length > 0) lines.push(`# HELP ${name} ${help}`, `# TYPE ${name} ${type}`);
    for (const [own, labels = {}, suffix = ''] of samples) {
      lines.push(`${name}${suffix}${labelsText({ cluster, host, ...labels })} ${Number(own)}`);
    }
  };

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

  add('build_info', [[1, { version: VERSION }]]);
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
  const leases = groups.flatMap(({ labels, report: { leaseLeft } = {} }): Sample[] =>
    leaseLeft === undefined ? [] : [[leaseLeft / 1_000, labels]],
  );
  add('lease_left_seconds', leases);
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
  const services = groups.flatMap(({ labels, report: { services: own = [] } = {} }) =>
    own.map((service) => ({ service, labels: { ...labels, service: service.name } })),
  );
  const states = services.flatMap(({ service, labels }) =>
    SERVICE_STATES.map((state): Sample => [state === service.state, { ...labels, state }]),
  );
  add('service_state', states);
  // Of all hosts: a read replica need not have an elector that Prometheus could ask.
  const replicas = groups.flatMap(({ runners, labels }) =>
    runners.flatMap((runner) => replicaSamples(runner, labels)),
  );
  add('read_replica_state', replicas);
  for (const { name, samples } of HEALTH_GAUGES) {
    const known = services.flatMap(({ service, labels }) =>
      samples(service).flatMap(([value, own]): Sample[] =>
        value === undefined ? [] : [[value, { ...labels, ...own }]],
      ),
    );
    add(name, known);
  }
  const times = groups.flatMap(({ labels, scriptTimes }) =>
    scriptTimes.flatMap((script) => histogramOf(script, labels)),
  );
  add('script_duration_seconds', times);
  add('loop_lag_seconds', [
    [source.lag() / 1_000, { daemon: 'koi-elector' }],
    [(report?.standstill?.longest ?? 0) / 1_000, { daemon: 'koi-runner' }],
  ]);
  const certificateEnd = source.certificates.expiryOf({ role: 'elector', name: host });
  if (certificateEnd !== undefined) {
    add('certificate_expiry_timestamp_seconds', certificateEnd / 1_000);
  }
  return `${lines.join('\n')}\n`;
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

function histogramOf(
  { service, action, counts, total }: ScriptTimes,
  ofGroup: Labels,
): readonly Sample[] {
  const labels = { ...ofGroup, service, action };
  let below = 0;
  const buckets = [...SCRIPT_TIME_BOUNDS, Number.POSITIVE_INFINITY].map((bound, index): Sample => {
    below += counts[index] ?? 0;
    const le = bound === Number.POSITIVE_INFINITY ? '+Inf' : String(bound / 1_000);
    return [below, { ...labels, le }, '_bucket'];
  });
  return [...buckets, [total / 1_000, labels, '_sum'], [below, labels, '_count']];
}

function labelsText(labels: Labels): string {
  const escaped = (value: string) =>
    value.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n');
  const pairs = Object.entries(labels).map(([name, value]) => `${name}="${escaped(value)}"`);
  return `{${pairs.join(',')}}`;
}
