// Keeps the cluster's CA on several hosts, so that a host can be added whichever one has died.
import { X509Certificate } from 'node:crypto';
import { authoritiesIn, certificatesIn, type Facts, PKI, shareAuthority } from './host-facts.ts';
import type { Step } from './host-work.ts';
import { remark } from './setup-steps.ts';
import type { Host } from './shell-host.ts';

const COPIES_MIN = 2;

type HostWithFacts = Host & { readonly facts: Facts };

/** A host of the cluster, with the roles that it has once the command is done. */
interface Keeper extends HostWithFacts {
  readonly votes: boolean;
  readonly runsServices: boolean;
}

/**
 * Returns the host with the latest state of the CA whose certificate is in `trusted`, or undefined if none has it. Each
 * step of a replacement brings a newer CA, or retires an older one.
 */
export function latestHolder<One extends HostWithFacts>(
  hosts: readonly One[],
  trusted: string,
): One | undefined {
  const madeAt = ({ facts }: One) => new X509Certificate(facts.authority).validFromDate.getTime();
  const count = ({ facts }: One) => certificatesIn(facts.authority).length;
  return hosts
    .filter(({ facts }) => shareAuthority(facts.authority, trusted))
    .toSorted((one, other) => madeAt(other) - madeAt(one) || count(one) - count(other))[0];
}

/**
 * Returns the hosts that should have the CA: those that vote and run services, and others only if that makes too few. A
 * witness is often a small machine elsewhere, which is trusted less.
 */
function keepersAmong(hosts: readonly Keeper[]): readonly Keeper[] {
  const rank = ({ votes, runsServices }: Keeper) =>
    votes && runsServices ? 0 : runsServices ? 1 : 2;
  return hosts
    .toSorted((one, other) => rank(one) - rank(other))
    .filter((host, index) => rank(host) === 0 || index < COPIES_MIN);
}

/**
 * Returns the steps that copy the CA's directory from `from` to the hosts that should have it, and to those that have
 * an earlier copy. A directory with another CA is left alone.
 */
export function spreadAuthority(from: HostWithFacts, hosts: readonly Keeper[]): readonly Step[] {
  const keepers = keepersAmong(hosts);
  return hosts.flatMap((host): readonly Step[] => {
    const { name, facts } = host;
    const hasCopy = shareAuthority(facts.authority, from.facts.authority);
    if (name === from.name || !(hasCopy || keepers.includes(host))) return [];
    if (!hasCopy && authoritiesIn(facts.authority).length > 0)
      return [remark(`note: ${name} gets no copy of the CA, because it has another one in ${PKI}`)];
    return [
      { kind: 'copy-authority', host, from, title: `copies the CA from ${from.name} to ${name}` },
    ];
  });
}
