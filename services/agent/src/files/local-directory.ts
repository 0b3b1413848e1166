// One directory of this host: watches it, and knows whether it is a complete copy (R2).
import { createHash } from 'node:crypto';
import { chmodSync, statSync } from 'node:fs';
import { messageOf } from '@koi/lib/base/caught-error';
import { rawOf } from '@koi/lib/base/raw-path';
import { type Duration, type Instant, LONG_AGO } from '@koi/lib/base/time';
import { now } from '../io/waiting.ts';
import { type DirectoryMark, type Lack, lackOf, MANY_FILES } from './core/mark.ts';
import { copiedIn, patternsFor, type RawPath } from './core/paths.ts';
import { Removals } from './core/removals.ts';
import type { Directory, Fragile } from './core/snapshot.ts';
import type { MarkStore } from './mark-store.ts';
import {
  filesBelow,
  type OpenDirectory,
  openDirectory,
  shown,
  statusOf,
} from './open-directory.ts';
import { TreeWatch, type WatchListener } from './tree-watch.ts';
import {
  databaseAbove,
  fragileAt,
  isDatabaseFile,
  mountOf,
  objectionToPlace,
  readMounts,
} from './unfit-data.ts';

const READS_MOUNTS_EVERY: Duration = 10_000;

export interface DirectorySettings {
  readonly path: string;
  readonly exclude: readonly string[];
  /** Why its settings are refused. */
  readonly refusal: string | undefined;
}

/** Some file systems give a directory another inode after a boot, and old ones have no time of birth. */
function identityOf(open: OpenDirectory): string {
  const { birthtimeNs, ino } = statSync(open.path, { bigint: true });
  return `${birthtimeNs || ino}`;
}

export class LocalDirectory {
  readonly raw: RawPath;
  readonly key: string;
  readonly patterns: readonly string[];
  readonly isCopied: (path: RawPath) => boolean;
  /** While rsync works here, missing files prove nothing. */
  isBeingWritten = false;
  readonly removals = new Removals();
  readonly #settings: DirectorySettings;
  readonly #marks: MarkStore;
  readonly #listener: WatchListener;
  #watch: TreeWatch | undefined;
  #identity: string | undefined;
  #mounts: ReadonlyMap<RawPath, string> = new Map();
  #mountsReadAt: Instant = LONG_AGO;
  #objection: string | undefined;
  #database: RawPath | undefined;
  readonly #fragile = new Map<RawPath, Fragile['kind']>();
  #inspection: Promise<void> | undefined;
  /** Whether files may have been added or removed since they were last counted. */
  #hasChanged = true;
  #isClosed = false;

