// `koi-setup list-agents DIRECTORY [SKIPPED...]`: prints the paths of the local agents that the services in a directory
// name. An agent with a mistake counts too, so that the check on the other hosts reports it.
import { join, resolve } from 'node:path';
import { ConfigError } from '@koi/lib/config/config-error';
import { readConfigText } from '@koi/lib/config/config-file';
import { ConfigSource } from '@koi/lib/config/config-source';
import { findLocalAgents, localAgentsOf } from '@koi/lib/settings/agent-folders';
import { SERVICE_FILE } from '@koi/lib/settings/service-file';
import type { Run } from '@koi/lib/terminal/terminal';
import { serviceEntries } from './service-entries.ts';

/** Prints the directory of each local agent that the services in a directory use, except for the skipped services. */
export const run: Run = async (session, [written = '', ...skipped]) => {
  for (const folder of await namedAgents(resolve(written), skipped))
    session.terminal.out(`${folder}\n`);
};

/**
 * Returns the directories of the local agents that the services in `directory` use. Services named in `skipped` do not
 * count.
 */
export async function namedAgents(
  directory: string,
  skipped: readonly string[],
): Promise<readonly string[]> {
  const services = serviceEntries(directory).filter(({ name }) => !skipped.includes(name));
  const named = await Promise.all(
    services.map(({ path }) => agentIn(join(directory, path, SERVICE_FILE))),
  );
  const agents = await findLocalAgents(localAgentsOf(directory));
  return agents.filter(({ name }) => named.includes(name)).map(({ folder }) => folder);
}

/** Returns the value of `agent:` in a koi-service.yaml, or undefined if the file is missing or is not YAML. */
async function agentIn(file: string): Promise<unknown> {
  try {
    const { content } = new ConfigSource(
      await readConfigText(file, { regularFileOnly: true }),
      file,
    );
    return Object(content).agent;
  } catch (error) {
    if (error instanceof ConfigError) return undefined;
    throw error;
  }
}
