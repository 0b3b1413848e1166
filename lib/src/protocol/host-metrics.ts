// The metrics of one host's services. They are the same whether koi-elector or koi-runner serves them.
import type { Duration } from '../base/time.ts';
import { BUILD } from '../base/version.ts';
import type { MetricName } from './metric-list.ts';
import type { AddMetric, Labels, Sample, Value } from './metrics-text.ts';
import { SCRIPT_TIME_BOUNDS, type ScriptTimes, SERVICE_STATES } from './report.ts';
import { CHECK_RESULTS } from './service-health.ts';
import type { ServiceView } from './service-view.ts';
import { WATCHDOG_STATES, type WatchdogState } from './watchdog-state.ts';

/** One group of services on this host. */
interface HostGroup {
  readonly labels: Labels;
  /** Absent: the runner is not heard. */
  readonly services?: readonly ServiceView[];
  readonly leaseLeft?: Duration | undefined;
  readonly scriptTimes: readonly ScriptTimes[];
}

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
    name: 'standby_lag_seconds',
    samples: ({ lags = [] }) =>
      lags.map(({ host, delay }) => [delay && delay / 1_000, { standby: host }]),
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

/** Adds one host's Prometheus metrics: koi's version, the leases, and the services' states, health and script times. */
export function addHostMetrics(add: AddMetric, groups: readonly HostGroup[]): void {
  add('build_info', [[1, { ...BUILD }]]);
  const leases = groups.flatMap(({ labels, leaseLeft }): Sample[] =>
    leaseLeft === undefined ? [] : [[leaseLeft / 1_000, labels]],
  );
  add('lease_left_seconds', leases);
  const services = groups.flatMap(({ labels, services: own = [] }) =>
    own.map((service) => ({ service, labels: { ...labels, service: service.name } })),
  );
  const states = services.flatMap(({ service, labels }) =>
    SERVICE_STATES.map((state): Sample => [state === service.state, { ...labels, state }]),
  );
  add('service_state', states);
  const restarts = services.map(({ service, labels }): Sample => [service.restarts ?? 0, labels]);
  add('service_restarts_total', restarts);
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
}

/** Adds the state of the host's watchdog, which all groups share. Adds nothing if there is no watchdog to report. */
export function addWatchdogMetric(add: AddMetric, watchdog: WatchdogState | undefined): void {
  if (watchdog === undefined) return;
  const states = WATCHDOG_STATES.map((state): Sample => [state === watchdog.state, { state }]);
  add('watchdog_state', states);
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
