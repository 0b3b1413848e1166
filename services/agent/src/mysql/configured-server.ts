// Finds and validates the configuration of MariaDB or MySQL when koi-setup copies it between hosts. Neither server can
// reload its files.
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { join, resolve } from 'node:path';
import { hasCode } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { CopyRequest } from '@koi/lib/services/configuration-copy';
import * as v from 'valibot';
import {
  type ConfiguredServer,
  NOT_RUNNING,
  type Stage,
} from '../configuration/configured-server.ts';
import { lastValue, type Tree } from '../configuration/core/configuration-tree.ts';
import { restartNotes } from '../configuration/core/restart-notes.ts';
import { changedSince } from '../configuration/disk-files.ts';
import { realPathOf } from '../io/data-directory.ts';
import { runProgram } from '../io/programs.ts';
import { filterIn, outsideOption } from './core/server-options.ts';
import { isForServer, MYSQL_RULES, OPTIONS, PERSISTED, plainValue } from './core/syntax.ts';
import { type Dialect, MARIADB, MYSQL } from './server/dialect.ts';
import {
  askPlaces,
  findProgram,
  type MysqlPlaces,
  optionFiles,
  optionsOf,
  placesIn,
} from './server/places.ts';
import { MysqlSession, Text } from './server/session.ts';
import { type Settings, settingsIn } from './server/settings.ts';

/** The time limit for the trial, in which the server's program validates a configuration. */
const TRIAL_MAX: Duration = 60_000;

/** Matches errors about semi-synchronous options. The trial does not load the plugins that koi loads for them. */
const SEMI_SYNC_OPTION_ERROR = /unknown (variable|option) '(--)?rpl[_-]semi[_-]sync/;

/** Matches the options that koi sets itself. A restart would not give them the values in the files. */
const SET_BY_KOI =
  /^(port|skip_networking|rpl_semi_sync_.*|relay_log_recovery|log_(slave|replica)_updates)$/;

const Variables = v.object({ Variable_name: Text, Value: Text });

interface Server {
  readonly settings: Settings;
  readonly dialect: Dialect;
  readonly program: string;
  readonly places: MysqlPlaces;
  /** The option files that the server reads first, and that may include others. */
  readonly files: readonly string[];
}

/**
 * Extracts the configuration errors from the server's error output. An error about an option is reworded, so that it
 * names the option's place but not its value.
 */
function mistakesIn(errors: string, tree: Tree): readonly string[] {
  const lines = errors.split('\n').filter((line) => /\[ERROR\]|^(\S+|error): /.test(line));
  return lines
    .filter((line) => !line.endsWith('Aborting') && !SEMI_SYNC_OPTION_ERROR.test(line))
    .map((line) => {
      const text = line
        .replace(/^.*?\[ERROR\]( \[[^\]]*\])* /, '')
        .replace(/^(Buffered error: )?(\S+d: )?/, '');
      const [, written] =
        /(?:unknown (?:variable|option) '-*|(?:' to|for variable) ')([\w.-]+)/.exec(text) ?? [];
      if (written === undefined) return text;
      const name = written.toLowerCase().replaceAll('-', '_');
      const { place = name } = tree.lines.findLast((one) => one.name === name) ?? {};
      return text.includes('unknown ')
        ? `${place}: ${name} is unknown. ` +
            `If it belongs to a plugin that was added with INSTALL PLUGIN, write it as loose_${name}`
        : `${place}: the value of ${name} is invalid`;
    });
}

/**
 * Writes an option file that includes the staged files, and returns its path. The values of SET PERSIST come last, as
 * for the real server.
 */
function writeEntry({ files }: Server, { directory, tree }: Stage): string {
  const staged = files.map((path) => `${directory}${path}`).filter((path) => existsSync(path));
  const persisted = tree.files
    .filter(({ syntax }) => syntax === PERSISTED)
    .flatMap(({ text }) => PERSISTED.linesIn(text))
    .filter(({ name }) => MYSQL_RULES.kindOf(name) === 'shared')
    .map(({ name, value }) => `loose_${name} = ${JSON.stringify(value)}`);
  const lines = [...staged.map((path) => `!include ${path}`), '[mysqld]', ...persisted, ''];
  const entry = join(directory, 'entry.cnf');
  writeFileSync(entry, lines.join('\n'), { encoding: 'latin1', mode: 0o600 });
  return entry;
}

