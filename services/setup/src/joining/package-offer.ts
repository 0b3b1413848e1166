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

type Versions = HostPackages['versions'];
type Packages = readonly WantedPackage[];

function isNamed({ role }: WantedPackage): boolean {
  return role === 'named';
}

function hasOtherVersion(versions: Versions, { name, version }: WantedPackage): boolean {
  return versions.has(name) && versions.get(name) !== version;
}

/** Dependencies are installed only together with a named package. Otherwise the host stays as it is. */
function ifAnyIsNamed(packages: Packages): Packages {
  return packages.some(isNamed) ? packages : [];
}

function serversToInstall(versions: Versions, wanted: Packages): Packages {
  return ifAnyIsNamed(wanted.filter(({ name }) => !versions.has(name)));
}

/** `held`: the packages that keep their version. Those that are built together with them are left out too. */
function applicationsToInstall(versions: Versions, wanted: Packages, held: Packages): Packages {
  const isHeld = (one: WantedPackage) =>
    one.usesDatabase && held.some(({ version }) => version === one.version);
  const isLacking = (one: WantedPackage) =>
    !versions.has(one.name) || (one.role !== 'needed' && hasOtherVersion(versions, one));
  return ifAnyIsNamed(wanted.filter((one) => isLacking(one) && !isHeld(one)));
}

/**
 * Returns the master's packages that a host should get. It never upgrades an installed database server, or an
 * application that would migrate its database: a new host cannot write to the cluster's database.
 */
export function offerFor({ manager, versions }: HostPackages, wanted: PackageSets): PackageOffer {
  if (manager !== wanted.manager) return NO_OFFER;
  const isMissing = ({ name }: WantedPackage) => !versions.has(name);
  const held = wanted.applications.filter(
    (one) => one.usesDatabase && hasOtherVersion(versions, one),
  );
  const servers = serversToInstall(versions, wanted.servers);
  const others = wanted.applications.filter(
    (one) => !servers.some(({ name }) => name === one.name),
  );
  const applications = applicationsToInstall(versions, others, held);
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
