// Provides Debian packages for guests, which have no internet access, so that they can use `apt install`.
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { guestBase } from './guest-base.ts';
import type { GuestCluster } from './guest-cluster.ts';

/** Gives all guests the files that `apt install` needs for some packages. */
export async function fetchPackages(
  cluster: Pick<GuestCluster, 'shared' | 'typeEverywhere'>,
  ...names: string[]
): Promise<void> {
  const folder = join(cluster.shared, 'packages');
  const lists = join(folder, 'var/lib/apt');
  const archives = join(folder, 'var/cache/apt');
  for (const path of [join(lists, 'lists/partial'), join(archives, 'archives/partial')]) {
    mkdirSync(path, { recursive: true });
  }
  const options = [
    `Dir::State=${lists}`,
    `Dir::Cache=${archives}`,
    `Dir::State::status=${join(guestBase(), 'var/lib/dpkg/status')}`,
    `Dir::Etc::sourcelist=${join(guestBase(), 'etc/apt/sources.list')}`,
    'Dir::Etc::sourceparts=/dev/null',
    'APT::Sandbox::User=root',
    // Each guest would have to read the descriptions of all packages.
    'Acquire::Languages=none',
    // Another test may be downloading packages with the same Debian system.
    'DPkg::Lock::Timeout=300',
  ].flatMap((option) => ['-o', option]);
  const apt = (...words: string[]) =>
    execFileSync('apt-get', [...options, ...words], { stdio: 'pipe' });
  apt('update');
  apt('install', '-y', '--download-only', ...names);
  await cluster.typeEverywhere(() => `cp -r '${folder}'/. /`);
}