/** Returns the errors that the program's own check misses, and the options that koi would refuse at the next start. */
async function furtherMistakes(
  server: Server,
  tree: Tree,
  entry: string,
): Promise<readonly string[]> {
  const { settings, dialect, places } = server;
  const options = await optionsOf({ ...settings, configuration: entry }, dialect);
  const isData = (path: string) =>
    realPathOf(resolve(places.data, path)) === realPathOf(places.data);
  const [filter, outside] = [filterIn(options), outsideOption(options, isData)];
  const own = { lines: tree.lines.filter(isForServer) };
  const pool = lastValue(own, 'innodb_buffer_pool_size') ?? '0';
  const engine = lastValue(own, 'default_storage_engine') ?? 'InnoDB';
  const isKnown = /^(innodb|myisam|aria|memory)$/i.test(engine);
  const isLoaded = options.some(
    ({ name, value }) => name.startsWith('plugin-load') && value.includes(engine.toLowerCase()),
  );
  const remedy = 'set it separately on this host, and add it to the `differs` setting';
  return [
    filter && `with ${filter.written} the standbys would not receive all changes: remove it`,
    outside && `koi cannot copy files outside of ${places.data}: remove ${outside.written}`,
    Number(plainValue(pool)) > totalmem() &&
      `innodb_buffer_pool_size is ${pool}, which is more than this host's memory: ${remedy}`,
    !isKnown &&
      !isLoaded &&
      `default_storage_engine is ${engine}: correct it, or load that engine with plugin_load_add`,
  ].filter((text) => typeof text === 'string');
}

/** Validates a staged configuration with the server's program, and returns a message for each problem. */
async function mistakesOf(server: Server, stage: Stage): Promise<readonly string[]> {
  const { dialect, program } = server;
  const entry = writeEntry(server, stage);
  // Even with --help, MariaDB opens files in its data directory.
  const data = join(stage.directory, 'trial');
  mkdirSync(data);
  const check = dialect === MYSQL ? ['--validate-config'] : ['--verbose', '--help'];
  const words = [`--defaults-file=${entry}`, `--datadir=${data}`, '--skip-log-error', ...check];
  const { succeeded, errors } = await runProgram(program, words, { limit: TRIAL_MAX });
  const mistakes = [...new Set(mistakesIn(errors, stage.tree))];
  if (!succeeded && mistakes.length === 0 && !SEMI_SYNC_OPTION_ERROR.test(errors))
    mistakes.push(`${dialect.program} ${check.join(' ')} failed without a message`);
  if (mistakes.length > 0)
    return [`${dialect.name} rejects the configuration: ${mistakes.join('; ')}`];
  return await furtherMistakes(server, stage.tree, entry);
}

/** Returns notes on the settings that need a restart of the server, or the note that it is not running. */
async function restartsOf({ settings, places }: Server, tree: Tree): Promise<readonly string[]> {
  const login = {
    socketPath: places.socket,
    user: 'koi',
    password: settings.password,
    connectTimeout: 5_000,
  };
  const session = await MysqlSession.open(login).catch((error) =>
    hasCode(error, 'ENOENT') || hasCode(error, 'ECONNREFUSED') ? undefined : Promise.reject(error),
  );
  if (session === undefined) return [NOT_RUNNING];
  const { variables, uptime } = await session.use(async (one) => ({
    variables: await one.rows('show global variables', Variables),
    uptime: await one.row("show global status like 'Uptime'", Variables),
  }));
  return restartNotes({
    changed: changedSince(tree, Date.now() - Number(uptime.Value) * 1_000),
    lines: tree.lines.filter(
      (line) =>
        isForServer(line) &&
        MYSQL_RULES.kindOf(line.name) === 'shared' &&
        !SET_BY_KOI.test(line.name),
    ),
    running: new Map(variables.map(({ Variable_name, Value }) => [Variable_name, Value])),
    plain: plainValue,
  });
}

/**
 * Locates the configuration files of this host's MariaDB or MySQL, and returns them with the functions that koi-setup
 * needs to copy and validate a configuration. Throws if the server is not installed or refuses its configuration.
 */
export async function findMysql({ service, password }: CopyRequest): Promise<ConfiguredServer> {
  const dialect = service.agent === 'mysql' ? MYSQL : MARIADB;
  const settings = settingsIn({ values: service.settings, password });
  const program = findProgram(settings, dialect.program);
  if (program === undefined)
    throw new Error(`${dialect.program} is not installed on this host: install ${dialect.name}`);
  const places = placesIn(await askPlaces(settings, dialect));
  if (places.data === '')
    throw new Error(
      `${dialect.name} rejects its configuration: run "${dialect.program} --verbose --help" to see why`,
    );
  const { configuration, differs } = settings;
  const files = await optionFiles(settings, dialect.program);
  if (files.length === 0)
    throw new Error(
      `"${dialect.program} --verbose --help" lists no configuration files: ` +
        'put the path of my.cnf in the `configuration` setting',
    );
  const server = { settings, dialect, program, places, files };
  const persisted = join(places.data, 'mysqld-auto.cnf');
  return {
    rules: MYSQL_RULES,
    differs,
    roots: [
      ...files.map((path) => ({
        role: configuration === '' ? path : 'configuration',
        path,
        syntax: OPTIONS,
        // The program has run as the user mysql, who could have changed its answer.
        isRoots: path === configuration || path.endsWith('/my.cnf'),
      })),
      ...(dialect === MYSQL
        ? [{ role: 'persisted', path: persisted, syntax: PERSISTED, isRoots: false }]
        : []),
    ],
    version: dialect.name,
    data: places.data,
    awaitsData: !existsSync(join(places.data, 'mysql')),
    opensFile: isForServer,
    mistakes: (stage) => mistakesOf(server, stage),
    reload: (tree) => restartsOf(server, tree),
  };
}
