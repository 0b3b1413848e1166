// Judges from the leader's view whether a standby may be rebuilt, and how far its rebuild has come.
import { type Cluster, RestartStep } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { type Runner, RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import {
  CheckResult,
  CommitPolicy,
  Prevents,
  type Service,
  ServiceState,
} from '@koi/gen/koi/cluster/v1/service_pb';
import { formatBytes } from '@koi/lib/base/byte-size';
import { type Failure, refused } from '@koi/lib/terminal/command-failure';
import { groupsIn } from '../hosts/cluster-survey.ts';
import { whyNotReady } from '../hosts/host-readiness.ts';

/** The checks of a primary that do not fail merely because its commits wait. */
const OWN_FAULTS: readonly string[] = ['answers', 'disk-takes-writes'];

/** Discarded data are not promoted, even after an accepted loss. */
const WAY_BACK =
  'before you accept a loss, read "If the primary is lost during a rebuild" in the troubleshooting guide';

/** One database on one host, with the group of services that it belongs to. */
export interface StandbyView {
  readonly cluster: Cluster;
  readonly group: ReturnType<typeof groupsIn>[number];
  readonly runner: Runner;
  readonly service: Service;
  /** The same service on the master. */
  readonly primary: Service | undefined;
  readonly inSync: readonly string[];
}

/** Finds a host's service in the leader's view. Undefined if nobody leads, or the leader does not know of it. */
export function viewOf(
  cluster: Cluster | undefined,
  host: string,
  name: string,
): StandbyView | undefined {
  if (!cluster?.leader) return undefined;
  for (const group of groupsIn(cluster)) {
    const runnerOf = (wanted: string) => group.runners.find((one) => one.name === wanted);
    const serviceOf = (owner?: Runner) => owner?.services.find((one) => one.name === name);
    const runner = runnerOf(host);
    const service = serviceOf(runner);
    if (runner === undefined || service === undefined) continue;
    const inSync = group.replicated.find((one) => one.service === name)?.inSync ?? [];
    return { cluster, group, runner, service, primary: serviceOf(runnerOf(group.master)), inSync };
  }
  return undefined;
}

/** Returns a command of koi-admin for the standby's group, in backticks. */
export function adminCommand({ group }: StandbyView, ...words: readonly string[]): string {
  return `\`${['koi-admin', ...words, ...group.option].join(' ')}\``;
}

/** Whether the primary's commits cannot do without this standby: with `strict`, two hosts always stay in sync (D2). */
export function holdsUpCommits({ primary, inSync, runner }: StandbyView): boolean {
  const isStrict = primary?.replication?.commits === CommitPolicy.STRICT;
  return isStrict && inSync.includes(runner.name) && inSync.length <= 2;
}

/** Whether no other standby is in sync. */
export function isLastStandby({ group, runner, inSync }: StandbyView): boolean {
  return inSync.every((name) => name === runner.name || name === group.master);
}

/** Whether the service's server is not running. */
export function isDown({ state }: Service): boolean {
  return state === ServiceState.STOPPED || state === ServiceState.FAILED;
}

function whyNoPrimary(view: StandbyView): string | undefined {
  const { group, service, primary } = view;
  const master = group.runners.find(({ name }) => name === group.master);
  if (master === undefined) return 'there is no master';
  if (master.state !== RunnerState.MASTER || primary?.state !== ServiceState.PROMOTED)
    return `${service.name} is not running as the primary on ${master.name}`;
  // A primary that waits for its only standby fails its clients, and this rebuild is the remedy.
  const checks = primary.checks.filter(
    ({ name }) => !holdsUpCommits(view) || OWN_FAULTS.includes(name),
  );
  const outage = checks.find(
    ({ result, prevents, untried }) =>
      result === CheckResult.FAILED && prevents === Prevents.SERVING && !untried,
  );
  return outage && `${service.name} on ${master.name} is not serving: ${outage.text}`;
}

/**
 * Returns the reason not to touch the standby now, or undefined if there is none. Only a serving primary is certain to
 * have every confirmed commit (D4).
 */
export function obstacleIn(view: StandbyView): Failure | undefined {
  const { cluster, group, runner } = view;
  const { name } = runner;
  if (cluster.maintenance)
    return refused(
      'maintenance is on, so koi does not know which host has the newest data, and would start no copy',
      'run `koi-admin maintenance off` first',
    );
  if (group.master === name)
    return refused(
      `${name} is the master, and only a standby can be rebuilt`,
      `if its data is damaged, first switch over with ${adminCommand(view, 'promote', 'HOST')}`,
    );
  if (runner.state === RunnerState.DISCONNECTED)
    return refused(`koi-runner on ${name} is not responding`, 'start koi-runner on that host');
  const isRestarting = (cluster.restart?.step ?? RestartStep.OVER) !== RestartStep.OVER;
  if (group.target !== '' || isRestarting)
    return refused(
      `a ${isRestarting ? 'rolling restart' : 'switchover'} is in progress`,
      'wait until it is over, and run the same command again',
    );
  const why = whyNoPrimary(view);
  if (why === undefined) return undefined;
  return refused(
    `${why}, so ${name} may have the only copy of confirmed commits`,
    'another host must be serving first: run `koi-admin why` to find the cause',
    ...(runner.stopped
      ? [`${name} is stopped: to let it take over, run ${adminCommand(view, 'start', name)}`]
      : []),
    `if you have already begun to rebuild ${name}: ${WAY_BACK}`,
  );
}

/** Returns why the standby's data must not be discarded yet, or undefined if it is stopped, and no commit needs it. */
export function whyStillInUse(view: StandbyView): string | undefined {
  const { runner, service, primary, inSync } = view;
  const hasStopped = runner.state === RunnerState.STOPPED || runner.state === RunnerState.FAILED;
  if (!runner.stopped || !hasStopped || !isDown(service))
    return `${runner.name} has not stopped yet`;
  const commitsWait = primary?.replication?.commits !== CommitPolicy.OFF;
  return commitsWait && inSync.includes(runner.name) && !holdsUpCommits(view)
    ? `commits still rely on ${runner.name}`
    : undefined;
}

/** Returns what the standby is doing or lacks, or undefined if it replicates again. */
export function whyNotRebuilt({
  cluster,
  group,
  runner,
  service,
}: StandbyView): string | undefined {
  const subject = `${service.name} on ${runner.name}`;
  if (group.master === '') return `there is no master: ${WAY_BACK}`;
  if (runner.stopped) return `${runner.name} is stopped`;
  if (service.progress !== undefined) {
    const { text, doneBytes, totalBytes } = service.progress;
    const sizes = [doneBytes, totalBytes].flatMap((bytes) =>
      bytes === undefined ? [] : formatBytes(Number(bytes)),
    );
    return `${subject} ${text}${doneBytes === undefined ? '' : `: ${sizes.join(' of ')}`}`;
  }
  // Neither the host's vote nor its other groups matter here.
  const { runners, master, replicated } = group;
  const alone = { ...cluster, runners, master, replicated, groups: [], electors: [] };
  const why = whyNotReady(alone, runner.name);
  const check = service.checks.find(
    ({ result, untried }) => result !== CheckResult.PASSED && !untried,
  );
  const cause = service.failure || check?.text;
  return why && cause && !why.includes(cause) ? `${why} (${cause})` : why;
}
