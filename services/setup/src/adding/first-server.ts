// Finds the server whose data all hosts get. koi never chooses between two that have data, and replaces neither.

import { formatBytes } from '@koi/lib/base/byte-size';
import type { FoundServer } from '@koi/lib/services/host-inventory';
import { refused } from '@koi/lib/terminal/command-failure';
import { inTurn, words } from '../hosts/shell-host.ts';
import type { DatabaseKind } from './database-kinds.ts';
import type { Target } from './service-recipe.ts';

/** A database server and its host. */
export interface HostServer {
  readonly host: Target;
  readonly server: FoundServer;
}

export interface FirstServerChoice {
  /** The host that becomes the first primary. */
  readonly first: Target;
  /** The server whose version and settings all hosts get. Undefined: no host has one yet. */
  readonly model: FoundServer | undefined;
}

/** A server, and the name of its host. */
type NamedServer = Readonly<{ host: Pick<Target, 'name'>; server: FoundServer }>;

const CONTENTS_SHOWN = 5;

/** Returns a sentence on a server's data: their host, contents, directory and size, and whether the server runs. */
export function describeData({ host, server }: NamedServer): string {
  const { contents, directory, bytes, isRunning, data } = server;
  const more = contents.length - CONTENTS_SHOWN;
  const shown = [...contents.slice(0, CONTENTS_SHOWN), ...(more > 0 ? [`and ${more} more`] : [])];
  const what = data === 'standby' ? 'a standby' : shown.join(', ');
  const state = isRunning ? `is running on port ${server.port}` : 'is stopped';
  return `${host.name} has ${what} in ${directory} (${formatBytes(bytes)}), and its server ${state}`;
}

/**
 * Returns a shell command that moves a server's data to `DIRECTORY.old`. The directory itself stays: a server needs its
 * owner and its mode, and it may be a mount point or a link.
 */
export function movingCommand(server: FoundServer, kind: DatabaseKind): string {
  const { directory, isMarked, dataNames = kind.dataNames } = server;
  const aside = words(`${directory}.old`);
  const named = dataNames?.map((name) => words('-name', name)).join(' -o ');
  const choice = named === undefined ? '! -name lost+found' : `\\( ${named} \\)`;
  return inTurn(
    `mkdir -m 700 ${aside}`,
    `find ${words(`${directory}/`)} -mindepth 1 -maxdepth 1 ${choice} -exec mv -t ${aside} {} +`,
    ...(isMarked && kind.markEnding ? [`mv ${words(directory + kind.markEnding)} ${aside}`] : []),
  );
}

/** Returns a hint for the user, with the command that moves a server's unneeded data aside. */
export function moveAwayHint({ host, server }: NamedServer, kind: DatabaseKind): string {
  return (
    `if you do not need the data on ${host.name}, ` +
    'stop its server, and run this on that host: ' +
    `${movingCommand(server, kind)}`
  );
}

/** Whether a server has data of its own besides accounts. Accounts alone may be replaced, if the user agrees. */
export function hasUserData({ data, hasOnlyAccounts }: FoundServer): boolean {
  return data === 'own' && !hasOnlyAccounts;
}

function refuseSeveral(all: readonly HostServer[]): never {
  const hosts = new Set(all.map(({ host }) => host));
  const keys = [...new Set(all.map(({ server }) => server.key))];
  const byKey = keys.length > 1 && all.every(({ server }) => 'cluster' in server.settings);
  throw refused(
    [
      'several servers have data, and koi cannot tell which one to use',
      ...all.map(describeData),
    ].join('\n'),
    ...(byKey
      ? [`choose the one to protect with ${keys.map((key) => `cluster=${key}`).join(' or ')}`]
      : []),
    ...(hosts.size > 1
      ? [
          'use first-host=HOST to name the host whose data you want to keep. ' +
            'koi then tells you what to do on the others',
        ]
      : []),
  );
}

function newestOf(all: readonly HostServer[]): FoundServer | undefined {
  const servers = all.map(({ server }) => server);
  const byVersion = (one: FoundServer, other: FoundServer) =>
    other.version.localeCompare(one.version, 'en', { numeric: true }) || one.port - other.port;
  return servers.toSorted(byVersion)[0];
}

/**
 * Chooses the first primary and its server, whose data all hosts get. Throws if the choice is ambiguous or would
 * discard data. `all`: the servers that the settings allow. `named`: the host in `first-host`. `usual`: the default.
 */
export function chooseFirst(
  all: readonly HostServer[],
  named: Target | undefined,
  usual: Target,
  kind: DatabaseKind,
): FirstServerChoice {
  const filled = all.filter(({ server }) => hasUserData(server));
  const eligible = filled.filter(({ host }) => named === undefined || host === named);
  if (eligible.length > 1) refuseSeveral(eligible);
  const [chosen] = eligible;
  if (chosen !== undefined) return { first: chosen.host, model: chosen.server };
  const [other] = filled;
  if (other !== undefined) {
    throw refused(
      [
        `first-host names ${named?.name}, but that host has no data of its own`,
        ...filled.map(describeData),
      ].join('\n'),
      `to keep this data, use first-host=${other.host.name}`,
      moveAwayHint(other, kind),
    );
  }
  const prepared = all.filter(
    ({ host, server }) => server.data === 'own' && host === (named ?? host),
  );
  const best = prepared.find(({ host }) => host === usual) ?? prepared[0];
  const rivals = prepared.filter(({ host }) => host === best?.host);
  if (rivals.length > 1) refuseSeveral(rivals);
  // A server with accounts alone is not the primary of a standby with databases.
  const hasFilledStandby = all.some(
    ({ server }) => server.data === 'standby' && !server.hasOnlyAccounts,
  );
  if (best !== undefined && (named !== undefined || !hasFilledStandby))
    return { first: best.host, model: best.server };
  const standbys = all.filter(({ server }) => server.data === 'standby');
  if (standbys.some(({ host }) => named === undefined || host === named)) {
    throw refused(
      ['koi found standbys, but no primary with data', ...standbys.map(describeData)].join('\n'),
      "add the primary's host to the cluster, or name it with first-host=HOST, or promote a standby",
    );
  }
  const first = named ?? usual;
  return { first, model: newestOf(all.filter(({ host }) => host === first)) ?? newestOf(all) };
}
