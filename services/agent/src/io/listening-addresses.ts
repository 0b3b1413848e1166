// Finds the addresses that a server has skipped at its start because its host lacked them (T5).
import { readFile } from 'node:fs/promises';
import { BlockList, isIP, isIPv6 } from 'node:net';
import { hasCode } from '@koi/lib/base/caught-error';
import type { Member } from '../core/facts/invocation.ts';
import { countNetworkAddresses } from '../core/rules/differences.ts';
import { listeningAddresses } from './tcp-table.ts';

/** Whether a socket of this host listens on the port, at this address or at its family's wildcard. */
async function listensOn(address: string, port: number): Promise<boolean> {
  const [name, family, wildcard] = isIPv6(address)
    ? (['tcp6', 'ipv6', '::'] as const)
    : (['tcp', 'ipv4', '0.0.0.0'] as const);
  const table = await readFile(`/proc/net/${name}`, 'utf8').catch(unlessMissing);
  const bound = new BlockList();
  for (const one of listeningAddresses(table, port)) bound.addAddress(one, family);
  return bound.check(address, family) || bound.check(wildcard, family);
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
  const unbound: string[] = [];
  for (const address of movableAddresses(addresses, members)) {
    if (!(await listensOn(address, port))) unbound.push(address);
  }
  return unbound;
}
