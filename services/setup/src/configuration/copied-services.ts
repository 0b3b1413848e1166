// Finds the services of this host whose servers have configuration files that koi copies.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { GuardedPath } from '@koi/lib/config/guarded-path';
import { COPYING_AGENTS, type CopiedService } from '@koi/lib/services/configuration-copy';
import { readAgent } from '@koi/lib/settings/agent-file';
import { agentFoldersOf, agentNameOf } from '@koi/lib/settings/agent-folders';
import {
  parseServiceFile,
  readServiceFile,
  SERVICE_FILE,
  type ServiceSettings,
} from '@koi/lib/settings/service-file';
import { propertyOf, valueOfSetting } from '@koi/lib/settings/setting';
import { configFailure, readConfig } from '@koi/lib/terminal/config-choice';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import { serviceEntries } from '../own-host/service-entries.ts';

/** Returns a service with its typed settings, or undefined if koi copies no configuration for its agent. */
async function copiedService(
  name: string,
  file: string,
  reading: Promise<ServiceSettings>,
): Promise<CopiedService | undefined> {
  const service = await reading.catch((error) => Promise.reject(configFailure(file, error)));
  const agent = COPYING_AGENTS.find((one) => one === agentNameOf(service));
  if (agent === undefined) return undefined;
  return { name, agent, settings: await typedSettings(service.agent, service.variables) };
}

/** Converts a service's environment variables to its settings, with the types that the agent in `folder` declares. */
export async function typedSettings(
  folder: string,
  variables: ServiceSettings['variables'],
): Promise<CopiedService['settings']> {
  const { settings } = await readAgent(folder);
  const values = settings.map((one) => [propertyOf(one), valueOfSetting(one, variables)]);
  return Object.fromEntries(values);
}

/**
 * Returns the first line of the service's password file, or '' if it names no file. Throws if another user's link leads
 * to the file.
 */
export function passwordOf({ settings: { passwordFile } }: CopiedService): string {
  if (typeof passwordFile !== 'string') return '';
  using file = new GuardedPath(passwordFile);
  return file.read().bytes.toString().split('\n')[0] ?? '';
}

async function servicesDirectoryOf(session: CommandRun): Promise<string> {
  return (await readConfig(session)).runner.servicesDirectory;
}

/**
 * Returns this host's services whose configuration files koi copies: databases and PgBouncer. With `only`, it reads
 * just the service of that name, so a mistake in another service's file does no harm.
 */
export async function installedServices(
  session: CommandRun,
  only?: string,
): Promise<readonly CopiedService[]> {
  const directory = await servicesDirectoryOf(session);
  const found: CopiedService[] = [];
  for (const { name, path } of existsSync(directory) ? serviceEntries(directory) : []) {
    const file = join(directory, path, SERVICE_FILE);
    if (name !== (only ?? name) || !existsSync(file)) continue;
    const service = await copiedService(
      name,
      file,
      readServiceFile(file, agentFoldersOf(directory)),
    );
    if (service !== undefined) found.push(service);
  }
  return found;
}

/**
 * Parses the koi-service.yaml `text` of a service that is not installed yet. Returns undefined if koi copies no
 * configuration for its agent.
 */
export async function plannedService(
  session: CommandRun,
  name: string,
  text: string,
): Promise<CopiedService | undefined> {
  const directory = await servicesDirectoryOf(session);
  const file = join(directory, name, SERVICE_FILE);
  return await copiedService(name, file, parseServiceFile(text, file, agentFoldersOf(directory)));
}
