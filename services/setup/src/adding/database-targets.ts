// Judges whether a host can get a database's service, and plans the packages and the cluster that it lacks.

import { formatBytes } from '@koi/lib/base/byte-size';
import { type FoundServer, textIn } from '@koi/lib/services/host-inventory';
import { refused } from '@koi/lib/terminal/command-failure';
import { type AddingStep, requestStep } from './adding-work.ts';
import type { DatabaseKind } from './database-kinds.ts';
import { describeData, type FirstServerChoice, hasUserData, moveAwayHint } from './first-server.ts';
import type { Obstacles } from './obstacles.ts';
import type { Draft } from './service-draft.ts';
import { installSteps, type Target } from './service-recipe.ts';

/** The bytes that must be free besides the data, for the log that is written during a copy. */
const ROOM_MARGIN = 64 * 1_024 ** 2;

/** The server that all hosts should have. `key` and `version` are empty while no host has one. */
export interface WantedServer extends FirstServerChoice {
  readonly draft: Draft;
  readonly kind: DatabaseKind;
  readonly key: string;
  readonly version: string;
  readonly port: number;
}

/**
 * Returns the host's database server with the wanted key, preferably one with data of its own. Undefined if there is
 * none.
 */
export function serverOn({ inventory }: Target, { key }: WantedServer): FoundServer | undefined {
  const fitting = inventory.servers?.filter((server) => server.key === key) ?? [];
  return fitting.find(({ data }) => data === 'own') ?? fitting[0];
}

/**
 * Whether the host uses Debian's PostgreSQL clusters. Only then can it have several servers, each with its own
 * configuration directory.
 */
function hasClusters({ inventory }: Target, { kind }: WantedServer): boolean {
  return kind.hasClusters === true && inventory.installer === 'apt-get';
}

/** The empty clusters of Debian's packages that are in the way. */
function spareClusters(host: Target, goal: WantedServer): readonly FoundServer[] {
  const isInTheWay = ({ key, port, isRunning, startsAtBoot }: FoundServer) =>
    key === goal.key
      ? port !== goal.port && isRunning
      : port === goal.port && (isRunning || startsAtBoot);
  const isSpare = ({ key, data, hasOnlyAccounts }: FoundServer) =>
    data === 'empty' ||
    (data === 'own' && hasOnlyAccounts && key === goal.key && host !== goal.first);
  const servers = hasClusters(host, goal) ? (host.inventory.servers ?? []) : [];
  return servers.filter((one) => isSpare(one) && !one.isMarked && isInTheWay(one));
}

/** Throws if koi may not take over or replace the server's data. */
function requireSpareData(
  host: Target,
  server: FoundServer,
  { first, draft, kind }: WantedServer,
): void {
  const placed = { host, server };
  if (server.isMarked) {
    if (draft.existing !== undefined) return;
    throw refused(
      `the data in ${server.directory} on ${host.name} is managed by koi, or was never handed back`,
      'if its service was removed, restore the service with `koi-setup copy-services DIR`',
      moveAwayHint(placed, kind),
    );
  }
  if (server.obstacle !== undefined) throw refused(`on ${host.name}: ${server.obstacle}`);
  if (host === first || !hasUserData(server)) return;
  throw refused(
    `${describeData(placed)}\nnothing was changed, ` +
      `because a copy of the data on ${first.name} would overwrite that data`,
    moveAwayHint(placed, kind),
  );
}

function requireFreePort(host: Target, goal: WantedServer): void {
  const { servers = [], ports } = host.inventory;
  const { key, port } = goal;
  const spare = spareClusters(host, goal);
  const there = servers.filter((one) => one.port === port && (one.isRunning || one.startsAtBoot));
  const rival = there.find((one) => one.key !== key && !spare.includes(one));
  const remedy = 'stop and disable it, or choose another port with port=NUMBER';
  if (rival !== undefined)
    throw refused(
      `on ${host.name}, the server in ${rival.directory} already uses port ${port}`,
      remedy,
    );
  if (ports.includes(port) && !there.some(({ isRunning }) => isRunning))
    throw refused(`on ${host.name}, another program is already listening on port ${port}`, remedy);
}

/**
 * Throws if the host has another version of the server. Only some packages of PostgreSQL can be installed next to
 * another version.
 */
function requireSameVersion(host: Target, goal: WantedServer): void {
  const { kind, key, version, model, first } = goal;
  const { versions = [], servers = [] } = host.inventory;
  if (version === '' || hasClusters(host, goal) || model?.isPgdg) return;
  const isSame = versions.includes(version) && servers.some((one) => one.key === key);
  if (versions.length === 0 || isSame) return;
  const nameOf = (server: FoundServer | undefined) => server?.settings['program'] ?? kind.title;
  throw refused(
    `${host.name} has ${nameOf(servers[0])} ${versions.join(', ')}, but needs ${nameOf(model)} ${version}`,
    `koi does not replace an installed server: install the same version on ${host.name} as on ${first.name}`,
  );
}

/**
 * Throws if the host lacks the disk space for a copy of the data. Returns a remark if there is room for one copy only.
 */
function checkDiskSpace(
  host: Target,
  server: FoundServer,
  { first, model }: WantedServer,
): readonly string[] {
  if (host === first || model?.data !== 'own' || server.data === 'standby') return [];
  const room = `${host.name} has ${formatBytes(server.freeBytes)} free for ${server.directory}`;
  if (server.freeBytes < model.bytes + ROOM_MARGIN) {
    const needed = formatBytes(model.bytes + ROOM_MARGIN);
    throw refused(
      `${room}, but a copy of the data on ${first.name} needs ${needed}`,
      'free up disk space on that host',
    );
  }
  const isTight = server.freeBytes < 2 * model.bytes;
  return isTight ? [`${room}, which is not enough for the second copy that a repair may need`] : [];
}

