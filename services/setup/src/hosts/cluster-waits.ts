// Decides from the leader's view whether a wait of a plan is over.

import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { CheckResult } from '@koi/gen/koi/cluster/v1/service_pb';
import type { Duration } from '@koi/lib/base/time';
import { PROBATION_CHECK, RUNNING_CHECK } from '@koi/lib/protocol/report';
import { refused } from '@koi/lib/terminal/command-failure';
import { type ElectorList, groupsIn, isHeard, isSameList } from './cluster-survey.ts';
import {
  requireRestartable,
  SETTLES_IN,
  troubleOn,
  whyNotReady,
  whyNoVote,
} from './host-readiness.ts';
import { whyOtherWatchdog } from './host-watchdogs.ts';
import type { ClusterWait } from './host-work.ts';
import { isDispensable } from './replica-hosts.ts';
import { whyVerdictWaits } from './verdict-wait.ts';

/** The time for which a host is watched: enough for the start and the probation of a service that fails at once. */
const WATCHED_FOR: Duration = 4_000;

/**
 * The time for which a pooler may fail to answer. koi tries to start it every few seconds, and on a busy host it may be
 * silent for a moment.
 */
const POOLER_STARTS_IN: Duration = 15_000;

/** The checks that fail because of a service's files. Others fail for a moment while a database starts. */
export const FILE_CHECKS = [PROBATION_CHECK, RUNNING_CHECK, 'addresses'];

/**
 * Returns why a wait has to continue, or undefined if it is over. Throws if it can never succeed. `waited`: the time
 * since its start.
 */
export function whyStillWaiting(
  wait: ClusterWait,
  cluster: Cluster | undefined,
  waited: Duration,
): string | undefined {
  if (cluster === undefined || cluster.leader === '') return 'nobody leads';
  switch (wait.kind) {
    case 'await-list':
      return whyOldList(cluster, wait.list, wait.voters) ?? whyNotAllVote(cluster, wait.voters);
    case 'await-votes':
      return whyNotAllVote(cluster, wait.voters);
    case 'await-maintenance':
      return whyNotInMaintenance(cluster, wait.runners);
    case 'await-holders':
      return whyMasterUnheard(cluster);
    case 'await-newcomer':
      return wait.runsServices ? whyNotServing(cluster, wait.name) : whyNoVote(cluster, wait.name);
    case 'await-checks':
      return whyUnchecked(cluster, wait.name, waited);
    case 'await-watchdog':
      return whyOtherWatchdog(cluster, wait.name, wait.device);
    case 'await-unneeded':
      return whyStillNeeded(cluster, wait.name);
    case 'await-all-ready': {
      const missing = wait.names
        .filter((name) => !isDispensable(cluster, name))
        .map((name) => whyNotReady(cluster, name))
        .find(Boolean);
      if (missing !== undefined || !wait.rebooting) return missing;
      requireRestartable(cluster, wait.rebooting);
      return wait.isStillMaster ? undefined : whyNeededAsMaster(cluster, wait.rebooting);
    }
    case 'await-calm':
      requireNoTrouble(cluster, wait.name);
      return waited < WATCHED_FOR ? `nothing has failed on ${wait.name} so far` : undefined;
    case 'await-verdict':
      return whyVerdictWaits(wait, cluster, waited);
    case 'await-poolers':
      return whyNoPooler(cluster, wait.names, waited);
  }
}

/** M19: returns why the role may still go back to a host. Throws if it has the role, contrary to the plan. */
function whyNeededAsMaster(cluster: Cluster, name: string): string | undefined {
  const groups = [cluster, ...cluster.groups];
  const held = groups.find(({ master, target }) => (target || master) === name);
  if (held !== undefined)
    throw refused(
      `${name} is master, so it was not rebooted${held.undone && `: ${held.undone}`}`,
      'when `koi-admin get-cluster` says READY, run the command again',
    );
  const tried = groups.find(({ returnTo }) => returnTo === name);
  return tried && `the services have not run for long enough on ${tried.master}`;
}

function whyOldList({ electors, leader }: Cluster, wanted: ElectorList, voters: readonly string[]) {
  const list = electors.map(({ name, address, priority }) => ({ name, address, priority }));
  const isNew = voters.includes(leader) && isSameList(list, wanted);
  return isNew ? undefined : `the leader ${leader} is still using the old list`;
}

function whyNotAllVote(cluster: Cluster, voters: readonly string[]): string | undefined {
  return voters.map((name) => whyNoVote(cluster, name)).find(Boolean);
}

function whyNotInMaintenance(cluster: Cluster, names: readonly string[]): string | undefined {
  const silent = names.find((name) => !isHeard(cluster, name, 'runner'));
  if (silent !== undefined) return `koi-runner on ${silent} is not responding`;
  const late = groupsIn(cluster)
    .flatMap(({ runners }) => runners)
    .filter(({ state }) => state !== RunnerState.DISCONNECTED)
    .find(({ name, maintenance }) => names.includes(name) && cluster.maintenance && !maintenance);
  return late && `${late.name} has not confirmed maintenance`;
}