  constructor(settings: DirectorySettings, marks: MarkStore, listener: WatchListener) {
    this.#settings = settings;
    this.#marks = marks;
    this.#listener = {
      onChange: (change) => {
        this.#hasChanged = true;
        this.removals.note(change, now());
        listener.onChange(change);
      },
      onUnseen: (doubt) => {
        this.#hasChanged = true;
        listener.onUnseen(doubt);
      },
    };
    this.raw = rawOf(settings.path);
    this.key = createHash('sha256').update(settings.path).digest('hex').slice(0, 8);
    this.patterns = patternsFor(settings.path, settings.exclude);
    this.isCopied = copiedIn(this.raw, this.patterns.map(rawOf));
  }

  get mark(): DirectoryMark | undefined {
    return this.#marks.mark.directories[this.raw];
  }

  /** What the last `inspect` has found. */
  get facts(): Directory {
    const lack = this.#lack;
    return {
      path: this.#settings.path,
      key: this.key,
      token: lack === undefined ? (this.mark?.token ?? '') : '',
      lack,
      refusal: this.#refusal,
      files: this.#watch?.files,
      exists: this.#identity !== undefined,
      fragile: [
        ...this.#fragile,
        ...(this.#database ? [[this.#database, 'server-data'] as const] : []),
      ].map(([path, kind]) => ({ kind, path: shown(path) })),
      unwatched: this.#watch?.failure,
    };
  }

  /** Looks whether this is still the same directory, with its files. */
  inspect(): Promise<void> {
    this.#inspection ??= this.#inspect()
      .catch((error) => {
        this.#objection = `cannot be read: ${messageOf(error)}`;
      })
      .finally(() => {
        this.#inspection = undefined;
      });
    return this.#inspection;
  }

  /** Resolves when the listener has all changes so far, and `facts` include them. */
  async catchUp(): Promise<void> {
    await this.#watch?.catchUp();
    await this.inspect();
    // That may have begun a new watch.
    if (this.#watch?.files === undefined) await this.#watch?.catchUp();
  }

  /** Opens the directory that the last `inspect` has found, or throws. */
  open(): OpenDirectory {
    const open = openDirectory(this.raw);
    if (open !== undefined && identityOf(open) === this.#identity) return open;
    open?.[Symbol.dispose]();
    throw new Error(`${this.#settings.path} was removed or replaced`);
  }

  /** Records that an open directory is a complete copy, or without a token, that it gets its first one. */
  async markAs(
    open: OpenDirectory,
    state: Pick<DirectoryMark, 'token' | 'unsyncedIn'>,
  ): Promise<void> {
    // On an overlay, the first change gives a directory another identity.
    chmodSync(open.path, statSync(open.path).mode);
    const place = { identity: identityOf(open), mount: mountOf(this.raw, readMounts()) };
    const files = await this.#countFiles();
    const storing = this.#marks.storeDirectory(this.raw, { ...state, ...place, files });
    this.removals.settle(now());
    await Promise.all([storing, this.inspect()]);
  }

  /** R2: accepts the directory's present contents as correct, and records how many files it has. */
  async settle(): Promise<void> {
    const { mark } = this;
    this.removals.settle(now());
    this.#hasChanged = false;
    if (mark === undefined || this.#lack !== undefined) return;
    const files = await this.#countFiles();
    // The count is invalid if another series of removals began while the files were being counted.
    if (files < mark.files) await this.#watch?.catchUp();
    if (this.removals.haveBegun || this.mark !== mark || files === mark.files) return;
    await this.#marks.storeDirectory(this.raw, { ...mark, files });
  }

  /**
   * Whether the directory has a file for which `counts` is true. Hidden files at the top level are ignored, since `rm
   * -r *` leaves them behind.
   */
  async hasFile(counts: (path: RawPath) => boolean): Promise<boolean> {
    const isVisible = (path: RawPath) => this.isCopied(path) && !path.startsWith(`${this.raw}/.`);
    for await (const path of filesBelow(this.raw, isVisible)) if (counts(path)) return true;
    return false;
  }

  close(): void {
    this.#isClosed = true;
    this.#watch?.close();
  }

  get #lack(): Lack | undefined {
    return lackOf(this.mark, this.#identity, ['/', ...this.#mounts.keys()]);
  }

  get #refusal(): string | undefined {
    // Later it only warns: the name of an upload must not end the copying.
    const database = this.mark === undefined ? this.#database : undefined;
    const objection =
      this.#objection ??
      (database &&
        `would include a database (koi found ${shown(database)}): ` +
          'exclude the database, and manage it with its own agent');
    return this.#settings.refusal ?? (objection && `${this.#settings.path} ${objection}`);
  }

  async #inspect(): Promise<void> {
    if (this.#settings.refusal !== undefined || this.#isClosed) return;
    using open = openDirectory(this.raw);
    const identity = open && identityOf(open);
    const isOther = identity !== this.#identity;
    this.#identity = identity;
    if (
      isOther ||
      this.#objection !== undefined ||
      now() > this.#mountsReadAt + READS_MOUNTS_EVERY
    ) {
      this.#mounts = readMounts();
      this.#mountsReadAt = now();
      this.#objection = objectionToPlace(this.raw, this.isCopied, this.#mounts);
    }
    for (const path of this.#fragile.keys()) if (!statusOf(path)) this.#fragile.delete(path);
    this.#renewWatch(isOther || (this.#database !== undefined && !statusOf(this.#database)));
    const { mark } = this;
    if (mark === undefined || this.#lack !== undefined || this.isBeingWritten || !this.#hasChanged)
      return;
    const wasOver = this.removals.areOver(now());
    if (await this.#isEmptied(mark)) {
      // This is stored, because a directory that is being refilled is not complete either.
      if (this.mark === mark) await this.#marks.storeDirectory(this.raw, { ...mark, token: '' });
    } else if (wasOver && this.removals.areOver(now()) && !this.isBeingWritten) await this.settle();
  }

  #renewWatch(isOutdated: boolean): void {
    // The events of a first copy would only cost time.
    const isFirstCopy = this.isBeingWritten && this.#lack !== undefined;
    const isWanted = this.#identity !== undefined && this.#objection === undefined && !isFirstCopy;
    if (isOutdated || !isWanted || this.#watch?.isOutdated) {
      this.#watch?.close();
      this.#watch = undefined;
    }
    if (this.#watch !== undefined || !isWanted) return;
    this.#database = databaseAbove(this.raw);
    this.#listener.onUnseen('certain');
    this.#watch = new TreeWatch(this.raw, this.isCopied, this.#listener, (path) => {
      if (isDatabaseFile(path)) this.#database ??= path;
      const fragile = fragileAt(path);
      if (fragile !== undefined) this.#fragile.set(fragile.path, fragile.kind);
    });
  }

  /** Whether no file is left from before the last series of removals. The application may have added new ones. */
  async #isEmptied({ files, identity }: DirectoryMark): Promise<boolean> {
    const wasMaster = this.#marks.mark.inherited !== undefined;
    if (files < (wasMaster ? MANY_FILES : 1)) return false;
    if (await this.hasFile((path) => !this.removals.isNew(path))) return false;
    // It may have been unmounted meanwhile.
    using open = openDirectory(this.raw);
    return open !== undefined && identityOf(open) === identity;
  }

  async #countFiles(): Promise<number> {
    let files = 0;
    await this.hasFile(() => ++files === MANY_FILES);
    return files;
  }
}
