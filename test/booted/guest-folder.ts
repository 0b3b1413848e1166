// Manages the directory of a test with booted hosts, and the cgroups of its guests. A separate process removes
// both at the end, even if the test is killed.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { atEarlyEnd } from '../daemons/cluster/early-end.ts';
import { CACHE } from './guest-base.ts';
import { keepGuestLogs } from './guest-logs.ts';

/**
 * Waits for the end of its input, which closes when the test ends. Then it kills all processes in the cgroups
 * $2... and removes the directory $1.
 */
const CARETAKER = `
trap '' INT TERM HUP
cat >/dev/null
folder=$1
shift
tries=0
while :; do
  for group; do
    [ ! -d "$group" ] && continue
    if [ -e "$group/cgroup.kill" ]; then
      echo 1 >"$group/cgroup.kill"
    fi
    # Cgroup v1 has no cgroup.kill, so the processes are killed one by one.
    find "$group" -name cgroup.procs -exec cat {} + 2>/dev/null | xargs -r kill -KILL 2>/dev/null
    find "$group" -depth -type d -exec rmdir {} + 2>/dev/null
  done
  left=
  for group; do [ -d "$group" ] && left=$group; done
  tries=$((tries + 1))
  [ -z "$left" ] && break
  # Killed processes need a moment to end.
  [ $tries -gt 200 ] && { echo "cannot remove $left" >&2; break; }
  sleep 0.05
done
rm -rf --one-file-system "$folder"
`;

/** A directory on a real disk, and cgroups with the same name. */
export class GuestFolder {
  readonly path: string;
  readonly #groups: readonly string[];
  readonly #caretaker: ChildProcess;
  readonly #cancelEarlyEnd = atEarlyEnd(() => keepGuestLogs(this.path));

  constructor() {
    mkdirSync(CACHE, { recursive: true });
    this.path = mkdtempSync(join(CACHE, 'trial-'));
    this.#groups = hierarchies().map((hierarchy) => join(hierarchy, `koi-${basename(this.path)}`));
    // In its own session, so that Ctrl-C only reaches the test. It notices the end of its input.
    this.#caretaker = spawn('sh', ['-c', CARETAKER, 'sh', this.path, ...this.#groups], {
      stdio: ['pipe', 'ignore', 'inherit'],
      detached: true,
    });
    for (const group of this.#groups) mkdirSync(group);
  }

  /** Creates a guest's cgroup in every hierarchy that tracks processes. Returns the files that add a process. */
  addGroup(guest: string): readonly string[] {
    return this.#groups.map((group) => {
      const path = join(group, guest);
      if (!existsSync(path)) mkdirSync(path);
      return join(path, 'cgroup.procs');
    });
  }

  /** Creates a subdirectory. */
  makeFolder(...names: readonly string[]): string {
    const path = join(this.path, ...names);
    mkdirSync(path, { recursive: true });
    return path;
  }

  /** Keeps its guests' logs, kills all its processes, and removes it. */
  async close(): Promise<void> {
    this.#cancelEarlyEnd();
    keepGuestLogs(this.path);
    const exit = once(this.#caretaker, 'exit');
    this.#caretaker.stdin?.end();
    await exit;
  }
}

/** The hierarchies in which systemd tracks services: the unified one, and on some machines another one. */
function hierarchies(): readonly string[] {
  const mounts = readFileSync('/proc/self/mounts', 'utf8').split('\n');
  return mounts.flatMap((line) => {
    const [, place = '', type = '', options = ''] = line.split(' ');
    const named = type === 'cgroup' && options.split(',').includes('name=systemd');
    return type === 'cgroup2' || named ? [place] : [];
  });
}
