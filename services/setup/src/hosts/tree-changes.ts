// Compares the services in a user's directory with those of a host.
import { basename, dirname, isAbsolute, join } from 'node:path';
import { groupOfFolder } from '@koi/lib/base/group-name';
import { listIn } from '@koi/lib/services/host-inventory';
import { parseName } from '@koi/lib/services/service-entry';
import { fullTimerName, fullUnitName } from '@koi/lib/services/unit-name';
import { SERVICE_FILE } from '@koi/lib/settings/service-file';
import { parseDocument } from 'yaml';
import {
  isSameFile,
  MANAGED_FILES,
  parentsOf,
  type ServiceTree,
} from '../own-host/service-tree.ts';

/** A service or an agent. */
interface Part {
  /** Such as `services/shop.group/20-web`. */
  readonly path: string;
  readonly isAgent: boolean;
  /** The files, by their paths within the part. A service that is one executable has only the empty path. */
  readonly files: ServiceTree;
}

/** Splits a tree into its services and agents, by the names that users know: `web`, or `the agent counter`. */
function partsOf(tree: ServiceTree): ReadonlyMap<string, Part> {
  const parts = new Map<string, Part>();
  for (const [whole, file] of Object.entries(tree)) {
    const names = whole.split('/');
    const isAgent = names[0] === 'agents';
    const depth = groupOfFolder(names[1] ?? '') === undefined ? 2 : 3;
    const path = names.slice(0, depth).join('/');
    const name = isAgent ? `the agent ${basename(path)}` : parseName(basename(path)).name;
    const files = { ...parts.get(name)?.files, [names.slice(depth).join('/')]: file };
    parts.set(name, { path, isAgent, files });
  }
  return parts;
}

/** Returns the services in the tree that have a koi-service.yaml, each with a function that reads one of its keys. */
function settingsIn(tree: ServiceTree) {
  return [...partsOf(tree)].flatMap(([name, { files }]) => {
    const file = files[SERVICE_FILE];
    if (file?.kind !== 'file') return [];
    const content = parseDocument(Buffer.from(file.base64, 'base64').toString()).toJS();
    return { name, valuesOf: (key: string) => listIn(content ?? {}, key) };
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

/** One sentence for each service and agent, about what a copy does to it. */
export function describeCopy(
  wanted: ServiceTree,
  live: ServiceTree,
  deletes: boolean,
): readonly string[] {
  const [ours, theirs] = [partsOf(wanted), partsOf(live)];
  const copied = [...ours].map(([name, part]) => {
    const before = theirs.get(name);
    if (before === undefined) return `adds ${name}`;
    const changes = changesIn(part, before);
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

function changesIn({ path, files, isAgent }: Part, before: Part): readonly string[] {
  return [
    ...(path === before.path ? [] : [`moves to ${path.replace('services/', '')}`]),
    ...Object.entries(files)
      .filter(([name, file]) => !isSameFile(file, before.files[name]))
      .map(([name]) => name || basename(path)),
    ...Object.keys(before.files)
      .filter((name) => files[name] === undefined && (isAgent || MANAGED_FILES.includes(name)))
      .map((name) => `removes ${name}`),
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
