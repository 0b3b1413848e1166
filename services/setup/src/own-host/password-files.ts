// `koi-setup list-passwords [DIRECTORY [SKIPPED...]]`: prints the files with passwords that services name.
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { ConfigError } from '@koi/lib/config/config-error';
import { readAgent } from '@koi/lib/settings/agent-file';
import { agentFoldersOf } from '@koi/lib/settings/agent-folders';
import { type AgentTraits, readTraits } from '@koi/lib/settings/agent-traits';
import { readServiceFile, SERVICE_FILE } from '@koi/lib/settings/service-file';
import { variableOf } from '@koi/lib/settings/setting';
import { refused } from '@koi/lib/terminal/command-failure';
import { readConfig } from '@koi/lib/terminal/config-choice';
import type { Run } from '@koi/lib/terminal/terminal';
import { serviceEntries } from './service-entries.ts';

/**
 * Prints the paths of the password files that the services in a directory name, by default this host's services. Leaves
 * out files inside that directory.
 */
export const run: Run = async (session, [named, ...skipped]) => {
  const directory = resolve(named ?? (await readConfig(session)).runner.servicesDirectory);
  if (!existsSync(directory)) throw refused(`${directory} does not exist`);
  const files = await namedFiles(directory, (name, names) => names[name] === 'password', skipped);
  for (const file of files)
    if (!file.startsWith(`${directory}/`)) session.terminal.out(`${file}\n`);
};

/**
 * Returns the existing files that the services in `directory` name in the settings that `isWanted` selects. Services in
 * `skipped`, and those with an invalid koi-service.yaml, are ignored.
 */
export async function namedFiles(
  directory: string,
  isWanted: (setting: string, names: AgentTraits['names']) => boolean,
  skipped: readonly string[] = [],
): Promise<readonly string[]> {
  const found = new Set<string>();
  for (const { name: entry, path } of serviceEntries(directory)) {
    const file = join(directory, path, SERVICE_FILE);
    if (skipped.includes(entry) || !existsSync(file)) continue;
    const service = await readServiceFile(file, agentFoldersOf(directory)).catch((error) =>
      error instanceof ConfigError ? undefined : Promise.reject(error),
    );
    if (service === undefined || service.agent === '') continue;
    const { agent, variables } = service;
    const { settings } = await readAgent(agent);
    const { names } = await readTraits(agent, settings);
    for (const setting of settings.filter(({ name }) => isWanted(name, names)))
      found.add(variables[variableOf(setting)] ?? '');
  }
  return [...found].filter((file) => existsSync(file));
}
