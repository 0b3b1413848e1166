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

/** Reads and validates the command's koi.yaml. Rejects with a `Failure` if it is missing or invalid. */
export async function readConfig(session: CommandRun): Promise<Config> {
  const file = configFile(session);
  // Loaded on demand: the YAML parser takes as long to load as the rest of the command.
  const { loadConfig } = await import('../config/config-file.ts');
  return await loadConfig(file).catch((error) => Promise.reject(configFailure(file, error)));
}

/** Converts a `ConfigError` to a command's `Failure`, with its first problem and a hint. Returns other errors as is. */
export function configFailure(file: string, error: unknown): unknown {
  if (!(error instanceof ConfigError)) return error;
  const [first = ''] = error.message.split('\n');
  const more = error.problems.length - 1;
  return refused(
    more > 0 ? `${first} (and ${more} more)` : first,
    existsSync(file)
      ? `run \`koi-admin check-config ${file}\` to see all errors`
      : 'use --config to name a configuration file, or --elector HOST:PORT to name an elector',
  );
}
