// Serves the metrics of a host without a vote, at the address at which an elector would. It answers nothing else: only
// electors can promise a load balancer that they never name two masters (M12).
import { messageOf } from '@koi/lib/base/caught-error';
import type { Clock } from '@koi/lib/base/time';
import { HTTP_DEFAULT } from '@koi/lib/config/config';
import type { DaemonContext } from '@koi/lib/daemon/daemon';
import { openWhenPossible } from '@koi/lib/daemon/local-socket';
import { addHostMetrics, addWatchdogMetric } from '@koi/lib/protocol/host-metrics';
import {
  createMetricsText,
  type Labels,
  METRICS_TYPE,
  type Sample,
} from '@koi/lib/protocol/metrics-text';
import { servesAsMaster } from '@koi/lib/protocol/report';
import type { WatchdogState } from '@koi/lib/protocol/watchdog-state';
import { type HttpQuery, listenHttp, type Reply } from '@koi/lib/server/http-server';
import type { RefusalLog } from '@koi/lib/server/refusal-log';
import type { Listener } from '@koi/lib/server/server';
import type { ServiceGroup } from './service-group.ts';

export type MetricsListener = Pick<Listener, 'stop'> | undefined;

interface MetricsOptions extends Pick<DaemonContext, 'config' | 'log' | 'tls'> {
  readonly address: string;
  readonly clock: Clock;
  readonly refusals: Pick<RefusalLog, 'note'>;
  /** The services in no group come first. */
  readonly groups: () => readonly ServiceGroup[];
  readonly watchdog: () => WatchdogState | undefined;
  /** Gets the reason why the address cannot be opened, and undefined when it is open. */
  readonly onProblem: (problem: string | undefined) => void;
}

/**
 * Serves /metrics over HTTP, now or as soon as the port is free: an elector that has just lost its vote may still have
 * it. If the listener cannot be set up, logs the error and returns undefined.
 */
export async function listenForMetrics(options: MetricsOptions): Promise<MetricsListener> {
  const { address, config, log, onProblem } = options;
  const others = `/ui or /hosts/${config.name}/primary`;
  const elsewhere = `this host does not vote, so it serves only /metrics: ask a voting host for ${others}\n`;
  const answer = ({ path }: HttpQuery): Reply =>
    path === '/metrics'
      ? { status: 200, type: METRICS_TYPE, text: metricsOf(options) }
      : { status: 404, text: elsewhere };
  const open = async () => {
    try {
      const listener = await listenHttp({ ...options, answer });
      onProblem(undefined);
      return listener;
    } catch (error) {
      const remedy = 'free the port, or correct http.listen and restart koi-runner';
      if (address !== HTTP_DEFAULT) onProblem(`${messageOf(error)}: ${remedy}`);
      throw error;
    }
  };
  try {
    return await openWhenPossible(`HTTP listener on ${address}`, open, options);
  } catch (error) {
    log.error(`could not open the HTTP listener: ${messageOf(error)}`);
    return undefined;
  }
}

/** Returns this host's metrics in the Prometheus text format. */
function metricsOf({ config, tls, groups: all, watchdog }: MetricsOptions): string {
  const { add, text } = createMetricsText(config.cluster, config.name);
  const groups = all().map(({ name, core, measured }) => {
    const labels: Labels = name === undefined ? {} : { group: name };
    const { state, maintenance, serviceViews: services } = core;
    const leaseLeft = maintenance ? undefined : core.leaseLeft;
    return { labels, state, maintenance, services, leaseLeft, ...measured() };
  });
  const masters = groups.map(
    ({ state, services, labels }): Sample => [servesAsMaster({ state, services }), labels],
  );
  add('master', masters);
  add('maintenance', groups[0]?.maintenance ?? false);
  addHostMetrics(add, groups);
  addWatchdogMetric(add, watchdog());
  add('loop_lag_seconds', [
    [(groups[0]?.standstill?.longest ?? 0) / 1_000, { daemon: 'koi-runner' }],
  ]);
  if (tls !== undefined) add('certificate_expiry_timestamp_seconds', tls.current.validTo / 1_000);
  return text();
}
