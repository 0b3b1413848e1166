// Finds the addresses on which a server listens, and those that it has skipped because its host lacked them (T5).
import { readFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { hasCode } from '@koi/lib/base/caught-error';
import { plainAddress } from '@koi/lib/base/host-addresses';
import type { Member } from '../core/facts/invocation.ts';
import { countNetworkAddresses } from '../core/rules/differences.ts';
import { covers, type Sockets } from '../core/rules/listening.ts';
import { addressesOnPort } from './tcp-table.ts';

/** Returns the addresses of this host's sockets with this port. With `user`, only that user's listeners count. */
export async function socketsAt(port: number, user?: number): Promise<Sockets> {
  const read = (name: string) => readFile(`/proc/net/${name}`, 'utf8').catch(unlessMissing);
  return addressesOnPort((await Promise.all(['tcp', 'tcp6'].map(read))).join('\n'), port, user);
}

/** Returns an empty table for a missing file, and rethrows other errors. A kernel without IPv6 has no table for it. */
function unlessMissing(error: unknown): string {
  if (hasCode(error, 'ENOENT')) return '';
  throw error;
}

/**
 * Returns those of the addresses that may be virtual IP addresses. It leaves out names, loopback, wildcards and the
 * hosts' own addresses: none of them moves with the master.
 */
export function movableAddresses(
  addresses: readonly string[],
  members: readonly Member[],
): readonly string[] {
  return addresses.filter((address) => {
    const isSingle =
      isIP(address) !== 0 && address !== '::' && countNetworkAddresses([address]) === 1;
    return isSingle && !members.some((member) => member.address === address);
  });
}

/**
 * Returns those of the addresses that may move with the master, and at which nothing on this host listens on `port`.
 */
export async function findUnboundAddresses(
  addresses: readonly string[],
  port: number,
  members: readonly Member[],
): Promise<readonly string[]> {
  const movable = movableAddresses(addresses, members);
  if (movable.length === 0) return [];
  const { bound } = await socketsAt(port);
  return movable.filter((address) => !covers(bound, plainAddress(address)));
}
