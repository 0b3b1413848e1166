// Reads the services directory: which services there are, and where their scripts are. Entries that look like
// mistakes are ignored with a warning, which is repeated only if a mistake returns.
import { readdir } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { messageOf } from '../base/caught-error.ts';
import { groupOfFolder } from '../base/group-name.ts';
import { type AgentFolders, agentFoldersOf } from '../settings/agent-folders.ts';
import { KnownSettings } from './known-settings.ts';
import { withoutModes } from './script-fingerprint.ts';
import {
  type FolderReading,
  parseName,
  readEntry,
  whyNameIsIgnored,
  withScriptFlaws,
} from './service-entry.ts';
import { type FolderEntry, pathOf } from './service-place.ts';

/** Services of a runner; further ones are ignored. */
export const SERVICES_MAX = 256;

/**
 * How many services a host can take down in time, for each of its processors, and at least. A host with more cannot
 * be master. `npm run bench -- many-services` measures it.
 */
export const PROMOTABLE_PER_PROCESSOR = 50;
export const PROMOTABLE_LEAST = 100;

export type FolderContents =
  | { readonly kind: 'folder'; readonly services: readonly FolderEntry[] }
  | { readonly kind: 'folder-failed'; readonly reason: string };

interface FolderReaderOptions {
  /** Returns why this process may not use the directory; empty, or absent: it may. */
  readonly lock?: { take(): Promise<string> } | undefined;
  /** Absent: those that koi ships, and the local ones next to the services directory. */
  readonly agents?: AgentFolders | undefined;
  /** Services of an earlier process. */
  readonly found?: readonly FolderEntry[] | undefined;
  /** The paths of the services before the host's boot. They count if `found` is empty. */
  readonly knownPaths?: readonly string[] | undefined;
}

/**
 * Returns a reader of the services directory. Each `read` resolves to the checked services, or to the reason why the
 * directory cannot be used, and logs only new problems. Concurrent calls share one read.
 */
export function createFolderReader(
  directory: string,
  log: { warn(text: string): void },
  {
    lock,
    agents = agentFoldersOf(directory),
    found: left = [],
    knownPaths = [],
  }: FolderReaderOptions = {},
): { read(): Promise<FolderContents> } {
  let warned: ReadonlySet<string> = new Set();
  let reading: Promise<FolderContents> | undefined;
  /** The fingerprints of scripts from the time when nobody else could change them. */
  const safe = new Map<string, string>();
  const settings = new KnownSettings(agents, left);
  let lastPaths = left.length > 0 ? left.map(pathOf) : knownPaths;

  return {
    // Only one reading at a time: on a hanging disk they would pile up and block all of Node's threads.
    read() {
      reading ??= read().finally(() => {
        reading = undefined;
      });
      return reading;
    },
  };

  async function read(): Promise<FolderContents> {
    let names: readonly string[];
    try {
      const objection = (await lock?.take()) ?? '';
      if (objection !== '') return { kind: 'folder-failed', reason: objection };
      names = (await readdir(directory)).toSorted();
    } catch (error) {
      return { kind: 'folder-failed', reason: messageOf(error) };
    }
    const problems: string[] = [];
    const reading = newReading(directory, settings, problems);
    const entries = await Promise.all(names.map((name) => readEntry(name, reading)));
    const found = withoutDuplicates(
      entries.filter((entry) => entry !== undefined),
      lastPaths,
      problems,
    );
    lastPaths = found.map(pathOf);
    const checked = await Promise.all(found.map((entry) => withScriptFlaws(entry, reading)));
    const services = withinLimit(checked);
    // The entries are read concurrently, so their problems arrive in no fixed order.
    for (const problem of problems.toSorted()) {
      if (!warned.has(problem)) log.warn(`services directory ${directory}: ${problem}`);
    }
    // A mistake that is gone is forgotten, so that it is reported again if it returns.
    warned = new Set(problems);
    return { kind: 'folder', services: services.map(withDescent) };
  }

  /**
   * Sets `descends` for a service with an objection: whether its scripts are unchanged since they were last safe. For
   * any other service, remembers their fingerprints.
   */
  function withDescent(entry: FolderEntry): FolderEntry {
    const contents = withoutModes(entry.fingerprint);
    if (entry.objection !== undefined) {
      return { ...entry, descends: safe.get(pathOf(entry)) === contents };
    }
    safe.set(pathOf(entry), contents);
    return entry;
  }
}

