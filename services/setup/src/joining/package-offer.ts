// Decides which of the master's packages `add-host` offers to install on a new host.
import type { PackageSets, WantedPackage } from '@koi/lib/services/joining-request';
import type { HostPackages } from '../hosts/host-work.ts';

export interface PackageOffer extends Pick<PackageSets, 'servers' | 'applications'> {
  /** The named packages among these, for people, as "redmine 6.0.5-1". */
  readonly shown: readonly string[];
  /** Whether the host lacks a named package altogether. */
  readonly isNeeded: boolean;
  /** The named packages that stay in another version. */
  readonly held: readonly WantedPackage[];
}

export const NO_OFFER: PackageOffer = {
  servers: [],
  applications: [],
  shown: [],
  isNeeded: false,
  held: [],
};

/**
 * Returns what a host lacks of the master's packages. A database server that it has stays as it is. So does an
 * application whose upgrade would migrate a database: the host has none, or one that is not the cluster's.
 */
export function offerFor({ manager, versions }: HostPackages, wanted: PackageSets): PackageOffer {
  if (manager !== wanted.manager) return NO_OFFER;
  const isMissing = ({ name }: WantedPackage) => !versions.has(name);
  const differs = (one: WantedPackage) => !isMissing(one) && versions.get(one.name) !== one.version;
  const isNamed = ({ role }: WantedPackage) => role === 'named';
  const held = wanted.applications.filter((one) => one.usesDatabase && differs(one));
  const isHeld = (one: WantedPackage) =>
    one.usesDatabase && held.some(({ version }) => version === one.version);
  // Without a named package to install, the host is as its administrator has made it.
  const ifAnyNamed = (list: readonly WantedPackage[]) => (list.some(isNamed) ? list : []);
  const servers = ifAnyNamed(wanted.servers.filter(isMissing));
  const applications = ifAnyNamed(
    wanted.applications
      .filter((one) => isMissing(one) || (one.role !== 'needed' && differs(one)))
      .filter((one) => !isHeld(one) && !servers.some(({ name }) => name === one.name)),
  );
  const named = [...servers, ...applications].filter(isNamed);
  return {
    servers,
    applications,
    shown: named.map((one) =>
      isMissing(one)
        ? `${one.name} ${one.version}`
        : `${one.name} ${one.version} instead of ${versions.get(one.name)}`,
    ),
    isNeeded: named.some(isMissing),
    held: held.filter(isNamed),
  };
}
