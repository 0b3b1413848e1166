// Compares the services in a user's directory with those of a host.

import { basename, dirname, isAbsolute, join } from 'node:path';
import { groupOfFolder } from '@koi/lib/base/group-name';
import { serviceEntriesIn } from '@koi/lib/config/intended-differences';
import { contentIfValid } from '@koi/lib/config/yaml-parser';
import { listIn } from '@koi/lib/services/host-inventory';
import { parseName } from '@koi/lib/services/service-entry';
import { fullTimerName, fullUnitName } from '@koi/lib/services/unit-name';
import { LOCAL_PREFIX } from '@koi/lib/settings/agent-folders';
import { SERVICE_FILE } from '@koi/lib/settings/service-file';
import {
  isSameFile,
  MANAGED_FILES,
  parentsOf,
  type ServiceTree,
  type TreeFile,
} from '../own-host/service-tree.ts';

/** A service or an agent. */
export interface Part {
  /** Such as `services/shop.group/20-web`. */
  readonly path: string;
  readonly isAgent: boolean;
  /** The files, by their paths within the part. A service that is one executable has only the empty path. */
  readonly files: ServiceTree;
}

/** Splits a tree into its services and agents, by the names that users know: `web`, or `the agent counter`. */
export function partsOf(tree: ServiceTree): ReadonlyMap<string, Part> {
  const parts = new Map<string, Part & { files: Record<string, TreeFile> }>();
  for (const [whole, file] of Object.entries(tree)) {
    const names = whole.split('/');
    const isAgent = names[0] === 'agents';
    const depth = groupOfFolder(names[1] ?? '') === undefined ? 2 : 3;
    const path = names.slice(0, depth).join('/');
    const name = isAgent ? `the agent ${basename(path)}` : parseName(basename(path)).name;
    const part = parts.getOrInsert(name, { path, isAgent, files: {} });
    part.files[names.slice(depth).join('/')] = file;
  }
  return parts;
}

/** Returns the services in the tree that have a koi-service.yaml, each with a function that reads one of its keys. */
export function settingsIn(tree: ServiceTree) {
  return [...partsOf(tree)].flatMap(([name, { files }]) => {
    const file = files[SERVICE_FILE];
    if (file?.kind !== 'file') return [];
    const content = contentIfValid(Buffer.from(file.base64, 'base64').toString());
    return { name, valuesOf: (key: string) => listIn(Object(content), key) };
  });
}

/** Maps the name of each service in the tree that has an agent to that agent's name. */
export function agentsIn(tree: ServiceTree): ReadonlyMap<string, string> {
  return new Map(
    settingsIn(tree).flatMap(({ name, valuesOf }) =>
      valuesOf('agent').map((agent) => [name, agent] as const),
    ),
  );
}

/** Returns the units and timers that only koi may start, and the units' triggers, except those of some services. */
export function unitsIn(tree: ServiceTree, skipped: readonly string[]): readonly string[] {
  return settingsIn(tree)
    .filter(({ name }) => !skipped.includes(name))
    .flatMap(({ valuesOf }) => {
      const [agent] = valuesOf('agent');
      if (agent === 'systemd-timer') return valuesOf('unit').map(fullTimerName);
      if (agent !== 'systemd-unit') return [];
      return [...valuesOf('triggers'), ...valuesOf('unit').map(fullUnitName)];
    });
}

/** Returns the services that a copy leaves alone on a host with these entries in `runner.differs`. */
export function differingServices(differs: readonly string[]): readonly string[] {
  return [...new Set(serviceEntriesIn(differs).map((entry) => entry.replace(/\..*/, '')))];
}

/** Returns a tree without these services, and without the local agents that no other service names. */
export function withoutServices(tree: ServiceTree, names: readonly string[]): ServiceTree {
  if (names.length === 0) return tree;
  const used = [...agentsIn(tree)].flatMap(([name, agent]) => (names.includes(name) ? [] : agent));
  const stays = ([name, { isAgent, path }]: readonly [string, Part]) =>
    isAgent ? used.includes(LOCAL_PREFIX + basename(path)) : !names.includes(name);
  const files = [...partsOf(tree)]
    .filter(stays)
    .flatMap(([, part]) =>
      Object.entries(part.files).map(([name, file]) => [join(part.path, name), file]),
    );
  return Object.fromEntries(files);
}

