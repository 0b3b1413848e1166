// Checks the cluster and each host before an upgrade, and says what will happen.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RestartStep } from '@koi/gen/koi/cluster/v1/cluster_pb';
import type { Duration } from '@koi/lib/base/time';
import { formatDuration } from '@koi/lib/config/config-duration';
import {
  commandOf,
  type Upgrade,
  type UpgradeAnswer,
  type VersionChange,
} from '@koi/lib/services/major-upgrade';
import { refused } from '@koi/lib/terminal/command-failure';
import { requireLosslessStepDown, whyNotReady } from '../hosts/host-readiness.ts';
import { type DatabaseGroup, groupWith, isStrict } from './database-group.ts';
import { describeRemoval } from './removal-plan.ts';
import { notesOf, type UpgradeHosts } from './upgrade-hosts.ts';

/** The estimated duration of the steps besides the conversion of the schema, if no processor is overloaded. */
const STEPS_TAKE: Duration = 12_000;

/** The PostgreSQL service to upgrade. */
export interface Database {
  readonly service: string;
  /** All hosts that have the service. */
  readonly names: readonly string[];
  readonly group: DatabaseGroup;
}

/** Returns what the hosts that have a service have told about it. */
function copiesOf(service: string, { facts }: Pick<UpgradeHosts, 'facts'>) {
  return [...facts].flatMap(([name, own]) =>
    own.services.flatMap((one) =>
      one.service === service ? { ...one, name, load: own.load } : [],
    ),
  );
}

/** Finds the hosts and the group of a PostgreSQL service. Throws if a host with the database does not answer. */
export function databaseIn(cluster: Cluster, hosts: UpgradeHosts, service: string): Database {
  const own = copiesOf(service, hosts);
  const group = groupWith(service, cluster);
  for (const { name, services } of group.runners) {
    const why = hosts.absent.get(name);
    if (
      why !== undefined &&
      (services.length === 0 || services.some((one) => one.name === service))
    )
      throw refused(
        why,
        `the upgrade needs every host that has the database: repair ${name}, or remove it from the cluster`,
      );
  }
  const isRunner = ({ name }: { name: string }) => group.runners.some((one) => one.name === name);
  return { service, names: own.filter(isRunner).map(({ name }) => name), group };
}

/**
 * Throws unless an upgrade can begin: no maintenance, no rolling restart, a serving primary, and all hosts of the
 * database ready.
 */
export function requireReadyForUpgrade(
  cluster: Cluster,
  { service, names, group }: Database,
): void {
  if (cluster.maintenance)
    throw refused('maintenance is on', 'run `koi-admin maintenance off` first');
  if ((cluster.restart?.step ?? RestartStep.OVER) !== RestartStep.OVER)
    throw refused('a rolling restart is in progress', 'wait for it to finish');
  if (group.manual || !group.isServed)
    throw refused(`${service} has no primary`, 'run `koi-admin why` to see the cause');
  requireLosslessStepDown(cluster, group.master, group.name);
  for (const name of names) {
    const isStopped = group.runners.find((one) => one.name === name)?.stopped;
    const why = isStopped ? `an administrator has stopped ${name}` : whyNotReady(cluster, name);
    if (why !== undefined) throw refused(why, 'all hosts with the database must be ready');
  }
}

/**
 * Returns the host that keeps the old data for a rollback: the `named` one, or by default the standby in sync that koi
 * would promote last. Empty for "none". Throws if no suitable standby exists, or the named one is not suitable.
 */
export function chooseWayBack({ service, group }: Database, named: string | undefined): string {
  if (named === 'none') return '';
  const { master, inSync, runners } = group;
  const standbys = runners
    .filter(({ name }) => name !== master && inSync.includes(name))
    .toSorted((one, other) => other.priority - one.priority)
    .map(({ name }) => name);
  const wayBack = named ?? standbys.at(-1);
  const without =
    'to upgrade without the option to roll back, take a backup, and add `--way-back none`';
  if (wayBack === undefined)
    throw refused('no standby is in sync, so a rollback would not be possible', without);
  if (!standbys.includes(wayBack))
    throw refused(
      `${wayBack} is not a standby that is in sync`,
      `use --way-back with ${standbys.join(' or ') || 'none'}`,
    );
  if (standbys.length === 1 && isStrict(group, service))
    throw refused(
      `with synchronous: strict, commits need ${wayBack}, so it cannot keep the old data for a rollback`,
      without,
    );
  return wayBack;
}

