// Runs shell commands as root on a host: over ssh, or directly on this one.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { networkInterfaces } from 'node:os';
import { text } from 'node:stream/consumers';
import type { Duration } from '@koi/lib/base/time';
import { quotePath } from '@koi/lib/config/path-safety';
import { findAddresses } from '@koi/lib/rpc/address-book';
import { misused } from '@koi/lib/terminal/command-failure';

/** How long a question may take. ssh itself waits minutes for a host that is off. */
const ANSWER_MAX: Duration = 30_000;

export const USER_PATTERN = /^\w[\w.-]*$/;

export interface Host {
  readonly name: string;
  /** Where ssh finds it. Empty: it is this machine. */
  readonly destination: string;
  /** Who logs in. */
  readonly user: string;
  readonly sshOptions: readonly string[];
}

export interface Said {
  readonly succeeded: boolean;
  /** Null: a signal has ended it. */
  readonly code: number | null;
  readonly out: string;
  readonly errors: string;
}

/** Joins words to a command in which the shell changes none of them. */
export function words(...all: readonly string[]): string {
  return all.map(quotePath).join(' ');
}

/** Joins commands to one that ends at the first failure. */
export function inTurn(...lines: readonly string[]): string {
  return lines.join(' && ');
}

export function requireUser(user = 'root'): string {
  if (USER_PATTERN.test(user)) return user;
  throw misused(`--user ${user}: must be a user name`);
}

export function overSsh(
  name: string,
  destination: string,
  user: string,
  sshOptions: readonly string[] = [],
): Host {
  return { name, destination, user, sshOptions };
}

export function thisHost(name: string): Host {
  return { name, destination: '', user: '', sshOptions: [] };
}

/** Turns a shell command into one that runs it on the host, as root. */
export function on(host: Host, line: string): string {
  const { destination, user } = host;
  if (destination === '')
    return process.geteuid?.() === 0 ? words('sh', '-c', line) : withSudo(line);
  return asUser(host, user === 'root' ? line : withSudo(line));
}

/** The same without sudo, for a host that is reached by ssh. */
export function asUser({ destination, user, sshOptions }: Host, line: string): string {
  return words('ssh', ...sshOptions, `${user}@${destination}`, line);
}

/**
 * The same for a command whose output a program reads. A login may print text of its own first, such as a greeting in
 * .bashrc. A null byte marks the end of that.
 */
export function outputOf(host: Host, line: string): string {
  if (host.destination === '') return on(host, line);
  return `${on(host, afterMark(line))} | { read -rd '' _; cat; }`;
}

function afterMark(line: string): string {
  return `printf '\\000'; ${line}`;
}

function withSudo(line: string): string {
  return words('sudo', '-n', 'sh', '-c', line);
}

/** People know their hosts' keys by name, so ssh gets that if it leads to the address. `address`: empty if unknown. */
export async function hostAt(name: string, address: string, user: string): Promise<Host> {
  const own = Object.values(networkInterfaces()).flatMap((all = []) =>
    all.filter(({ internal }) => !internal),
  );
  if (own.some((one) => one.address === address)) return thisHost(name);
  const target = (await sshSetting(name, 'hostname')) || name;
  const found = await findAddresses(target).catch((): readonly string[] => []);
  return overSsh(name, address === '' || found.includes(address) ? name : address, user);
}

/** What ssh's configuration says about a destination. It contacts no host. Empty: ssh does not tell. */
export async function sshSetting(destination: string, key: 'hostname' | 'user'): Promise<string> {
  const { out } = await runLine(`exec ${words('ssh', '-G', destination)}`, ANSWER_MAX);
  return new RegExp(`^${key} (.+)$`, 'm').exec(out)?.[1] ?? '';
}

/** Runs a shell command on this machine, which reads `input`. A pipeline fails if any of its parts does. */
export async function runLine(line: string, limit?: Duration, input = ''): Promise<Said> {
  // If its input is a socket, bash takes itself for a remote shell, and reads .bashrc.
  const child = spawn('bash', ['--norc', '-o', 'pipefail', '-c', line], {
    timeout: limit,
  });
  // A command that ends before it has read everything reports that by its exit code.
  child.stdin.on('error', () => {}).end(input);
  const [out, errors, [code, signal]] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'exit'),
  ]);
  return {
    succeeded: code === 0,
    code,
    out,
    errors: signal === null ? errors.trim() : `${errors}no answer in time`.trim(),
  };
}

/** The answer lacks what the login has printed, unless the command has not run at all. */
export async function ask(host: Host, line: string): Promise<Said> {
  // The time limit could not end a whole pipeline, so this one does without `outputOf`.
  const said = await runLine(`exec ${on(host, afterMark(line))}`, ANSWER_MAX);
  return { ...said, out: said.out.slice(said.out.indexOf('\0') + 1) };
}
