// Asks dpkg or rpm about the packages of this host. It changes nothing, and takes no lock.
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Package } from './manifest.ts';

const OUTPUT_MAX = 256 * 1_024 ** 2;

/** dpkg's states for a package that is absent, and for one that is usable. */
const ABSENT = ['not-installed', 'config-files'];
const WORKING = ['installed', 'triggers-awaited', 'triggers-pending'];

/** The architectures of the packages that are made for this host. */
const NATIVE = [
  'all',
  'noarch',
  '(none)',
  ...(process.arch === 'arm64' ? ['arm64', 'aarch64'] : ['amd64', 'x86_64']),
];

const RPM_LOCKS = ['/var/lib/rpm/.rpm.lock', '/usr/lib/sysimage/rpm/.rpm.lock'];

const RPM_DATABASES = ['/var/lib/rpm', '/usr/lib/sysimage/rpm'].flatMap((directory) =>
  ['rpmdb.sqlite', 'rpmdb.sqlite-wal', 'Packages', 'Packages.db'].map((one) =>
    join(directory, one),
  ),
);

export function dpkgDirectory(): string {
  return process.env['DPKG_ADMINDIR'] ?? '/var/lib/dpkg';
}

/** Returns this host's package manager. Either may be installed next to the other, but then has no packages. */
export function packageManager(): 'dpkg' | 'rpm' {
  const status = statSync(join(dpkgDirectory(), 'status'), { throwIfNoEntry: false });
  return status?.size ? 'dpkg' : 'rpm';
}

/**
 * Returns the output of dpkg-query or rpm in `format`, with one character for each byte. Without names, it lists all
 * packages. Throws if the program fails for any reason other than an unknown name.
 */
export function queryPackages(format: string, names: readonly string[]): string {
  const [program, ...words] =
    packageManager() === 'dpkg'
      ? (['dpkg-query', '--show', `--showformat=${format}`] as const)
      : (['rpm', names.length === 0 ? '-qa' : '-q', `--queryformat=${format}`] as const);
  const { stdout, stderr, status, error } = spawnSync(program, [...words, '--', ...names], {
    env: { ...process.env, LC_ALL: 'C' },
    encoding: 'latin1',
    maxBuffer: OUTPUT_MAX,
  });
  if (error !== undefined) throw new Error(`${program} cannot be run: ${error.message}`);
  const complaints = stderr.replaceAll(/^dpkg-query: no packages found matching .*\n/gm, '').trim();
  if (status === null || (status !== 0 && /\berror\b/.test(complaints)))
    throw new Error(`${program} failed: ${complaints.replaceAll('\n', ' ')}`);
  return stdout.replaceAll(/^package \S+ is not installed\n/gm, '');
}

/** Whether a package manager is running. This reads the kernel's list of locks, and so never blocks it. */
function isPackageManagerBusy(): boolean {
  const files = [
    ...['lock', 'lock-frontend'].map((one) => join(dpkgDirectory(), one)),
    ...RPM_LOCKS,
  ];
  const locks = readFileSync('/proc/locks', 'latin1');
  return files.some((file) => {
    const { ino } = statSync(file, { bigint: true, throwIfNoEntry: false }) ?? {};
    return ino !== undefined && new RegExp(` WRITE +\\S+ \\w+:\\w+:${ino} `).test(locks);
  });
}

/** Merges the entries that a package has for each of its architectures into one. */
function mergeCopies(all: readonly (Package & { readonly architecture: string })[]): Package[] {
  const [first] = all.toSorted((a, b) => a.architecture.localeCompare(b.architecture));
  if (first === undefined) return [];
  const { name, version } = first;
  // An interrupted rpm leaves the old version next to the new one.
  const isDoubled = new Set(all.map(({ architecture }) => architecture)).size < all.length;
  const unfinished = all.find(({ state }) => !WORKING.includes(state))?.state;
  const state = unfinished ?? (isDoubled ? 'installed twice' : 'installed');
  const architectures = new Set(
    all.map(({ architecture }) => (NATIVE.includes(architecture) ? 'native' : architecture)),
  );
  return [{ name, version, state, architectures: [...architectures].sort() }];
}

/** Returns those of the named packages that this host has, whether they work or not. */
export function installedPackages(names: readonly string[]): readonly Package[] {
  if (names.length === 0) return [];
  const format =
    packageManager() === 'dpkg'
      ? `\${Package} \${Version} \${db:Status-Status} \${Architecture}\n`
      : '%{NAME} %{EVR} installed %{ARCH}\n';
  const wasBusy = isPackageManagerBusy();
  const found = queryPackages(format, names)
    .split('\n')
    .map((line) => line.split(' '))
    .map(([name = '', version = '', state = '', architecture = '']) => ({
      name,
      version,
      state,
      architecture,
    }))
    .filter(({ state }) => !ABSENT.includes(state));
  return names
    .flatMap((name) => mergeCopies(found.filter((one) => one.name === name)))
    .map((one) => (one.state !== 'installed' && wasBusy ? { ...one, state: 'changing' } : one));
}

/** Returns the files and directories of the named packages, or of all if none is named, by package. */
export function filesOfPackages(names: readonly string[]): ReadonlyMap<string, readonly string[]> {
  const format =
    packageManager() === 'dpkg' ? `\${Package}\n\${db-fsys:Files}` : '%{NAME}\n[ %{FILENAMES}\n]';
  const files = new Map<string, string[]>();
  let list: string[] = [];
  for (const line of queryPackages(format, names).split('\n')) {
    if (line.startsWith(' ')) {
      list.push(line.slice(1));
    } else if (line !== '') {
      list = files.getOrInsert(line, []);
    }
  }
  return files;
}

/** Returns a text that changes whenever the package database does. It is empty if this host has none. */
export function packageDatabaseStamp(): string {
  const files = packageManager() === 'dpkg' ? [join(dpkgDirectory(), 'status')] : RPM_DATABASES;
  return files
    .map((file) => statSync(file, { throwIfNoEntry: false }))
    .flatMap((stats) => (stats?.size ? `${stats.ino} ${stats.size} ${stats.mtimeMs}` : []))
    .join();
}

/** Returns the configuration files that Debian's packages have installed through ucf, as PHP's modules do. */
export function filesOfUcf(): readonly (readonly [name: string, paths: readonly string[]])[] {
  const registry = join(dpkgDirectory(), '../ucf/registry');
  const text = existsSync(registry) ? readFileSync(registry, 'latin1') : '';
  return [...text.matchAll(/^([^\s:]+)\S*[ \t]+(\/.*)$/gm)].map(([, name = '', path = '']) => [
    name,
    [path],
  ]);
}
