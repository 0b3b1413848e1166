// Remembers how this user reaches the hosts of each cluster, so that commands need no --via and no --user. The file has
// no secrets.
import { existsSync, mkdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { dirname, isAbsolute, join } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';
import { deepEqual } from '@koi/lib/base/deep-equal';
import { escapeControlCharacters } from '@koi/lib/base/escape-control-characters';
import { NAME_PATTERN } from '@koi/lib/base/name-pattern';
import { replaceFile } from '@koi/lib/base/replace-file';
import { parseMessage } from '@koi/lib/terminal/json-message';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import * as v from 'valibot';
import { SECRET_MODE } from '../pki/pki-directory.ts';
import { USER_PATTERN } from './shell-host.ts';

const KnownHost = v.object({
  name: v.pipe(v.string(), v.regex(NAME_PATTERN)),
  user: v.pipe(v.string(), v.regex(USER_PATTERN)),
  destination: v.pipe(v.string(), v.regex(/^[\w:][\w.:%-]*$/)),
});

const KnownCluster = v.object({
  name: v.pipe(v.string(), v.regex(NAME_PATTERN)),
  /** The fingerprints of its CAs. They tell two clusters of the same name apart. */
  authorities: v.array(v.string()),
  hosts: v.array(KnownHost),
});

const Content = v.object({ clusters: v.array(KnownCluster) });

export type KnownHost = v.InferOutput<typeof KnownHost>;
export type KnownCluster = v.InferOutput<typeof KnownCluster>;
export type ClusterIdentity = Pick<KnownCluster, 'name' | 'authorities'>;

/**
 * Returns the path of the file with this user's remembered clusters, or undefined if the user has no home directory.
 */
export function clustersFile({ terminal }: CommandRun): string | undefined {
  const { XDG_CONFIG_HOME = '', HOME = '' } = terminal.env;
  const directory = [XDG_CONFIG_HOME, HOME && join(HOME, '.config')].find(isAbsolute);
  return directory && join(directory, 'koi/clusters.json');
}

/**
 * Returns this user's remembered clusters. A damaged file gives a warning and an empty list, so that --via still works
 * in an emergency.
 */
export function knownClusters(session: CommandRun): readonly KnownCluster[] {
  const file = clustersFile(session);
  try {
    return file === undefined ? [] : clustersIn(file);
  } catch (error) {
    warn(session, `ignoring ${file}: ${messageOf(error)}. Fix the file, or remove it`);
    return [];
  }
}

/** Whether two clusters have the same name, and either share a CA or both have none. */
export function isSameCluster(one: ClusterIdentity, other: ClusterIdentity): boolean {
  if (one.name !== other.name) return false;
  if (one.authorities.length + other.authorities.length === 0) return true;
  return one.authorities.some((fingerprint) => other.authorities.includes(fingerprint));
}

/** Returns the list with `cluster` added or replaced, and with its hosts removed from all other clusters. */
function withCluster(
  clusters: readonly KnownCluster[],
  cluster: KnownCluster,
): readonly KnownCluster[] {
  const isTaken = ({ destination }: KnownHost) =>
    cluster.hosts.some((one) => one.destination === destination);
  const others = clusters
    .filter((one) => !isSameCluster(one, cluster))
    .map((one) => ({ ...one, hosts: one.hosts.filter((host) => !isTaken(host)) }));
  return [...others, cluster]
    .filter(({ hosts }) => hosts.length > 0)
    .toSorted((one, other) => one.name.localeCompare(other.name));
}

/** Changes the remembered hosts of a cluster. A failure only causes a warning: the command itself can work. */
export async function rememberHosts(
  session: CommandRun,
  identity: ClusterIdentity,
  change: (hosts: readonly KnownHost[]) => readonly KnownHost[],
): Promise<void> {
  const file = clustersFile(session);
  if (file === undefined) return;
  try {
    const before = clustersIn(file);
    const wanted = change(before.find((one) => isSameCluster(one, identity))?.hosts ?? [])
      .filter(({ destination }) => destination !== '')
      .map(({ name, user, destination }) => ({ name, user, destination }));
    // A later entry replaces an earlier one of the same name.
    const hosts = [...new Map(wanted.map((host) => [host.name, host])).values()];
    const clusters = withCluster(before, { ...identity, hosts });
    if (!deepEqual(clusters, before)) await write(file, clusters);
  } catch (error) {
    warn(session, `cannot save the list of hosts in ${file}: ${messageOf(error)}`);
  }
}

function clustersIn(file: string): readonly KnownCluster[] {
  return existsSync(file)
    ? parseMessage(Content, readFileSync(file, 'utf8'), 'the file').clusters
    : [];
}

async function write(file: string, clusters: readonly KnownCluster[]): Promise<void> {
  let nearest = dirname(file);
  while (!existsSync(nearest)) nearest = dirname(nearest);
  // `sudo -E` keeps HOME. The user could not replace a file of root afterwards.
  if (process.geteuid?.() === 0 && statSync(nearest).uid !== 0)
    throw new Error(`${nearest} belongs to another user`);
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  const text = `${JSON.stringify(v.parse(Content, { clusters }), null, 2)}\n`;
  await replaceFile(existsSync(file) ? realpathSync(file) : file, text, { mode: SECRET_MODE });
}

function warn({ terminal }: CommandRun, text: string): void {
  terminal.err(`koi-setup: warning: ${escapeControlCharacters(text)}\n`);
}
