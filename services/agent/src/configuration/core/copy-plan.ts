// Decides what a host's files become when it takes the primary's configuration.
import {
  type Disk,
  directoryOf,
  type Line,
  type Root,
  readTree,
  type Syntax,
  type Tree,
  textOfLines,
} from './configuration-tree.ts';
import {
  type Hosts,
  isDeclaredToDiffer,
  keepsOwn,
  keptNotes,
  withOwnAddresses,
} from './kept-settings.ts';
import { lineDifference } from './line-difference.ts';
import { mergedLines } from './merged-lines.ts';

export interface CopyFacts extends Omit<Hosts, 'own' | 'primary'> {
  readonly roots: readonly Root[];
  readonly disk: Disk;
  /** The paths of the roots that exist on the primary, by their roles. */
  readonly primaryRoots: Readonly<Record<string, string>>;
  readonly primaryDisk: Disk;
}

/** The planned creation, replacement or removal of one file. */
export interface PlannedFileChange {
  readonly path: string;
  /** The file's old and new text. Undefined means that the file does not exist. */
  readonly before: string | undefined;
  readonly after: string | undefined;
  /** The file's path on the primary, or undefined if the primary has no such file. */
  readonly origin: string | undefined;
  readonly difference: readonly string[];
  /**
   * Whether the present file has shared settings other than known defaults. They are somebody's edits, unless the
   * package ships them.
   */
  readonly hasOwnLines: boolean;
}

export interface CopyPlan {
  /** In an order in which no file includes one that is still missing. */
  readonly changes: readonly PlannedFileChange[];
  /** This host's configuration after the changes. */
  readonly next: Tree;
  /**
   * Notes on the settings that this host keeps, although the primary has other values. Per-host settings such as paths
   * are left out.
   */
  readonly notes: readonly string[];
  readonly obstacles: readonly string[];
}

/** Translates a path on the primary to this host's path. Hosts may have their files in different directories. */
function ownPathOf(path: string, { roots, primaryRoots }: CopyFacts): string {
  const root = roots.find(({ role }) => primaryRoots[role] === path);
  if (root !== undefined) return root.path;
  const moved = roots.flatMap(({ role, path: own }) => {
    const there = directoryOf(primaryRoots[role] ?? own);
    return path.startsWith(`${there}/`) ? `${directoryOf(own)}${path.slice(there.length)}` : [];
  });
  return moved[0] ?? path;
}

/** Whether `differs` names this file. */
function isOwnFile(path: string, { differs }: CopyFacts): boolean {
  return isDeclaredToDiffer(path.slice(path.lastIndexOf('/') + 1), differs);
}

/**
 * Returns the change that gives one file the primary's settings, or undefined if it needs none or `differs` names it.
 */
function changeOf(
  path: string,
  syntax: Syntax,
  origin: string | undefined,
  facts: CopyFacts,
  hosts: Hosts,
): PlannedFileChange | undefined {
  if (isOwnFile(path, facts)) return undefined;
  const before = facts.disk.textOf(path, syntax);
  const linesIn = (text: string | undefined) => (text === undefined ? [] : syntax.linesIn(text));
  const own = linesIn(before);
  const given = linesIn(origin && facts.primaryDisk.textOf(origin, syntax));
  const isKept = ({ name }: Line) => keepsOwn(name, hosts);
  const taken = given.map((line) => withOwnAddresses(line, hosts));
  const merged = mergedLines(taken, own, isKept);
  const text = textOfLines(syntax, merged);
  const shared = (lines: readonly Line[]) => lines.filter((one) => one.name !== '' && !isKept(one));
  const difference = lineDifference(shared(own), shared(linesIn(text)));
  const isMissing = before === undefined && origin !== undefined;
  if (difference.length === 0 && !isMissing) return undefined;
  const after = origin === undefined && merged.length === 0 ? undefined : text;
  const hasOwnLines = shared(own).some((line) => !facts.rules.isDefault?.(line));
  return { path, before, after, origin, difference, hasOwnLines };
}

/** Returns all values of a setting as one string, for comparison. */
function valuesOf({ lines }: Tree, name: string): string {
  return JSON.stringify(lines.filter((line) => line.name === name).map(({ value }) => value));
}

/**
 * Computes the file changes that give this host the primary's configuration while it keeps its per-host settings. The
 * plan also lists the obstacles to the copy. Nothing is written.
 */
export function planCopy(facts: CopyFacts): CopyPlan {
  const { roots, disk, primaryRoots, primaryDisk } = facts;
  const primary = readTree(
    roots.flatMap((root) => {
      const path = primaryRoots[root.role];
      return path === undefined ? [] : { ...root, path };
    }),
    primaryDisk,
  );
  const own = readTree(roots, disk);
  const hosts = { ...facts, own, primary };
  const origins = new Map(primary.files.map(({ path }) => [ownPathOf(path, facts), path]));
  const directories = primary.directories.map((path) => ownPathOf(path, facts));
  const namesIn = (directory: string) => {
    const present = disk.namesIn(directory);
    if (!directories.includes(directory)) return present;
    const given = [...origins.keys()].filter((path) => directoryOf(path) === directory);
    return [
      ...new Set([...(present ?? []), ...given.map((one) => one.slice(directory.length + 1))]),
    ];
  };
  // The paths that the primary's lines include on this host. Any other file is included by what `differs` names.
  const shared = readTree(roots, {
    namesIn,
    textOf(path, syntax) {
      const origin = origins.get(path);
      if (origin === undefined || isOwnFile(path, facts)) return undefined;
      const lines = syntax.linesIn(primaryDisk.textOf(origin, syntax) ?? '');
      return textOfLines(
        syntax,
        lines.filter(({ name }) => !isDeclaredToDiffer(name, facts.differs)),
      );
    },
  }).namedBy;
  const changes = new Map<string, PlannedFileChange>();
  // A file that the new configuration does not reach stays as it is.
  const next = readTree(roots, {
    namesIn,
    textOf(path, syntax) {
      const isCopied = origins.has(path) || shared.has(path);
      const change = isCopied ? changeOf(path, syntax, origins.get(path), facts, hosts) : undefined;
      if (change === undefined) return disk.textOf(path, syntax);
      changes.set(path, change);
      return change.after;
    },
  });

  const unplaced = Object.entries(primaryRoots).filter(
    ([role]) => !roots.some((root) => root.role === role),
  );
  const names = [...new Set([...own.lines, ...primary.lines].map(({ name }) => name))];
  const kept = names.filter((name) => keepsOwn(name, hosts));
  const lost = kept.filter((name) => valuesOf(own, name) !== valuesOf(next, name));
  return {
    changes: [
      ...next.files.flatMap(({ path }) => changes.get(path) ?? []),
      ...[...changes.values()].filter(({ after }) => after === undefined),
    ],
    next,
    notes: keptNotes(
      kept.filter(
        (name) =>
          facts.rules.kindOf(name) !== 'host' && valuesOf(own, name) !== valuesOf(primary, name),
      ),
      hosts,
    ),
    obstacles: [
      ...unplaced.map(
        ([, path]) =>
          `the primary reads ${path}, but this server does not: install the same package as on the primary`,
      ),
      ...next.faults,
      ...lost.map((name) => {
        const { place } = [...own.lines, ...next.lines].find((one) => one.name === name) ?? {};
        const fault = `${name} is specific to this host, but the primary's included files would change it`;
        return `${place}: ${fault}. Set it only once, in a file that the primary reads too`;
      }),
    ],
  };
}
