// Provides Debian packages for guests, which have no internet access, so that they can use `apt install`.
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Debian } from './debian-release.ts';
import { CACHE, guestBase } from './guest-base.ts';
import type { GuestCluster } from './guest-cluster.ts';
import { alone } from './one-maker.ts';

/**
 * Gives all guests an archive with only these packages and what they need. With Debian's whole list, each call of apt
 * in each guest would take seconds longer. Resolves with the archive's directory.
 */
export async function fetchPackages(
  cluster: Pick<GuestCluster, 'debian' | 'shared' | 'typeEverywhere'>,
  ...names: string[]
): Promise<string> {
  const debs = join(cluster.shared, 'packages');
  downloadPackages(cluster.debian, debs, names);
  const scan = ['--hash', 'sha256', '.'];
  writeFileSync(
    join(debs, 'Packages'),
    execFileSync('dpkg-scanpackages', scan, { cwd: debs, stdio: 'pipe' }),
  );
  await cluster.typeEverywhere(() => archiveLine(cluster));
  return debs;
}

/** Returns the line that lets a guest use the archive of `fetchPackages`. */
export function archiveLine({ shared }: Pick<GuestCluster, 'shared'>): string {
  // needrestart has its own test. Here it would check all processes after each installation.
  return `echo 'deb [trusted=yes] file:${join(shared, 'packages')} ./' >/etc/apt/sources.list &&
    rm -f /etc/apt/apt.conf.d/99needrestart && apt-get update`;
}

/** Downloads these packages into the directory `debs`, with all that they need and that a guest lacks. */
export function downloadPackages(debian: Debian, debs: string, names: readonly string[]): void {
  const base = guestBase(debian);
  const words = ['install', '-y', '--download-only', ...names];
  runApt(debian, join(base, 'etc/apt/sources.list'), base, debs, words);
}

/** Downloads a single package of another release of Debian than the guests'. */
export function downloadForeignPackage(guests: Debian, from: Debian, debs: string, name: string) {
  const base = guestBase(guests);
  const sources = join(CACHE, `sources-${from}.list`);
  const own = readFileSync(join(base, 'etc/apt/sources.list'), 'utf8');
  writeFileSync(sources, own.replaceAll(guests, from));
  runApt(from, sources, base, debs, ['download', name]);
}

function runApt(debian: Debian, sources: string, base: string, debs: string, words: string[]) {
  // All tests share Debian's list, so apt only fetches it again if it has changed.
  const lists = join(CACHE, `apt-${debian}`);
  for (const path of [join(lists, 'lists/partial'), join(debs, 'partial')]) {
    mkdirSync(path, { recursive: true });
  }
  const options = [
    `Dir::State=${lists}`,
    `Dir::Cache=${lists}`,
    'Dir::Cache::pkgcache=pkgcache.bin',
    'Dir::Cache::srcpkgcache=srcpkgcache.bin',
    `Dir::Cache::archives=${debs}`,
    `Dir::State::status=${join(base, 'var/lib/dpkg/status')}`,
    `Dir::Etc::sourcelist=${sources}`,
    'Dir::Etc::sourceparts=/dev/null',
    'APT::Sandbox::User=root',
    'Acquire::Languages=none',
  ].flatMap((option) => ['-o', option]);
  const apt = (...command: string[]) =>
    execFileSync('apt-get', [...options, ...command], { cwd: debs, stdio: 'pipe' });
  alone(lists, () => {
    apt('update');
    apt(...words);
  });
}
