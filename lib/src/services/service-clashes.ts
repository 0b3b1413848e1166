// M17: finds the services of a host that name the same resource, for the commands that check or try a service.
// koi-runner also knows which of them came first: see its resource-owners.ts.
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { groupOfFolder } from '../base/group-name.ts';
import { agentFoldersOf } from '../settings/agent-folders.ts';
import { type Clash, clashOf, describeClash, nestingOf, remedyFor } from './resource-clash.ts';
import { type FolderEntry, pathOf } from './service-place.ts';
import { resourcesOf } from './service-resources.ts';
import { createFolderReader } from './services-folder.ts';

export interface FoundClash {
  readonly entry: FolderEntry;
  readonly rival: FolderEntry;
  readonly clash: Clash;
  /** The cause and the remedy, as the words after the entry's name or file. */
  readonly text: string;
}

/** Returns the clashes of each service with those that precede it in `entries`. */
export async function clashesAmong(
  entries: readonly FolderEntry[],
): Promise<readonly FoundClash[]> {
  const all = await Promise.all(
    entries.map(async (entry) => ({ entry, resources: await resourcesOf(entry) })),
  );
  return all.flatMap(({ entry, resources }, index) =>
    all.slice(0, index).flatMap(({ entry: rival, resources: others }) => {
      const exclusion = clashOf(resources, others);
      const clash = exclusion ?? nestingOf(resources, others);
      if (clash === undefined) return [];
      const effect = exclusion ? 'koi runs only one of them' : "one can hide the other's files";
      const text = `${describeClash(clash, pathOf(rival))}, and ${effect}. ${remedyFor(clash)}`;
      return { entry, rival, clash, text };
    }),
  );
}

/**
 * Returns a sentence on why a service cannot run next to those in the services directory and its groups, or undefined
 * if it can. If the service is not there itself, it is taken for a new version of the one with its name.
 */
export async function objectionByOthers(entry: FolderEntry, directory: string) {
  // A directory that cannot be read has no services, and check-config reports its mistakes.
  const groups = (await readdir(directory).catch(() => [])).filter(groupOfFolder);
  const options = { agents: agentFoldersOf(directory) };
  const installed: FolderEntry[] = [];
  for (const folder of [directory, ...groups.map((group) => join(directory, group))]) {
    const contents = await createFolderReader(folder, { warn: () => {} }, options).read();
    if (contents.kind === 'folder') installed.push(...contents.services);
  }
  const isInstalled = installed.some((one) => pathOf(one) === pathOf(entry));
  const others = installed.filter((one) =>
    isInstalled ? pathOf(one) !== pathOf(entry) : one.name !== entry.name,
  );
  const found = (await clashesAmong([...others, entry])).find((one) => one.entry === entry);
  return found && `${entry.name} ${found.text}`;
}
