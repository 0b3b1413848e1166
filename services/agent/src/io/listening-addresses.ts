// Finds the addresses that a server has skipped at its start because its host lacked them (T5).
import { readFile } from 'node:fs/promises';
import { BlockList, isIP, isIPv6 } from 'node:net';
import { endianness } from 'node:os';
import { hasCode } from '@koi/lib/base/caught-error';
import type { Member } from '../core/facts/agent-assignment.ts';
import { reachOf } from '../core/rules/differences.ts';

const LISTENS = '0A';

/** The kernel prints an address as words of four bytes, in the processor's order. */
function addressIn(hex: string): string {
  const bytes = Buffer.from(hex, 'hex');
  if (endianness() === 'LE') bytes.swap32();
  return bytes.length === 4 ? bytes.join('.') : bytes.toString('hex').replace(/.{4}(?!$)/g, '$&:');
}

async function listensOn(address: string, port: number): Promise<boolean> {
  const [table, family, wildcard] = isIPv6(address)
    ? (['tcp6', 'ipv6', '::'] as const)
    : (['tcp', 'ipv4', '0.0.0.0'] as const);
  const bound = new BlockList();
  for (const row of (await readFile(`/proc/net/${table}`, 'utf8').catch(unlessMissing)).split(
    '\n',
  )) {
    const [, local = '', , state] = row.trim().split(/\s+/);
    const [hex = '', portHex = ''] = local.split(':');
    if (state === LISTENS && Number.parseInt(portHex, 16) === port)
      bound.addAddress(addressIn(hex), family);
  }
  return bound.check(address, family) || bound.check(wildcard, family);
}

/** A kernel without IPv6 has no table for it. */
function unlessMissing(error: unknown): string {
  if (hasCode(error, 'ENOENT')) return '';
  throw error;
}

/** It leaves out names, loopback, wildcards and the hosts' own addresses: none of them moves with the master. */
export function movableAmong(
  addresses: readonly string[],
  members: readonly Member[],
): readonly string[] {
  return addresses.filter((address) => {
    const isSingle = isIP(address) !== 0 && address !== '::' && reachOf([address]) === 1;
    return isSingle && !members.some((member) => member.address === address);
  });
}

export async function unboundAmong(
  addresses: readonly string[],
  port: number,
  members: readonly Member[],
): Promise<readonly string[]> {
  const unbound: string[] = [];
  for (const address of movableAmong(addresses, members)) {
    if (!(await listensOn(address, port))) unbound.push(address);
  }
  return unbound;
}
