// Decides from the leader's view whether a wait of `add-service` is over.

import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { CheckResult, type Service, ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { formatBytes } from '@koi/lib/base/byte-size';
import type { Duration } from '@koi/lib/base/time';
import { PROBATION_CHECK } from '@koi/lib/protocol/report';
import { isOfComparison } from '@koi/lib/protocol/service-health';
import { outageOf, staysDown } from '@koi/lib/protocol/service-outage';
import { refused } from '@koi/lib/terminal/command-failure';
import { filesServicesIn } from '../hosts/files-services.ts';
import { SETTLES_IN, whyNotReady } from '../hosts/host-readiness.ts';
import { groupOf } from './adding-survey.ts';
import type { AddingWait } from './adding-work.ts';

/** The time after a step for which the leader's view may still be from before that step. */
const VIEW_AGE_MAX: Duration = 5_000;

/** The time for which a check may still describe the server from before its restart. */
const CHECK_AGE_MAX: Duration = 15_000;

/** The time within which a group finds its master, even after an election. */
const ELECTION_MAX: Duration = 30_000;

const WORKING: readonly ServiceState[] = [ServiceState.STARTING, ServiceState.PROMOTING];

const COPY_CHECKS = ['repair', 'can-copy'];

type Group = ReturnType<typeof groupOf>;

/** The reason why a wait continues. */
export interface Delay {
  readonly missing: string;
  /** Whether a host is making progress, for example by copying data. */
  readonly isBusy?: boolean;
}

function serviceOn(group: Group, host: string, service: string): Service | undefined {
  const runner = group?.runners.find(({ name }) => name === host);
  return runner?.services.find(({ name }) => name === service);
}

/** Returns why a service has failed on a host, or undefined if it has not failed or works again. */
export function failureOn(group: Group, host: string, service: string): string | undefined {
  const found = serviceOn(group, host, service);
  if (found !== undefined && staysDown(found)) return outageOf(found);
  const { checks = [], state, failure } = found ?? {};
  const probation = checks.find(
    ({ name, result }) => name === PROBATION_CHECK && result === CheckResult.FAILED,
  );
  return probation?.text ?? (state === ServiceState.FAILED ? failure : undefined);
}

function requireNoFailure(group: Group, { names, service }: AddingWait): void {
  for (const host of names) {
    const failure = failureOn(group, host, service);
    if (failure === undefined) continue;
    throw refused(
      `${service} has failed on ${host}: ${failure}`,
      `run \`koi-admin failures ${host}\` for details. The other services are not affected`,
      'fix the problem, then run the same command again to continue',
    );
  }
}

/**
 * Throws if the check `has-listener` of a virtual address fails. Waiting would not help: a server reads its addresses
 * only at its start.
 */
function requireListener(group: Group): void {
  const faults = (group?.runners ?? []).flatMap(({ name: host, services }) =>
    services
      .flatMap(({ checks }) => checks)
      .filter(({ name, result }) => name === 'has-listener' && result === CheckResult.FAILED)
      .map(({ text }) => `on ${host}: ${text}`),
  );
  if (faults.length > 0)
    throw refused(
      faults.join('\n'),
      'the service has been added, and koi will be READY once you have fixed this',
    );
}

/** Returns a line with the progress that the service reports on a host, or no line. */
function progressOn(group: Group, host: string, service: string): readonly string[] {
  const { progress } = serviceOn(group, host, service) ?? {};
  if (progress === undefined) return [];
  const { text, doneBytes, totalBytes } = progress;
  if (doneBytes === undefined) return [`${host} ${text}`];
  const part = totalBytes
    ? `${(100n * doneBytes) / totalBytes}% of ${formatBytes(totalBytes)}`
    : formatBytes(doneBytes);
  return [`${host} ${text}: ${part}`];
}

/**
 * Returns the delay for a host whose copy of the data has failed, otherwise undefined. The progress would hide this: an
 * agent repeats a failed copy, and reports its pauses as progress.
 */
function failedCopyOn(group: Group, host: string, service: string): Delay | undefined {
  const check = serviceOn(group, host, service)?.checks.find(
    ({ name, result }) => COPY_CHECKS.includes(name) && result === CheckResult.FAILED,
  );
  return check && { missing: `${host} has no copy of the data yet: ${check.text}` };
}

/** Returns why the service has not passed its probation on a host, or undefined if it has. */
function whyOnProbation(group: Group, host: string, service: string): Delay | undefined {
  const found = serviceOn(group, host, service);
  if (found === undefined) return { missing: `${host} has not loaded ${service} yet` };
  if (!found.onProbation) return undefined;
  const cause = found.checks.find(({ name }) => name === 'status-master')?.text;
  return {
    missing: `${service} is starting on ${host}${cause ? `: ${cause}` : ''}`,
    isBusy: WORKING.includes(found.state),
  };
}

/**
 * Returns why the service does not work on a master yet, or undefined if it does. Throws if a host without the service
 * has become master.
 */
function whyUnpromoted(group: Group, wait: AddingWait, waited: Duration): Delay | undefined {
  const {
    service,
    names: [first = ''],
  } = wait;
  const master = group?.master ?? '';
  const found = serviceOn(group, master, service);
  if (found?.state === ServiceState.PROMOTED) return whyOnProbation(group, master, service);
  if (master !== '' && master !== first && found === undefined && waited > ELECTION_MAX) {
    const { rejected = '' } = group?.runners.find(({ name }) => name === first) ?? {};
    throw refused(
      `${master} became master instead of ${first}, and does not have ${service} yet`,
      rejected || 'run `koi-admin events` to see why',
      'fix the problem, then run the same command again to continue',
    );
  }
  const unproved = whyOnProbation(group, first, service);
  // The leader may wait for an administrator, as after a boot of the master in maintenance.
  if (group?.waiting && !unproved?.isBusy) return { missing: group.waiting };
  return unproved ?? { missing: `${service} is not promoted yet` };
}

/** Returns why the first host of a group without a master could not be promoted with the service yet. */
function whyUnstarted(
  group: Group,
  { service, names: [first = ''] }: AddingWait,
  waited: Duration,
): Delay | undefined {
  const found = serviceOn(group, first, service);
  if (found?.state === ServiceState.PROMOTED) return undefined;
  // If it does not become promotable, the refusal of the promotion names the cause.
  const isReady =
    found?.state === ServiceState.STARTED && (found.promotable || waited > CHECK_AGE_MAX);
  return isReady ? undefined : { missing: `${service} is starting on ${first}` };
}

/** Returns why a restart would come too early: a host's server would not know of the new address. */
function whyUnloaded(group: Group, { service, names }: AddingWait): Delay | undefined {
  const host = names.find((name) => serviceOn(group, name, service) === undefined);
  return host === undefined ? undefined : { missing: `${host} has not loaded ${service} yet` };
}

function whyHostsUnready(cluster: Cluster, { group: name, service, names }: AddingWait) {
  const group = groupOf(cluster, name);
  const failures = names.map((host) => failedCopyOn(group, host, service));
  const progress = names.flatMap((host, index) =>
    failures[index] ? [] : progressOn(group, host, service),
  );
  if (progress.length > 0) return { missing: progress.join('; '), isBusy: true };
  const failure = failures.find(Boolean);
  if (failure !== undefined) return failure;
  // Until then a standby has nothing to copy, and looks ready.
  if (
    filesServicesIn(cluster).includes(service) &&
    !group?.replicated.some((set) => set.service === service)
  )
    return { missing: `the master has not finished scanning the files of ${service} yet` };
  const isStopped = (host: string) =>
    group?.runners.some((one) => one.name === host && one.stopped);
  const started = names.filter((host) => !isStopped(host));
  const unproved = started.map((host) => whyOnProbation(group, host, service)).find(Boolean);
  // The hosts in sync are left to READY. Another group's trouble is no reason to wait.
  const own = { ...cluster, runners: group?.runners ?? [], replicated: [], groups: [] };
  const missing = started.map((host) => whyNotReady(own, host)).find(Boolean);
  return unproved ?? (missing === undefined ? undefined : { missing });
}

/** K6: returns a sentence for each comparison of a service's packages or paths in a group that has this result. */
export function differencesIn(group: Group, result: CheckResult): readonly string[] {
  return (group?.runners ?? []).flatMap(({ name: host, services }) =>
    services.flatMap(({ name, checks }) =>
      checks
        .filter((check) => isOfComparison(check) && check.result === result && !check.untried)
        .map(({ text }) => `${name} on ${host}: ${text}`),
    ),
  );
}

/**
 * Whether only faults that the addition has not caused are left: failed checks of other services, or of the master's
 * data. A pending check, or one that the new service fails on a standby, is a reason to wait.
 */
function hasOnlyEarlierFaults(group: NonNullable<Group>, service: string): boolean {
  const areEarlier = group.runners.flatMap(({ name: host, services }) =>
    services.flatMap(({ name, checks }) =>
      checks
        .filter(({ result }) => result === CheckResult.FAILED)
        .map(({ untried }) => !untried && (name !== service || host === group.master)),
    ),
  );
  return areEarlier.length > 0 && areEarlier.every(Boolean);
}

/** Returns why the service is not protected by a failover yet. Undefined if it is, or if waiting would not help. */
function whyBlocked(group: Group, { service }: AddingWait, waited: Duration): Delay | undefined {
  if (!group?.master) return { missing: group?.waiting || 'nobody is master' };
  // Waiting would not help. The command ends with the difference and its remedy.
  if (differencesIn(group, CheckResult.FAILED).length > 0) return undefined;
  const staysBlocked = waited > SETTLES_IN && hasOnlyEarlierFaults(group, service);
  if (group.blocked.length > 0 && !staysBlocked) return { missing: group.blocked.join('; ') };
  const own = serviceOn(group, group.master, service);
  const outage = own && outageOf(own);
  if (outage !== undefined) return { missing: `${service} on ${group.master}: ${outage}` };
  const isAlone = group.replicated.some((set) => set.service === service && set.inSync.length < 2);
  return isAlone ? { missing: `no standby of ${service} is in sync yet` } : undefined;
}

/**
 * Returns why a wait of `add-service` has to continue, or undefined if it is over. Throws if only an administrator
 * could end it. `waited`: the time since its start.
 */
export function delayOf(
  wait: AddingWait,
  cluster: Cluster | undefined,
  waited: Duration,
): Delay | undefined {
  if (cluster === undefined || cluster.leader === '') return { missing: 'nobody leads' };
  const group = groupOf(cluster, wait.group);
  if (waited > VIEW_AGE_MAX) requireNoFailure(group, wait);
  if (wait.kind === 'await-start') return whyUnstarted(group, wait, waited);
  if (wait.kind === 'await-promotion') return whyUnpromoted(group, wait, waited);
  if (wait.kind === 'await-loading') return whyUnloaded(group, wait);
  const delay =
    wait.kind === 'await-hosts' ? whyHostsUnready(cluster, wait) : whyBlocked(group, wait, waited);
  if (delay !== undefined && !delay.isBusy && waited > CHECK_AGE_MAX) requireListener(group);
  return delay;
}