function newReading(directory: string, settings: KnownSettings, problems: string[]): FolderReading {
  const shared = { seen: new Map(), agents: new Map(), interpreters: new Map() };
  return { directory, settings, problems, absent: new Set(), ...shared };
}

/**
 * Reads and checks a single service outside of any services directory, and adds warnings to `problems`. Undefined if
 * the path is not a service. The name ends at a dot, so 20-web.new is web.
 */
export async function readLoneService(
  path: string,
  agents: AgentFolders,
  problems: string[],
): Promise<FolderEntry | undefined> {
  const reading = newReading(dirname(path), new KnownSettings(agents, []), problems);
  const entry = await readEntry(basename(path).replace(/\..*/, ''), reading, path);
  return entry && (await withScriptFlaws(entry, reading));
}

/**
 * Returns this host's services outside of `directory`, which is the services directory or that of one group. Maps each
 * service's name to the directory that contains it.
 */
export async function servicesElsewhere(directory: string): Promise<ReadonlyMap<string, string>> {
  const isGroup = groupOfFolder(basename(directory)) !== undefined;
  return await servicesIn(isGroup ? dirname(directory) : directory, directory);
}

/**
 * Returns the services in the services directory `whole` and in its groups, skipping the directory `except`. Maps each
 * service's name to the directory that contains it.
 */
export async function servicesIn(
  whole: string,
  except?: string,
): Promise<ReadonlyMap<string, string>> {
  // A directory that cannot be read has no services.
  const namesIn = (folder: string) => readdir(folder).catch((): string[] => []);
  const groups = (await namesIn(whole)).filter((entry) => groupOfFolder(entry) !== undefined);
  const found = new Map<string, string>();
  for (const folder of [whole, ...groups.map((group) => join(whole, group))]) {
    if (folder === except) continue;
    for (const entry of await namesIn(folder)) {
      if (whyNameIsIgnored(entry) === '') found.set(parseName(entry).name, folder);
    }
  }
  return found;
}

/** Forbids the promotion of the first service above the limit, so that a host with too many cannot be master. */
function withinLimit(services: readonly FolderEntry[]): readonly FolderEntry[] {
  const most = Math.max(PROMOTABLE_LEAST, PROMOTABLE_PER_PROCESSOR * availableParallelism());
  const noWayDown =
    `it will not be promoted, and this host cannot be master: no more than ${most} of its ` +
    `${services.length} services can be taken down in time. Combine small services into one`;
  return services.map((entry, index) => (index === most ? { ...entry, noWayDown } : entry));
}

/** Keeps one entry of each name: that of the last reading, or else the first. */
function withoutDuplicates(
  entries: readonly FolderEntry[],
  lastPaths: readonly string[],
  problems: string[],
): readonly FolderEntry[] {
  const byName = new Map<string, FolderEntry>();
  const known = entries.filter((entry) => lastPaths.includes(pathOf(entry)));
  for (const entry of entries) {
    const isCopy = known.some((one) => one.name === entry.name) && !known.includes(entry);
    if (isCopy || byName.has(entry.name)) {
      problems.push(`${pathOf(entry)} is ignored: there is another service named ${entry.name}`);
    } else if (byName.size >= SERVICES_MAX) {
      problems.push(
        `${pathOf(entry)} is ignored: the limit of ${SERVICES_MAX} services has been reached`,
      );
    } else {
      byName.set(entry.name, entry);
    }
  }
  return [...byName.values()];
}
