// Reads the verdict from an answer of the API. An elector of an earlier release sends none, so only for such an answer
// it is worked out from the other fields.
import { type Cluster, type Verdict, VerdictState } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { CheckResult, type Service } from '@koi/gen/koi/cluster/v1/service_pb';
import { withInferredFields } from './earlier-sentences.ts';
import { RUNNING_CHECK } from './report.ts';
import { prevents } from './wire-health.ts';

export type ShownVerdict = Pick<Verdict, 'state' | 'reason' | 'outages'> &
  Partial<Pick<Verdict, 'impact' | 'meaning' | 'reasons' | 'remedy'>>;

const NO_LEADER = 'nobody leads';

/**
 * Returns the verdict (READY, BLOCKED, DOWN or UNKNOWN, with its reason) on the whole cluster. If the elector has sent
 * none, it is the worst verdict of all groups.
 */
export function wholeVerdictIn(cluster: Cluster): ShownVerdict {
  if (cluster.verdict !== undefined) return cluster.verdict;
  const main = verdictIn(cluster, '');
  const worse = cluster.groups
    .map(({ name }) => ({ name, ...verdictIn(cluster, name) }))
    .filter(({ state }) => state > main.state)
    .toSorted((a, b) => b.state - a.state)[0];
  return worse === undefined ? main : { ...worse, reason: `group ${worse.name}: ${worse.reason}` };
}

/**
 * Returns the verdict (READY, BLOCKED, DOWN or UNKNOWN, with its reason) on one group of services, and derives it if
 * the elector has sent none. An empty name means the services in no group.
 */
export function verdictIn(cluster: Cluster, name: string): ShownVerdict {
  const group = cluster.groups.find((one) => one.name === name);
  const sent = group === undefined ? cluster.ungroupedVerdict : group.verdict;
  if (sent !== undefined) return sent;
  const { master, blocked, runners } = group ?? cluster;
  const holder = runners.find((one) => one.name === master);
  const isCurrent = holder?.state === RunnerState.MASTER && !cluster.maintenance;
  const services = isCurrent || blocked.length === 0 ? (holder?.services ?? []) : [];
  return earlierVerdict(master, cluster.leader === '' ? [NO_LEADER] : blocked, services);
}

/**
 * Derives the verdict for an elector of an earlier release, which sends none: UNKNOWN without a leader, DOWN if one of
 * the master's `services` has an outage, BLOCKED without a master or if `blocked` has a reason, else READY.
 */
export function earlierVerdict(
  master: string,
  blocked: readonly string[],
  services: readonly Service[],
): ShownVerdict {
  if (blocked[0] === NO_LEADER)
    return { state: VerdictState.UNKNOWN, reason: NO_LEADER, outages: [] };
  const outages = services.flatMap((service) => outageOf(service, master) ?? []);
  if (outages.length > 0) return { state: VerdictState.DOWN, reason: outages.join('; '), outages };
  const [reason = master === '' ? 'nobody is master' : ''] = blocked;
  return { state: reason === '' ? VerdictState.READY : VerdictState.BLOCKED, reason, outages };
}

/** Describes the failed check that keeps a service from serving clients. Undefined if there is none. */
function outageOf(service: Service, host: string): string | undefined {
  const check = service.checks
    .filter(({ result }) => result === CheckResult.FAILED)
    .map(({ name, text, untried, prevents: wire }) =>
      withInferredFields({
        name,
        text,
        untried,
        result: 'failed',
        prevents: prevents.fromWire(wire),
      }),
    )
    .find((one) => one.name === RUNNING_CHECK || (one.prevents === 'serving' && !one.untried));
  if (check === undefined) return undefined;
  const { name, text } = check;
  return `${service.name} on ${host} fails the check ${name}${text && `: ${text}`}`;
}
