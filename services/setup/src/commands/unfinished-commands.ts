// Decides from the hosts' notes which commands of koi-setup are unfinished. Such a command may also still be running.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import type { HostService } from '@koi/lib/services/hand-back';
import { commandOf, type Stage, type Upgrade } from '@koi/lib/services/major-upgrade';
import { groupsIn } from '../hosts/cluster-survey.ts';
import type { Facts } from '../hosts/host-facts.ts';
import { words } from '../hosts/shell-host.ts';
import { furthestOf, hostsBefore } from '../upgrade/upgrade-course.ts';

/** The traces that commands of koi-setup have left on one host. */
export interface HostNotes extends Pick<Facts, 'unfinished' | 'rebootDue'> {
  readonly name: string;
  /** Whether it has the cluster's CA. */
  readonly hasAuthority?: boolean;
  /** Whether `replace-ca` has begun there, and has not ended. */
  readonly isReplacingAuthority?: boolean;
  /** The services in which the host differs on purpose. */
  readonly differs: readonly string[];
  /** Whether `copy-services` has installed services there, and has not seen them work. */
  readonly isUnwatched: boolean;
  /** The services for which `copy-config` has begun there, and has not ended. */
  readonly configs: readonly string[];
  /** The host's services with their hand-back notes. Empty if no hand-back has ever begun there. */
  readonly services: readonly HostService[];
  readonly upgrade: Upgrade | undefined;
}

export interface UnfinishedCommand {
  readonly command: string;
  /** The state of the hosts, and what to run. */
  readonly text: string;
  /** The services that neither koi nor systemd may be running. */
  readonly mayBeDown: readonly string[];
}

type Hosts = readonly HostNotes[];
type Found = readonly UnfinishedCommand[];

/** The option that continues an upgrade from each stage. The other stages need none. */
const UPGRADE_OPTIONS: Partial<Record<Stage, string>> = {
  'going-back': '--go-back',
  returning: '--go-back',
  'gone-back': '--go-back',
  finishing: '--finish',
  finished: '--finish',
};

/**
 * Returns the commands of koi-setup that were interrupted or still run, judging by the hosts' notes. Each has advice on
 * what to run.
 */
export function unfinishedCommands(hosts: Hosts, cluster: Cluster | undefined): Found {
  const noted = [changes, handBacks, upgrades, reboots, copies].flatMap((find) => find(hosts));
  // A command that has left a note explains a missing service better than `add-service` does.
  const found = noted.length > 0 || cluster === undefined ? noted : additions(hosts, cluster);
  return [...found, ...configurations(hosts, cluster), ...replacements(hosts)];
}

function unfinished(command: string, state: string, how = 'again'): UnfinishedCommand {
  return { command, text: `${state}: run \`${command}\` ${how}`, mayBeDown: [] };
}

function namesOf(all: readonly { readonly name: string }[]): readonly string[] {
  return [...new Set(all.map(({ name }) => name))];
}

/** Finds unfinished runs of add-host, remove-host, continue-without and set-times. */
function changes(hosts: Hosts): Found {
  const commands = new Set(hosts.flatMap((host) => host.unfinished.split('\n')[0] || []));
  return [...commands].map((command) =>
    unfinished(
      command,
      'a change to the cluster has not finished, and may have left maintenance on',
    ),
  );
}

function replacements(hosts: Hosts): Found {
  if (!hosts.some(({ isReplacingAuthority }) => isReplacingAuthority)) return [];
  const state = 'the replacement of the CA has not finished, so the old keys may still be accepted';
  return [unfinished('koi-setup replace-ca', state)];
}

