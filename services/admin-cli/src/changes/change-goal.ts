// The changes that commands request: the call, and the state of the cluster in which the change is complete.
import { type Cluster, RestartStep } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { type Runner, RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { type Service, ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { groupOption } from '@koi/lib/base/group-name';
import type { Duration } from '@koi/lib/base/time';
import { PROBATION_CHECK } from '@koi/lib/protocol/report';
import { outageOf, staysDown } from '@koi/lib/protocol/service-outage';
import { type Failure, misused, refused } from '@koi/lib/terminal/command-failure';
import type { Answer, Question, Request } from '../electors/ask-elector.ts';
import { clusterOf, waitingOf } from '../render/cluster-page.ts';

/** An API call that changes the cluster, with its request. */
type ChangeCall = {
  [Name in Question]: Answer<Name> extends { revision: bigint }
    ? { readonly call: Name; readonly request: Request<Name> }
    : never;
}[Question];

/**
 * Describes a change of the cluster for `requestChange`: the API call, and how to recognise that the change is
 * complete.
 */
export type ClusterChange = ChangeCall & {
  /** What the change does: "promoting b". */
  readonly title: string;
  /**
   * Returns the result; undefined: the change is not complete yet. Throws if it has failed. `before`: the cluster
   * before the request. A change without a goal is complete as soon as it is committed.
   */
  readonly goal?: (now: Cluster, before: Cluster) => string | undefined;
  /** Returns the host that the change puts to work. The command fails if a service is down there in the end. */
  readonly servingHost?: (end: Cluster) => string;
  /** A line to print whenever it changes, for a change with several stages. */
  readonly stageOf?: (now: Cluster) => string | undefined;
  /** Whether it may take any time, as long as no --timeout is given. */
  readonly isOpenEnded?: boolean;
  /** Receives the leader's answer, before `goal` is first called. */
  readonly onAnswer?: (answer: Answer<ChangeCall['call']>) => void;
  /** For a change that can get lost: when to check whether it has arrived, and the error if it has not. */
  readonly arrival?: { readonly within: Duration; readonly failure: () => Failure | undefined };
  readonly danger?: Danger | undefined;
};

/** The reason why the user must confirm a change, unless --yes is given. */
export interface Danger {
  /** What the user types to confirm, such as the name of the runner. */
  readonly word: string;
  /** The command or option that needs the confirmation. */
  readonly needs: string;
  readonly advice: string;
  /** Whether the question shows what data each host had when it was last heard. */
  readonly showsData?: boolean;
}

/**
 * Describes the change that makes `runner` master. It is complete when the runner's services are promoted. With
 * `acceptLoss` the user must confirm it.
 */
export function promoteChange(
  runner: string,
  { force = false, acceptLoss = false } = {},
): ClusterChange {
  const advice = `any data that ${runner} does not have will be lost permanently`;
  return {
    call: 'promoteRunner',
    request: { runner, force, acceptLoss },
    title: `promoting ${runner}`,
    servingHost: masterOf,
    danger: acceptLoss
      ? { word: runner, needs: '--accept-loss', advice, showsData: true }
      : undefined,
    goal(now) {
      if (isGoingBack(now)) return undefined;
      if (now.master === runner) return settledMaster(now);
      if (now.undone !== '')
        throw refused(
          now.undone,
          `${settledMaster(now) ?? 'nobody is master'}: repair ${runner} before you try again`,
        );
      if (now.target === runner) return undefined;
      if (now.target !== '') throw refused(`another command has requested ${now.target} as master`);
      const why =
        runnerOf(now, runner)?.rejected ||
        now.givenUp ||
        'another command or a failure prevented it';
      throw refused(`${runner} did not become master: ${why}`);
    },
  };
}

/** M19: whether a service has failed on the new master, and the role is about to go back, or is on its way. */
export function isGoingBack(now: Cluster): boolean {
  if (now.undone !== '') return now.target !== '' || (now.master !== '' && !settledMaster(now));
  return now.returnTo !== '' && outagesOf(runnerOf(now, now.master)).length > 0;
}

/**
 * Describes the change for `promote --accept-loss` without a runner: the leader chooses the host with the most data. It
 * is complete when there is a master. Throws a usage error without `acceptLoss`.
 */
export function promoteBestChange({ acceptLoss = false }): ClusterChange {
  if (!acceptLoss)
    throw misused(
      "missing required argument 'runner'",
      'run `koi-admin --help` to list the commands',
    );
  const advice =
    'if there is no other way to elect a master, the last writes on the unreachable hosts will be lost permanently';
  return {
    call: 'acceptLoss',
    request: {},
    title: 'promoting the host with the most data',
    servingHost: masterOf,
    danger: { word: 'accept-loss', needs: '--accept-loss', advice, showsData: true },
    goal(now) {
      if (now.master !== '' || now.target !== '') return settledMaster(now);
      throw refused(`the chosen host did not become master: ${activityOf(now)}`);
    },
  };
}

/**
 * Describes the change that demotes the master and suspends elections. It is complete when there is no master, and no
 * connected runner is promoted.
 */
export function demoteChange(_: string, { group = '' }): ClusterChange {
  const option = groupOption(group);
  const title = `demoting the master until you run \`koi-admin elect${option}\` or \`koi-admin promote${option}\``;
  const goal = (now: Cluster) => {
    if (!now.manual) throw refused('another command has resumed elections');
    const promoted = connected(now).some((runner) => runner.promoted);
    return now.master !== '' || promoted ? undefined : 'nobody is master';
  };
  return { call: 'demoteMaster', request: {}, title, goal };
}

/**
 * Describes the change that resumes elections after a `demote`. It is complete when a master has promoted its services.
 */
export function electChange(): ClusterChange {
  const goal = (now: Cluster) => {
    if (now.manual) throw refused('another command has demoted the master');
    return settledMaster(now);
  };
  return {
    call: 'electMaster',
    request: {},
    title: 'electing a master',
    goal,
    servingHost: masterOf,
  };
}

/**
 * Describes the change that turns maintenance on or off, as `wish` ("on" or "off") says. It is complete when all
 * connected runners have confirmed it.
 */
export function setMaintenanceChange(wish: string): ClusterChange {
  const on = wish === 'on';
  const goal = (now: Cluster) => {
    if (now.maintenance !== on)
      throw refused(`another command has turned maintenance ${on ? 'off' : 'on'}`);
    const heard = connected(now);
    if (heard.some(({ maintenance }) => maintenance !== on)) return undefined;
    return `maintenance is ${wish}: ${heard.length} of ${now.runners.length} runners have confirmed it`;
  };
  return { call: 'setMaintenance', request: { on }, title: `turning maintenance ${wish}`, goal };
}

/** Describes the change that starts the services of a stopped runner. It is complete when they run. */
export function startChange(runner: string, { ungrouped = false } = {}): ClusterChange {
  const goal = (now: Cluster) => {
    const groups = groupsWith(runner, now, ungrouped).map((name) => clusterOf(now, name));
    const isComplete = [now, ...groups].every((one) => isStarted(one, runner));
    return isComplete ? `${runner} is running${outagesOn(runnerOf(now, runner))}` : undefined;
  };
  return {
    call: 'startRunner',
    request: { runner, ungrouped },
    title: `starting ${runner}`,
    goal,
    servingHost: () => runner,
  };
}

/**
 * Describes the change that stops a runner's services. It is complete when they are down and, if the runner was master
 * and another one can be, that one has taken over.
 */
export function stopChange(
  runner: string,
  { ungrouped = false, force = false } = {},
): ClusterChange {
  const goal = (now: Cluster, before: Cluster) => {
    const isComplete =
      isStopped(runner, now, before) &&
      groupsWith(runner, now, ungrouped).every((name) =>
        isStopped(runner, clusterOf(now, name), clusterOf(before, name)),
      );
    if (!isComplete) return undefined;
    return `${runner} is stopped, ${now.master || 'nobody'} is master${outagesOn(runnerOf(now, now.master))}`;
  };
  const request = { runner, ungrouped, force };
  return { call: 'stopRunner', request, title: `stopping ${runner}`, goal };
}

/** Whether the runner is down in one group, and its role has passed on if it can. Throws if it was started again. */
function isStopped(runner: string, now: Cluster, before: Cluster): boolean {
  const found = runnerOf(now, runner);
  if (found?.stopped === false) throw refused(`another command has started ${runner}`);
  if (found !== undefined && !isDown(found)) return false;
  // The leader is about to record that it has stepped down.
  if (now.master === runner && found?.state === RunnerState.STOPPED && !found.promoted)
    return false;
  const followed = before.master === runner && successorsOf(now, runner).length > 0;
  return !followed || settledMaster(now) !== undefined;
}

/** The further groups that an order for this host concerns: those in which it is heard, unless `ungrouped`. */
function groupsWith(runner: string, now: Cluster, ungrouped: boolean): readonly string[] {
  const names = ungrouped ? [] : now.groups.map(({ name }) => name);
  return names.filter((group) =>
    connected(clusterOf(now, group)).some(({ name }) => name === runner),
  );
}

/**
 * Describes the change that clears a runner's failures, so that koi tries its services again. It is complete when they
 * run. An empty name means all runners.
 */
export function recoverChange(runner: string): ClusterChange {
  let recovered = false;
  const goal = (now: Cluster) => {
    const named = connected(now).filter(({ name }) => runner === '' || name === runner);
    const affected = named.filter(({ stopped }) => !stopped);
    const failed = affected.find(({ state }) => state === RunnerState.FAILED);
    if (failed !== undefined) {
      if (recovered) throw refused(`${failed.name} has failed again: ${failureOf(failed)}`);
      return undefined;
    }
    recovered = true;
    if (!affected.every(runs)) return undefined;
    const hosts = affected.map(({ name }) => name).join(', ') || 'no host';
    return `services are running on ${hosts}${affected.map(outagesOn).join('')}`;
  };
  const title = `clearing the failures of ${runner || 'all runners'}`;
  return { call: 'recoverRunner', request: { runner }, title, goal };
}

/** Describes the change that removes a runner from the cluster's records. It is complete as soon as it is committed. */
export function forgetRunnerChange(runner: string): ClusterChange {
  return { call: 'forgetRunner', request: { runner }, title: `forgetting ${runner}` };
}

/** Describes the change that makes the electors refuse a host, or only one of its keys. */
export function excludeChange(host: string, { key }: { readonly key?: string }): ClusterChange {
  const title = `excluding ${key === undefined ? host : `a key of ${host}`}`;
  return { call: 'excludeHost', request: { host, key: key ?? '' }, title };
}

/** Describes the change that ends the exclusion of a host, or of one of its keys. */
export function admitChange(host: string, { key }: { readonly key?: string }): ClusterChange {
  const title = `admitting ${key === undefined ? host : `a key of ${host}`}`;
  return { call: 'admitHost', request: { host, key: key ?? '' }, title };
}

/**
 * Describes the change that removes what the cluster has stored about a service. It is complete as soon as it is
 * committed.
 */
export function forgetServiceChange(service: string): ClusterChange {
  return {
    call: 'forgetService',
    request: { service },
    title: `forgetting the service ${service}`,
  };
}

/**
 * Describes the change by which the user vouches that a runner is powered off or fenced, so that a failover need not
 * wait for it. It is complete when another runner is master, or if none can be.
 */
export function confirmDownChange(runner: string): ClusterChange {
  const advice = `first make sure that ${runner} is powered off or fenced, or you may end up with two masters`;
  return {
    call: 'confirmRunnerDown',
    request: { runner },
    title: `confirming that ${runner} is down`,
    danger: { word: runner, needs: 'confirm-down', advice },
    goal(now) {
      const waits = now.master === runner ? now.target === runner : now.master !== '';
      if (!waits && successorsOf(now, runner).length === 0) {
        return `${runner} is confirmed down, and no other runner can become master`;
      }
      return now.master === runner ? undefined : settledMaster(now);
    },
  };
}

/**
 * Returns a sentence that names the master, or undefined if there is none or not all of its services are promoted yet.
 */
export function settledMaster(now: Cluster): string | undefined {
  const master = runnerOf(now, now.master);
  const settled =
    master?.state === RunnerState.MASTER &&
    master.services.every((one) => one.state === ServiceState.PROMOTED || isLeftOut(one));
  return settled ? `${master.name} is master (epoch ${now.epoch})${outagesOn(master)}` : undefined;
}

function masterOf({ master }: Cluster): string {
  return master;
}

/** F4: the end of a result, with the contained services that a host runs without. Empty if there is none. */
function outagesOn(runner: Runner | undefined): string {
  return outagesOf(runner)
    .map((text) => `, but ${text}`)
    .join('');
}

function outagesOf(runner: Runner | undefined): readonly string[] {
  if (runner === undefined) return [];
  return runner.services
    .filter((one) => outageOf(one) && (runner.state === RunnerState.MASTER || !UP.has(one.state)))
    .map((one) => `${one.name} has failed on ${runner.name} (${outageOf(one)})`);
}

/** F4: throws if a host runs without a contained service after a change, so that a script notices the outage. */
export function requireServices(end: Cluster, host: string): void {
  const runner = runnerOf(end, host);
  const outages = outagesOf(runner);
  if (outages.length === 0) return;
  const { name = 'SERVICE' } = (outages.length === 1 && runner?.services.find(outageOf)) || {};
  throw refused(
    outages.join('\n'),
    `everything else is complete: fix the problem, then run \`koi-admin restart-service ${name} --host ${host}\``,
  ).withEffect('complete');
}

/** Returns the cluster's runner with this name, or undefined if there is none. */
export function runnerOf({ runners }: Cluster, name: string): Runner | undefined {
  return runners.find((runner) => runner.name === name);
}

function connected({ runners }: Cluster): readonly Runner[] {
  return runners.filter(({ state }) => state !== RunnerState.DISCONNECTED);
}

const { STARTED, PROMOTED, PROMOTING, DEMOTING, STOPPED, FAILED } = ServiceState;
const UP: ReadonlySet<ServiceState> = new Set([STARTED, PROMOTED, PROMOTING, DEMOTING]);
const DOWN: ReadonlySet<ServiceState> = new Set([STOPPED, FAILED]);

/** Whether the runner's services run. Throws if the runner has failed, or is stopped again. */
function isStarted(cluster: Cluster, name: string): boolean {
  const runner = runnerOf(cluster, name);
  if (runner?.stopped) throw refused(`another command has stopped ${name}`);
  if (runner?.state === RunnerState.FAILED)
    throw refused(`${name} has failed: ${failureOf(runner)}`);
  return runner !== undefined && runs(runner);
}

/** Whether the runner is at least live, and all services that it needs are up. */
function runs({ state, services }: Runner): boolean {
  return (
    state >= RunnerState.LIVE &&
    services.every((service) => UP.has(service.state) || isLeftOut(service))
  );
}

/** Whether its host works without this service: it was removed, has never worked there, or its failure is contained. */
function isLeftOut(service: Service): boolean {
  const { removed, checks } = service;
  return removed || staysDown(service) || checks.some(({ name }) => name === PROBATION_CHECK);
}

function isDown({ state, services }: Runner): boolean {
  // A disconnected runner cannot report that its services are down.
  return state === RunnerState.DISCONNECTED || services.every((one) => DOWN.has(one.state));
}

/** The runners that could be elected instead of another one. */
function successorsOf({ runners, maintenance, manual }: Cluster, name: string) {
  if (maintenance || manual) return [];
  return runners.filter((runner) => runner.name !== name && runner.rejected === '');
}

/**
 * Returns why a runner has failed: the first failure of a service that is not contained, or else the leader's reason
 * why the runner cannot be master. Empty if there is neither.
 */
export function failureOf({ services, rejected }: Runner): string {
  return (
    services.find(({ failure, contained }) => failure !== '' && !contained)?.failure ?? rejected
  );
}

const VERBS: Readonly<Partial<Record<ServiceState, string>>> = {
  [ServiceState.STARTING]: 'is starting',
  [ServiceState.STOPPING]: 'is stopping',
  [ServiceState.PROMOTING]: 'is promoting',
  [ServiceState.DEMOTING]: 'is demoting',
  [ServiceState.FAILING]: 'is cleaning up',
};

/** The result of `activityOf` if nothing specific is in progress, as between two steps. */
export const NO_ACTIVITY = 'waiting for the runners';

/**
 * Returns a progress line on what the cluster is doing or waiting for: "a is demoting web, b is starting database",
 * "waiting: a may still be promoted".
 */
export function activityOf(cluster: Cluster): string {
  const stuck = cluster.verdict?.findings.find(({ code }) => code === 'stop-failed');
  if (stuck !== undefined) return stuck.cause;
  const busy = connected(cluster).flatMap(({ name, services }) =>
    services.flatMap((service) => {
      if (service.action === 'before-demote')
        return `${name} is preparing to demote ${service.name}`;
      const verb = VERBS[service.state];
      return verb === undefined ? [] : [`${name} ${verb} ${service.name}`];
    }),
  );
  if (busy.length > 0) return busy.join(', ');
  const [outage] = cluster.returnTo === '' ? [] : outagesOf(runnerOf(cluster, cluster.master));
  if (outage !== undefined) return `${outage}: the role will go back to ${cluster.returnTo}`;
  if (cluster.leader === '') return 'there is no leader at the moment';
  const late = connected(cluster).filter((one) => one.maintenance !== cluster.maintenance);
  if (late.length > 0) return `waiting for ${late.map(({ name }) => name).join(', ')} to confirm`;
  if (cluster.waiting !== '') return `waiting: ${waitingOf(cluster)}`;
  const idle = cluster.runners.filter(({ rejected }) => rejected !== '');
  if (cluster.master === '' && idle.length > 0) {
    return idle.map(({ name, rejected }) => `${name} cannot become master: ${rejected}`).join(', ');
  }
  const { restart, blocked } = cluster;
  if (restart?.step === RestartStep.BEGIN && blocked.length > 0)
    return `waiting: ${blocked.join('; ')}`;
  if (restart?.step === RestartStep.SWITCHOVER && cluster.returnTo !== '' && cluster.target === '')
    return `waiting until the services have run on ${cluster.master} for some seconds`;
  return NO_ACTIVITY;
}
