// M17: describes what only one service of a host can have, and finds out whether two services name the same.
import { isWithin } from './file-directories.ts';

/** A port, a directory or another thing that a service manages. */
export interface Resource {
  /** As a message names it. */
  readonly kind:
    | 'name'
    | 'data directory'
    | 'data file'
    | 'configuration'
    | 'port'
    | 'unit'
    | 'address'
    | 'DNS name'
    | 'mount point'
    | 'device'
    | 'volume'
    | 'command'
    | 'resource agent and parameters';
  /** The same for all spellings. It may contain secrets. */
  readonly id: string;
  /** How a message shows it. Empty: not at all. */
  readonly shown: string;
  /** The key of koi-service.yaml that chooses it. Empty: none does. */
  readonly setting: string;
  /** Whether two services that have it can work together, so that an existing pair may keep running. */
  readonly isShareable?: boolean;
  /** Whether this is the mount point of a mirrored disk, which is empty and immutable on a standby. */
  readonly isMirrored?: boolean;
}

const DIRECTORIES: readonly Resource['kind'][] = ['data directory', 'mount point'];

/** A resource of one service, and the resource of another one that is the same, or overlaps with it. */
export type Clash = readonly [own: Resource, other: Resource];

/**
 * Whether a directory that standbys need lies on a mirrored disk, which only the master mounts. The directories of OCF
 * agents do not count.
 */
function isHiddenBy(volume: Resource, inner: Resource): boolean {
  const isNeeded =
    inner.isMirrored || (inner.kind === 'data directory' && inner.setting !== 'parameters');
  return volume.isMirrored === true && isNeeded && isWithin(inner.id, volume.id);
}

function conflict(one: Resource, other: Resource): boolean {
  if (isHiddenBy(one, other) || isHiddenBy(other, one)) return true;
  if (one.kind !== other.kind) return false;
  // Several services may build on one unit that runs on all hosts.
  if (one.setting === 'base-unit' && other.setting === 'base-unit') return false;
  // Copying or restoring the outer directory replaces the inner one too.
  if (one.kind === 'data directory')
    return isWithin(one.id, other.id) || isWithin(other.id, one.id);
  return one.id === other.id;
}

/** Whether both services can work in spite of this clash. */
export function isShareable([own, other]: Clash): boolean {
  // The master has both directories, so only a takeover has failed.
  if (own.kind !== other.kind) return true;
  return own.isShareable === true && other.isShareable === true;
}

/** Returns the first clash between the resources of two services, and a shareable one only if there is no other. */
export function clashOf(own: readonly Resource[], others: readonly Resource[]): Clash | undefined {
  let found: Clash | undefined;
  for (const one of own) {
    for (const other of others) {
      if (!conflict(one, other)) continue;
      if (!isShareable([one, other])) return [one, other];
      found ??= [one, other];
    }
  }
  return found;
}

/**
 * Returns a mirrored disk and a mount point or data directory, if one lies within the other. Commands refuse such a
 * pair, but koi-runner keeps running it, because it can work with the right priorities and exclusions.
 */
export function nestingOf(
  own: readonly Resource[],
  others: readonly Resource[],
): Clash | undefined {
  const contains = (outer: Resource, inner: Resource) =>
    (outer.isMirrored
      ? inner.kind === 'mount point'
      : inner.isMirrored && DIRECTORIES.includes(outer.kind)) && isWithin(inner.id, outer.id);
  return own
    .flatMap((one) => others.map((other): Clash => [one, other]))
    .find(([one, other]) => contains(one, other) || contains(other, one));
}

/** Returns the cause of a clash, as the words after the first service or its file. `rival`: the other one's path. */
export function describeClash([own, other]: Clash, rival: string): string {
  const shown = own.shown && ` (${own.shown})`;
  if (own.id === other.id && own.kind === other.kind)
    return `has the same ${own.kind}${shown} as ${rival}`;
  return `has a ${own.kind}${shown} that overlaps with ${other.shown} of ${rival}`;
}

/** Returns what to do about a clash. */
export function remedyFor([{ kind, setting }]: Clash): string {
  const change = kind === 'name' ? 'rename it' : `change its \`${setting}\``;
  return (
    'If one is a backup, move it out of the services directory. ' +
    `If it is meant to be a separate service, ${change}`
  );
}
