// Decides whether a change on one host has left the cluster as well off as it was, so that the next host may follow.
import { type Cluster, VerdictImpact, VerdictState } from '@koi/gen/koi/cluster/v1/cluster_pb';
import type { Duration } from '@koi/lib/base/time';
import { refused } from '@koi/lib/terminal/command-failure';
import { groupsIn, isHeard } from './cluster-survey.ts';
import { SETTLES_IN, troubleOn, whyNoVote } from './host-readiness.ts';
import type { Step, VerdictWait } from './host-work.ts';
import { faultOf } from './service-trial.ts';
import type { Host } from './shell-host.ts';

/** The leader's view may lag behind a change for so long. */
const SEEN_IN: Duration = 2_000;

/** Returns how bad the verdict is, from 0 for READY to the rank of an outage. */
function rankOf({ verdict }: Cluster): VerdictImpact {
  if (verdict === undefined || verdict.state === VerdictState.READY)
    return VerdictImpact.UNSPECIFIED;
  return verdict.state === VerdictState.BLOCKED ? verdict.impact : VerdictImpact.NOT_SERVING;
}

/** Returns the step that waits until the verdict is as good as `before`, after a change on the host `name`. */
export function awaitVerdict(
  via: Host,
  before: Cluster,
  name: string,
  more: Pick<VerdictWait, 'tried' | 'mayWorsen' | 'acceptsNewChecks'> = {},
): Step {
  const title = `checks that the verdict is no worse after the change on ${name}`;
  return { kind: 'await-verdict', host: via, before, name, ...more, title };
}

function whyDaemonMissing(before: Cluster, cluster: Cluster): string | undefined {
  const runner = before.runners.find(
    ({ name }) => isHeard(before, name, 'runner') && !isHeard(cluster, name, 'runner'),
  );
  if (runner !== undefined) return `koi-runner on ${runner.name} is not responding`;
  return before.electors
    .filter(({ name }) => whyNoVote(before, name) === undefined)
    .map(({ name }) => whyNoVote(cluster, name))
    .find(Boolean);
}

/**
 * Returns a new fault on the hosts that have the changed services already. The earlier verdict excuses none, since a
 * command that has stopped may have made it worse. During an outage the change may be the repair.
 */
function whyTrialFails(wait: VerdictWait, cluster: Cluster): string | undefined {
  const { tried, before, mayWorsen } = wait;
  if (tried === undefined || rankOf(before) === VerdictImpact.NOT_SERVING) return undefined;
  return cluster.verdict?.findings
    .filter((one) => one.check !== 'has-listener' && !tried.olderFaults.includes(faultOf(one)))
    .filter(({ host }) => tried.hosts.includes(host))
    .find(
      ({ host, service }) =>
        tried.services.includes(service) || (tried.resumed.includes(host) && !mayWorsen),
    )?.cause;
}

function whyWorse(wait: VerdictWait, cluster: Cluster, waited: Duration): string | undefined {
  const { before, name, tried, acceptsNewChecks } = wait;
  const { findings = [], reason } = cluster.verdict ?? {};
  if (wait.mayWorsen || rankOf(cluster) <= rankOf(before)) return undefined;
  // A server listens on a changed address only after the restart that follows the copy.
  if (tried && findings.length > 0 && findings.every(({ check }) => check === 'has-listener'))
    return undefined;
  const works =
    rankOf(cluster) < VerdictImpact.NOT_SERVING &&
    troubleOn(cluster, name, []) === undefined &&
    groupsIn(cluster).every(({ replicated }) =>
      replicated.every(({ inSync }) => inSync.length > 1),
    );
  return acceptsNewChecks && works && waited >= SETTLES_IN
    ? undefined
    : `the verdict is worse than before: ${reason}`;
}

/** Returns why the next host has to wait, or undefined if it may follow. Throws if waiting has not helped. */
export function whyVerdictWaits(wait: VerdictWait, cluster: Cluster, waited: Duration) {
  const cause =
    whyDaemonMissing(wait.before, cluster) ??
    whyTrialFails(wait, cluster) ??
    whyWorse(wait, cluster, waited);
  if (cause !== undefined && waited >= 2 * SETTLES_IN)
    throw refused(
      `koi has stopped after the change on ${wait.name}, because ${cause}`,
      ...(cluster.verdict?.remedy ? [cluster.verdict.remedy] : []),
      'the remaining hosts are unchanged. Correct the mistake, and run the same command again',
    );
  return cause ?? (waited < SEEN_IN ? 'the verdict is no worse so far' : undefined);
}
