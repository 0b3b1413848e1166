// Reads a configuration file for the daemons and koi-admin, or refuses it with its mistakes: file, line, column, key
// and remedy.

import { readFile, stat } from 'node:fs/promises';
import { hostname } from 'node:os';
import { dirname, resolve } from 'node:path';
import * as v from 'valibot';
import { NAME_PATTERN } from '../base/name-pattern.ts';
import {
  type Config,
  completeConfig,
  configSchema,
  type Daemon,
  type ElectorEntry,
} from './config.ts';
import { isLoopback, readAddress } from './config-address.ts';
import { ConfigError, type ConfigProblem, problemWith } from './config-error.ts';
import { ConfigSource, type KeyPath } from './config-source.ts';
import { nearest } from './config-value.ts';
import { checkTimes } from './timing-rules.ts';

export interface LoadOptions {
  /** The daemon that will run with it. An elector must find its host in the elector list. */
  readonly daemon?: Daemon;
  /** Accepts only regular files. A pipe may never end, and a running daemon must not wait for it. */
  readonly lasting?: boolean;
}

/** Size of a configuration file; a larger one is refused. */
const CONFIG_BYTES_MAX = 1_048_576;

/** Reads and checks a file without blocking. Rejects with a `ConfigError` that lists the problems. */
export async function loadConfig(file: string, options: LoadOptions = {}): Promise<Config> {
  return parseConfig(await readConfigText(file, options), file, hostname(), options);
}

/** The same for a text. `hostName` is the default of `name`. */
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

/** The text of a file in UTF-8, or in UTF-16 with a byte-order mark. Rejects with a `ConfigError`. */
export async function readConfigText(file: string, { lasting = false } = {}): Promise<string> {
  try {
    const found = await stat(file);
    if (found.size > CONFIG_BYTES_MAX) throw new Error('it is larger than 1 MiB');
    const isOther = !found.isFile() && !found.isDirectory();
    if (lasting && isOther) throw new Error('it is not a regular file');
    const bytes = await readFile(file);
    const mark = bytes.toString('latin1', 0, 2);
    const encoding = { '\xff\xfe': 'utf-16le', '\xfe\xff': 'utf-16be' }[mark] ?? 'utf-8';
    // This removes the byte-order mark.
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch (error) {
    throw new ConfigError([problemWith(file, `cannot be read: ${reasonOf(error)}`)]);
  }
}

function reasonOf(error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException;
  if (code === 'ENOENT') return 'there is no such file';
  if (code === 'EACCES') return 'this user may not read it';
  if (code === 'ERR_ENCODING_INVALID_ENCODED_DATA') return 'save it as UTF-8';
  return code === 'EISDIR' ? 'it is a directory' : message;
}

/** Checks the content of a file. Throws a `ConfigError` with every problem. */
export function checkedContent<Output>(
  source: ConfigSource,
  schema: v.GenericSchema<unknown, Output>,
): Output {
  // An empty file counts as an empty section, so that the missing keys are named.
  const result = v.safeParse(schema, source.content ?? {});
  if (result.success) return result.output;
  const problems = result.issues.map(({ type, message, path = [] }) => {
    const steps = path.map(({ key }) => (typeof key === 'number' ? key : String(key)));
    if (type === 'never')
      return source.atKey(steps, describeUnknown(String(steps.at(-1)), message));
    const isKey = path.at(-1)?.origin === 'key';
    return isKey ? source.atKey(steps, message) : source.atValue(steps, message);
  });
  throw new ConfigError(problems);
}

/** The message about an unknown key. `known`: the keys of its section. */
function describeUnknown(key: string, known: string): string {
  const near = nearest(key, known.split(', '));
  return `is not a known key: ${near === undefined ? `there are ${known}` : `did you mean "${near}"?`}`;
}

/**
 * Checks how the keys fit together: no name or address twice, safe times, only loopback without TLS, and this host in
 * the elector list. The schema checks single keys. `listed` are the electors in the order of the file; `config` has
 * them sorted. Only an elector must find itself in the list.
 */
function checkConfig(
  config: Config,
  listed: readonly ElectorEntry[],
  source: ConfigSource,
  daemon: Daemon | undefined,
): ConfigProblem[] {
  const { name, timing, tls, elector } = config;
  const problems = checkDuplicates(listed, source);
  const refuse = (path: KeyPath, text: string) => problems.push(source.atValue(path, text));
  if (!NAME_PATTERN.test(name)) {
    refuse(['name'], `is missing, and this host's own name "${name}" cannot be used: write one`);
  }
  for (const { key, text } of checkTimes(timing, listed.length)) refuse(['timing', key], text);
  const open = listed.findIndex(({ address }) => !isLoopback(address));
  if (tls === 'absent' && open >= 0) {
    // One report is enough: one decision repairs all of them.
    refuse(['electors', open, 'address'], `${listed[open]?.address} ${NO_TLS}`);
  } else if (tls === 'absent' && elector.listen !== undefined && !isLoopback(elector.listen)) {
    refuse(['elector', 'listen'], `${elector.listen} ${NO_TLS}`);
  }
  const names = listed.map((one) => one.name);
  if (daemon === 'elector' && !names.includes(name)) {
    const text = `${name} is not in the elector list (${names.join(', ')}), so no elector can run here`;
    refuse(['name'], `${text}: correct it, or add this host to the list`);
  }
  return problems;
}

const NO_TLS =
  'is not a loopback address, and without tls only 127.0.0.0/8, ::1 and localhost are allowed: ' +
  'write "tls: insecure" if the network itself is trusted, or loopback addresses for a trial';

function checkDuplicates(listed: readonly ElectorEntry[], source: ConfigSource): ConfigProblem[] {
  return (['name', 'address'] as const).flatMap((key) => {
    const values = listed.map((elector) =>
      key === 'name' ? elector.name : canonical(elector.address),
    );
    return values.flatMap((value, index) => {
      const first = values.indexOf(value);
      if (first === index) return [];
      const { line } = source.atValue(['electors', first, key], '');
      const text = `${listed[index]?.[key]} is taken by the elector on line ${line}: each needs its own ${key}`;
      return [source.atValue(['electors', index, key], text)];
    });
  });
}

/** Two spellings of one address: host names ignore case, and ports ignore leading zeros. */
function canonical(address: string): string {
  const read = readAddress(address);
  return typeof read === 'string' ? address : `${read.host.toLowerCase()} ${read.port}`;
}
