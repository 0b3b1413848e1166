// Reads the host's own configuration of Redis, and makes the one with which koi starts the server.
import { readdirSync, readFileSync, realpathSync } from 'node:fs';
import {
  type ConfigurationFiles,
  type ConfigurationLine,
  configurationLinesIn,
} from './core/configuration-lines.ts';
import { loginSettings, roleSettings } from './core/decided-settings.ts';
import { NOBODY, type ServerSettings } from './core/snapshot.ts';

export interface Configuration {
  /** The directives, with one character for each byte. */
  readonly lines: readonly ConfigurationLine[];
  /** The directory with the server's files, with links resolved. */
  readonly directory: string;
  /** The last value of a setting. */
  get(name: string): string | undefined;
}

/**
 * Returns the result of `read`, or `fallback` after a system error. The running server does not need an unreadable
 * file, and Redis itself complains at its next start.
 */
function orElse<Value>(fallback: Value, path: string, read: (path: Buffer) => Value): Value {
  try {
    return read(Buffer.from(path, 'latin1'));
  } catch (error) {
    if (error instanceof Error && 'syscall' in error) return fallback;
    throw error;
  }
}

const FILES: ConfigurationFiles = {
  textOf: (path) => orElse(undefined, path, (bytes) => readFileSync(bytes, 'latin1')),
  namesIn: (path) => orElse([], path, (bytes) => readdirSync(bytes, 'latin1')),
  realPathOf: (path) => orElse(path, path, (bytes) => realpathSync.native(bytes, 'latin1')),
};

/** Decodes as UTF-8 a string that has one character for each byte. */
export function decoded(bytes: string): string {
  return Buffer.from(bytes, 'latin1').toString();
}

/** Reads and parses a Redis configuration file with those that it includes. Unreadable files count as empty. */
export function configurationIn(file: string): Configuration {
  const { lines, directory } = configurationLinesIn(Buffer.from(file).toString('latin1'), FILES);
  const values = new Map(lines.map((line) => [line.name, decoded(line.values.join(' '))]));
  return { lines, directory: decoded(directory), get: (name) => values.get(name) };
}

/** Whether the configuration turns the append-only file on. */
export function wantsAof(configuration: Configuration): boolean {
  return configuration.get('appendonly')?.toLowerCase() === 'yes';
}

/** Whether the server has a log file of its own. Otherwise it logs to its output, which goes to koi's log. */
export function hasOwnLog(configuration: Configuration): boolean {
  const output = /^(|\/dev\/std(out|err)|\/(dev|proc\/self)\/fd\/[12])$/;
  return !output.test(configuration.get('logfile') ?? '');
}

/** Quotes and escapes a text as one word of redis.conf. A usual path or password stays readable. */
export function quoted(text: string): string {
  const escaped = (byte: string) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`;
  const bytes = Buffer.from(text).toString('latin1');
  return `"${bytes.replace(/[^\w./+=-]/g, escaped)}"`;
}

/** Returns the addresses in the configuration's `bind`. A hyphen before one lets the server start without it. */
export function configuredAddresses(configuration: Configuration): readonly string[] {
  return (configuration.get('bind') || '* -::*').split(' ').filter((address) => address !== '');
}

/**
 * Returns the configuration with which koi starts the server: an include of the host's file, followed by koi's own
 * settings. The text is never written to a file, since it contains the password. `addresses`: the value of `bind`.
 */
export function configurationText(
  settings: ServerSettings,
  writesAof: boolean,
  addresses: readonly string[],
): string {
  const configuration = configurationIn(settings.configuration);
  const decided = [
    ['requirepass', settings.password] as const,
    ...loginSettings(settings),
    ...roleSettings(settings),
  ];
  const lines = [
    `include ${quoted(settings.configuration)}`,
    'daemonize no',
    'supervised no',
    ...(hasOwnLog(configuration) ? [] : ['logfile ""']),
    `port ${settings.port}`,
    `bind ${addresses.map(quoted).join(' ')}`,
    `replicaof ${NOBODY.address} ${NOBODY.port}`,
    `appendonly ${writesAof ? 'yes' : 'no'}`,
    ...decided.map(([name, value]) => `${name} ${quoted(value)}`),
  ];
  return `${lines.join('\n')}\n`;
}
