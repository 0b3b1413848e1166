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
  readonly name: string;
  readonly help: string;
  /** A value that is not known has no sample. */
  readonly samples: (service: ServiceView) => readonly (readonly [Value | undefined, Labels?])[];
}

const secondsOf = (age: Duration | undefined) => age && age / 1_000;

const HEALTH_GAUGES: readonly HealthGauge[] = [
  {
    name: 'check_result',
    help: 'The result of a check of a service: 1 for the current result, 0 for all others.',
    samples: ({ checks = [] }) =>
      checks.flatMap(({ name: check, result }) =>
        CHECK_RESULTS.map((one) => [one === result, { check, result: one }] as const),
      ),
  },
  {
    name: 'check_age_seconds',
    help: 'How long ago a check of a service was tried.',
    samples: ({ checks = [] }) => checks.map(({ name: check, age }) => [secondsOf(age), { check }]),
  },
  {
    name: 'status_age_seconds',
    help: 'How long ago the status ended from which the checks, lags and progress of a service are.',
    samples: ({ statusAge }) => [[secondsOf(statusAge)]],
  },
  {
    name: 'standby_lag_bytes',
    help: 'How much of the data of this master a standby does not have on disk yet.',
    samples: ({ lags = [] }) => lags.map(({ host, bytes }) => [bytes, { standby: host }]),
  },
  {
    name: 'standby_replay_lag_bytes',
    help: 'How much of the data of this master a standby has not replayed yet.',
    samples: ({ lags = [] }) =>
      lags.map(({ host, replayBytes }) => [replayBytes, { standby: host }]),
  },
  {
    name: 'progress_active',
    help: 'Whether a service does long work, such as a copy of the data.',
    samples: ({ statusAge, progress }) =>
      statusAge === undefined ? [] : [[progress !== undefined]],
  },
  {
    name: 'progress_done_bytes',
    help: 'How much of the long work of a service is done.',
    samples: ({ progress }) => [[progress?.doneBytes]],
  },
  {
    name: 'progress_expected_bytes',
    help: 'The whole size of the long work of a service.',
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
  const add = (type: string, name: string, help: string, value: Value | readonly Sample[]) => {
    const samples: readonly Sample[] = typeof value === 'object' ? value : [[value]];
    if (samples.length > 0) lines.push(`# HELP ${name} ${help}`, `# TYPE ${name} ${type}`);
    for (const [own, labels = {}, suffix = ''] of samples) {
      lines.push(`${name}${suffix}${labelsText({ cluster, host, ...labels })} ${Number(own)}`);
    }
  };
  const gauge = (name: string, help: string, value: Value | readonly Sample[]) =>
    add('gauge', `koi_${name}`, help, value);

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

  gauge('build_info', 'The version of koi-elector.', [[1, { version: VERSION }]]);
  // M12: the charter alone does not show that a host is still master.
  const now = source.clock.now();
  const masters = each(({ name }) => source.core.publicRolesOf(name).master(now) === host);
  gauge('master', 'Whether this host is the master.', masters);
  gauge('leader', 'Whether the elector of this host is the leader.', view.leader === host);
  gauge('electors', 'The number of electors in the cluster.', view.electors.length);
  const heard = view.electors.filter((elector) => elector.heard).length;
  gauge('electors_heard', 'The number of electors that this one hears, including itself.', heard);
  const epochs = each(({ epoch }) => epoch);
  gauge('epoch', 'The number of the last promotion.', epochs);
  gauge('maintenance', 'Whether the cluster is in maintenance.', view.maintenance);
  const ready = each(({ blocked }) => blocked.length === 0);
  gauge('failover_possible', 'Whether another host would take over if the master failed.', ready);
  const inSyncHelp =
    'How many hosts together have every confirmed commit of a service, the master included.';
  const inSyncHosts = groups.flatMap(({ replicated, labels }) =>
    replicated.map(({ service, inSync }): Sample => [inSync.length, { ...labels, service }]),
  );
  gauge('in_sync_hosts', inSyncHelp, inSyncHosts);
  const heardHelp = 'Whether this elector hears the koi-runner of this host.';
  gauge('runner_heard', heardHelp, report !== undefined);
  const leaseHelp = 'The remaining lease of this host at the last report of its koi-runner.';
  const leases = groups.flatMap(({ labels, report: { leaseLeft } = {} }): Sample[] =>
    leaseLeft === undefined ? [] : [[leaseLeft / 1_000, labels]],
  );
  gauge('lease_left_seconds', leaseHelp, leases);
  const marginHelp =
    'The time between the last demotion after a lost lease and the next possible promotion.';
  const margins = failoversOf(view).flatMap(({ lostLease }) => {
    if (lostLease?.margin === undefined) return [];
    return lostLease.late ? -lostLease.margin : lostLease.margin;
  });
  const lastMargin = margins.slice(-1).map((margin): Sample => [margin / 1_000]);
  gauge('lost_lease_margin_seconds', marginHelp, lastMargin);
  const planned = changes.filter((one) => one).length;
  const changesHelp = 'Changes of the master since this koi-elector started.';
  add('counter', 'koi_failovers_total', changesHelp, [
    [changes.length - planned, { planned: 'false' }],
    [planned, { planned: 'true' }],
  ]);
  const failedHelp = 'Notifications that were given up.';
  add('counter', 'koi_notifications_failed_total', failedHelp, source.notificationsFailed());
  const stateHelp = 'The state of a service: 1 for the current state, 0 for all others.';
  const services = groups.flatMap(({ labels, report: { services: own = [] } = {} }) =>
    own.map((service) => ({ service, labels: { ...labels, service: service.name } })),
  );
  const states = services.flatMap(({ service, labels }) =>
    SERVICE_STATES.map((state): Sample => [state === service.state, { ...labels, state }]),
  );
  gauge('service_state', stateHelp, states);
  // Of all hosts: a read replica need not have an elector that Prometheus could ask.
  const replicaHelp =
    'The state of a read replica: 1 for the current state, 0 for all if it is not heard.';
  const replicas = groups.flatMap(({ runners, labels }) =>
    runners.flatMap((runner) => replicaSamples(runner, labels)),
  );
  gauge('read_replica_state', replicaHelp, replicas);
  for (const { name, help, samples } of HEALTH_GAUGES) {
    const known = services.flatMap(({ service, labels }) =>
      samples(service).flatMap(([value, own]): Sample[] =>
        value === undefined ? [] : [[value, { ...labels, ...own }]],
      ),
    );
    gauge(name, help, known);
  }
  const times = groups.flatMap(({ labels, scriptTimes }) =>
    scriptTimes.flatMap((script) => histogramOf(script, labels)),
  );
  add('histogram', 'koi_script_duration_seconds', 'How long scripts of services take.', times);
  const lagHelp =
    'The longest recent delay of a daemon, as on a busy host; for koi-runner within ten minutes.';
  gauge('loop_lag_seconds', lagHelp, [
    [source.lag() / 1_000, { daemon: 'koi-elector' }],
    [(report?.standstill?.longest ?? 0) / 1_000, { daemon: 'koi-runner' }],
  ]);
  const certificateEnd = source.certificates.expiryOf({ role: 'elector', name: host });
  if (certificateEnd !== undefined) {
    const help = 'When the certificate of this host expires.';
    gauge('certificate_expiry_timestamp_seconds', help, certificateEnd / 1_000);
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
