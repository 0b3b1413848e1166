// Checks the files that a configuration names. A daemon refuses files that other users can change, and a private key
// that other users can read. A program that cannot be run causes a warning.
import { resolve, sep } from 'node:path';
import type { Config, Daemon } from './config.ts';
import { lacksReceiver } from './config.ts';
import { isLoopback } from './config-address.ts';
import { ConfigError, type ConfigProblem, problemWith } from './config-error.ts';
import { type LoadOptions, loadConfig } from './config-file.ts';
import { isCredential } from './config-value.ts';
import {
  cachedPathStatus,
  objectionsToPath,
  type PathCheckOptions,
  type PathStatusCache,
  whyNotExecutable,
  whyNotPrivate,
} from './path-safety.ts';

/** A file that a configuration names, and how it is checked. */
interface NamedFile {
  /** Empty: the configuration file itself. */
  readonly key: string;
  readonly path: string;
  readonly question?: PathCheckOptions;
  /** Only its owner may be able to open it. */
  readonly secret?: true;
  /** Set for a program: the consequence that the warning names if the program cannot be run. */
  readonly without?: string;
}

/** Reads a configuration for a daemon. Rejects with a `ConfigError` if it is wrong or if others could change it. */
export async function loadSafeConfig(file: string, options: LoadOptions & { daemon: Daemon }) {
  const config = await loadConfig(file, options);
  const unsafe = await unsafeFileProblems(config, options.daemon);
  if (unsafe.length > 0) throw new ConfigError(unsafe);
  return config;
}

/**
 * Returns a problem for the configuration file, and for each file that it names, if other users could change that file
 * or read the private key. A daemon then refuses to start or to reload. Without `daemon`, checks for both daemons.
 */
export async function unsafeFileProblems(
  config: Config,
  daemon?: Daemon,
): Promise<ConfigProblem[]> {
  const seenPaths: PathStatusCache = new Map();
  const problems: ConfigProblem[] = [];
  for (const { key, path, question, secret } of namedBy(config, daemon)) {
    // systemd lets only itself and the daemon open a credential. Its access list makes the mode look wider.
    if (isCredential(path)) continue;
    const objections = await objectionsToPath(path, question, seenPaths);
    const seen = secret && (await cachedPathStatus(path, seenPaths));
    const exposed = seen && whyNotPrivate(path, seen);
    if (exposed) objections.push(exposed);
    if (objections.length === 0) continue;
    const text = `is refused, because other users could ${secret ? 'use' : 'change'} it: ${objections.join('; ')}`;
    problems.push(problemWith(config.file, text, key));
  }
  return problems;
}

/** Warnings about a valid configuration, for the log at each start and for check-config. */
export function configWarnings(config: Config, daemon?: Daemon): readonly string[] {
  const warnings = namedBy(config, daemon).flatMap(({ key, path, without }) => {
    const why = without === undefined ? '' : whyNotExecutable(path);
    return why === '' ? [] : [`${key}: ${path} ${why}: ${without}`];
  });
  const { notify } = config;
  if (notify !== undefined && lacksReceiver(notify))
    warnings.push('notify has no recipient: set people, webhook or program');
  if (config.tls !== 'insecure') return warnings;
  const open = config.electors.filter(({ address }) => !isLoopback(address));
  const reach = open.length > 0 ? ` (${open.map(({ address }) => address).join(', ')})` : '';
  return [
    `with tls: insecure, any host that can reach the electors${reach} can read the cluster's state, ` +
      'send commands and impersonate other hosts: keep them on a separate network',
    ...warnings,
  ];
}

/** Lists the files to check for a daemon: the configuration file and those that it names. */
function namedBy(config: Config, daemon: Daemon | undefined): readonly NamedFile[] {
  const { elector, notify, runner, tls } = config;
  const named: NamedFile[] = [{ key: '', path: resolve(config.file) }];
  if (typeof tls === 'object') {
    // The key belongs to the elector's user, and the runner uses it as root.
    const question = { anyOwner: true };
    named.push(
      { key: 'tls.ca', path: tls.ca, question },
      { key: 'tls.certificate', path: tls.certificate, question },
      { key: 'tls.key', path: tls.key, question, secret: true },
    );
  }
  if (daemon === undefined) {
    // koi-runner ignores unsafe services and reports them, and the other services run.
    named.push({ key: 'runner.servicesDirectory', path: runner.servicesDirectory });
  } else {
    const { socket, stateDirectory } = daemon === 'elector' ? elector : runner;
    // The daemon checks its state directory when it opens that.
    if (!socket.startsWith(stateDirectory + sep)) {
      named.push({ key: `${daemon}.socket`, path: socket, question: { itself: false } });
    }
  }
  for (const receiver of [notify?.people, ...(notify?.decisions ?? [])]) {
    if (daemon === 'runner' || receiver?.kind !== 'program') continue;
    named.push({ key: 'notify', path: receiver.file, without: 'no notifications can be sent' });
  }
  if (daemon !== 'elector' && runner.fence !== undefined) {
    const without = 'processes that survive SIGKILL at the end of a lease would not be fenced';
    named.push({ key: 'runner.fence', path: runner.fence, without });
  }
  return named;
}
