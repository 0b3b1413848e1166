// Decides what a copy changes in one path of `same`. The list that the user sees is made from the same changes.
import {
  fileDifferences,
  kindOfDifference,
  packageDifferences,
  pathsTo,
} from '@koi/lib/installation/differences';
import type { CopyPart } from '@koi/lib/installation/installation-request';
import { type Entry, type Manifest, shownPath } from '@koi/lib/installation/manifest';
import { isInScope, rootOf } from '@koi/lib/installation/scope';
import { isWithin } from '@koi/lib/services/file-directories';
import type { Route } from './copy-route.ts';

/** A link in such a directory would start a unit on the standby. Surveys leave out only those of system units. */
const ENABLES_A_UNIT = /^\/etc\/systemd\/.*\.(wants|requires|upholds)(\/|$)/;

/** Returns the changes that make a host's path equal to the master's, or why it cannot be copied. */
export function changesOf(
  root: string,
  own: Manifest,
  master: Manifest,
): CopyPart['changes'] | string {
  const differingPackages = packageDifferences(own, master).map(({ name }) => name);
  // If a package differs between the hosts, its files outside /etc are left to the package manager.
  const isCopied = ({ path, package: name = '' }: Entry) =>
    !ENABLES_A_UNIT.test(path) && (isWithin(path, '/etc') || !differingPackages.includes(name));
  const differing = fileDifferences(own, master).filter(
    ({ entry }) => rootOf(entry.path, master.scope) === root,
  );
  const copied = differing.filter(({ entry }) => isCopied(entry));
  const needed = new Set(copied.flatMap(({ entry }) => pathsTo(entry.path)));
  const written = differing.filter(({ kind, entry }) => kind !== 'extra' && needed.has(entry.path));
  const binaries = new Set(
    own.processor && own.processor !== master.processor ? master.binaries : [],
  );
  const foreign = written.find(
    ({ kind, entry }) => (kind === 'lacking' || kind === 'content') && binaries.has(entry.path),
  );
  if (foreign !== undefined)
    return (
      `${shownPath(foreign.entry.path)} is a binary, and the master's processor is ${master.processor} ` +
      `instead of ${own.processor}: install the right build there, and list it in runner.differs`
    );
  const present = new Map(own.entries.map((one) => [one.path, one]));
  const staying = [
    ...(own.ignored ?? []),
    ...own.entries
      .filter((one) => !isCopied(one) || !isInScope(one.path, master.scope))
      .map(({ path }) => path),
  ];
  const stayingWithin = new Map(
    staying.flatMap((path) => pathsTo(path).map((one) => [one, path] as const)),
  );
  const displacing = written
    .filter(({ entry }) => entry.kind !== 'directory')
    .map(({ entry }) => entry.path);
  const obstacle = displacing.map((path) => stayingWithin.get(path)).find(Boolean);
  if (obstacle !== undefined)
    return `${shownPath(obstacle)} is in the way, and koi does not remove what it does not compare: move it away`;
  const disappearing = new Set([
    ...displacing,
    ...copied.filter(({ kind }) => kind === 'extra').map(({ entry }) => entry.path),
  ]);
  const wanted = new Set(master.entries.map(({ path }) => path));
  const removed = own.entries.filter(
    ({ path }) =>
      !wanted.has(path) &&
      !stayingWithin.has(path) &&
      pathsTo(path).some((one) => disappearing.has(one)),
  );
  return [
    ...written.map(({ entry }) => ({
      path: entry.path,
      before: present.get(entry.path),
      after: entry,
    })),
    ...removed.map((entry) => ({ path: entry.path, before: entry })),
  ].map((one) => ({ ...one, below: one.path.slice(root.length) }));
}

/**
 * Returns the parts of a copy in their order. The link comes last, so that it never points to an incomplete release.
 */
export function partsOf(
  { source, target, parents, link }: Route,
  changes: CopyPart['changes'],
): readonly CopyPart[] {
  return [
    ...parents.map((after) => ({
      source: after.path,
      target: after.path,
      changes: [{ below: '', after }],
    })),
    ...(changes.length === 0 ? [] : [{ source, target, changes }]),
    ...(link ? [link] : []),
  ];
}

/** Names what differs between two entries with the same content. */
function accessChangeOf(before: Entry, after: Entry): string {
  if (before.access === after.access) return 'ACL or capabilities';
  const hasOtherAttributes = kindOfDifference({ ...before, access: after.access }, after);
  return hasOtherAttributes ? 'owner, mode, ACL or capabilities' : 'owner or mode';
}

/** Returns a line for each change, which begins with +, ~ or -. */
export function describePart({ target, changes }: CopyPart): readonly string[] {
  return changes.map(({ below, before, after }) => {
    const path = shownPath(target + below) + ((after ?? before)?.kind === 'directory' ? '/' : '');
    if (after === undefined) return `- ${path}`;
    if (before?.kind === after.kind && before.content === after.content)
      return `~ ${path} (only its ${accessChangeOf(before, after)})`;
    return `${before ? '~' : '+'} ${path}${after.kind === 'link' ? ` -> ${shownPath(after.content)}` : ''}`;
  });
}
