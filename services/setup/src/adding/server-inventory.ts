// Asks the agent's program about this host's database servers and its pooler, and adds what only root can see.
import { readdirSync, readFileSync } from 'node:fs';
import { unless } from '@koi/lib/base/files';
import { LISTENS, parseSocketRow } from '@koi/lib/base/tcp-socket';
import type { InventoryQuestion } from '@koi/lib/services/adding-request';
import { COPYING_AGENTS, type CopiedService } from '@koi/lib/services/configuration-copy';
import { type AgentInventory, textIn, type Written } from '@koi/lib/services/host-inventory';
import { InventoryAnswer, type InventoryRequest } from '@koi/lib/services/inventory-request';
import { readAgent } from '@koi/lib/settings/agent-file';
import { agentFoldersOf, findAgents } from '@koi/lib/settings/agent-folders';
import { propertyOf, valueOfSetting, variableOf } from '@koi/lib/settings/setting';
import { defaultPostgresCluster, leavesClusterOpen } from '@koi/lib/settings/usual-cluster';
import { Failure, refused } from '@koi/lib/terminal/command-failure';
import { replaceAsRoot } from '../configuration/agent-step.ts';
import { readGuarded } from '../configuration/guarded-file.ts';
import { withStartEnvironment } from '../configuration/start-inventory.ts';
import { askProgram, ownerOf } from '../own-host/agent-program.ts';
import { findProgram } from '../own-host/local-programs.ts';
import type { DatabaseKind } from './database-kinds.ts';
import { textInForce } from './typed-settings.ts';

/**
 * Returns the text of a file below /proc, or '' if it is missing: a process may end while it is read, and a kernel
 * without IPv6 has no table for it.
 */
function kernelText(path: string): string {
  return unless(['ENOENT', 'ESRCH'], () => readFileSync(`/proc/${path}`, 'utf8')) ?? '';
}

/** Returns the first of these programs that runs on this host, or undefined. */
function runningAmong(programs: readonly string[]): string | undefined {
  const ids = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  const running = ids.map((id) => kernelText(`${id}/comm`).trim());
  return programs.find((program) => running.includes(program));
}

/** Returns the TCP ports on which any process of this host listens. */
export function listeningPorts(): readonly number[] {
  const sockets = ['net/tcp', 'net/tcp6']
    .flatMap((table) => kernelText(table).split('\n'))
    .map(parseSocketRow);
  return [...new Set(sockets.filter(({ state }) => state === LISTENS).map(({ port }) => port))];
}

/**
 * Builds the description of a planned service with the agent `name`, from the written settings and the agent's
 * defaults. It may still lack settings that the inventories decide, such as its first host and its cluster.
 * `directory`: the services directory.
 */
export async function draftedService(
  directory: string,
  name: string,
  written: Written,
): Promise<CopiedService> {
  const agent = COPYING_AGENTS.find((one) => one === name);
  const place = (await findAgents(agentFoldersOf(directory))).find((one) => one.name === name);
  if (agent === undefined || place === undefined)
    throw refused(`the agent ${name} is not installed on this host`, 'reinstall koi');
  const described = await readAgent(place.folder);
  const values = described.settings.map((setting) => {
    const text = textInForce(described, written, setting.name);
    return [propertyOf(setting), valueOfSetting(setting, { [variableOf(setting)]: text })];
  });
  return { name, agent, settings: Object.fromEntries(values) };
}

/**
 * Builds the description of the PostgreSQL service behind a pooler from that service's written settings. If they name
 * no cluster, it gets this host's default one.
 */
export async function pooledDatabase(directory: string, written: Written): Promise<CopiedService> {
  const cluster = leavesClusterOpen(written) ? { cluster: await defaultPostgresCluster() } : {};
  return await draftedService(directory, 'postgresql', { ...written, ...cluster });
}

/** Runs an inventory step in the agent's program on this host, as the database's user, and returns its answer. */
export function askInventory(
  request: Pick<InventoryRequest, 'step' | 'service'> & Partial<InventoryRequest>,
) {
  return askProgram('inventory', request, InventoryAnswer);
}

/**
 * Has the agent's program write the first configuration of PgBouncer, and replaces the files that only root
 * can write. `logins`: PostgreSQL's users, for a pooler.
 */
export async function configureServer(
  service: CopiedService,
  logins: InventoryRequest['logins'],
): Promise<undefined> {
  const { forRoot } = await askInventory({ step: 'configure', service, logins });
  for (const change of forRoot) await replaceAsRoot(change, service);
}

/** Whether the server's system user exists. The server's package creates it. */
function hasOwner(service: CopiedService): boolean {
  try {
    return ownerOf(service) !== undefined;
  } catch (error) {
    if (error instanceof Failure) return false;
    throw error;
  }
}

/** Returns the servers that the agent's program finds. Empty if their system user does not exist. */
async function foundFor(
  step: 'find' | 'find-own',
  service: CopiedService,
): Promise<AgentInventory> {
  if (!hasOwner(service)) return {};
  const file = textIn(service.settings, 'passwordFile');
  const [password = ''] = (file && readGuarded(file)?.bytes.toString().split(/\r?\n/)) || [];
  return (await askInventory({ step, service, password, ports: listeningPorts() })).found;
}

/**
 * Returns this host's installed versions and servers of a database, the tools that it lacks, and any other cluster
 * manager that runs. `directory`: the services directory.
 */
export async function databaseInventory(
  directory: string,
  { agent, settings }: InventoryQuestion,
  { programs, managers = [] }: DatabaseKind,
): Promise<AgentInventory> {
  const drafted = await draftedService(directory, agent, settings);
  const withSetting = (name: string, value: string) => ({
    ...drafted,
    settings: { ...drafted.settings, [name]: value },
  });
  const named = textIn(settings, 'program');
  // Valkey's packages may have Redis' programs as links, but not its user.
  const installed = (named === '' ? programs : [named])
    ?.filter((program) => findProgram(program) !== undefined)
    .map((program) => withSetting('program', program))
    .filter(hasOwner);
  // Without its default for `cluster`, the agent looks at all clusters.
  const [service, second] = installed ?? [withSetting('cluster', textIn(settings, 'cluster'))];
  if (second !== undefined)
    return { obstacle: `both ${programs?.join(' and ')} are installed: choose one with program=` };
  const found = service && (await foundFor('find', service));
  return {
    versions: [],
    ...found,
    servers:
      (service && found?.servers?.map((server) => withStartEnvironment(service, server))) ?? [],
    manager: runningAmong(managers),
  };
}

/**
 * Returns the state of PgBouncer and of the pooled PostgreSQL server on this host, and whether PgBouncer's package or
 * configuration is missing. `directory`: the services directory.
 */
export async function poolerInventory(
  directory: string,
  { agent, settings, database = {} }: InventoryQuestion,
): Promise<AgentInventory> {
  const service = await draftedService(directory, agent, settings);
  const file = textIn(service.settings, 'configuration');
  const isInstalled = findProgram(textIn(service.settings, 'program')) !== undefined;
  const isMissing = readGuarded(file) === undefined && (isInstalled || 'configuration' in settings);
  return {
    ...(await foundFor('find', service)),
    ...(await foundFor('find-own', await pooledDatabase(directory, database))),
    packages: isInstalled ? [] : ['pgbouncer'],
    obstacle: isMissing ? `${file} does not exist: create it first` : undefined,
  };
}
