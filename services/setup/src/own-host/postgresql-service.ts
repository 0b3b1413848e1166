// `koi-setup describe-postgresql`: prints this host's PostgreSQL service and its last major upgrade, as JSON.
import { existsSync, readFileSync } from 'node:fs';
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

/** Returns this host's first service that uses the agent, or undefined if there is none. */
export async function serviceWith(
  agent: string,
  { runner: { servicesDirectory } }: Config,
): Promise<AgentService | undefined> {
  for (const { name, path } of existsSync(servicesDirectory)
    ? serviceEntries(servicesDirectory)
    : []) {
    const file = join(servicesDirectory, path, SERVICE_FILE);
    // A mistake in another service's file must not keep the database down.
    if (!existsSync(file) || !readFileSync(file, 'utf8').includes(agent)) continue;
    const settings = await readServiceFile(file, agentFoldersOf(servicesDirectory)).catch(
      (error) => {
        throw configFailure(file, error);
      },
    );
    if (agentNameOf(settings) === agent)
      return { name, file, agent: settings.agent, variables: settings.variables };
  }
  return undefined;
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

/** Prints as JSON the name of this host's PostgreSQL service, PgBouncer's pause limit, and the stored major upgrade. */
export const run: Run = async (session) => {
  const config = await readConfig(session);
  const limit = (await serviceWith('pgbouncer', config))?.variables['KOI_SET_PAUSE_LIMIT'];
  const facts: UpgradeFacts = {
    service: (await serviceWith('postgresql', config))?.name,
    pauseLimit: limit === undefined ? undefined : Number(limit),
    upgrade: storedUpgrade(),
  };
  session.terminal.out(`${JSON.stringify(facts)}\n`);
};
