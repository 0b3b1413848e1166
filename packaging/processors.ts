// The kinds of processors for which there are packages, and how to get Node for one that this machine does not have.
import { execFileSync, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './bundles.ts';
import { type LockedPackage, readLock } from './shipped-packages.ts';

/** A processor architecture, by the names that Node, Debian and the GNU tools have for it. */
export interface Processor {
  readonly node: string;
  readonly debian: string;
  readonly gnu: string;
}

/** The architectures for which there are packages: those for which npm has a Node binary. */
export const PROCESSORS: readonly Processor[] = [
  { node: 'x64', debian: 'amd64', gnu: 'x86_64' },
  { node: 'arm64', debian: 'arm64', gnu: 'aarch64' },
];

/** This machine's architecture; undefined if koi has no packages for it. */
export const OWN_PROCESSOR = PROCESSORS.find(({ node }) => node === process.arch);

/**
 * Returns the name of the Debian package that this machine needs to strip Node for the processor, or undefined if it is
 * installed.
 */
export function missingBinutils({ gnu }: Processor): string | undefined {
  const isThere = spawnSync(`${gnu}-linux-gnu-strip`, ['--version']).error === undefined;
  return isThere ? undefined : `binutils-${gnu.replace('_', '-')}-linux-gnu`;
}

/** Returns the entry of package-lock.json for the processor's Node binary. Throws if there is none. */
export function lockedNode(processor: Processor): LockedPackage {
  const path = `node_modules/node-linux-${processor.node}`;
  const locked = readLock().get(path);
  if (locked === undefined) throw new Error(`package-lock.json has no ${path}`);
  return locked;
}

/**
 * Returns the path of the Node binary for the processor. `npm ci` installs only this machine's, so another one is
 * downloaded into `scratch`.
 */
export function nodeProgram(processor: Processor, scratch: string): string {
  const locked = lockedNode(processor);
  if (processor === OWN_PROCESSOR) return join(ROOT, locked.path, 'bin/node');
  const words = ['pack', '--prefer-offline', `${locked.name}@${locked.version}`];
  execFileSync('npm', words, { cwd: scratch, stdio: 'pipe' });
  return unpackNode(join(scratch, `${locked.name}-${locked.version}.tgz`), locked, scratch);
}

/**
 * Extracts the Node binary from an npm archive into the directory `to`, and returns its path. Throws unless the archive
 * has the lockfile's checksum, since the binary will run as root.
 */
export function unpackNode(archive: string, locked: LockedPackage, to: string): string {
  const found = `sha512-${createHash('sha512').update(readFileSync(archive)).digest('base64')}`;
  if (found !== locked.integrity) {
    throw new Error(`the registry's ${locked.name} has another checksum than package-lock.json`);
  }
  execFileSync('tar', ['-xzf', archive, '-C', to, 'package/bin/node']);
  return join(to, 'package/bin/node');
}