/**
 * Collects each host's old and new directories and settings from the answers, by host. Hosts that have reported none
 * are left out.
 */
export function movesIn(
  answers: ReadonlyMap<string, UpgradeAnswer>,
): Record<string, VersionChange> {
  return Object.fromEntries(
    [...answers].flatMap(([name, { move }]) => (move ? [[name, move]] : [])),
  );
}

/** Returns a host's old and new directories and settings. Throws if it has not reported them. */
export function moveOf(moves: Upgrade['moves'], name: string): VersionChange {
  const move = moves[name];
  if (move === undefined) throw refused(`${name} has not reported where its data is`);
  return move;
}

/** Returns sentences on where the new version's programs, data and configuration are on each host. */
export function describeMoves(moves: Upgrade['moves']): readonly string[] {
  const sentence = ({ next }: VersionChange) =>
    `PostgreSQL ${next.version} runs from ${next.bin}, ` +
    `with its data in ${next.data} and its configuration in ${next.configuration}`;
  return notesOf(
    new Map(Object.entries(moves).map(([name, move]) => [name, { notes: [sentence(move)] }])),
  );
}

/**
 * Returns sentences on how long nobody can write, and what clients notice. `rehearsal`: the duration of the trial
 * restore.
 */
export function describePause(
  service: string,
  hosts: Pick<UpgradeHosts, 'facts'>,
  rehearsal: Duration,
): readonly string[] {
  // Each step waits for the slowest host. The rehearsal has already run under that load.
  const slowdown = Math.max(1, ...copiesOf(service, hosts).map(({ load = 0 }) => load));
  const estimate = Math.ceil((slowdown * STEPS_TAKE + rehearsal) / 5_000) * 5_000;
  const stop =
    `clients cannot write for about ${formatDuration(estimate)}, ` +
    "and the master's other services are demoted during that time";
  const limits = copiesOf(service, hosts).flatMap(({ pauseLimit }) => pauseLimit ?? []);
  if (limits.length === 0) return [`${stop}. Clients are disconnected`];
  const limit = Math.min(...limits);
  if (limit >= 1.5 * estimate) return [`${stop}. PgBouncer's clients wait, and stay connected`];
  const remedy = `set pause-limit: ${formatDuration(2 * estimate)} in the PgBouncer service`;
  return [
    stop,
    `risk: PgBouncer's clients get errors after ${formatDuration(limit)}. To prevent that, ${remedy}`,
  ];
}

/**
 * Returns the lines that show the user what an upgrade will do: the new paths, each host's part, the expected pause,
 * the risks, and what `--finish` removes.
 */
export function describePlan(
  upgrade: Upgrade,
  answers: ReadonlyMap<string, UpgradeAnswer>,
  hosts: UpgradeHosts,
): readonly string[] {
  const { primary, wayBack, inSync, moves } = upgrade;
  const standbys = Object.keys(moves).filter((name) => name !== primary && name !== wayBack);
  const replicas = standbys.filter((name) => !inSync.includes(name));
  return [
    ...describeMoves(moves),
    `${primary}: converts its data using hard links, and then becomes the primary again`,
    ...standbys.map((name) =>
      replicas.includes(name)
        ? `${name}: is not in sync, so it copies the data from ${primary}. ` +
          'If it is a delayed replica, it loses the earlier state that it holds'
        : `${name}: upgrades its own data using hard links if it is identical to the primary's, ` +
          `and otherwise copies the data from ${primary}`,
    ),
    ...(standbys.length === replicas.length
      ? [`risk: at first, no standby can take over from ${primary}`]
      : []),
    wayBack === ''
      ? 'risk: no host keeps the old data, so you can go back only by restoring a backup'
      : `${wayBack}: keeps the old data for a rollback, ` +
        `and serves no clients until you run \`${commandOf(upgrade, '--finish')}\``,
    ...describePause(upgrade.service, hosts, answers.get(primary)?.rehearsal ?? 0),
    ...notesOf(answers),
    ...describeRemoval(answers, '--finish '),
  ];
}
