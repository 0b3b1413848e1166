// Installs the master's packages on this host, in the master's versions if those are still available. Debian drops a
// version soon after the next one, and a host with a newer version is better than none.
import { installedPackages, packageManager } from '@koi/lib/installation/installed-packages';
import type { WantedPackage } from '@koi/lib/services/joining-request';
import { refused } from '@koi/lib/terminal/command-failure';
import { runOrThrow, tryProgram } from '../own-host/local-programs.ts';
import { APT, runInstallation } from '../own-host/package-installer.ts';

/** The list of the master's packages has the recommended ones. A file that the host has already is kept. */
const APT_INSTALL = [
  ...APT,
  ...['install', '-y', '--no-remove', '--no-install-recommends', '--allow-downgrades'],
  ...['-o', 'Dpkg::Options::=--force-confold'],
];

/** Returns apt's arguments for the packages that it offers. `offers`: the output of `apt-cache madison`. */
export function aptArguments(packages: readonly WantedPackage[], offers: string) {
  const rows = offers.split('\n').map((line) => line.split('|').map((cell) => cell.trim()));
  const isOffered = ({ name }: WantedPackage) => rows.some(([offered]) => offered === name);
  const hasVersion = (one: WantedPackage) =>
    rows.some(([name, version]) => name === one.name && version === one.version);
  const offered = packages.filter(isOffered);
  return {
    missing: packages
      .filter((one) => one.role === 'named' && !isOffered(one))
      .map(({ name }) => name),
    exact: offered.map((one) =>
      one.role !== 'needed' && hasVersion(one) ? `${one.name}=${one.version}` : one.name,
    ),
    any: offered.map(({ name }) => name),
  };
}

async function installByApt(packages: readonly WantedPackage[]): Promise<void> {
  const names = packages.map(({ name }) => name);
  // One source that is down must not stop an installation from the others.
  const update = tryProgram([...APT, 'update']);
  const { missing, exact, any } = aptArguments(
    packages,
    runOrThrow(['apt-cache', 'madison', ...names]),
  );
  const present = installedPackages(names).map(({ name }) => name);
  const lacking = missing.filter((name) => !present.includes(name));
  if (lacking.length > 0)
    throw refused(
      [
        ...(update.succeeded ? [] : [update.errors]),
        `apt cannot find the package ${lacking.join(', ')}`,
      ].join('\n'),
      'add the apt repository that the master uses, or install the package on this host by hand',
    );
  if (any.length === 0) return;
  const isPossible = tryProgram([...APT_INSTALL, '--simulate', ...exact]).succeeded;
  await runInstallation(any, [...APT_INSTALL, ...(isPossible ? exact : any)]);
  const dependencies = packages.filter(
    ({ name, role }) => role !== 'named' && any.includes(name) && !present.includes(name),
  );
  if (dependencies.length > 0)
    runOrThrow(['apt-mark', 'auto', ...dependencies.map(({ name }) => name)]);
}

async function installByDnf(packages: readonly WantedPackage[]): Promise<void> {
  const wanted = packages.map(({ name, version }) => {
    const exact = `${name}-${version}`;
    return runOrThrow(['dnf', '-q', 'repoquery', exact]) === '' ? name : exact;
  });
  await runInstallation(
    packages.map(({ name }) => name),
    ['dnf', 'install', '-y', ...wanted],
  );
}

/** Installs the packages. Returns a warning for each named one that has another version afterwards. */
export async function installMasterPackages(
  packages: readonly WantedPackage[],
): Promise<readonly string[]> {
  await (packageManager() === 'dpkg' ? installByApt : installByDnf)(packages);
  const named = packages.filter(({ role }) => role === 'named');
  return installedPackages(named.map(({ name }) => name)).flatMap(({ name, version }) => {
    const wanted = named.find((one) => one.name === name)?.version;
    return wanted === version
      ? []
      : `warning: the master has ${name} ${wanted}, which cannot be installed here, so this host has ${version}`;
  });
}
