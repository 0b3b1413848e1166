// Lets root use a path that a setting names, even in a directory of another user. That user can put a link there at any
// moment. So the path is opened part by part, each in the open directory before it, and only root's own links are
// followed. agents/command/named-paths has the same rule for scripts.
import {
  closeSync,
  constants,
  fstatSync,
  lstatSync,
  mkdirSync,
  openSync,
  readFileSync,
  readlinkSync,
  type Stats,
} from 'node:fs';
import { join } from 'node:path';

const { O_DIRECTORY, O_NOFOLLOW, O_NONBLOCK, O_RDONLY } = constants;

const LINKS_MAX = 40;
const BYTES_MAX = 1_048_576;
const OTHERS_WRITE = 0o022;
const STICKY = 0o1000;

/** Thrown for a symbolic link that a user other than root could have made. */
export class ForeignLinkError extends Error {
  readonly link: string;

  constructor(link: string) {
    super(
      `${link} is a link that a user other than root could have created, so koi does not follow it as root`,
    );
    this.name = 'ForeignLinkError';
    this.link = link;
  }
}

/** A path whose directory is held open, and was reached without following other users' links. */
export class GuardedPath implements Disposable {
  /** The first directory on the way in which another user can replace files. Undefined: there is none. */
  shared: string | undefined;
  #directory = openSync('/', O_RDONLY | O_DIRECTORY);
  #realDirectory = '/';
  #name = '';
  /** The owner of / counts as root: in a user namespace that is a user from outside of it. */
  readonly #trusted = [0, process.geteuid?.(), fstatSync(this.#directory).uid];

  /**
   * Opens the directory of an absolute path. With `makesDirectories`, creates the missing directories on the way.
   * Throws a `ForeignLinkError`, or the system's error.
   */
  constructor(path: string, { makesDirectories = false } = {}) {
    try {
      this.#walk(path, makesDirectories);
    } catch (error) {
      this[Symbol.dispose]();
      if (error instanceof Error)
        error.message = error.message.replace(/\/proc\/self\/fd\/\d+/, this.#realDirectory);
      throw error;
    }
  }

  /** A path to the same place that nobody can redirect. Its last part can still become a link. */
  get pinned(): string {
    return this.#inside(this.#name);
  }

  /** The path without links, as it was when it was opened. */
  get real(): string {
    return join(this.#realDirectory, this.#name);
  }

  /** Reads a small regular file. */
  read(): { readonly bytes: Buffer; readonly stats: Stats } {
    const file = openSync(this.pinned, O_RDONLY | O_NOFOLLOW | O_NONBLOCK);
    try {
      const stats = fstatSync(file);
      if (stats.isFile() && stats.size <= BYTES_MAX) return { bytes: readFileSync(file), stats };
      throw new Error(`${this.real} is not a file of at most 1 MiB`);
    } finally {
      closeSync(file);
    }
  }

  [Symbol.dispose](): void {
    closeSync(this.#directory);
  }

  #walk(path: string, makesDirectories: boolean): void {
    const left = partsOf(path);
    let links = 0;
    for (let name = left.shift(); name !== undefined; name = left.shift()) {
      const found = lstatSync(this.#inside(name), { throwIfNoEntry: false });
      if (found?.isSymbolicLink()) {
        links += 1;
        if (links > LINKS_MAX) throw new Error(`${path} is a link that leads back to itself`);
        left.unshift(...this.#follow(name, found));
      } else if (left.length === 0) {
        this.#name = name;
      } else {
        if (found === undefined && makesDirectories) mkdirSync(this.#inside(name), 0o755);
        this.#enter(name);
      }
    }
  }

  /** Returns the parts of a link's target, and restarts at / if it is absolute. Throws if the link is not trusted. */
  #follow(name: string, { uid }: Stats): readonly string[] {
    if (this.shared !== undefined || !this.#trusted.includes(uid))
      throw new ForeignLinkError(join(this.#realDirectory, name));
    const target = readlinkSync(this.#inside(name));
    if (target.startsWith('/')) this.#enter('/');
    return partsOf(target);
  }

  #enter(name: string): void {
    const path = name === '/' ? name : this.#inside(name);
    const next = openSync(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW);
    closeSync(this.#directory);
    this.#directory = next;
    this.#realDirectory = name === '/' ? name : join(this.#realDirectory, name);
    const { uid, mode } = fstatSync(next);
    // In a sticky directory users can replace only their own files.
    const isOpen = (mode & OTHERS_WRITE) !== 0 && (mode & STICKY) === 0;
    if (isOpen || !this.#trusted.includes(uid)) this.shared ??= this.#realDirectory;
  }

  /** Returns a path to `name` in the open directory, through /proc/self/fd, since Node has no openat(2). */
  #inside(name: string): string {
    return `/proc/self/fd/${this.#directory}/${name}`;
  }
}

function partsOf(path: string): string[] {
  return path.split('/').filter((part) => part !== '' && part !== '.');
}
