// Runs shell commands as root on a host: over ssh, or directly on this one.
import { networkInterfaces } from 'node:os';
import { quotePath } from '@koi/lib/base/quote-path';
import type { Duration } from '@koi/lib/base/time';
import { findAddresses } from '@koi/lib/rpc/address-book';
import { misused } from '@koi/lib/terminal/command-failure';
import { runLine, type ShellResult } from './local-shell.ts';

export type { ShellResult };

/** How long a question may take. ssh itself waits minutes for a host that is off. */
export const ANSWER_MAX: Duration = 30_000;

export const USER_PATTERN = /^\w[\w.-]*$/;

/** A host and how to log in to it. */
export interface Host {
  readonly name: string;
  /** Where ssh finds it. Empty: it is this machine. */
  readonly destination: string;
  /** Who logs in. */
  readonly user: string;
  readonly sshOptions: readonly string[];
  /** The words before the shell that runs a command there, such as those of its time limit. */
  readonly wrapper?: readonly string[];
}

/**
 * How long a command may run. `none`: it may rightly take hours. `uncut`: the same, and Ctrl-C does not reach it on
 * this machine either.
 */
export type Limit = Duration | 'none' | 'uncut';

/** Quotes each word for the shell, and joins them to a command line. */
export function words(...all: readonly string[]): string {
  return all.map(quotePath).join(' ');
}

/** Joins commands to one that ends at the first failure. */
export function inTurn(...lines: readonly string[]): string {
  return lines.join(' && ');
}

/** Returns the ssh user's name, by default root. Throws a usage error if it is not a valid name. */
export function requireUser(user = 'root'): string {
  if (USER_PATTERN.test(user)) return user;
  throw misused(`--user ${user}: must be a user name`);
}

/** Describes a host that is reached by ssh as `user@destination`. It does not connect. */
export function overSsh(
  name: string,
  destination: string,
  user: string,
  sshOptions: readonly string[] = [],
): Host {
  return { name, destination, user, sshOptions };
}

/** Describes this machine as a host, whose commands run without ssh. */
export function thisHost(name: string): Host {
  return { name, destination: '', user: '', sshOptions: [] };
}

/** Turns a shell command into one that runs it on the host, as root. */
export function on(host: Host, command: string): string {
  const { destination, user, wrapper = [] } = host;
  const line = wrapper.length === 0 ? command : words(...wrapper, 'sh', '-c', command);
  if (destination === '')
    return process.geteuid?.() === 0 ? words('sh', '-c', line) : withSudo(line);
  return asUser(host, user === 'root' ? line : withSudo(line));
}

/** Returns the ssh command that runs `line` on a host as the login user, without sudo. */
export function asUser({ destination, user, sshOptions }: Host, line: string): string {
  return words('ssh', ...sshOptions, `${user}@${destination}`, line);
}

/**
 * Returns a copy of the host whose commands run under a time limit, prefixed by the words in `more`. The end of ssh
 * ends nothing on a host, so the host enforces the limit itself. `timeout` starts a process group, and kills all of it:
 * a process that outlived SIGTERM would continue without the lock.
 */
export function withTimeLimit(host: Host, limit: Limit, ...more: readonly string[]): Host {
  const keeper =
    typeof limit === 'number'
      ? ['timeout', '-s', 'KILL', `${limit / 1_000}`]
      : { none: [], uncut: ['setsid', '--wait'] }[limit];
  return { ...host, wrapper: [...keeper, ...more] };
}

function withSudo(line: string): string {
  return words('sudo', '-n', 'sh', '-c', line);
}

/**
 * Returns how to reach a host: directly if this machine has the address, otherwise by ssh. ssh gets the name if it
 * resolves to the address, since users know their hosts' keys by name. `address`: empty if unknown.
 */
export async function hostAt(name: string, address: string, user: string): Promise<Host> {
  const own = Object.values(networkInterfaces()).flatMap((all = []) =>
    all.filter(({ internal }) => !internal),
  );
  if (own.some((one) => one.address === address)) return thisHost(name);
  const target = (await sshSetting(name, 'hostname')) || name;
  const found = await findAddresses(target).catch((): readonly string[] => []);
  return overSsh(name, address === '' || found.includes(address) ? name : address, user);
}

/**
 * Returns the host name or user that ssh's configuration has for a destination, or '' if `ssh -G` prints none. It
 * contacts no host.
 */
export async function sshSetting(destination: string, key: 'hostname' | 'user'): Promise<string> {
  const { out } = await runLine(`exec ${words('ssh', '-G', destination)}`, ANSWER_MAX);
  return new RegExp(`^${key} (.+)$`, 'm').exec(out)?.[1] ?? '';
}

/** Runs a quick shell command on a host as root, with a limit of 30 seconds, and returns its exit status and output. */
export function ask(host: Host, line: string): Promise<ShellResult> {
  return runLine(on(withTimeLimit(host, ANSWER_MAX), line), ANSWER_MAX);
}
