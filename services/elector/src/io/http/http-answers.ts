// Answers the HTTP requests of load balancers (health checks), Prometheus (metrics) and browsers (the status page).

import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { toJson } from '@bufbuild/protobuf';
import { ClusterSchema } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { FailoverSchema } from '@koi/gen/koi/cluster/v1/event_pb';
import type { Duration } from '@koi/lib/base/time';
import { METRICS_TYPE } from '@koi/lib/protocol/metrics-text';
import { newWarnings } from '@koi/lib/protocol/outage-warning';
import type { ServiceView } from '@koi/lib/protocol/service-view';
import type { HttpQuery, Reply } from '@koi/lib/server/http-server';
import { runsOnlyOnMaster } from '@koi/lib/settings/setting-digests';
import type { Elector } from '../../core/elector.ts';
import type { Input } from '../../core/facts/input.ts';
import type { ClusterView, RunnerView } from '../../core/facts/view.ts';
import { incidentsOf } from '../../core/views/incident-views.ts';
import { clusterToWire, viewToWire } from '../admin/wire-view.ts';
import type { PeerBuilds } from '../peers/peer-builds.ts';
import { type HealthQuestion, type HostStanding, readHealthPath } from './health-paths.ts';
import { createMetrics, type MetricsSource } from './metrics.ts';

const UNKNOWN_PATH =
  'unknown path: try /ui, /metrics, /cluster, /primary or /replica, among others\n';

/** The status page. Its policy allows its own script and style, and nothing from elsewhere. */
async function readPage(): Promise<Reply> {
  const text = await readFile(new URL('./page.html', import.meta.url), 'utf8');
  const hashOf = (tag: string) => {
    const [, inside = ''] = new RegExp(`<${tag}>([^]*?)</${tag}>`).exec(text) ?? [];
    return `'sha256-${createHash('sha256').update(inside).digest('base64')}'`;
  };
  const own = `script-src ${hashOf('script')}; style-src ${hashOf('style')}; connect-src 'self'`;
  const policy = `default-src 'none'; ${own}; base-uri 'none'; form-action 'none'; frame-ancestors 'none'`;
  return { status: 200, type: 'text/html', headers: { 'content-security-policy': policy }, text };
}

/** How often a waiting request checks whether the reports have arrived. */
const CHECK_EVERY: Duration = 20;

export interface HttpAnswersOptions extends MetricsSource {
  readonly core: Pick<Elector, 'cluster' | 'publicRolesOf' | 'awaitsMaster'>;
  readonly feed: (input: Input) => void;
  readonly builds?: PeerBuilds;
}

/** Returns the elector's HTTP handler. It serves health checks, `/cluster`, `/metrics` and the status page. */
export function createHttpAnswers(options: HttpAnswersOptions) {
  const { self, clock, core, certificates, builds, feed } = options;
  const view = () => core.cluster(clock.now());
  const metrics = createMetrics(options);

  function describe(name: string, group: string, runners: readonly RunnerView[]): HostStanding {
    const state = runners.find((runner) => runner.name === name)?.state ?? 'disconnected';
    return {
      role: core.publicRolesOf(group).of(name, clock.now()),
      state,
      lag: lagOf(name, runners),
    };
  }

  function answerHealth(asked: HealthQuestion, parameters: HttpQuery['parameters']): Reply {
    const { group, host: name } = asked;
    const whole = view();
    const found = group === '' ? whole : whole.groups?.find((one) => one.name === group);
    const { runners = [], master = '', epoch = 0, replicated = [] } = found ?? {};
    const host = describe(name, group, runners);
    const body = { cluster: self.cluster, group: group || undefined, host: name, ...host };
    const reason = asked.objection(host, parameters);
    // The charter would not do: an elector that has just started may have an old one.
    const serving = core.publicRolesOf(group).reported(clock.now())?.name ?? name;
    const isGone = serving !== name && parameters.some(([key]) => key === 'gone');
    const isOutOfSync = replicated.some(({ inSync }) => !inSync.includes(name));
    const holds = asked.holds({ ...host, isOutOfSync });
    const status = holds && reason === undefined ? 200 : isGone ? 410 : 503;
    return json(status, { ...body, master, epoch, reason });
  }

  const wireOf = (whole: ClusterView) => clusterToWire(self.cluster, whole, certificates, builds);

  /** The format of Patroni's `/cluster`, with koi's own data in `cluster`. */
  function answerCluster(): Reply {
    const whole = view();
    const members = whole.runners.map(({ name, report }) => {
      const { role, state } = describe(name, '', whole.runners);
      return {
        name,
        role: role === 'master' ? 'leader' : 'replica',
        state: state === 'disconnected' ? 'stopped' : 'running',
        host: report?.address ?? '',
      };
    });
    const { cluster: scope } = self;
    return json(200, {
      scope,
      members,
      pause: whole.maintenance,
      cluster: toJson(ClusterSchema, wireOf(whole)),
    });
  }

  /** The data of the page, which asks for it every second. */
  function answerPage(): Reply {
    const whole = view();
    const changes = incidentsOf(whole)
      .filter(({ from }) => from !== undefined)
      .map((one) => toJson(FailoverSchema, viewToWire(FailoverSchema, one)));
    const [failover, ...earlier] = changes.reverse();
    const idle = [whole, ...(whole.groups ?? [])]
      .flatMap(({ runners }) => runners.flatMap(({ report }) => report?.services ?? []))
      .filter(({ digests }) => runsOnlyOnMaster(digests));
    const standingBy = [...new Set(idle.map(({ name }) => name))];
    const shown = wireOf(whole);
    shown.warnings = [...newWarnings(shown.warnings, shown.verdict?.findings)];
    const cluster = toJson(ClusterSchema, shown);
    return json(200, { asked: self.name, cluster, failover, earlier, standingBy });
  }

  return async ({ path, parameters }: HttpQuery): Promise<Reply> => {
    const question = readHealthPath(path, self.name);
    // Only recent reports show who is master (M12), and an elector that does not lead gets fewer of them until a client
    // asks (P11). So the client waits for them.
    const host = path === '/cluster' ? undefined : (question?.host ?? self.name);
    feed({ kind: 'master-asked', host });
    while (core.awaitsMaster(host, clock.now())) await delay(CHECK_EVERY);
    if (question !== undefined) return answerHealth(question, parameters);
    if (path === '/cluster') return answerCluster();
    if (path === '/metrics') return { status: 200, type: METRICS_TYPE, text: metrics() };
    if (path === '/ui/events') return answerPage();
    return path === '/ui' ? await readPage() : { status: 404, text: UNKNOWN_PATH };
  };
}

/** The greatest lag of a host's services, by the master's recent readings. Undefined unless each of them is known. */
function lagOf(host: string, runners: readonly RunnerView[]): number | undefined {
  const services: readonly ServiceView[] =
    runners.find(({ state }) => state === 'master')?.report?.services ?? [];
  const lags = services
    .filter(({ replication, lags = [] }) => replication !== undefined || lags.length > 0)
    // Files that lag keep no reader from a database.
    .filter(({ lags = [] }) => lags.every(({ delay }) => delay === undefined))
    .map(({ lags = [] }) => lags.find((lag) => lag.host === host))
    .map((lag) => lag?.replayBytes ?? lag?.bytes);
  const known = lags.filter((lag) => lag !== undefined);
  return known.length > 0 && known.length === lags.length ? Math.max(...known) : undefined;
}

function json(status: number, value: object): Reply {
  return { status, type: 'application/json', text: `${JSON.stringify(value)}\n` };
}
