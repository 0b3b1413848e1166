// Provides Debian packages for guests, which have no internet access, so that they can use `apt install`.
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { guestBase } from './guest-base.ts';
import type { GuestCluster } from './guest-cluster.ts';

/**
 * Gives all guests an archive with only these packages and what they need. With Debian's whole list, each call of apt
 * in each guest would take seconds longer. Resolves with the archive's directory.
 */
export async function fetchPackages(
  cluster: Pick<GuestCluster, 'debian' | 'shared' | 'typeEverywhere'>,
  ...names: string[]
): Promise<string> {
  const base = guestBase(cluster.debian);
  const folder = join(cluster.shared, 'packages');
  const lists = join(folder, 'var/lib/apt');
  const archives = join(folder, 'var/cache/apt');
  const debs = join(archives, 'archives');
  for (const path of [join(lists, 'lists/partial'), join(debs, 'partial')]) {
    mkdirSync(path, { recursive: true });
  }
  const options = [
    `Dir::State=${lists}`,
    `Dir::Cache=${archives}`,
    `Dir::State::status=${join(base, 'var/lib/dpkg/status')}`,
    `Dir::Etc::sourcelist=${join(base, 'etc/apt/sources.list')}`,
    'Dir::Etc::sourceparts=/dev/null',
    'APT::Sandbox::User=root',
    'Acquire::Languages=none',
    // Another test may be downloading packages with the same Debian system.
    'DPkg::Lock::Timeout=300',
  ].flatMap((option) => ['-o', option]);
  const apt = (...words: string[]) =>
    execFileSync('apt-get', [...options, ...words], { stdio: 'pipe' });
  apt('update');
  apt('install', '-y', '--download-only', ...names);
  const scan = ['--hash', 'sha256', '.'];
  writeFileSync(
    join(debs, 'Packages'),
    execFileSync('dpkg-scanpackages', scan, { cwd: debs, stdio: 'pipe' }),
  );
  await cluster.typeEverywhere(
    () => `echo 'deb [trusted=yes] file:${debs} ./' >/etc/apt/sources.list && apt-get update`,
  );
  return debs;
}