function handBacks(hosts: Hosts): Found {
  // Only the primary's note gets beyond `released`.
  const open = hosts.flatMap(({ name, services }) =>
    services.filter(
      ({ note }) =>
        note?.stage === 'noted' || (note?.stage === 'released' && note.handover.primary === name),
    ),
  );
  const byWish = Map.groupBy(open, ({ note }) => note?.handover.keepsStandbys);
  return [...byWish].map(([keepsStandbys, services]) => {
    const option = keepsStandbys ? ['--keep-standbys'] : [];
    const command = words('koi-setup', 'hand-back', ...namesOf(services), ...option);
    const withdrawn = services.filter(isWithdrawn);
    return {
      ...unfinished(command, 'a hand-back has not finished'),
      mayBeDown: namesOf(withdrawn),
    };
  });
}

/** Whether a hand-back has removed the service from the services directory, and has not given it to systemd yet. */
function isWithdrawn({ isInstalled, note }: HostService): boolean {
  return !isInstalled && note?.stage === 'noted';
}

function upgrades(hosts: Hosts): Found {
  const stored = new Map(hosts.map(({ name, upgrade }) => [name, upgrade]));
  const upgrade = furthestOf(stored);
  if (upgrade === undefined) return [];
  const { stage, version, service, isOneOfSeveral } = upgrade;
  const subject = `the upgrade${isOneOfSeveral ? ` of ${service}` : ''} to PostgreSQL ${version}`;
  const isEverywhere = hostsBefore(stage, upgrade, stored).length === 0;
  if (isEverywhere && (stage === 'finished' || stage === 'gone-back')) return [];
  if (isEverywhere && stage === 'upgraded')
    return [
      unfinished(
        commandOf(upgrade, '--finish'),
        `${subject} still keeps the old data`,
        'to remove it',
      ),
    ];
  return [unfinished(commandOf(upgrade, UPGRADE_OPTIONS[stage]), `${subject} has not finished`)];
}

function reboots(hosts: Hosts): Found {
  const due = namesOf(hosts.filter(({ rebootDue }) => rebootDue !== ''));
  if (!hosts.some(({ rebootDue }) => rebootDue === 'due')) return [];
  return [unfinished('koi-setup reboot', `a rolling reboot has not yet reached ${due.join(', ')}`)];
}

function copies(hosts: Hosts): Found {
  const names = namesOf(hosts.filter(({ isUnwatched }) => isUnwatched)).join(', ');
  if (names === '') return [];
  const state = `services were copied to ${names}, but koi-setup has not confirmed that they work`;
  return [unfinished('koi-setup copy-services', state, 'again, with the same arguments')];
}

/** Finds unfinished runs of copy-config, for the services that the cluster still has. */
function configurations(hosts: Hosts, cluster: Cluster | undefined): Found {
  const runners = cluster && groupsIn(cluster).flatMap((group) => group.runners);
  return [...new Set(hosts.flatMap(({ configs }) => configs))]
    .filter(
      (service) => runners?.some(({ services }) => namesOf(services).includes(service)) ?? true,
    )
    .map((service) =>
      unfinished(
        words('koi-setup', 'copy-config', service),
        `some hosts may not have loaded the new configuration of ${service}`,
      ),
    );
}

/**
 * Finds possibly unfinished runs of add-service. It leaves no note, so the only sign is a service that some hosts lack.
 */
function additions(hosts: Hosts, cluster: Cluster): Found {
  return groupsIn(cluster).flatMap(({ runners }) => {
    const working = runners.filter(
      ({ state }) => state === RunnerState.MASTER || state === RunnerState.STANDBY,
    );
    return namesOf(working.flatMap(({ services }) => services)).flatMap((service) => {
      const without = namesOf(
        working.filter(({ services }) => !namesOf(services).includes(service)),
      );
      const lacking = hosts.filter(({ name }) => without.includes(name));
      if (lacking.length === 0 || hosts.some(({ differs }) => differs.includes(service))) return [];
      const state = `${service} is missing on ${namesOf(lacking).join(', ')}`;
      return unfinished(
        'koi-setup add-service',
        state,
        'again with the same arguments, if it was interrupted',
      );
    });
  });
}
