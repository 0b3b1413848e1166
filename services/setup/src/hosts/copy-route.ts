// Decides where the files of one path in `same` go on another host, given the links and mounts on both. A copy creates
// missing directories above the path, but changes nothing that exists there.
import { dirname, resolve } from 'node:path';
import type { CopyPart, Location } from '@koi/lib/installation/installation-request';
import { type Entry, type MountState, shownPath } from '@koi/lib/installation/manifest';
import { objectionToComparedPath } from '@koi/lib/settings/same-setting';
import { applicationOf } from './lone-programs.ts';

/** A path on one host. */
export interface Side extends Location {
  readonly host: string;
  readonly mount: MountState | undefined;
  readonly hasFiles: boolean;
}

export interface Route {
  /** The place on the master, and the one on the other host. */
  readonly source: string;
  readonly target: string;
  /** The master's directories that the host lacks. */
  readonly parents: readonly Entry[];
  /** Set if the path itself is a link that has to lead elsewhere. */
  readonly link?: CopyPart;
  /** Whether only the link is copied, because another path of the scope brings what it leads to. */
  readonly isLinkOnly?: boolean;
}

const DEPLOY = "deploy the master's release there";

/** Returns the entry at `place` among the directories and links that lead to a path, or undefined if it is missing. */
export function entryIn({ way }: Location, place: string): Entry | undefined {
  return way.find(({ path }) => path === place);
}

/** Returns why root must not read or write a path on one host, or undefined if it may. */
function whyUnsafe(path: string, { host, untrusted, place, mount, way }: Side): string | undefined {
  const broken = way.find((one) => one.kind !== 'directory' && place.startsWith(`${one.path}/`));
  if (broken) return `${shownPath(broken.path)} does not lead to a directory on ${host}: repair it`;
  if (mount === 'missing')
    return `its file system is in /etc/fstab on ${host}, but not mounted: mount it`;
  if (untrusted)
    return (
      `${untrusted} is a link that a user other than root can change on ${host}, ` +
      'and that user does not own its target: ' +
      'make that user the owner of the target, or make root the owner of the link and the directories above it'
    );
  const objection = place === path ? undefined : objectionToComparedPath(shownPath(place));
  return objection && `it leads to ${shownPath(place)} on ${host}, which ${objection}`;
}

/** Returns how the mounts or links above a path differ between the hosts, or undefined if they match. */
function layoutDifference(path: string, own: Side, master: Side): string | undefined {
  // The master may have lost its mount of a shared file system, or the host its mount of a disk.
  const isEmpty = !own.hasFiles && entryIn(own, own.place) !== undefined;
  if (own.mount === 'mounted' ? !master.mount : !own.mount && master.mount && isEmpty)
    return (
      `it is a mount point only on ${own.mount ? own.host : master.host}: ` +
      'mount it on both hosts, or name the paths inside it in same.paths'
    );
  // If the links lead to different releases, copying one file would make an old release look complete.
  const hasOtherLinks = entryIn(own, dirname(own.at))
    ? own.at !== master.at && own.at !== path && master.at !== path
    : own.at !== path || master.at !== path;
  if (!hasOtherLinks) return undefined;
  return (
    `a link above it does not lead to ${shownPath(dirname(master.at))} on ${own.host}: ` +
    `${DEPLOY}, or name that link in same.paths`
  );
}

/**
 * Returns the route for a path, or why there is none, with the remedy. If the path is a link on the master, `linked`
 * says where the same link would lead on the other host. `isCopied`: whether another path includes a place.
 */
export function routeOf(
  path: string,
  own: Side,
  master: Side,
  linked: Location | undefined,
  isCopied: (place: string) => boolean,
): Route | string {
  const objection =
    whyUnsafe(path, master) ?? whyUnsafe(path, own) ?? layoutDifference(path, own, master);
  if (objection !== undefined) return objection;
  const [before, after] = [entryIn(own, own.at), entryIn(master, master.at)];
  const source = master.place;
  const above = (place: string, here: Location) =>
    master.way.filter((one) => place.startsWith(`${one.path}/`) && !entryIn(here, one.path));
  const parents = entryIn(own, dirname(own.at)) ? [] : above(path, own);
  const staysInPlace = before !== undefined && (before.kind !== 'link' || own.place === source);
  if (linked === undefined || after === undefined || staysInPlace) {
    // A directory may have been moved to another disk. A link to a file usually points to a package's default.
    const isMoved = after?.kind === 'directory' && entryIn(own, own.place)?.kind === 'directory';
    if (before?.kind === 'link' && after?.kind !== 'link' && !isMoved)
      return `it is a link only on ${own.host}: remove that link`;
    return { source, target: own.place, parents };
  }
  // Writing through the host's link would overwrite its present release, which a rollback may need.
  const further = above(source, linked).filter((one) => !parents.includes(one));
  const isFile = entryIn(master, source)?.kind === 'file';
  const wouldBeIncomplete = further.length > 0 && (before || isFile);
  const isReached = linked.place === source && entryIn(linked, source)?.kind !== 'link';
  const link = { source: master.at, target: own.at, changes: [{ below: '', before, after }] };
  if (isReached && !wouldBeIncomplete)
    return { source, target: source, parents: [...parents, ...further], link };
  const next = resolve(dirname(master.at), after.content);
  if (isCopied(next)) return { source, target: source, parents, link, isLinkOnly: true };
  return (
    `the master's link would not lead to a complete ${shownPath(source)} on ${own.host}: ` +
    `${DEPLOY}, or add ${shownPath((isFile && applicationOf(next)) || next)} to same.paths`
  );
}
