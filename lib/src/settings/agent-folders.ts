// Finds the agents: those that koi ships, and the local ones, which an administrator has put next to the services
// directory. A service names a local agent as `local/NAME`, so neither kind can ever take the place of the other.
import { existsSync } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { groupOfFolder } from '../base/group-name.ts';

/** The file that describes an agent, in its directory. */
export const AGENT_FILE = 'agent.yaml';

export const LOCAL_PREFIX = 'local/';

export interface AgentFolders {
  readonly shipped: string;
  /** Absent: there are no local agents. */
  readonly local?: string | undefined;
}

export interface AgentPlace {
  /** The value of `agent` in a koi-service.yaml. */
  readonly name: string;
  readonly folder: string;
  readonly isLocal: boolean;
}

/** Where the shipped agents are: relative to a program of the package, and to the sources and their bundles. */
const PLACES = ['../../share/koi/agents', '../../../agents'];

const INSTALLED = '/usr/share/koi/agents';

/** The valid names of local agents. The pattern excludes files that editors and package managers leave behind. */
const LOCAL_NAME = /^[A-Za-z0-9][\w-]{0,63}$/;

/** The directory of the agents that belong to this program. */
export function shippedAgents(): string {
  const near = PLACES.map((path) => fileURLToPath(new URL(path, import.meta.url)));
  return near.find((path) => existsSync(path)) ?? INSTALLED;
}

/** The directory of the local agents for a services directory, or for the directory of one of its groups. */
export function localAgentsOf(services: string): string {
  const isGroup = groupOfFolder(basename(services)) !== undefined;
  return join(dirname(isGroup ? dirname(services) : services), 'agents');
}

/** Returns the directories of the shipped agents and of the local agents, given the services directory. */
export function agentFoldersOf(services: string): AgentFolders {
  return { shipped: shippedAgents(), local: localAgentsOf(services) };
}

/** The variables by which the scripts of a local agent find koi's shell files, wherever koi is installed. */
export function localAgentVariables(): Readonly<Record<string, string>> {
  const agents = shippedAgents();
  const installed = join(agents, '../koi-service.sh');
  return {
    KOI_FUNCTIONS: existsSync(installed) ? installed : join(agents, '../packaging/koi-service.sh'),
    KOI_RESIDENT: join(agents, 'resident/action'),
  };
}

/** Returns the name of a service's agent as in koi-service.yaml, `postgresql` or `local/NAME`, or '' if it has none. */
export function agentNameOf(settings: {
  readonly agent: string;
  readonly isLocalAgent?: boolean | undefined;
}): string {
  return `${settings.isLocalAgent ? LOCAL_PREFIX : ''}${basename(settings.agent)}`;
}

/** Lists the name and directory of each agent: first the shipped ones, then the local ones. */
export async function findAgents({ shipped, local }: AgentFolders): Promise<readonly AgentPlace[]> {
  // Some of koi's directories only have scripts that several agents share.
  const ofKoi = (await namesIn(shipped))
    .map((name) => ({ name, folder: join(shipped, name), isLocal: false }))
    .filter(({ folder }) => existsSync(join(folder, AGENT_FILE)));
  return local === undefined ? ofKoi : [...ofKoi, ...(await findLocalAgents(local))];
}

/**
 * Lists the local agents: the subdirectories of `local` with a valid name. A directory without agent.yaml counts too,
 * so that its author gets an error.
 */
export async function findLocalAgents(local: string): Promise<readonly AgentPlace[]> {
  const found: AgentPlace[] = [];
  for (const name of await namesIn(local)) {
    const folder = join(local, name);
    const status = await stat(folder).catch(() => undefined);
    if (LOCAL_NAME.test(name) && status?.isDirectory())
      found.push({ name: `${LOCAL_PREFIX}${name}`, folder, isLocal: true });
  }
  return found;
}

/** Returns the sorted names in a directory, or none if it cannot be read. */
async function namesIn(folder: string): Promise<readonly string[]> {
  return (await readdir(folder).catch((): string[] => [])).toSorted();
}
