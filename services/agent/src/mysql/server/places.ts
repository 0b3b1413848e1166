// Where a host's server has its files, as its own programs read the configuration.

import { statSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { hasCode } from '@koi/lib/base/caught-error';
import { mayAccess, namesIn, textOf } from '../../io/owned-files.ts';
import { runProgram } from '../../io/programs.ts';
import {
  indexNamed,
  leavesLogUnnamed,
  optionNamed,
  optionsIn,
  type ServerOption,
  turnsLogOff,
} from '../core/server-options.ts';
import type { Dialect } from './dialect.ts';
import { earlierLogNames } from './kept-log-name.ts';
import type { Settings } from './settings.ts';

/** The options in the first lines of the file `places`, in their order. */
const PLACE_OPTIONS = [
  'datadir',
  'socket',
  'log-error',
  'bind-address',
  'log-bin',
  'relay-log',
  'init-file',
];

/**
 * The options that follow `PLACE_OPTIONS` in the text of the places. They are read from the configuration: with --help,
 * the server would show defaults for them that koi's own options change.
 */
const CONFIGURED = ['log-bin-index', 'relay-log-index', 'master-info-file', 'relay-log-info-file'];

/** The server follows included files to this depth. */
const DEPTH_MAX = 10;

/** The paths of a server's files, and its bind address. */
export interface MysqlPlaces {
  /** The data directory. Empty if the server's program cannot report it. */
  readonly data: string;
  readonly socket: string;
  /** The error log. */
  readonly log: string;
  /** The values of these options; empty if they are not set. */
  readonly bind: string;
  readonly binaryLog: string;
  readonly relayLog: string;
  readonly initFile: string;
  readonly binaryIndex: string;
  readonly relayIndex: string;
  /** The files in which MariaDB keeps its source, and its place in the relay log. */
  readonly sourceFile: string;
  readonly relayPlaceFile: string;
  /** The binary log's name, if it dates from a previous host name. `binaryLog` then has the same value. */
  readonly keptLog?: string;
}

/** Parses the text from `askPlaces` into the server's paths (data directory, socket, logs), and fills in defaults. */
export function placesIn(text: string): MysqlPlaces {
  const values = text
    .split('\n')
    .map((value) => (/^(\(No default value\)|stderr)$/.test(value) ? '' : value));
  const [
    directory = '',
    socket = '',
    name = '',
    bind = '',
    binaryLog = '',
    relayLog = '',
    initFile = '',
    binaryIndex = '',
    relayIndex = '',
    sourceFile = '',
    relayPlaceFile = '',
    keptLog = '',
  ] = values;
  const data = directory.replace(/\/+$/, '');
  const log = resolve('/', data, name || 'error.log');
  return {
    data,
    socket,
    log: basename(log).includes('.') ? log : `${log}.err`,
    bind,
    binaryLog: keptLog || binaryLog,
    relayLog,
    initFile,
    binaryIndex: binaryIndex && indexNamed(binaryIndex),
    relayIndex: relayIndex && indexNamed(relayIndex),
    sourceFile: sourceFile || 'master.info',
    relayPlaceFile: relayPlaceFile || 'relay-log.info',
    ...(keptLog !== '' && { keptLog }),
  };
}

/**
 * Returns the path of an executable, or undefined if the host lacks it. Searches the setting `programs`, PATH,
 * /usr/sbin and /usr/libexec, where Red Hat's family has the server.
 */
export function findProgram({ programs }: Settings, name: string): string | undefined {
  const directories = [
    programs,
    ...(process.env['PATH'] ?? '').split(':'),
    '/usr/sbin',
    '/usr/libexec',
  ];
  const paths = directories.filter((one) => one.startsWith('/')).map((one) => join(one, name));
  return paths.find((path) => mayAccess(path, 'run'));
}

/**
 * Returns the argument `--defaults-file` for the setting `configuration`, or none if that is not set. It must be the
 * first argument of each program that reads the configuration.
 */
export function defaultsFileArguments({ configuration }: Settings): readonly string[] {
  return configuration === '' ? [] : [`--defaults-file=${configuration}`];
}

/** Runs one of the server's programs with its configuration, and returns the standard output even if it fails. */
async function ask(settings: Settings, name: string, words: readonly string[]): Promise<string> {
  const all = [...defaultsFileArguments(settings), ...words];
  const options = { limit: 20_000, keepsAll: true };
  return (await runProgram(findProgram(settings, name) ?? name, all, options)).out;
}

/**
 * Returns the options in the server's configuration files, by running its program with `--print-defaults`. Only the
 * server knows all groups that it reads, such as [mysqld-8.4].
 */
export async function optionsOf(
  settings: Settings,
  dialect: Dialect,
): Promise<readonly ServerOption[]> {
  return optionsIn(await ask(settings, dialect.program, ['--print-defaults']));
}

/**
 * Returns the value that the server would have for each named option, as `--verbose --help` prints it. An option that
 * is not listed gets an empty string.
 */
export async function askValues(
  settings: Settings,
  dialect: Dialect,
  names: readonly string[],
): Promise<string[]> {
  const help = await ask(settings, dialect.program, ['--verbose', '--help']);
  return names.map((name) => new RegExp(`^${name} +(.*)$`, 'm').exec(help)?.[1] ?? '');
}

/**
 * Asks the server's program for its configured paths (data directory, socket, logs) and bind address. Returns one value
 * per line, which `placesIn` parses.
 */
export async function askPlaces(settings: Settings, dialect: Dialect): Promise<string> {
  const [skipsNetworking, ...values] = await askValues(settings, dialect, [
    'skip-networking',
    ...PLACE_OPTIONS,
  ]);
  const options = await optionsOf(settings, dialect);
  const configured = (name: string) => optionNamed(options, name)?.value ?? '';
  // With --help, MySQL ignores the configured log.
  if (values[2] === 'stderr') values[2] = configured('log-error');
  // koi needs TCP, but a server that had none must not get more than the addresses that koi adds.
  if (skipsNetworking === 'TRUE') values[PLACE_OPTIONS.indexOf('bind-address')] = '127.0.0.1';
  if (turnsLogOff(options)) values[PLACE_OPTIONS.indexOf('log-bin')] = '';
  const text = `${[...values, ...CONFIGURED.map(configured)].join('\n')}\n`;
  const earlier = leavesLogUnnamed(options) ? earlierLogNames(placesIn(text)) : [];
  return earlier.length === 1 ? `${text}${earlier[0]}\n` : text;
}

/** Returns the unreadable paths among `path` and the option files and directories that it includes. */
function unreadableIn(path: string, depth: number): readonly string[] {
  let isDirectory: boolean;
  try {
    isDirectory = statSync(path).isDirectory();
  } catch (error) {
    return hasCode(error, 'EACCES') ? [path] : [];
  }
  if (!mayAccess(path, 'read') || (isDirectory && !mayAccess(path, 'run'))) return [path];
  if (depth >= DEPTH_MAX) return [];
  const inner = isDirectory
    ? namesIn(path).flatMap((name) => (name.endsWith('.cnf') ? [join(path, name)] : []))
    : [...(textOf(path) ?? '').matchAll(/^\s*!include(?:dir)?[ \t]+(.*[^/\s])/gm)].map(
        ([, one = '']) => one,
      );
  return inner.flatMap((one) => unreadableIn(one, depth + 1));
}

/**
 * Returns the top-level option files that a program reads: the setting `configuration`, or else the program's defaults.
 * They need not exist.
 */
export async function optionFiles(settings: Settings, program: string): Promise<readonly string[]> {
  if (settings.configuration !== '') return [settings.configuration];
  const help = await ask(settings, program, ['--verbose', '--help']);
  const files = /^Default options are read.*\n(.*)/m.exec(help)?.[1]?.split(' ') ?? [];
  return files.filter((file) => file.startsWith('/'));
}

/** The configuration files and directories that the server's user cannot read. MariaDB skips such files silently. */
export async function unreadableFiles(settings: Settings): Promise<readonly string[]> {
  return (await optionFiles(settings, 'my_print_defaults')).flatMap((file) =>
    unreadableIn(file, 0),
  );
}
