// Keeps the cluster's CA on several hosts, so that a host can be added whichever one has died.
import { X509Certificate } from 'node:crypto';
import { refused } from '@koi/lib/terminal/command-failure';
import type { Member } from './cluster-entrance.ts';
import {
  authoritiesIn,
  certificatesIn,
  type Facts,
  hasPath,
  isReplacingAuthority,
  LOST_AUTHORITY,
  PKI,
  PKI_STAGE,
  shareAuthority,
} from './host-facts.ts';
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

/** Returns the hosts that have a copy of a CA whose certificate is in `trusted`. */
export function holdersAmong<One extends HostWithFacts>(
  hosts: readonly One[],
  trusted: string,
): readonly One[] {
  return hosts.filter(({ facts }) => shareAuthority(facts.authority, trusted));
}

/**
 * Returns the host with the latest state of the CA whose certificate is in `trusted`, or undefined if none has it. Each
 * step of a replacement brings a newer CA, or retires an older one.
 */
export function latestHolder<One extends HostWithFacts>(
  hosts: readonly One[],
  trusted: string,
): One | undefined {
  const holders = holdersAmong(hosts, trusted);
  // This does not depend on the clock of the host that has made the newer CA.
  const olderOnes = holders.flatMap(({ facts }) => certificatesIn(facts.authority).slice(1));
  const isSuperseded = ({ facts }: One) =>
    olderOnes.some((one) => certificatesIn(facts.authority)[0]?.equals(one));
  const madeAt = ({ facts }: One) => new X509Certificate(facts.authority).validFromDate.getTime();
  const count = ({ facts }: One) => certificatesIn(facts.authority).length;
  const isBusy = ({ facts }: One) => Number(isReplacingAuthority(facts));
  return holders.toSorted(
    (one, other) =>
      Number(isSuperseded(one)) - Number(isSuperseded(other)) ||
      madeAt(other) - madeAt(one) ||
      count(one) - count(other) ||
      isBusy(other) - isBusy(one),
  )[0];
}

/** Returns the member with the latest state of the CA that `via` trusts. Throws if there is none. */
export function requireHolder(members: readonly Member[], via: Member): Member {
  if (typeof via.config.tls === 'string') throw refused('this cluster does not use certificates');
  const holder = latestHolder(members, via.facts.trusted);
  if (holder !== undefined) return holder;
  throw refused(
    `none of the hosts has the cluster's certificate authority (CA) in ${PKI}`,
    LOST_AUTHORITY,
  );
}

/**
 * Returns the hosts that should have the CA: those that vote and run services, and others only if that makes too few. A
 * witness is often a small machine elsewhere, which is trusted less.
 */
function keepersAmong(
  hosts: readonly Keeper[],
  hasCopy: (host: Keeper) => boolean,
): readonly Keeper[] {
  const rank = ({ votes, runsServices }: Keeper) =>
    votes && runsServices ? 0 : runsServices ? 1 : 2;
  return hosts
    .toSorted(
      (one, other) => rank(one) - rank(other) || Number(hasCopy(other)) - Number(hasCopy(one)),
    )
    .filter((host, index) => rank(host) === 0 || index < COPIES_MIN);
}

/**
 * Returns the steps that copy the CA's directory from `from` to the hosts that should have it, and to those with
 * services that have an earlier copy. A witness then loses a copy that is not needed. A directory with another CA is
 * left alone.
 */
export function spreadAuthority(from: HostWithFacts, hosts: readonly Keeper[]): readonly Step[] {
  const hasCopy = ({ name, facts }: Keeper) =>
    name === from.name || shareAuthority(facts.authority, from.facts.authority);
  const hasAnother = (host: Keeper) =>
    !hasCopy(host) && authoritiesIn(host.facts.authority).length > 0;
  const usable = hosts.filter((host) => !hasAnother(host));
  const keepers = keepersAmong(usable, hasCopy);
  const keeps = (host: Keeper) => keepers.includes(host) || (host.runsServices && hasCopy(host));
  return [
    ...keepersAmong(hosts, hasCopy)
      .filter(hasAnother)
      .map(({ name }) =>
        remark(`note: ${name} gets no copy of the CA, because it has another one in ${PKI}`),
      ),
    ...usable
      .filter((host) => keeps(host) && host.name !== from.name)
      .map(
        (host): Step => ({
          kind: 'copy-authority',
          host,
          from,
          title: `copies the CA from ${from.name} to ${host.name}`,
        }),
      ),
    ...usable
      .filter((host) => !keeps(host) && (hasCopy(host) || hasPath(host.facts, PKI_STAGE)))
      .map(
        (host): Step => ({
          kind: 'drop-authority',
          host,
          title: `deletes the CA on ${host.name}, which does not need a copy`,
        }),
      ),
  ];
}

/** Returns the hosts that have the CA after `spreadAuthority` with the same arguments, with `from` as the last. */
export function holdersAfterSpread(from: HostWithFacts, hosts: readonly Keeper[]): readonly Host[] {
  const steps = spreadAuthority(from, hosts);
  const copies = steps.flatMap((step) => (step.kind === 'copy-authority' ? [step.host] : []));
  const isDropped = steps.some(
    (step) => step.kind === 'drop-authority' && step.host.name === from.name,
  );
  return isDropped || hosts.every(({ name }) => name !== from.name) ? copies : [...copies, from];
}
