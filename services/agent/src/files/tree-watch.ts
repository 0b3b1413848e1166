// Reports the changes below a directory, by one inotify watch for each directory. Libraries for this keep an object for
// each file, cannot handle names that are not UTF-8, or do not tell when events were lost.
import { type FSWatcher, readFileSync, type Stats, watch } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { hasCode, messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Change } from './core/change-log.ts';
import type { RawPath } from './core/paths.ts';
import { entriesOf, giveWay, openDirectory, shown, statusOf } from './open-directory.ts';

/** The events of one file within this time cost a single look. */
const GATHERS_FOR: Duration = 50;

const MORE_WATCHES =
  'there are too many directories: raise fs.inotify.max_user_watches, or exclude some';

export interface WatchListener {
  onChange(change: Change): void;
  /** There are changes that `onChange` has not got, or there may be. */
  onUnseen(doubt: 'slight' | 'certain'): void;
}

interface Watched {
  readonly path: RawPath;
  readonly identity: string;
  watcher: FSWatcher | undefined;
  children?: Map<string, Watched>;
}

function inotifyLimit(name: string): number {
  return Number(readFileSync(`/proc/sys/fs/inotify/${name}`, 'utf8'));
}

/** A new directory often gets the inode of one that was just removed. */
function identityOf({ ino, birthtimeMs }: Stats): string {
  return `${ino} ${birthtimeMs}`;
}

function rightsOf(path: RawPath): string {
  const { mode, uid, gid } = statusOf(path) ?? {};
  return `${mode} ${uid} ${gid}`;
}

/** All watches of this process share one queue of the kernel. */
const shared = { watches: 0, eventsInTurn: 0, overflows: 0 };

export class TreeWatch {
  /** The files that the first reading has found. Undefined until it has ended. */
  files: number | undefined;
  /** Why some directories have no watch. */
  failure: string | undefined;
  readonly #isCopied: (path: RawPath) => boolean;
  readonly #listener: WatchListener;
  readonly #onFound: (path: RawPath) => void;
  /** The other half is left to systemd and root's other programs. */
  readonly #watchesMax = inotifyLimit('max_user_watches') / 2;
  readonly #eventsMax = inotifyLimit('max_queued_events') / 2;
  readonly #overflows = shared.overflows;
  readonly #root: Watched;
  /** The names with events, and how often each was created, removed or renamed. */
  #events = new Map<Watched, Map<string, number>>();
  /** Those of the directory itself, which no list of changes can name. */
  #rights: string;
  #work: Promise<void>;
  #isEnded = false;

