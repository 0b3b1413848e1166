// Decides which PostgreSQL service an upgrade is about. It is pure.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { commandOf, type Upgrade, type UpgradeFacts } from '@koi/lib/services/major-upgrade';
import { hasAgent } from '@koi/lib/settings/setting-digests';
import { refused } from '@koi/lib/terminal/command-failure';
import { groupsIn } from '../hosts/cluster-survey.ts';
import { furthestOf, hasEnded, type StoredUpgrades } from './upgrade-course.ts';

/** What the command has learned of the hosts. */
export interface AskedHosts {
  readonly facts: ReadonlyMap<string, UpgradeFacts>;
  readonly stored: StoredUpgrades;
  /** The hosts that do not answer, each with the reason. */
  readonly absent: ReadonlyMap<string, string>;
}

export interface ChosenService {
  readonly service: string;
  readonly isOneOfSeveral: boolean;
}

/** Returns the PostgreSQL services that the runners have reported, including those of hosts that are down. */
function reportedIn(cluster: Cluster) {
  return groupsIn(cluster)
    .flatMap(({ runners }) => runners)
    .flatMap(({ services }) => services)
    .filter(({ digests = '' }) => hasAgent(digests, 'postgresql'))
    .map(({ name }) => ({ service: name }));
}

/**
 * Returns the `named` service, or the cluster's only one. Throws if there is none or a choice, or if
 * the upgrade of another one has not ended.
 */
export function chooseService(
  named: string | undefined,
  cluster: Cluster,
  hosts: AskedHosts,
): ChosenService {
  const reported = reportedIn(cluster);
  const last = furthestOf(hosts.stored);
  const running = last && !hasEnded(last, hosts.stored) ? last : undefined;
  const all = [...[...hosts.facts.values()].flatMap(({ services }) => services), ...reported];
  const names = [
    ...new Set([...all, ...(running ? [running] : [])].map((one) => one.service)),
  ].sort();
  const [[, firstAbsence] = []] = hosts.absent;
  const service = named ?? names[0];
  if (service === undefined || names.length === 0)
    throw refused(firstAbsence ?? 'no host has a service that uses the postgresql agent');
  if (!names.includes(service))
    throw refused(
      `no host has a PostgreSQL service named ${service}`,
      `choose one of: ${names.join(', ')}`,
    );
  const isOneOfSeveral = names.length > 1;
  if (named === undefined && isOneOfSeveral)
    throw refused(
      `the cluster has several PostgreSQL services: ${names.join(', ')}`,
      'name one with --service',
      ...(running ? [`the upgrade of ${running.service} has not finished`] : []),
    );
  if (last !== undefined && last.service !== service) requireEnd(last, hosts, isOneOfSeveral);
  return { service, isOneOfSeveral };
}

/** Throws unless all hosts of another service's upgrade know its end. The next upgrade replaces their record of it. */
function requireEnd(last: Upgrade, { stored, absent }: AskedHosts, isOneOfSeveral: boolean): void {
  const rule = 'koi upgrades one service at a time';
  if (!hasEnded(last, stored)) {
    const option = last.stage === 'upgraded' ? '--finish' : '';
    throw refused(
      `${rule}, and the upgrade of ${last.service} to ${last.version} has not finished`,
      `run \`${commandOf({ ...last, isOneOfSeveral }, option)}\``,
    );
  }
  for (const [name, why] of absent) {
    if (name in last.moves)
      throw refused(
        why,
        `${rule}, and ${name} may not know that the upgrade of ${last.service} has finished: ` +
          'repair that host, or remove it from the cluster',
      );
  }
}