/** Throws if only one of this host and the first host uses Debian's layout of PostgreSQL clusters. */
export function requireSameFamily(host: Target, goal: WantedServer): void {
  if (hasClusters(host, goal) !== hasClusters(goal.first, goal))
    throw refused(
      `${host.name} and ${goal.first.name} must run Linux distributions of the same family`,
    );
}

/**
 * Checks a host's data, server version, port and disk space, and records in `obstacles` why it cannot get the database.
 * Returns warnings for the user.
 */
export function checkDatabaseHost(
  host: Target,
  goal: WantedServer,
  obstacles: Obstacles,
): readonly string[] {
  const server = serverOn(host, goal);
  obstacles.try(() => server && requireSpareData(host, server, goal), host);
  obstacles.try(() => requireSameVersion(host, goal), host);
  obstacles.try(() => requireFreePort(host, goal), host);
  return obstacles.try(() => server && checkDiskSpace(host, server, goal), host) ?? [];
}

/** Whether the host's data stay, as those of the primary or of a standby. */
export function keepsData(host: Target, goal: WantedServer): boolean {
  const { data, isMarked } = serverOn(host, goal) ?? {};
  return data === 'standby' || (data === 'own' && (host === goal.first || isMarked === true));
}

/**
 * Returns the host's database accounts that a copy of the first host would discard. An account that the first host has,
 * too, comes back with the copy. A copy of Redis replaces none.
 */
function discardedAccounts(host: Target, goal: WantedServer): readonly string[] {
  if (host === goal.first || keepsData(host, goal) || goal.kind.sharesPassword) return [];
  const { data, accounts, accountsError } = serverOn(host, goal) ?? {};
  if (accounts === undefined)
    return data === 'empty' ? [`all its accounts, which koi cannot read: ${accountsError}`] : [];
  const copied = serverOn(goal.first, goal)?.accounts ?? [];
  return accounts.filter((one) => !copied.includes(one));
}

/** Returns the names of the owner's accounts that stay on a host, and that koi needs for itself. */
function takenAccounts(
  host: Target,
  goal: WantedServer,
  all: readonly Target[],
): readonly string[] {
  // Once koi runs the primary, a standby may have koi's own accounts from it.
  if (!keepsData(host, goal) || goal.first.hasService) return [];
  const reserved = ['koi', ...all.map(({ name }) => `koi-${name}`)];
  return serverOn(host, goal)?.koiNames?.filter((name) => reserved.includes(name)) ?? [];
}

/** Returns sentences on the database logins that will stop working on a host. The user has to confirm them. */
export function lossesOn(
  host: Target,
  goal: WantedServer,
  all: readonly Target[],
): readonly string[] {
  const { losses = [] } = serverOn(host, goal) ?? {};
  const lost = discardedAccounts(host, goal);
  const discards =
    lost.length === 0
      ? []
      : [`copying the data from ${goal.first.name} discards ${lost.join(', ')}`];
  const takeovers = takenAccounts(host, goal, all).map(
    (name) =>
      `koi takes over the account ${name}, and sets its password and privileges: ` +
      'if your clients use it, rename it first',
  );
  return [...discards, ...takeovers, ...losses].map((loss) => `on ${host.name}: ${loss}`);
}

/** Returns the step that installs the server and the tools that the host lacks, if any. */
function serverPackages(host: Target, goal: WantedServer): readonly AddingStep[] {
  const { kind, key, version, model, draft } = goal;
  const { versions = [], installer } = host.inventory;
  const isInstalled = version === '' ? versions.length > 0 : versions.includes(version);
  if (isInstalled) return installSteps(host);
  const programs = textIn(draft.settings, 'programs');
  if (programs !== '')
    throw refused(`${host.name} has no ${kind.title} in ${programs}`, 'install it on that host');
  const isPgdg = model?.isPgdg === true;
  const { names, isVersioned } = kind.packages({ installer, key, version, isPgdg });
  return installSteps(host, names, isVersioned ? '' : version);
}

/**
 * Returns the steps that stop empty Debian clusters that are in the way, and create the wanted one if it is missing.
 */
function clusterSteps(host: Target, goal: WantedServer): readonly AddingStep[] {
  const { key, port, draft } = goal;
  const stops = spareClusters(host, goal).map(({ key: cluster }) =>
    requestStep(
      host,
      { kind: 'stop-cluster', cluster },
      `stops the empty cluster ${cluster} on ${host.name}, which is in the way`,
    ),
  );
  if (serverOn(host, goal) !== undefined || 'configuration' in draft.settings) return stops;
  // Without any server, the first round of installations may have left no cluster.
  const cluster = key || `${host.inventory.versions?.at(-1)}/main`;
  const title = `creates the empty cluster ${cluster} on ${host.name}`;
  return [...stops, requestStep(host, { kind: 'create-cluster', cluster, port }, title)];
}

/**
 * Returns the steps that a host needs next for its database server. They install missing packages, or else stop empty
 * Debian clusters that are in the way and create a missing cluster or database. Empty if the host is ready. A package
 * may create a cluster, so that is decided after the installation.
 */
export function prepareHost(host: Target, goal: WantedServer): readonly AddingStep[] {
  const installation = serverPackages(host, goal);
  if (installation.length > 0) return installation;
  if (hasClusters(host, goal)) return clusterSteps(host, goal);
  const { name: agent } = goal.draft.agent;
  const needsData = goal.kind.createsData !== undefined && host === goal.first;
  if (!needsData || serverOn(host, goal)?.data !== 'none') return [];
  const title = `creates an empty database on ${host.name}`;
  return [requestStep(host, { kind: 'create-data', agent }, title)];
}