/**
 * Returns advice if a group's master is not heard, otherwise undefined. M8: a master that has died in maintenance is
 * never counted out by the clock.
 */
function whyMasterUnheard(cluster: Cluster): string | undefined {
  const group = groupsIn(cluster).find(
    ({ master }) => master && !isHeard(cluster, master, 'runner'),
  );
  if (group === undefined) return undefined;
  const command = ['koi-admin', 'confirm-down', group.master, ...group.option].join(' ');
  return (
    `the master ${group.master} is not responding, and no host is taking over: ` +
    `if it is switched off, run \`${command}\``
  );
}

/** Returns why a new host is not ready yet, or undefined if it is. Throws if one of its services has failed. */
function whyNotServing(cluster: Cluster, name: string): string | undefined {
  if (!isHeard(cluster, name, 'runner')) return `koi-runner on ${name} is not responding`;
  const trouble = troubleOn(cluster, name, [PROBATION_CHECK, RUNNING_CHECK]);
  if (trouble !== undefined) {
    throw refused(
      `${name} has joined the cluster, but one of its services is not working: ${trouble}`,
      `run \`koi-admin failures ${name}\` for details. koi will retry the service automatically`,
    );
  }
  // In maintenance no service starts.
  return cluster.maintenance ? whyNoVote(cluster, name) : whyNotReady(cluster, name);
}

/**
 * Returns the check on a new host that keeps its group from being READY, or undefined if none does. Throws if it is not
 * merely pending, and still fails after `SETTLES_IN`.
 */
function whyUnchecked(cluster: Cluster, name: string, waited: Duration): string | undefined {
  // In maintenance no check runs.
  if (cluster.maintenance) return undefined;
  const failed = groupsIn(cluster)
    .filter(({ blocked }) => blocked.length > 0)
    .flatMap(({ runners }) => runners.find((one) => one.name === name)?.services ?? [])
    .flatMap(({ name: service, checks }) =>
      checks
        .filter(({ result }) => result === CheckResult.FAILED)
        .map(({ text, untried }) => ({ text: `${service} on ${name}: ${text}`, untried })),
    );
  const faults = failed.filter(({ untried }) => !untried).map(({ text }) => text);
  if (faults.length > 0 && waited >= SETTLES_IN)
    throw refused(
      [`${name} has joined the cluster, but koi is not READY`, ...faults].join('\n'),
      'fix that, and run `koi-setup status` to check the result',
    );
  if (failed[0] !== undefined) return failed[0].text;
  // A check may need a status after the one that has made the host ready.
  return waited < WATCHED_FOR ? `no check has failed on ${name} so far` : undefined;
}

function whyStillNeeded(cluster: Cluster, name: string): string | undefined {
  if (isHeard(cluster, name, 'runner')) return `${name} is still responding`;
  for (const { master, waiting, replicated, runners } of groupsIn(cluster)) {
    const hasOthers = runners.some((one) => one.name !== name);
    if (master === name) return waiting || `${name} is still master`;
    const set = replicated.find(({ inSync }) => inSync.includes(name));
    if (set !== undefined && hasOthers) return waiting || `${set.service} still relies on ${name}`;
  }
  return undefined;
}

/**
 * Returns why a pooler on these hosts is not known to work, or undefined. Throws if one still fails after
 * `POOLER_STARTS_IN`.
 */
function whyNoPooler(cluster: Cluster, names: readonly string[], waited: Duration) {
  const poolers = groupsIn(cluster)
    .flatMap(({ runners }) => runners)
    .filter(({ name }) => names.includes(name) && isHeard(cluster, name, 'runner'))
    .filter(({ stopped }) => !stopped && !cluster.maintenance)
    .flatMap(({ name, services }) =>
      services.filter(({ proxy }) => proxy).map((one) => ({ ...one, host: name })),
    );
  const failures = poolers.flatMap(({ name, host, checks }) =>
    checks
      .filter((check) => check.name === 'answers' && check.result === CheckResult.FAILED)
      .map(({ text }) => `${name} on ${host}: ${text}`),
  );
  if (failures.length > 0 && waited >= POOLER_STARTS_IN)
    throw refused(
      failures.join('\n'),
      'all steps are done: install or fix the pooler on that host, and koi will start it automatically',
    );
  // A proxy with scripts of its own may never report a check.
  const silent = poolers.find(({ checks }) => checks.length === 0 && waited < WATCHED_FOR);
  return failures[0] ?? (silent && `${silent.name} on ${silent.host} has not reported yet`);
}

function requireNoTrouble(cluster: Cluster, name: string): void {
  const trouble = troubleOn(cluster, name, FILE_CHECKS);
  if (trouble === undefined) return;
  throw refused(
    trouble,
    `the hosts after ${name} still have their old services`,
    `run \`koi-admin failures ${name}\` for details, fix the problem, and run the same command again`,
  );
}
