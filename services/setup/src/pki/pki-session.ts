// The common parts of all `koi-setup pki` commands: their files, their error messages, and their output, which lists
// the results and the commands to type next.
import { hostname } from 'node:os';
import { type Identity, isPerson } from '@koi/lib/base/identity';
import { quotePath } from '@koi/lib/base/quote-path';
import { printAnswer } from '@koi/lib/terminal/answer';
import { Failure, misused, refused } from '@koi/lib/terminal/command-failure';
import { CONFIG_FILE, configFailure, configFile } from '@koi/lib/terminal/config-choice';
import { line, span } from '@koi/lib/terminal/page';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';

/** The default of --directory. */
export const PKI_DIRECTORY = '/etc/koi/pki';

/** The paths on which a `pki` command works: the PKI directory and koi.yaml. */
export interface PkiPlace {
  readonly directory: string;
  readonly config: string;
}

/** Returns an instruction for a command's output: what the user should do next, with the command lines to type. */
export function step(text: string, ...commands: readonly string[]) {
  return { text, commands };
}

/** What a `pki` command prints: sentences on what it has made, and the user's next steps. */
export interface PkiOutcome {
  readonly made: readonly string[];
  readonly next: readonly ReturnType<typeof step>[];
}

/** Turns a function that makes certificates into a command, which prints the outcome or the error. */
export function pkiRun<Options>(
  act: (
    place: PkiPlace,
    args: readonly string[],
    options: Options,
    session: CommandRun,
  ) => Promise<PkiOutcome | undefined>,
): Run<Options & { readonly directory?: string }> {
  return async (session, args, options) => {
    const place = { directory: options.directory ?? PKI_DIRECTORY, config: configFile(session) };
    const outcome = await act(place, args, options, session).catch((error) =>
      explainFileError(configFailure(place.config, error)),
    );
    if (outcome === undefined) return;
    const steps = outcome.next.flatMap(({ text, commands }) => [
      commands.length > 0 ? `${text}:` : text,
      ...commands.map((command) => line('  ', span(command, 'heading'))),
    ]);
    printAnswer(session, outcome, [...outcome.made, ...steps]);
  };
}

/** Throws a file system error as a `Failure` with a message for the user, and any other error unchanged. */
function explainFileError(error: unknown): never {
  // `dest`: the new name, if a file could not be renamed.
  const { code, path, dest = path, syscall } = error as NodeJS.ErrnoException & { dest?: string };
  if (error instanceof Failure || code === undefined || syscall === undefined) throw error;
  if (code === 'EACCES' || code === 'EPERM') {
    throw refused(
      `this user does not have permission to ${syscall} ${path}`,
      'run the command as root, or name other paths with --directory and --config',
    );
  }
  if (code === 'EEXIST' || code === 'ENOTEMPTY') {
    throw refused(
      `${dest} already exists, and will not be overwritten`,
      'move it out of the way, and try again',
    );
  }
  throw refused((error as Error).message);
}

/** Throws a usage error about --days, unless the certificate is for an administrator or a reader. */
export function requirePerson(name: string, identities: readonly Pick<Identity, 'role'>[]): void {
  if (isPerson(identities)) return;
  throw misused(
    `--days is only for administrators and readers, but ${name} is a host`,
    "leave it out: a host's certificate lasts as long as the CA, so that the cluster never stops",
  );
}

/** This host's name as in the list: with or without its domain. Undefined: the list does not have it. */
export function ownNameAmong(names: readonly string[], own = hostname()): string | undefined {
  return [own, own.replace(/\..*$/, '')].find((name) => names.includes(name));
}

/**
 * Returns a quoted `koi-setup pki` command line with these words, for the user to type. It has --directory and --config
 * if they are not the defaults.
 */
export function pkiCommand({ directory, config }: PkiPlace, ...words: readonly string[]): string {
  const places = [
    ...(directory === PKI_DIRECTORY ? [] : ['--directory', directory]),
    ...(config === CONFIG_FILE ? [] : ['--config', config]),
  ];
  return ['koi-setup', 'pki', ...words, ...places].map(quotePath).join(' ');
}

/**
 * Returns the shell line that sends the certificate bundle of `name` to `host` over ssh, and unpacks it in /etc/koi.
 */
export function copyCommand(place: PkiPlace, name: string, host = name, ...options: string[]) {
  return `${pkiCommand(place, 'bundle', name, ...options)} | ssh root@${host} tar -x -C /etc/koi`;
}
