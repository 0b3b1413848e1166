// Finds cgroups (v2) on this host: the directory in which koi-runner can create those of its services, below its own
// cgroup, and others that belong to a service and are killed with it.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, normalize, relative } from 'node:path';
import { readPopulated, removeCgroup } from './cgroup.ts';
import { readText, writeText } from './text-file.ts';

/** The start of the directory's name. A digest of the state directory follows: a host may have several runners. */
const PREFIX = 'koi-services-';

/** The cgroup in which packaging/koi-no-swap keeps koi-runner out of swap. The services are next to it. */
const SWAPLESS = 'koi-daemon';

/**
 * Chooses the parent cgroup for a runner's services, records it in the state directory, and returns its path. Throws
 * with the reason if cgroups cannot be used.
 */
export function openCgroupPlace(stateDirectory: string): string {
  const own = ownCgroup(readText('/proc/self/mountinfo'), readText('/proc/self/cgroup'));
  const digest = createHash('sha256').update(stateDirectory).digest('hex').slice(0, 12);
  const directory = join(basename(own) === SWAPLESS ? dirname(own) : own, `${PREFIX}${digest}`);
  const place = lastPlace(stateDirectory, directory);
  // On a busy host the test can take a second, in which nobody renews the lease. Processes in the cgroup already prove
  // that it works.
  if (!readPopulated(place)) tryOut(`${place}.trial`);
  writeText(join(stateDirectory, 'cgroup'), `${place}\n`);
  return place;
}

/** Fields: id parent device root mount-point options … - type source options */
const MOUNT = /^\d+ \d+ \S+ (\S+) (\S+) .* - cgroup2 /m;

/** This process's own cgroup. */
const OWN = /^0::(\/.*)$/m;

/** The mount point of all cgroups on this host. Undefined without cgroup v2. */
export function cgroupMount(): string | undefined {
  return MOUNT.exec(readText('/proc/self/mountinfo'))?.[2];
}

/**
 * Returns the directory of this process's cgroup, given the contents of /proc/self/mountinfo and /proc/self/cgroup.
 * Throws if it has none in a mounted cgroup v2.
 */
export function ownCgroup(mountinfo: string, cgroups: string): string {
  const path = OWN.exec(cgroups)?.[1];
  if (path === undefined) throw new Error('this kernel has no cgroup v2');
  const [, root = '/', point] = MOUNT.exec(mountinfo) ?? [];
  if (point === undefined) throw new Error('no cgroup2 file system is mounted');
  const below = relative(root, path);
  if (below.startsWith('..') || path.startsWith('/..')) {
    throw new Error(`its own cgroup ${path} is not below the mounted ${root}`);
  }
  return join(point, '/', below);
}

// Returns the previous runner's cgroup directory while processes of its services remain there, and otherwise `place`.
// The two differ if the runners were started in different ways.
function lastPlace(stateDirectory: string, place: string): string {
  const last = readText(join(stateDirectory, 'cgroup')).trim();
  if (last === '' || last === place || !existsSync(last)) return place;
  if (readPopulated(last)) return last;
  removeCgroup(last);
  return place;
}

/** Tests whether a process can enter a new cgroup. Some hosts permit creating one, but not entering it. */
function tryOut(trial: string): void {
  mkdirSync(trial, { recursive: true });
  try {
    if (!existsSync(join(trial, 'cgroup.kill'))) throw new Error('this kernel has no cgroup.kill');
    const args = ['-c', 'echo 0 >"$1"', 'sh', `${trial}/cgroup.procs`];
    const { status, stderr } = spawnSync('/bin/sh', args, { encoding: 'utf8' });
    if (status !== 0) throw new Error(`${trial} cannot be entered: ${stderr.trim()}`);
  } finally {
    removeCgroup(trial);
  }
}

/** How many cgroups a service may name. */
const NAMED_MAX = 16;

/**
 * The directories of the cgroups that a file names, such as that of a systemd unit that the scripts of a service have
 * started. koi_kill_cgroup writes the file. A cgroup that contains this process is left out.
 */
export function namedCgroups(file: string): readonly string[] {
  const mount = cgroupMount();
  if (mount === undefined) return [];
  const own = `${OWN.exec(readText('/proc/self/cgroup'))?.[1] ?? ''}/`;
  return readText(file)
    .split('\n')
    .slice(0, NAMED_MAX)
    .map((line) => normalize(`/${line}`))
    .filter((path) => path !== '/' && !own.startsWith(`${path}/`))
    .map((path) => join(mount, path));
}

/** Kills all processes in the cgroups that `file` lists. Returns a function that checks whether they are gone. */
export function killNamedCgroups(file: string): () => boolean {
  const killed = namedCgroups(file).filter((directory) => {
    try {
      // r+ does not create the file if the cgroup does not exist.
      writeFileSync(join(directory, 'cgroup.kill'), '1', { flag: 'r+' });
      return true;
    } catch {
      return false;
    }
  });
  return () => !killed.some(readPopulated);
}
