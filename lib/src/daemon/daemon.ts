// Starts and ends both daemons: arguments, configuration, log, signals and exit codes.
import { join } from 'node:path';
import { isatty } from 'node:tty';
import { parseArgs } from 'node:util';
import { isTemporary, messageOf } from '../base/caught-error.ts';
import { escapeControlCharacters } from '../base/escape-control-characters.ts';
import type { Clock } from '../base/time.ts';
import { BUILD, formatBuild, versionText } from '../base/version.ts';
import { clockProblem } from '../config/clock-limits.ts';
import type { Config, Daemon, TlsFiles } from '../config/config.ts';
import { ConfigError } from '../config/config-error.ts';
import { configWarnings, loadSafeConfig, unsafeFileProblems } from '../config/config-safety.ts';
import { createLog, endLog, type Log } from '../log/log.ts';
import { createClock } from '../loop/clock.ts';
import { addressBook } from '../rpc/address-book.ts';
import { TlsFileError } from '../tls/tls-files.ts';
import { TlsReload } from '../tls/tls-reload.ts';
import { ConfigReload } from './config-reload.ts';
import { MemoryProtection } from './memory-protection.ts';
import { priorityWarning } from './scheduling.ts';
import {
  blockUntilMinimumAge,
  EXIT_CONFIGURATION,
  EXIT_FAULT,
  EXIT_STOPPED,
  exitOnFault,
  tolerateClosedOutput,
} from './signals.ts';
import { StartWait, WaitEnded } from './start-wait.ts';
import { openStateDirectory, requireFreeSpace } from './state-directory.ts';
import { connectNotifier, type Notifier, whyCannotNotify } from './systemd-notifier.ts';

/** The default configuration file. */
export const CONFIG_FILE = '/etc/koi/koi.yaml';

/** The options of both daemons, for the command line, the help and the manual. */
export const DAEMON_OPTIONS = {
  config: { type: 'string', value: 'FILE', summary: `the configuration (default ${CONFIG_FILE})` },
  help: { type: 'boolean', value: '', summary: 'print this and exit' },
  version: { type: 'boolean', value: '', summary: 'print the version and exit' },
} as const;

/** An administrator must repair something before the daemon can start: exit code 78. */
export class StartRefusal extends Error {
  override name = 'StartRefusal';
}

export interface DaemonContext {
  readonly config: Config;
  readonly log: Log;
  /** The certificates; undefined: none are configured. */
  readonly tls: TlsReload | undefined;
  /** Reads the configuration again, at SIGHUP or on request. */
  readonly reload: ConfigReload;
  /** The connection to systemd, if it has started this daemon and waits for its messages. */
  readonly notifier: Notifier | undefined;
  /** Waits for something that may be missing when the daemon starts. */
  readonly wait: StartWait;
  /** Keeps the daemon's code in memory, once it has started. */
  readonly memory: MemoryProtection;
  /** Ends the process as soon as its log is written. */
  readonly exit: (code: number) => void;
  /** Ends the process after an exception that leaves the daemon's state unknown. */
  readonly onFault: (error: unknown) => void;
}

export interface DaemonOptions {
  readonly program: string;
  /** What the daemon does, for `--help`. */
  readonly purpose: string;
  /** What each signal does, for `--help`, one line each. */
  readonly signals: readonly string[];
  readonly daemon: Daemon;
  /** Starts the daemon. Resolves to the function for SIGTERM and SIGINT. */
  readonly start: (context: DaemonContext) => Promise<() => void>;
}

/**
 * The main function of a daemon: reads its arguments and configuration, opens the log, the state directory and the
 * certificates, handles signals, and calls `options.start`. Resolves after the start; the daemon runs until it exits
 * the process itself. A failed start also exits the process.
 */
export async function runDaemon(options: DaemonOptions): Promise<void> {
  const { daemon, program } = options;
  tolerateClosedOutput();
  // The name in `ps` and `systemctl status`. Node would show that of its main thread.
  process.title = program;
  const file = readArguments(options);
  const config = await loadSafeConfig(file, { daemon }).catch((error) => {
    if (error instanceof ConfigError) refuse(program, error.message);
    throw error;
  });
  const log = createLog(program, config.name);
  const exit = (code: number) => void endLog(log).then(() => process.exit(code));
  const onFault = exitOnFault((error) => {
    if (isTemporary(error)) {
      log.error(
        { err: error },
        `cannot continue: ${messageOf(error)}. The daemon is exiting, and will start again when it can`,
      );
    } else log.fatal({ err: error }, 'internal fault: the daemon is exiting');
  });
  log.info(`version ${formatBuild(BUILD)}`);
  for (const warning of configWarnings(config, daemon)) log.warn(warning);
  void clockProblem().then((problem) => problem && log.warn(problem));
  const notifier = connectNotifier();
  if (whyCannotNotify() !== '') log.warn(whyCannotNotify());
  try {
    const clock = createClock();
    const wait = new StartWait({ clock, log, notifier });
    // A signal during the start is handled after the start, so that the daemon always ends cleanly.
    let early = 0;
    let stop = () => {
      early += 1;
      wait.end();
    };
    const stopped = (signal: NodeJS.Signals) => {
      log.info(`${signal}: stopping`);
      notifier?.stopping();
      stop();
    };
    process.on('SIGTERM', stopped);
    process.on('SIGINT', stopped);
    await wait.until(() => openState(config, daemon));
    await rememberAddresses(config, daemon, log);
    const tls = await wait.until(() => openTls(config, daemon, clock, log));
    const reload = new ConfigReload({ config, daemon, clock, tls, log });
    let started = false;
    process.on('SIGHUP', () => {
      if (started) notifier?.reloading();
      // Mistakes in the file are in the log, and the previous configuration stays in force.
      const reloaded = reload.reload('SIGHUP').catch(unlessConfigError(onFault));
      void reloaded.then(() => {
        if (started) notifier?.ready();
      });
    });
    const { masterLease, demoteGrace } = config.timing;
    const linger = daemon === 'runner' ? masterLease + demoteGrace : 0;
    const memory = new MemoryProtection({ program, linger, log });
    stop = await options.start({ config, log, tls, reload, notifier, wait, memory, exit, onFault });
    tls?.start();
    memory.start();
    started = true;
    if (priorityWarning() !== '') log.warn(priorityWarning());
    notifier?.ready();
    for (; early > 0; early -= 1) stop();
  } catch (error) {
    if (error instanceof WaitEnded) {
      log.info('stopped');
      exit(EXIT_STOPPED);
    } else if (error instanceof StartRefusal && !isTemporary(error)) {
      log.fatal(error.message);
      exit(EXIT_CONFIGURATION);
    } else {
      log.fatal({ err: error }, `cannot start: ${messageOf(error)}`);
      await endLog(log);
      if (isTemporary(error)) blockUntilMinimumAge();
      process.exit(EXIT_FAULT);
    }
  }
}

