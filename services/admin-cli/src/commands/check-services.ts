// Checks the services directory for `koi-admin check-config`, as koi-runner does when it starts.

import { existsSync } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { groupOfFolder } from '@koi/lib/base/group-name';
import type { Config } from '@koi/lib/config/config';
import {
  ConfigError,
  type ConfigProblem,
  describeProblem,
  problemWith,
} from '@koi/lib/config/config-error';
import { readConfigText } from '@koi/lib/config/config-file';
import { ConfigSource } from '@koi/lib/config/config-source';
import { clashesAmong, type FoundClash } from '@koi/lib/services/service-clashes';
import { type FolderEntry, pathOf } from '@koi/lib/services/service-place';
import { createFolderReader } from '@koi/lib/services/services-folder';
import { type AgentFolders, agentNameOf } from '@koi/lib/settings/agent-folders';
import { type ClusterHosts, checkHostNames } from '@koi/lib/settings/host-settings';
import { readServiceFile, SERVICE_FILE } from '@koi/lib/settings/service-file';
import { checkAgentSettings } from './check-agent-settings.ts';
import { adviceOnApplications } from './check-applications.ts';
import { checkDns } from './check-dns.ts';
import { checkFiles, filesOrderWarnings } from './check-files.ts';
import { checkNamedFiles } from './check-named-files.ts';
import { checkComparedPaths } from './check-same.ts';
import { checkInterface, checkProviderTimes, checkVirtualAddresses } from './check-virtual-ip.ts';

/** What the settings of services are compared with. */
interface Surroundings {
  readonly config: Config;
  /** Whether these services are only about to be installed. */
  readonly isStaged: boolean;
  /**
   * Asks the cluster for its hosts, and whether the service has run. Undefined if it does not answer, or knows no
   * runner.
   */
  readonly hostsFor: (service: string) => Promise<ClusterHosts | undefined>;
}

/**
 * Checks a services directory and the directories of its groups, and appends to `warnings`. Returns the `services`
 * found, the errors in each koi-service.yaml as `problems`, and `advice`. `unusable` names the services that koi would
 * not run or not promote, and those with a misnamed koi-service.yaml.
 */
export async function checkServices(
  directory: string,
  agents: AgentFolders,
  surroundings: Surroundings,
  warnings: string[],
) {
  const unusable: string[] = [];
  const advice: string[] = [];
  const entries = await readdir(directory).catch(() => []);
  const groups = entries.toSorted().filter((entry) => groupOfFolder(entry) !== undefined);
  const services = [];
  const all: FolderEntry[] = [];
  const problems: ConfigProblem[] = [];
  for (const folder of [directory, ...groups.map((entry) => join(directory, entry))]) {
    const found = await stat(folder).catch(() => undefined);
    // A host without koi-runner needs no services directory.
    if (found === undefined) continue;
    const isOwner = [0, found.uid].includes(process.geteuid?.() ?? 0);
    const text = `the scripts in ${folder} were not fully checked: run the command as root`;
    if (!isOwner) warnings.push(text);
    const warn = (warning: string) => isOwner && warnings.push(warning);
    const contents = await createFolderReader(folder, { warn }, { agents }).read();
    if (contents.kind === 'folder-failed') {
      warnings.push(`services directory ${folder}: ${contents.reason}`);
      continue;
    }
    advice.push(...adviceOnApplications(contents.services));
    warnings.push(...filesOrderWarnings(contents.services));
    all.push(...contents.services);
    const group = groupOfFolder(basename(folder));
    for (const entry of contents.services) {
      const { name, priority = null, disabled, place } = entry;
      const mistakes = await mistakesIn(entry, agents, surroundings, warn);
      problems.push(...mistakes);
      const complaint = entry.objection ?? entry.noWayDown;
      // Errors in koi-service.yaml are reported already.
      if (complaint !== undefined && mistakes.length === 0) warn(`${name}: ${complaint}`);
      if (complaint !== undefined || entry.remark !== undefined) unusable.push(name);
      if (disabled)
        warn(
          `${name} is disabled, which keeps ${group ? `group ${group}` : 'all services'} down on this host`,
        );
      const agent = place.kind === 'directory' && place.settings && agentNameOf(place.settings);
      // Null: the service uses no agent, or its koi-service.yaml is wrong.
      services.push({ name, priority, disabled, agent: agent || null, ...(group && { group }) });
    }
  }
  problems.push(...(await checkFiles(all, surroundings.config)));
  problems.push(
    ...(await checkComparedPaths(all, surroundings.config, (text) => warnings.push(text))),
  );
  // `checkFiles` has already reported the clashes between services with the agent `files`.
  const clashes = (await clashesAmong(all)).filter(
    ({ entry, rival, clash }) =>
      clash[0].kind === 'name' || !(copiesFiles(entry) && copiesFiles(rival)),
  );
  problems.push(...(await Promise.all(clashes.map(problemOf))));
  return { services, problems, unusable, advice };
}

function copiesFiles({ place }: FolderEntry): boolean {
  return place.kind === 'directory' && !!place.settings && agentNameOf(place.settings) === 'files';
}

/**
 * M17: turns a clash into an error that points at its setting, or at `agent` if the file does not have that setting.
 */
async function problemOf({
  entry,
  clash: [{ setting }],
  text,
}: FoundClash): Promise<ConfigProblem> {
  if (setting === '') return problemWith(pathOf(entry), text);
  const file = join(pathOf(entry), SERVICE_FILE);
  const source = new ConfigSource(await readConfigText(file, { regularFileOnly: true }), file);
  return source.atValue([source.has([setting]) ? setting : 'agent'], `${entry.name} ${text}`);
}

/** Returns the errors in a service's koi-service.yaml. Empty if it has no such file. */
async function mistakesIn(
  { name, place }: FolderEntry,
  agents: AgentFolders,
  { config, hostsFor, isStaged }: Surroundings,
  warn: (text: string) => void,
) {
  if (place.kind === 'executable') return [];
  const file = join(place.directory, SERVICE_FILE);
  if (!existsSync(file)) return [];
  try {
    const settings = await readServiceFile(file, agents);
    const hosts = await checkHostNames(file, settings, config, () => hostsFor(name));
    for (const warning of hosts.warnings) warn(describeProblem(warning));
    return [
      ...hosts.errors,
      ...(await checkInterface(file, settings, warn)),
      ...(await checkVirtualAddresses(file, settings, config.electors)),
      ...(await checkProviderTimes(file, settings)),
      ...(await checkDns(file, settings, config.name)),
      ...(await checkAgentSettings(file, settings, config.name, isStaged ? warn : undefined)),
      ...(await checkNamedFiles(file, settings, warn)),
    ];
  } catch (error) {
    if (error instanceof ConfigError) return error.problems;
    throw error;
  }
}
