// Provides Patroni and etcd from Debian 13's packages, without installing them. Patroni is pure Python, and etcd needs
// only libc. So both run on this machine's libraries, and with the same PostgreSQL as koi.
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, globSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { CACHE, missingForGuests } from '../../booted/guest-base.ts';
import { downloadPackages } from '../../booted/guest-packages.ts';
import { alone } from '../../booted/one-maker.ts';
import { programVersion } from './program-version.ts';

/** Remove it to get Debian's latest corrections. */
const PLACE = join(CACHE, 'patroni-trixie');
const ROOT = join(PLACE, 'root');
const MODULES = 'usr/lib/python3/dist-packages';
const PYTHON = '/usr/bin/python3';

const PACKAGES = ['patroni', 'etcd-server'];
const LIBRARIES = 'cdiff click dateutil etcd prettytable psutil psycopg2 yaml'.split(' ');

const WITH_MODULES = ['env', `PYTHONPATH=${join(ROOT, MODULES)}`] as const;
export const PATRONI = [...WITH_MODULES, join(ROOT, 'usr/bin/patroni')] as const;
export const PATRONICTL = [...WITH_MODULES, join(ROOT, 'usr/bin/patronictl')] as const;
export const ETCD = join(ROOT, 'usr/bin/etcd');

/** Why Patroni cannot run on this machine. */
export function missingPatroni(): string | undefined {
  if (spawnSync(PYTHON, ['-c', `import ${LIBRARIES.join()}`]).status !== 0) {
    const packages = LIBRARIES.map((name) => `python3-${name}`).join(' ');
    return `Patroni lacks libraries: apt-get install --no-install-recommends ${packages}`;
  }
  const tools = missingForGuests();
  return tools === undefined ? undefined : `Debian 13's packages need ${tools}`;
}

/** Downloads and unpacks the packages, once on each machine. */
export function providePatroni(): void {
  alone(PLACE, () => {
    if (existsSync(ROOT)) return;
    const work = join(PLACE, 'making');
    const unpacked = join(work, 'root');
    rmSync(work, { recursive: true, force: true });
    downloadPackages('trixie', work, PACKAGES);
    for (const deb of globSync(PACKAGES.map((name) => join(work, `${name}_*.deb`))))
      execFileSync('dpkg-deb', ['--extract', deb, unpacked]);
    // As an installation does. Otherwise Patroni would compile its modules again for each start of a server.
    execFileSync(PYTHON, ['-m', 'compileall', '-q', join(unpacked, MODULES)]);
    renameSync(unpacked, ROOT);
    rmSync(work, { recursive: true });
  });
}

export function patroniVersions(): string {
  providePatroni();
  return `Patroni ${programVersion(...PATRONI)} on Python ${programVersion(PYTHON)}, etcd ${programVersion(ETCD)}`;
}
