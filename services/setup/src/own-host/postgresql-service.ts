// `koi-setup describe-postgresql`: prints this host's PostgreSQL services and its last major upgrade, as JSON.
import { existsSync, readFileSync } from 'node:fs';
import { availableParallelism, loadavg } from 'node:os';
import { join } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Config } from '@koi/lib/config/config';
import { UPGRADE_FILE, Upgrade, type UpgradeFacts } from '@koi/lib/services/major-upgrade';
import { agentFoldersOf, agentNameOf } from '@koi/lib/settings/agent-folders';
import { readServiceFile, SERVICE_FILE } from '@koi/lib/settings/service-file';
import { refused } from '@koi/lib/terminal/command-failure';
import { configFailure, readConfig } from '@koi/lib/terminal/config-choice';
import { parseMessage } from '@koi/lib/terminal/json-message';
import type { Run } from '@koi/lib/terminal/terminal';
import { serviceEntries } from './service-entries.ts';

/** A service of this host that uses an agent. */
export interface AgentService {
  readonly name: string;
  /** The path of its koi-service.yaml. */
  readonly file: string;
  /** The directory of its agent. */
  readonly agent: string;
  readonly variables: Readonly<Record<string, string>>;
}

/** Returns this host's services that use the agent: all, or only that with the `wanted` name. */
export async function servicesWith(
  agent: string,
  { runner: { servicesDirectory } }: Config,
  wanted?: string,
): Promise<readonly AgentService[]> {
  const found: AgentService[] = [];
  const entries = existsSync(servicesDirectory) ? serviceEntries(servicesDirectory) : [];
  for (const { name, path } of entries.filter((one) => one.name === (wanted ?? one.name))) {
    const file = join(servicesDirectory, path, SERVICE_FILE);
    // A mistake in another service's file must not keep the database down.
    if (!existsSync(file) || !readFileSync(file, 'utf8').includes(agent)) continue;
    const settings = await readServiceFile(file, agentFoldersOf(servicesDirectory)).catch(
      (error) => {
        throw configFailure(file, error);
      },
    );
    if (agentNameOf(settings) === agent)
      found.push({ name, file, agent: settings.agent, variables: settings.variables });
  }
  return found;
}

/** Returns this host's PostgreSQL service of that name, or its only one. Throws if there is none, or a choice. */
export async function postgresqlService(config: Config, name?: string): Promise<AgentService> {
  const [service, ...others] = await servicesWith('postgresql', config, name);
  if (service === undefined)
    throw refused(
      `this host has no PostgreSQL service${name === undefined ? '' : ` named ${name}`}`,
    );
  if (others.length === 0) return service;
  throw refused(
    `this host has several PostgreSQL services: ${[service, ...others].map((one) => one.name).join(', ')}`,
    'choose one with --service',
  );
}

/**
 * Reads this host's record of its current or last major upgrade. Returns undefined if it has none, and throws if the
 * file is invalid.
 */
export function storedUpgrade(): Upgrade | undefined {
  if (!existsSync(UPGRADE_FILE)) return undefined;
  try {
    return parseMessage(Upgrade, readFileSync(UPGRADE_FILE, 'utf8'), UPGRADE_FILE);
  } catch (error) {
    throw refused(messageOf(error), 'copy that file from another host');
  }
}

/** Prints as JSON this host's PostgreSQL services, the pause limits of their poolers, and the stored major upgrade. */
export const run: Run = async (session) => {
  const config = await readConfig(session);
  const poolers = await servicesWith('pgbouncer', config);
  const services = (await servicesWith('postgresql', config)).map(({ name }) => {
    const limits = poolers
      .filter(({ variables }) => variables['KOI_SET_SERVICE'] === name)
      .map(({ variables }) => Number(variables['KOI_SET_PAUSE_LIMIT']));
    return { service: name, pauseLimit: limits.length === 0 ? undefined : Math.min(...limits) };
  });
  const load = (loadavg()[0] ?? 0) / availableParallelism();
  const facts: UpgradeFacts = {
    service: services[0]?.service,
    services,
    upgrade: storedUpgrade(),
    load,
  };
  session.terminal.out(`${JSON.stringify(facts)}\n`);
};