/** A file that a copy adds, changes, moves or removes. */
export interface FileChange {
  /** Its path within its service or agent. */
  readonly name: string;
  readonly path: string;
  readonly oldPath: string;
  readonly before: TreeFile | undefined;
  readonly after: TreeFile | undefined;
}

/** A copy leaves the files in a service's directory that koi does not read, since they may be the host's own. */
function changesIn(wanted: Part | undefined, live: Part | undefined): readonly FileChange[] {
  const isRemoved = (name: string) => !wanted || wanted.isAgent || MANAGED_FILES.includes(name);
  const names = [
    ...Object.keys(wanted?.files ?? {}),
    ...Object.keys(live?.files ?? {}).filter(isRemoved),
  ];
  return [...new Set(names)]
    .map((name) => ({
      name,
      path: join((wanted ?? live)?.path ?? '', name),
      oldPath: join((live ?? wanted)?.path ?? '', name),
      before: live?.files[name],
      after: wanted?.files[name],
    }))
    .filter(
      ({ path, oldPath, before, after }) =>
        path !== oldPath || !after || !isSameFile(after, before),
    );
}

/**
 * Returns the files in which a host differs from the wanted services, by the name of their service or agent. That
 * includes the services which only the host has, but not the `skipped` ones.
 */
export function compareTrees(wanted: ServiceTree, live: ServiceTree, skipped: readonly string[]) {
  const [ours, theirs] = [partsOf(withoutServices(wanted, skipped)), partsOf(live)];
  const surplus = [...theirs].filter(([name, { isAgent }]) => !isAgent && !skipped.includes(name));
  const names = new Set([...ours.keys(), ...surplus.map(([name]) => name)]);
  const changes = [...names].map(
    (name) => [name, changesIn(ours.get(name), theirs.get(name))] as const,
  );
  return new Map(changes.filter(([, files]) => files.length > 0));
}

/** One sentence for each service and agent, about what a copy does to it on a host. */
export function describeCopy(
  wanted: ServiceTree,
  live: ServiceTree,
  deletes: boolean,
): readonly string[] {
  const [ours, theirs] = [partsOf(wanted), partsOf(live)];
  const copied = [...ours].map(([name, part]) => {
    const present = theirs.get(name);
    if (present === undefined) return `adds ${name}`;
    const files = changesIn({ ...part, path: present.path }, present).map(
      ({ name: file, before, after }) => {
        if (before?.kind === 'withheld') return `perhaps ${file}, which is private`;
        return after === undefined ? `removes ${file}` : file || basename(part.path);
      },
    );
    const changes =
      part.path === present.path
        ? files
        : [`moves to ${part.path.replace('services/', '')}`, ...files];
    return changes.length === 0
      ? `leaves ${name} unchanged`
      : `changes ${name}: ${changes.join(', ')}`;
  });
  const surplus = [...theirs].filter(([name, { isAgent }]) => !isAgent && !ours.has(name));
  return [
    ...copied,
    ...surplus.map(([name]) =>
      deletes
        ? `removes ${name}`
        : `keeps ${name}, which is not in the source directory: use --delete to remove it`,
    ),
  ];
}

/**
 * Returns the file names of the new services that consist of a single executable. In a checkout, such a file may be a
 * tool rather than a service.
 */
export function newExecutables(wanted: ServiceTree, live: ServiceTree): readonly string[] {
  const present = partsOf(live);
  return [...partsOf(wanted)]
    .filter(([name, { files }]) => files['']?.kind === 'file' && !present.has(name))
    .map(([, { path }]) => basename(path));
}

/**
 * Returns the path of the first new relative link whose target is not copied, or undefined if there is none. Such a
 * link works only in the user's directory.
 */
export function strayLink(wanted: ServiceTree, live: ServiceTree): string | undefined {
  const paths = new Set(Object.keys(wanted).flatMap((path) => [...parentsOf(path), path]));
  return Object.entries(wanted).find(
    ([path, file]) =>
      file.kind === 'link' &&
      !isAbsolute(file.target) &&
      !isSameFile(file, live[path]) &&
      !paths.has(join(dirname(path), file.target).replace(/\/$/, '')),
  )?.[0];
}
