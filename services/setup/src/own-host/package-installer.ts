// Installs packages of this host's distribution.
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { replaceFile } from '@koi/lib/base/replace-file';
import type { Inventory } from '@koi/lib/services/host-inventory';
import { refused } from '@koi/lib/terminal/command-failure';
import { findProgram, runOrThrow, tryProgram } from './local-programs.ts';

/**
 * The file that names the packages while they are being installed. Without it, an interrupted installation would look
 * complete.
 */
const UNFINISHED = '/etc/koi/unfinished-installation';

/** No package may ask a question, or restart another service. */
const UNATTENDED = { DEBIAN_FRONTEND: 'noninteractive', NEEDRESTART_SUSPEND: '1' };

export const APT = ['apt-get', '-q', '-o', 'DPkg::Lock::Timeout=300'];

/** Returns this host's package manager, `apt-get` or `dnf`, or undefined if it has neither. */
export function installerHere(): Inventory['installer'] {
  if (existsSync('/etc/debian_version')) return 'apt-get';
  return findProgram('dnf') === undefined ? undefined : 'dnf';
}

/** Returns the packages whose installation by koi-setup was interrupted on this host. */
export function unfinishedPackages(): readonly string[] {
  return existsSync(UNFINISHED)
    ? readFileSync(UNFINISHED, 'utf8').split(/\s+/).filter(Boolean)
    : [];
}

/**
 * Returns why apt cannot install a package in `version` (empty: any), or undefined if it can. `policy`: the output of
 * `apt-cache policy`.
 */
export function whyNotOffered(name: string, version: string, policy: string): string | undefined {
  const offered = /^\s*Candidate: (?:\d+:)?(\d\S*)/m.exec(policy)?.[1];
  if (offered === undefined) return `apt cannot find the package ${name}`;
  const fits = version === '' || offered.startsWith(`${version}.`);
  return fits ? undefined : `apt offers ${name} ${offered}, but the other hosts have ${version}`;
}

/** Updates apt's lists, and throws unless it offers all packages, the first one in `version`. */
function requireOffers(packages: readonly string[], version: string): void {
  // One source that is down must not stop an installation from the others.
  const update = tryProgram([...APT, 'update']);
  for (const [index, name] of packages.entries()) {
    const policy = runOrThrow(['apt-cache', 'policy', name]);
    const fault = whyNotOffered(name, index === 0 ? version : '', policy);
    if (fault === undefined) continue;
    throw refused(
      [...(update.succeeded ? [] : [update.errors]), fault].join('\n'),
      `add the apt repository that the other hosts use, and run this on this host: apt install ${packages.join(' ')}`,
    );
  }
}

/**
 * Installs packages on this host with apt-get or dnf, and throws if that fails. `version`: the required version of the
 * first package. Empty: any. `aptOptions`: further options of `apt-get install`.
 */
export async function installPackages(
  packages: readonly string[],
  version: string,
  ...aptOptions: readonly string[]
): Promise<void> {
  const odd = packages.find((name) => !/^[A-Za-z0-9][\w.+-]*[\w+]$/.test(name));
  if (odd !== undefined) throw refused(`${odd} is not a valid package name`);
  const isApt = installerHere() === 'apt-get';
  if (isApt) requireOffers(packages, version);
  const [first, ...more] = packages;
  const command = isApt
    ? [...APT, 'install', '-y', '--no-remove', ...aptOptions, ...packages]
    : ['dnf', 'install', '-y', version === '' ? `${first}` : `${first}-${version}.*`, ...more];
  await runInstallation(packages, command);
}

/** Runs the command that installs these packages, after finishing an installation that was interrupted. */
export async function runInstallation(
  packages: readonly string[],
  command: readonly string[],
): Promise<void> {
  if (installerHere() === 'apt-get' && existsSync(UNFINISHED))
    runOrThrow(['dpkg', '--configure', '--pending'], { env: UNATTENDED });
  await replaceFile(UNFINISHED, `${packages.join(' ')}\n`, { mode: 0o644 });
  try {
    runOrThrow(command, { env: UNATTENDED });
  } finally {
    // After an error the user takes over, and may choose other packages.
    rmSync(UNFINISHED);
  }
}
