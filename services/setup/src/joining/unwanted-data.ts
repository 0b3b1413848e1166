// Finds a new host's own databases, which are in the way of the cluster's copy. Debian's applications create one when
// they are installed.
import { realpathSync } from 'node:fs';
import type { FoundServer } from '@koi/lib/services/host-inventory';
import type { JoinedDatabase, NamedCluster } from '@koi/lib/services/joining-request';
import { refused } from '@koi/lib/terminal/command-failure';
import { DATABASE_KINDS, type DatabaseKind } from '../adding/database-kinds.ts';
import { stopCluster } from '../adding/debian-clusters.ts';
import { describeData, hasUserData, moveAwayHint, movingCommand } from '../adding/first-server.ts';
import { databaseInventory } from '../adding/server-inventory.ts';
import { runOrThrow, tryProgram } from '../own-host/local-programs.ts';

/** Root moves data only out of the packages' usual directories, since the database's user has named the path (A1). */
const USUAL_DIRECTORY = /^\/var\/lib\/(postgresql\/\d+\/[\w-]+|mysql|mariadb)$/;

export interface OwnData {
  readonly agent: string;
  readonly kind: DatabaseKind;
  readonly server: FoundServer;
}

/**
 * Returns this host's servers for these databases whose data koi has never managed. `services` is the services
 * directory.
 */
export async function findOwnData(
  services: string,
  databases: readonly JoinedDatabase[],
): Promise<readonly OwnData[]> {
  const found: OwnData[] = [];
  for (const { agent, settings, key } of databases) {
    const kind = DATABASE_KINDS[agent];
    if (kind === undefined) continue;
    const question = { kind: 'inventory', agent, settings, passwords: [] } as const;
    const { servers = [] } = await databaseInventory(services, question, kind);
    const server = servers.find((one) => one.key === key && hasUserData(one) && !one.isMarked);
    if (server !== undefined) found.push({ agent, kind, server });
  }
  return found;
}

/** Returns the empty PostgreSQL clusters that would take the port of `wanted`, as the package's `main` does. */
export async function findEmptyRivals(
  services: string,
  wanted: NamedCluster,
): Promise<readonly FoundServer[]> {
  const question = { kind: 'inventory', agent: 'postgresql', settings: {}, passwords: [] } as const;
  const kind = DATABASE_KINDS[question.agent];
  const { servers = [] } = kind ? await databaseInventory(services, question, kind) : {};
  return servers.filter(
    ({ key, port, data, isMarked }) =>
      key !== wanted.key && port === wanted.port && data === 'empty' && !isMarked,
  );
}

/** Returns the error for a host that cannot join, because the master's data would overwrite its own. */
export function refusalOf(name: string, master: string, all: readonly OwnData[]) {
  const placed = all.map(({ kind, server }) => ({ kind, server, host: { name } }));
  return refused(
    [
      ...placed.map(describeData),
      `${name} was not added, because a copy of the data on ${master} would overwrite that data`,
    ].join('\n'),
    ...placed.map((one) => moveAwayHint(one, one.kind)),
  );
}

/**
 * Stops a server that a package has just set up, and moves its data to DIRECTORY.old. Returns a sentence for the user.
 * Returns undefined, and changes nothing, if the directory or the server's start is unusual.
 */
export async function moveAway({ kind, server }: OwnData): Promise<string | undefined> {
  const { key, directory, contents } = server;
  const place = realpathSync(directory);
  if (!USUAL_DIRECTORY.test(place)) return undefined;
  if (kind.hasClusters) {
    if (`/var/lib/postgresql/${key}` !== place) return undefined;
    await stopCluster(key);
  } else {
    const isActive = (unit: string) =>
      tryProgram(['systemctl', 'is-active', '--quiet', unit]).succeeded;
    const unit = ['mariadb.service', 'mysql.service', 'mysqld.service'].find(isActive);
    if (unit === undefined && server.isRunning) return undefined;
    if (unit !== undefined) runOrThrow(['systemctl', 'stop', unit]);
  }
  runOrThrow([
    'sh',
    '-c',
    movingCommand({ ...server, directory: place, dataNames: undefined }, kind),
  ]);
  const cause = `installing the packages created ${contents.join(', ')}, which this host does not need`;
  return `${cause}: that data was moved to ${place}.old, and you can delete it`;
}
