// Compares a host's manifest with the master's. Only what both have in their scope counts, so either host can declare
// a difference as intended.
import { isWithin } from '../services/file-directories.ts';
import type { Entry, Manifest, Package } from './manifest.ts';
import { isInScope } from './scope.ts';
import { isOptional } from './unit-scope.ts';

export interface PackageDifference {
  readonly name: string;
  /** Each of these two is undefined if that host lacks the package. */
  readonly own: Package | undefined;
  readonly wanted: Package | undefined;
  /** The name to install. It includes the master's architecture if this host has the package only for others. */
  readonly fullName: string;
}

export interface FileDifference {
  /** `access` means its mode or owner, `attributes` its ACLs or capabilities, and `extra` that the master lacks it. */
  readonly kind: 'lacking' | 'content' | 'access' | 'attributes' | 'extra';
  /** The master's entry, or for `extra` the host's own. */
  readonly entry: Entry;
  /** Whether it belongs to a package, or to a release of the application, whose version differs between the hosts. */
  readonly isOfOtherVersion: boolean;
}

/** Returns the packages that are missing on one host, differ in their version, or are only half installed here. */
export function packageDifferences(own: Manifest, master: Manifest): readonly PackageDifference[] {
  const find = ({ packages }: Manifest, name: string) => packages.find((one) => one.name === name);
  return own.scope.packages
    .filter((name) => master.scope.packages.includes(name))
    .map((name) => {
      const [present, wanted] = [find(own, name), find(master, name)];
      const lacking = wanted?.architectures?.find(
        (one) => present?.architectures?.includes(one) === false,
      );
      return lacking === undefined
        ? { name, fullName: name, own: present, wanted }
        : { name, fullName: `${name}:${lacking}`, own: undefined, wanted };
    })
    .filter(
      (one) =>
        one.own?.version !== one.wanted?.version || (one.own?.state ?? 'installed') !== 'installed',
    );
}

/** Returns the paths that lead through a link on both hosts, but to different places, as after half a deployment. */
export function pathsToOtherReleases(own: Manifest, master: Manifest): readonly string[] {
  return Object.entries(own.targets)
    .filter(([path, target]) => (master.targets[path] ?? target) !== target)
    .map(([path]) => path);
}

/** Returns the files that differ. Those of the master come first, a directory before its contents. */
export function fileDifferences(own: Manifest, master: Manifest): readonly FileDifference[] {
  const isCompared = ({ path }: Entry) =>
    isInScope(path, own.scope) && isInScope(path, master.scope);
  const present = new Map(own.entries.filter(isCompared).map((one) => [one.path, one]));
  const wanted = new Map(master.entries.filter(isCompared).map((one) => [one.path, one]));
  const upgraded = packageDifferences(own, master)
    .filter((one) => one.own && one.wanted && one.own.version !== one.wanted.version)
    .map(({ name }) => name);
  const released = pathsToOtherReleases(own, master);
  const difference = (kind: FileDifference['kind'], entry: Entry) => ({
    kind,
    entry,
    isOfOtherVersion:
      upgraded.includes(entry.package ?? '') || released.some((one) => isWithin(entry.path, one)),
  });
  // A unit's directory may contain nothing but koi's own drop-ins.
  const isUnused = ({ path, kind }: Entry) =>
    kind === 'directory' &&
    isOptional(path, master.scope) &&
    ![...wanted.keys()].some((one) => one.startsWith(`${path}/`));
  const changed = [...wanted.values()].flatMap((entry) => {
    const kind = kindOfDifference(present.get(entry.path), entry);
    return kind === undefined || isUnused(entry) ? [] : difference(kind, entry);
  });
  const extra = [...present.values()].filter(({ path }) => !wanted.has(path));
  // An extra directory counts only if it contains compared files. koi could not remove one that holds other files.
  const filled = new Set(
    extra.filter(({ kind }) => kind !== 'directory').flatMap(({ path }) => pathsTo(path)),
  );
  return [
    ...changed,
    ...extra.filter(({ path }) => filled.has(path)).map((entry) => difference('extra', entry)),
  ];
}

/**
 * Returns the paths of the scope in which a host has files, and which are missing or empty on the master. A failed
 * deployment or an unmounted file system is the likely cause, so the host may have the only good copy.
 */
export function pathsLostOnMaster(own: Manifest, master: Manifest): readonly string[] {
  const hasFiles = ({ entries }: Manifest, root: string) =>
    entries.some(
      ({ path, kind }) =>
        kind !== 'directory' && isWithin(path, root) && isInScope(path, master.scope),
    );
  return master.scope.paths.filter(
    (path) => !isOptional(path, master.scope) && hasFiles(own, path) && !hasFiles(master, path),
  );
}

/** A mount point that only one of two hosts has mounted. */
export interface MountDifference {
  readonly path: string;
  /** `missed` means that the host would lack it even after a takeover, and `extra` that the master lacks it. */
  readonly kind: 'missed' | 'lacking' | 'extra';
}

/** Returns the mount points that differ. A service's own scripts may mount what is not in /etc/fstab. */
export function mountDifferences(own: Manifest, master: Manifest): readonly MountDifference[] {
  if (own.mounts === undefined || master.mounts === undefined) return [];
  const hosts = [own, master];
  const isCompared = (path: string) =>
    hosts.every(({ mounts = {}, scope }) => path in mounts || isInScope(path, scope));
  const isEmpty = (path: string) => !own.entries.some((one) => one.path.startsWith(`${path}/`));
  return Object.keys({ ...own.mounts, ...master.mounts })
    .filter(isCompared)
    .flatMap((path): MountDifference | [] => {
      const [present, wanted] = hosts.map(({ mounts }) => mounts?.[path]);
      if (present === wanted) return [];
      if (present === 'missing') return { path, kind: 'missed' };
      if (wanted === 'missing') return { path, kind: 'extra' };
      // The files of a named path are compared, on whichever file system they are.
      if ((present && wanted) || master.scope.paths.includes(path)) return [];
      if (present) return { path, kind: 'extra' };
      return { path, kind: wanted === 'permanent' && isEmpty(path) ? 'missed' : 'lacking' };
    });
}

/** Returns the master's entries for the links that lead somewhere there, but nowhere on this host. */
export function danglingLinks(own: Manifest, master: Manifest): readonly Entry[] {
  const broken = new Set(own.entries.filter((one) => one.dangles).map(({ path }) => path));
  return master.entries.filter((one) => !one.dangles && broken.has(one.path));
}

/** Returns how a host's entry differs from the master's, or undefined if it does not. */
export function kindOfDifference(own: Entry | undefined, wanted: Entry) {
  if (own === undefined) return 'lacking';
  if (own.kind !== wanted.kind || own.content !== wanted.content) return 'content';
  if (own.access !== wanted.access) return 'access';
  // Attributes that are unknown on either host are not compared.
  if (own.attributes === undefined || wanted.attributes === undefined) return undefined;
  return own.attributes === wanted.attributes ? undefined : 'attributes';
}

/** Returns the directories above a path, from the top, and then the path itself. */
export function pathsTo(path: string): readonly string[] {
  const parts = path.split('/');
  return parts.slice(1).map((_, depth) => parts.slice(0, depth + 2).join('/'));
}
