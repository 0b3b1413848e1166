// Finds and reads the koi.yaml of a command.
import { existsSync } from 'node:fs';
import type { Config } from '../config/config.ts';
import { ConfigError } from '../config/config-error.ts';
import { refused } from './command-failure.ts';
import type { CommandRun } from './terminal.ts';

/** The configuration file, unless --config or KOI_CONFIG names another one. */
export const CONFIG_FILE = '/etc/koi/koi.yaml';

/** The path of the configuration: from --config, KOI_CONFIG or the default. */
export function configFile({ options, terminal }: CommandRun): string {
  const { KOI_CONFIG = '' } = terminal.env;
  return options.config ?? (KOI_CONFIG || CONFIG_FILE);
}

/** Reads the configuration, with the same checks as the daemons. */
export async function readConfig(session: CommandRun): Promise<Config> {
  const file = configFile(session);
  // Loaded on demand: the YAML parser takes as long to load as the rest of the command.
  const { loadConfig } = await import('../config/config-file.ts');
  return await loadConfig(file).catch((error) => Promise.reject(configFailure(file, error)));
}

/** The failure for an invalid configuration, with its first error. Other errors are returned as they are. */
export function configFailure(file: string, error: unknown): unknown {
  if (!(error instanceof ConfigError)) return error;
  const [first = ''] = error.message.split('\n');
  const more = error.problems.length - 1;
  return refused(
    more > 0 ? `${first} (and ${more} more)` : first,
    existsSync(file)
      ? `\`koi-admin check-config ${file}\` lists all errors`
      : 'name a configuration with --config, or an elector with --elector HOST:PORT',
  );
}