  /** `onFound` gets each path that is there at first, or changes later. */
  constructor(
    path: RawPath,
    isCopied: (path: RawPath) => boolean,
    listener: WatchListener,
    onFound: (path: RawPath) => void,
  ) {
    this.#isCopied = isCopied;
    this.#listener = listener;
    this.#onFound = onFound;
    this.#rights = rightsOf(path);
    this.#root = { path, identity: '', watcher: undefined };
    this.#work = this.#read(this.#root, false).then((files) => {
      this.files = files;
    });
  }

  /** Whether events were lost, or more watches are allowed now. A new watch then has to read all directories. */
  get isOutdated(): boolean {
    if (this.#isEnded || this.#overflows !== shared.overflows) return true;
    return this.failure !== undefined && inotifyLimit('max_user_watches') / 2 > this.#watchesMax;
  }

  /** Resolves when the listener has all changes from before this call. */
  async catchUp(): Promise<void> {
    // Node reads the kernel's queue between two turns.
    await nextTurn();
    await nextTurn();
    await this.#takeEvents();
    if (this.failure !== undefined) this.#listener.onUnseen('slight');
  }

  close(): void {
    this.#isEnded = true;
    this.#unwatch(this.#root);
  }

  #unwatch(directory: Watched): void {
    if (directory.watcher !== undefined) shared.watches -= 1;
    directory.watcher?.close();
    directory.watcher = undefined;
    for (const child of directory.children?.values() ?? []) this.#unwatch(child);
  }

  /** Watches a directory and all below it, and returns the number of files. `isNew`: its contents are changes. */
  async #read(directory: Watched, isNew: boolean): Promise<number> {
    let files = 0;
    try {
      using open = openDirectory(directory.path);
      if (open === undefined || this.#isEnded) return 0;
      this.#watch(directory, open.path);
      for (const entry of entriesOf(open.path)) {
        await giveWay();
        if (this.#isEnded) break;
        const path = `${directory.path}/${entry.name}`;
        if (!this.#isCopied(path)) continue;
        if (isNew || entry.isDirectory()) {
          files += await this.#look(directory, entry.name, isNew ? 1 : undefined);
        } else {
          this.#onFound(path);
          files += 1;
        }
      }
    } catch (error) {
      this.#fail(directory.path, error);
    }
    return files;
  }

  #watch(directory: Watched, openPath: string): void {
    if (shared.watches >= this.#watchesMax) {
      this.failure = MORE_WATCHES;
      return;
    }
    // Node names an event of the directory itself after the end of this path.
    directory.watcher = watch(`${openPath}/.`, { encoding: 'latin1' }, (event, name) =>
      this.#onEvent(directory, name ?? '.', event === 'rename'),
    );
    shared.watches += 1;
  }

  #fail(path: RawPath, error: unknown): void {
    this.failure = hasCode(error, 'ENOSPC') ? MORE_WATCHES : `${shown(path)}: ${messageOf(error)}`;
  }

  #onEvent(directory: Watched, name: string, isRename: boolean): void {
    // Node drops the kernel's notice of a full queue. But it reads the whole queue in one turn.
    if (shared.eventsInTurn === 0)
      setImmediate(() => {
        if (shared.eventsInTurn >= this.#eventsMax) shared.overflows += 1;
        shared.eventsInTurn = 0;
      });
    shared.eventsInTurn += 1;
    if (name === '.' ? directory !== this.#root : !this.#isCopied(`${directory.path}/${name}`))
      return;
    if (this.#events.size === 0) setTimeout(() => this.#takeEvents(), GATHERS_FOR);
    const names = this.#events.get(directory) ?? new Map<string, number>();
    this.#events.set(directory, names.set(name, (names.get(name) ?? 0) + Number(isRename)));
  }

  #takeEvents(): Promise<void> {
    this.#work = this.#work.then(async () => {
      const events = this.#events;
      this.#events = new Map();
      for (const [directory, names] of events) {
        for (const [name, renames] of names) {
          await giveWay();
          if (directory.watcher === undefined) break;
          const looking = name === '.' ? this.#lookAtRoot() : this.#look(directory, name, renames);
          await looking.catch((error) => this.#fail(`${directory.path}/${name}`, error));
        }
      }
    });
    return this.#work;
  }

  /** Unless the directory's own attributes have just changed, its event was an unmount, which ends all watches. */
  async #lookAtRoot(): Promise<void> {
    const changedAt = statusOf(this.#root.path)?.ctimeMs ?? 0;
    if (Date.now() - changedAt > 2_000) this.close();
    const rights = rightsOf(this.#root.path);
    if (rights !== this.#rights) this.#listener.onUnseen('certain');
    this.#rights = rights;
  }

  /**
   * Finds out what has become of a name. Returns the number of files in a directory that is new to this watch.
   * The first reading has no `renames`, and reports no change.
   */
  async #look(parent: Watched, name: string, renames: number | undefined): Promise<number> {
    const path = `${parent.path}/${name}`;
    const status = statusOf(path);
    const identity = status?.isDirectory() ? identityOf(status) : undefined;
    const before = parent.children?.get(name);
    const wasDirectory = before !== undefined && before.identity !== identity;
    if (wasDirectory) {
      this.#unwatch(before);
      parent.children?.delete(name);
    }
    if (status !== undefined) this.#onFound(path);
    if (renames !== undefined) this.#report({ path, wasDirectory }, status, renames);
    if (identity === undefined || before?.identity === identity) return 0;
    const child = { path, identity, watcher: undefined };
    parent.children = (parent.children ?? new Map<string, Watched>()).set(name, child);
    return await this.#read(child, renames !== undefined);
  }

  #report(
    place: Pick<Change, 'path' | 'wasDirectory'>,
    status: Stats | undefined,
    renames: number,
  ): void {
    const present = status?.isDirectory() ? 'directory' : 'file';
    const kind = status === undefined ? 'nothing' : present;
    this.#listener.onChange({
      ...place,
      kind,
      isNew: renames > 0 && kind === 'file',
      isTransient: renames > 1,
      isMoved: renames > 0 && Date.now() - (status?.birthtimeMs || Date.now()) > 1_000,
      bytes: status?.isFile() ? status.size : 0,
    });
    // The file's other names have no event.
    if (status?.isFile() && status.nlink > 1) this.#listener.onUnseen('slight');
  }
}
