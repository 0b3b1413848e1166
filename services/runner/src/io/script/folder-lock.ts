// Ensures that only one koi-runner uses a services directory, since two would promote the same services. It locks
// the directory itself, so no file is needed and the path does not matter. Another program may hold the lock too,
// such as koi-runner in a container with the same directory, which is a host of its own. So the lock only counts
// if a running koi-runner of this host has the directory open.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type FileHandle, open, readdir, readFile, readlink, stat } from 'node:fs/promises';
import type { Duration } from '@koi/lib/base/time';

/** How long to wait for a koi-runner that is about to end, in seconds. */
const LOCK_TIMEOUT_SECONDS: Duration = 5;

/** The name of the process in /proc. */
const NAME = 'koi-runner\n';

/** Identifies a directory independently of its path. */
interface Identity {
  readonly dev: bigint;
  readonly ino: bigint;
}

export class FolderLock {
  readonly #directory: string;
  readonly #name: string;
  #held: (Identity & { readonly file: FileHandle }) | undefined;
  #timeoutSeconds = LOCK_TIMEOUT_SECONDS;

  /** `name`: the process name of other koi-runners, which tests change. */
  constructor(directory: string, name = NAME) {
    this.#directory = directory;
    this.#name = name;
  }

  /**
   * Locks the directory, unless this process has done that already. Returns why it may not be used, or an empty
   * text.
   */
  async take(): Promise<string> {
    const found = await stat(this.#directory, { bigint: true });
    if (this.#held !== undefined && isSame(this.#held, found)) return '';
    // Node closes the file in every process that this one starts, so no child keeps the lock.
    const file = await open(this.#directory);
    const holder = (await lock(file, 0)) ? undefined : await this.#findHolder(found);
    if (holder !== undefined && !(await lock(file, this.#timeoutSeconds))) {
      await file.close();
      // This process does not end soon, so later attempts do not wait for it.
      this.#timeoutSeconds = 0;
      return (
        `another koi-runner, process ${holder}, is using ${this.#directory}, and would promote the same services: ` +
        'stop it, or give each of them a runner.servicesDirectory of its own'
      );
    }
    await this.#held?.file.close();
    this.#held = { dev: found.dev, ino: found.ino, file };
    return '';
  }

  /** Releases the directory. Otherwise Node would close the file only at some later garbage collection. */
  async release(): Promise<void> {
    await this.#held?.file.close();
    this.#held = undefined;
  }

  /** Returns the pid of another koi-runner of this host that has the directory open, or undefined. */
  async #findHolder(folder: Identity): Promise<string | undefined> {
    const own = await readlink('/proc/self/ns/pid');
    for (const id of await readdir('/proc')) {
      if (!/^\d+$/.test(id) || id === String(process.pid)) continue;
      const place = `/proc/${id}`;
      if ((await readFile(`${place}/comm`, 'latin1').catch(() => '')) !== this.#name) continue;
      const [{ uid }, space] = await Promise.all([
        stat(place).catch(() => ({ uid: undefined })),
        readlink(`${place}/ns/pid`).catch(() => ''),
      ]);
      // Any user can give a process this name.
      if (space !== own || (uid !== 0 && uid !== process.geteuid?.())) continue;
      for (const descriptor of await readdir(`${place}/fd`).catch((): string[] => [])) {
        const opened = await stat(`${place}/fd/${descriptor}`, { bigint: true }).catch(
          () => undefined,
        );
        if (opened !== undefined && isSame(opened, folder)) return id;
      }
    }
    return undefined;
  }
}

function isSame(one: Identity, other: Identity): boolean {
  return one.dev === other.dev && one.ino === other.ino;
}

/**
 * Locks a file exclusively, waiting up to `longest` seconds, and returns whether that succeeded. It runs flock(1),
 * since Node has no function for this. The lock belongs to the open file, so it remains when flock has ended.
 */
async function lock(file: FileHandle, longest: Duration): Promise<boolean> {
  const child = spawn('flock', ['--exclusive', '--timeout', String(longest), '3'], {
    stdio: ['ignore', 'ignore', 'ignore', file.fd],
  });
  const [code] = await once(child, 'exit').catch(() => [undefined]);
  return code === 0;
}
