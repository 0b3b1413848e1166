// Reaches a host that is to join a cluster, and finds the address for the elector list.
import { isIPv6 } from 'node:net';
import { hostOf, isLoopback } from '@koi/lib/config/config-address';
import { refused } from '@koi/lib/terminal/command-failure';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import { readNode, type WantedNode } from '../pki/node-address.ts';
import type { Facts } from './host-facts.ts';
import { hasUnknownKey, type Login, type LoginAttempt, logIn } from './host-login.ts';
import type { Executor } from './host-work.ts';
import type { Host } from './shell-host.ts';

export interface ReachedHost extends Host {
  readonly facts: Facts;
}

/** The host that is added. */
export interface Newcomer extends ReachedHost {
  /** Whether it lacks the cluster's configuration or its certificate. */
  readonly isBlank: boolean;
  /** Whether it keeps a koi.yaml whose protocol times are not the cluster's. */
  readonly hasOtherTimes: boolean;
  readonly votes: boolean;
  readonly runsServices: boolean;
}

/**
 * Logs in to a new host, and returns its facts or the reason for the failure. At a terminal, ssh may ask whether the
 * host's key is right. If the login by address fails, it tries the name. `address`: host:port from the command line.
 */
export async function logInToNewHost(
  session: CommandRun,
  executor: Executor,
  login: Login,
  address: string | undefined,
): Promise<LoginAttempt> {
  const attempt = await logInAsking(session, executor, login);
  if (typeof attempt.facts !== 'string' || login.destination === login.name) return attempt;
  // The cluster may have a network of its own, which this machine cannot reach.
  const named = await logIn(session, executor, { ...login, destination: login.name });
  if (typeof named.facts === 'string') return attempt;
  const { own } = await executor.addresses(named.host);
  return own.includes(hostOf(address) || login.destination) ? named : attempt;
}

/** Logs in. If the host's key is unknown and there is a terminal, it lets ssh ask the user, and tries again. */
async function logInAsking(session: CommandRun, executor: Executor, login: Login) {
  const attempt = await logIn(session, executor, login);
  if (!hasUnknownKey(attempt) || session.terminal.ask === undefined) return attempt;
  await executor.act({ kind: 'learn-key', host: attempt.host });
  return await logIn(session, executor, login);
}

/**
 * Returns an entry for the elector list with the address on which the host receives ssh logins, for a name that only
 * ssh's configuration knows. Throws if that address is unknown or loopback.
 */
export async function nodeByLogin(executor: Executor, host: Host): Promise<WantedNode> {
  const { name } = host;
  const { login } = await executor.addresses(host);
  if (login !== '' && !isLoopback(`${isIPv6(login) ? `[${login}]` : login}:1`))
    return readNode(`${name}=${login}`);
  throw refused(
    `only your ssh configuration knows the name ${name}, so the other hosts cannot resolve it`,
    `give its address too, as ${name}=ADDRESS`,
  );
}
