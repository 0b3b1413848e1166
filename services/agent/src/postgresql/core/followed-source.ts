// Reads from koi's file follow.conf which host a standby follows.
import type { Member } from '../../core/facts/invocation.ts';

/**
 * Parses follow.conf, and returns the host that the standby follows with its epoch, or undefined if the text names no
 * host. The line looks like "primary_conninfo = 'host=192.0.2.1 …' # a # epoch 7". The files of 05514e2 have no name
 * there, and those of ef68232 no epoch either.
 */
export function sourceIn(text: string, members: readonly Member[]) {
  const [, address, name, epoch] =
    /host=(\S+) .*'(?: # (\S+))??(?: # epoch (\d*))?$/m.exec(text) ?? [];
  if (address === undefined) return undefined;
  const host = name ?? members.find((one) => one.address === address)?.name ?? address;
  return { host, epoch: epoch ? Number(epoch) : undefined };
}
