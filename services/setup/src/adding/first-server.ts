// Finds the server whose data all hosts get. koi never chooses between two that have data, and replaces neither.

import type { FoundServer } from '@koi/lib/services/host-inventory';
import { writeBytes } from '@koi/lib/terminal/byte-size';
import { refused } from '@koi/lib/terminal/command-failure';
import type { Target } from './service-recipe.ts';

export interface Placed {
  readonly host: Target;
  readonly server: FoundServer;
}

export interface Choice {
  readonly first: Target;
  /** The server that all hosts are to be like. Undefined: no host has one yet. */
  readonly model: FoundServer | undefined;
}

const CONTENTS_SHOWN = 5;

export function describeData({ host, server }: Placed): string {
  const { contents, directory, bytes, isRunning, data } = server;
  const more = contents.length - CONTENTS_SHOWN;
  const shown = [...contents.slice(0, CONTENTS_SHOWN), ...(more > 0 ? [`and ${more} more`] : [])];
  const what = data === 'standby' ? 'a standby' : shown.join(', ');
  const state = isRunning ? `runs on port ${server.port}` : 'is stopped';
  return `${host.name} has ${what} in ${directory} (${writeBytes(bytes)}), and its server ${state}`;
}

/** The remedy for data that are not needed. The agents take a missing directory for an empty one. */
export function moveAway({ host, server: { directory } }: Placed): string {
  const command = `mv ${directory} ${directory}.old`;
  return `if ${host.name} does not need its data: stop its server, and type there: ${command}`;
}

function refuseSeveral(all: readonly Placed[]): never {
  const hosts = new Set(all.map(({ host }) => host));
  const keys = [...new Set(all.map(({ server }) => server.key))];
  const byKey = keys.length > 1 && all.every(({ server }) => 'cluster' in server.settings);
  throw refused(
    ['several servers have data, and koi does not choose', ...all.map(describeData)].join('\n'),
    ...(byKey
      ? [`name the one to protect: ${keys.map((key) => `cluster=${key}`).join(' or ')}`]
      : []),
    ...(hosts.size > 1
      ? ['name the host whose data count with first-host=HOST: koi then tells what the others need']
      : []),
  );
}

function newestOf(all: readonly Placed[]): FoundServer | undefined {
  const servers = all.map(({ server }) => server);
  const byVersion = (one: FoundServer, other: FoundServer) =>
    other.version.localeCompare(one.version, 'en', { numeric: true }) || one.port - other.port;
  return servers.toSorted(byVersion)[0];
}

/** `all`: the servers that the settings allow. `named`: by `first-host`. `usual`: if nothing else decides. */
export function chooseFirst(
  all: readonly Placed[],
  named: Target | undefined,
  usual: Target,
): Choice {
  const filled = all.filter(({ server }) => server.data === 'own');
  const eligible = filled.filter(({ host }) => named === undefined || host === named);
  if (eligible.length > 1) refuseSeveral(eligible);
  const [chosen] = eligible;
  if (chosen !== undefined) return { first: chosen.host, model: chosen.server };
  const [other] = filled;
  if (other !== undefined) {
    throw refused(
      [
        `first-host is ${named?.name}, which has no data of its own`,
        ...filled.map(describeData),
      ].join('\n'),
      `to keep these data, write first-host=${other.host.name}`,
      moveAway(other),
    );
  }
  const standbys = all.filter(({ server }) => server.data === 'standby');
  if (standbys.some(({ host }) => named === undefined || host === named)) {
    throw refused(
      ['koi finds standbys, but no primary with data', ...standbys.map(describeData)].join('\n'),
      "add the primary's host to the cluster, or name it with first-host=HOST, or promote a standby",
    );
  }
  const first = named ?? usual;
  return { first, model: newestOf(all.filter(({ host }) => host === first)) ?? newestOf(all) };
}
