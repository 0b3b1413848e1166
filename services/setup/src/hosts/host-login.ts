// Finds the user who can log in to a host, and explains a login that has failed.
import { hostOf } from '@koi/lib/config/config-address';
import { misused } from '@koi/lib/terminal/command-failure';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import { readNode, type WantedNode } from '../pki/node-address.ts';
import { type Facts, NO_LOGIN } from './host-facts.ts';
import { type Host, overSsh, requireUser, USER_PATTERN } from './shell-host.ts';

/** The part of the executor that a login needs. */
export interface HostAccess {
  /** Returns the user whom ssh would choose: that of its configuration, or the local user. */
  sshUser(destination: string): Promise<string>;
  /** Logs in, and returns the host's facts or an error message. */
  facts(host: Host): Promise<Facts | string>;
}

/** A host from the command line. */
export interface WrittenHost extends WantedNode {
  readonly user: string | undefined;
  readonly destination: string;
}

/** Parses `NAME`, `NAME=ADDRESS` or `NAME=ADDRESS:PORT`, each also after `USER@`. */
export function readHost(text: string): WrittenHost {
  const at = text.indexOf('@');
  const user = at < 0 ? undefined : text.slice(0, at);
  if (user !== undefined && !USER_PATTERN.test(user))
    throw misused(`${text}: must be USER@NAME or USER@NAME=ADDRESS`);
  const [, name] = /^([^:=]+):\d+$/.exec(text.slice(at + 1)) ?? [];
  if (name !== undefined)
    throw misused(`${text}: a port cannot follow a host name directly`, otherRoute(name));
  const node = readNode(text.slice(at + 1));
  return { ...node, user, destination: hostOf(node.address) || node.name };
}

export interface Login {
  readonly name: string;
  readonly destination: string;
  /** The only user who is tried. Undefined: `likely`, then ssh's choice, then root. */
  readonly user: string | undefined;
  readonly likely?: string | undefined;
}

/** The result of a login. */
export interface LoginAttempt {
  readonly host: Host;
  /** The facts, or why there are none. */
  readonly facts: Facts | string;
}

const UNREACHABLE = /ssh: |timed out|no answer in time|Connection (closed|reset)/;
const UNKNOWN_KEY = /Host key verification failed/;
const DENIED = /Permission denied|Too many authentication failures/;
const NO_SUDO = /\bsudo/;
const NO_TERMINAL = /must have a tty/;
const NO_ROUTE = /connect to host|timed out|no answer in time/;

/**
 * Logs in to a host over ssh, and returns it with its facts or the reason for the failure. Without `user`, it tries
 * `likely`, ssh's choice, root and SUDO_USER. If all fail, it returns the attempt that came furthest.
 */
export async function logIn(
  { terminal }: CommandRun,
  access: HostAccess,
  { name, destination, user, likely }: Login,
): Promise<LoginAttempt> {
  const attempt = async (one: string): Promise<LoginAttempt> => {
    const host = overSsh(name, destination, one);
    return { host, facts: await access.facts(host) };
  };
  if (user !== undefined) return await attempt(requireUser(user));
  const guesses = [likely, await access.sshUser(destination), 'root', terminal.env['SUDO_USER']];
  const [first = 'root', ...others] = new Set(
    guesses.filter((one) => one !== undefined).filter((one) => USER_PATTERN.test(one)),
  );
  let best = await attempt(first);
  for (const other of others) {
    if (!dependsOnUser(best.facts)) break;
    const next = await attempt(other);
    if (!dependsOnUser(next.facts) || lacksSudo(next.facts)) best = next;
  }
  return best;
}

/** Whether a login has failed in a way that another user might avoid. */
function dependsOnUser(facts: Facts | string): boolean {
  if (typeof facts !== 'string' || !facts.startsWith(NO_LOGIN)) return false;
  return !UNREACHABLE.test(facts) && !UNKNOWN_KEY.test(facts);
}

function lacksSudo(facts: Facts | string): boolean {
  return typeof facts === 'string' && NO_SUDO.test(facts);
}

/** Whether the login has failed because ssh could not verify the host's key. */
export function hasUnknownKey({ facts }: LoginAttempt): boolean {
  return typeof facts === 'string' && UNKNOWN_KEY.test(facts);
}

/** Returns advice for the user on a login that has failed with the message `why`. */
export function loginHints({ name, user, destination }: Host, why: string): readonly string[] {
  const ssh = `ssh ${user}@${destination}`;
  if (destination === '')
    return NO_SUDO.test(why) ? ['run `sudo -v` first, or run the command as root'] : [];
  if (UNKNOWN_KEY.test(why))
    return [
      `ssh does not know this host's key yet: run \`${ssh} true\`, and verify the fingerprint`,
    ];
  if (DENIED.test(why))
    return [
      `name a user who can log in and use sudo, with --user NAME or NAME@${name}`,
      `${ssh} must work without a prompt: load your key with ssh-add, or install it with ssh-copy-id`,
    ];
  if (NO_TERMINAL.test(why))
    return [
      `sudo on ${name} requires a terminal: add \`Defaults:${user} !requiretty\` with visudo`,
    ];
  if (NO_SUDO.test(why))
    return [
      `${user} needs passwordless sudo on ${name}: add \`${user} ALL=(ALL) NOPASSWD: ALL\` with visudo`,
      'or name another user with --user',
    ];
  if (!why.startsWith(NO_LOGIN)) return [];
  return [
    `${ssh} must work without a prompt`,
    `to use a different address, write ${name}=ADDRESS`,
    ...(NO_ROUTE.test(why) ? [otherRoute(name)] : []),
  ];
}

/**
 * Returns the hint on how to use another ssh port or a jump host. Users mistake the port in `NAME=ADDRESS:PORT` for
 * that of ssh.
 */
function otherRoute(name: string): string {
  return `to use a different ssh port or a jump host, set Port or ProxyJump under \`Host ${name}\` in ~/.ssh/config`;
}
