// Reads a configuration file for the daemons and koi-admin, or refuses it with its mistakes: file, line, column, key
// and remedy.

import { readFile, stat } from 'node:fs/promises';
import { hostname } from 'node:os';
import { dirname, resolve } from 'node:path';
import * as v from 'valibot';
import { type Config, completeConfig, configSchema, type Daemon } from './config.ts';
import { checkConfig } from './config-check.ts';
import { ConfigError, problemWith } from './config-error.ts';
import { ConfigSource } from './config-source.ts';
import { nearest } from './config-value.ts';
import { CONFIG_BYTES_MAX } from './yaml-parser.ts';

export interface LoadOptions {
  /** The daemon that will run with it. An elector must find its host in the elector list. */
  readonly daemon?: Daemon;
  /** Accepts only regular files. A pipe may never end, and a running daemon must not wait for it. */
  readonly regularFileOnly?: boolean;
}

/** Reads and checks a file without blocking. Rejects with a `ConfigError` that lists the problems. */
export async function loadConfig(file: string, options: LoadOptions = {}): Promise<Config> {
  return parseConfig(await readConfigText(file, options), file, hostname(), options);
}

/**
 * Parses and checks the text of a koi.yaml, and adds the defaults. Throws a `ConfigError` that lists the problems.
 * `hostName` is the default of `name`.
 */
export function parseConfig(
  text: string,
  file: string,
  hostName: string,
  { daemon }: LoadOptions = {},
): Config {
  const source = new ConfigSource(text, file);
  const content = checkedContent(source, configSchema(dirname(resolve(file))));
  const config = completeConfig(content, file, hostName);
  const problems = checkConfig(config, content.electors, source, daemon);
  if (problems.length > 0) throw new ConfigError(problems);
  return config;
}

/**
 * Reads a file in UTF-8. Rejects with a `ConfigError` if it is unreadable or too large. The option restricts it to
 * regular files, as in `LoadOptions`.
 */
export async function readConfigText(
  file: string,
  { regularFileOnly = false } = {},
): Promise<string> {
  try {
    const found = await stat(file);
    if (found.size > CONFIG_BYTES_MAX) throw new Error('it is larger than 256 KiB');
    const isOther = !found.isFile() && !found.isDirectory();
    if (regularFileOnly && isOther) throw new Error('it is not a regular file');
    // This removes a byte-order mark.
    return new TextDecoder('utf-8', { fatal: true }).decode(await readFile(file));
  } catch (error) {
    throw new ConfigError([problemWith(file, `cannot be read: ${reasonOf(error)}`)]);
  }
}

function reasonOf(error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException;
  if (code === 'ENOENT') return 'there is no such file';
  if (code === 'EACCES') return 'this user does not have permission to read it';
  if (code === 'ERR_ENCODING_INVALID_ENCODED_DATA')
    return 'it is not valid UTF-8: save it in that encoding';
  return code === 'EISDIR' ? 'it is a directory' : message;
}

/**
 * Validates a parsed YAML file against a schema, and returns the schema's output. Throws a `ConfigError` with every
 * problem. `hint` is added to the message about an unknown top-level key.
 */
export function checkedContent<Output>(
  source: ConfigSource,
  schema: v.GenericSchema<unknown, Output>,
  hint = '',
): Output {
  // An empty file counts as an empty section, so that the missing keys are named.
  const result = v.safeParse(schema, source.content ?? {});
  if (result.success) return result.output;
  const problems = result.issues.map(({ type, message, path = [] }) => {
    const steps = path.map(({ key }) => (typeof key === 'number' ? key : String(key)));
    if (type === 'never')
      return source.atKey(
        steps,
        describeUnknown(String(steps.at(-1)), message, steps.length === 1 ? hint : ''),
      );
    const isKey = path.at(-1)?.origin === 'key';
    return isKey ? source.atKey(steps, message) : source.atValue(steps, message);
  });
  throw new ConfigError(problems);
}

/** The message about an unknown key. `known`: the keys of its section. */
function describeUnknown(key: string, known: string, hint: string): string {
  const near = nearest(key, known.split(', '));
  return `is not a known key: ${near === undefined ? `the valid keys are ${known}${hint}` : `did you mean "${near}"?`}`;
}