/** Opens the state directory. It is refused if others can change it, or may have changed its content. */
async function openState(config: Config, daemon: Daemon): Promise<void> {
  const { stateDirectory } = config[daemon];
  try {
    await openStateDirectory(stateDirectory);
    // koi-runner runs no script without a record of it. An elector with a full disk still runs, but does not vote.
    if (daemon === 'runner') requireFreeSpace(stateDirectory);
  } catch (error) {
    const text = `cannot use ${daemon}.stateDirectory: ${messageOf(error)}`;
    throw new StartRefusal(text, { cause: error });
  }
}

/**
 * Loads the cached addresses of hosts, and saves later changes in the state directory. koi-runner's state does not
 * outlast a boot, so it also reads the cache of its host's elector.
 */
async function rememberAddresses(config: Config, daemon: Daemon, log: Log): Promise<void> {
  const fileOf = (one: Daemon) => join(config[one].stateDirectory, 'addresses');
  for (const one of new Set<Daemon>(['elector', daemon])) await addressBook.learnFrom(fileOf(one));
  addressBook.keepIn(fileOf(daemon), (text) => log.warn(text));
}

/** Reads the configured certificates. If they cannot be used, the daemon does not start. */
async function openTls(config: Config, daemon: Daemon, clock: Clock, log: Log) {
  const { tls, cluster, name } = config;
  if (typeof tls === 'string') return undefined;
  const unsafe = async (files: TlsFiles) => {
    const problems = await unsafeFileProblems({ ...config, tls: files }, daemon);
    return problems.filter(({ key }) => key.startsWith('tls'));
  };
  // Files that did not exist when the configuration was read have not been checked yet.
  const problems = await unsafe(tls);
  if (problems.length > 0) throw new StartRefusal(new ConfigError(problems).message);
  const objectionTo = async (files: TlsFiles) => (await unsafe(files))[0]?.text ?? '';
  const wanted = { role: daemon, name };
  try {
    return new TlsReload({ files: tls, cluster, wanted, objectionTo, clock, log });
  } catch (error) {
    if (!(error instanceof TlsFileError)) throw error;
    throw new StartRefusal(`tls: ${error.message}`, { cause: error });
  }
}

/** Returns an error handler that calls `then` for every error except a `ConfigError`, which was logged already. */
export function unlessConfigError(then: (error: unknown) => void): (error: unknown) => void {
  return (error) => {
    if (!(error instanceof ConfigError)) then(error);
  };
}

/** Returns the path of the configuration file. Exits for --help, --version and wrong arguments. */
function readArguments(options: DaemonOptions): string {
  const { program } = options;
  try {
    const { values } = parseArgs({ options: DAEMON_OPTIONS });
    if (values.help === true) print(usage(options));
    if (values.version === true) print(`${program} ${versionText(isatty(1))}`);
    return values.config ?? CONFIG_FILE;
  } catch (error) {
    return refuse(program, `${messageOf(error)}\n${usage(options)}`);
  }
}

function usage({ program, purpose, signals }: DaemonOptions): string {
  return [
    `usage: ${program} [--config FILE]`,
    `${purpose}`,
    ...Object.entries(DAEMON_OPTIONS).map(
      ([name, { value, summary }]) => `  ${`--${name} ${value}`.padEnd(13)}  ${summary}`,
    ),
    'signals:',
    ...signals.map((line) => `  ${line}`),
    `exit codes: ${EXIT_STOPPED} stopped cleanly, ${EXIT_CONFIGURATION} configuration refused, ` +
      `${EXIT_FAULT} internal fault`,
  ].join('\n');
}

/** Prints a text, and exits with success. */
function print(text: string): never {
  process.stdout.write(`${text}\n`);
  process.exit(EXIT_STOPPED);
}

/** Prints an error, and exits with the code for a wrong configuration. */
function refuse(program: string, text: string): never {
  // The message quotes the mistake, and somebody may read it on a terminal.
  const lines = text.split('\n').map((line) => `${program}: ${escapeControlCharacters(line)}\n`);
  process.stderr.write(lines.join(''));
  process.exit(EXIT_CONFIGURATION);
}
