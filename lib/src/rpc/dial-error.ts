// Explains why a connection failed: the system and the resolver know the cause, and each cause has another remedy.
import { isIP } from 'node:net';
import type { Duration } from '../base/time.ts';
import type { Address } from '../config/config-address.ts';

/** How far an attempt has come: started, the name was found, or the connection is open. */
export type DialProgress = 'begun' | 'found' | 'connected';

/**
 * Returns the message for a connection attempt that timed out, by the stage that it had reached. The host may be slow,
 * down or unreachable. `to` is undefined for a socket file.
 */
export function describeTimeout(
  within: Duration,
  to: Address | undefined,
  progress: DialProgress,
): string {
  const time = `within ${within} ms`;
  if (progress === 'connected') return `it accepted the connection, but did not respond ${time}`;
  if (progress === 'found' || to === undefined || isIP(to.host) !== 0)
    return `no connection ${time}`;
  return `the name ${to.host} could not be looked up ${time}: check that the name server is responding`;
}

/** Messages for the error codes of a connection to an address. */
const CAUSES: Readonly<Record<string, string>> = {
  ECONNREFUSED:
    'the connection was refused: nothing is listening there, or a firewall is rejecting connections',
  ECONNRESET: 'the connection broke',
  EHOSTUNREACH:
    'that host cannot be reached: it is down or disconnected, or a firewall is rejecting connections',
  ENETUNREACH: 'this host has no route to that address',
  ENETDOWN: "this host's network is down",
  EADDRNOTAVAIL: 'this host has no address or no free port for this connection',
  ETIMEDOUT: 'that host is not responding',
  EPERM:
    'this host blocks the connection: check its firewall rules, and IPAddressDeny= in the unit',
  EACCES: 'this host blocks the connection: look for a prohibited route or an SELinux denial',
};

/** Messages for the error codes of a connection to a socket file. */
const SOCKET_CAUSES: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'the connection was refused: the daemon is no longer running',
  ENOENT: 'there is no such socket',
  EACCES: 'this user does not have permission to use it',
};

/** Explains the system's error from a failed connection attempt for people. `to` is undefined for a socket file. */
export function describeConnectError(error: Error, to: Address | undefined): string {
  const code = 'code' in error ? String(error.code) : '';
  if (to !== undefined && 'syscall' in error && error.syscall === 'getaddrinfo') {
    return code === 'ENOTFOUND'
      ? `the name ${to.host} is not known: correct it, or add it to DNS or /etc/hosts`
      : `the name ${to.host} cannot be looked up right now (${code}): ` +
          'check the name server, or add the name to /etc/hosts';
  }
  const known = (to === undefined ? SOCKET_CAUSES : CAUSES)[code];
  return known ?? `the connection failed (${code === '' ? error.message : code})`;
}

/** Returns the message for a connection that ended before the server spoke HTTP/2, after `received` bytes from it. */
export function describeNoGreeting(received: number): string {
  if (received > 0) return 'the server at that address is not a koi daemon: check the port';
  return 'it closed the connection without responding';
}
