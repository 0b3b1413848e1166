// The master's list of changed paths. A change is pending at first, and gets a number when standbys should copy it.
import { type Duration, earliest, type Instant, NEVER } from '@koi/lib/base/time';
import { isWithin } from '@koi/lib/services/file-directories';
import { hasAncestor, type RawPath } from './paths.ts';

export interface Change {
  readonly path: RawPath;
  /** What is there now. A link counts as a file. */
  readonly kind: 'file' | 'directory' | 'nothing';
  /** A directory was there, and has gone with its contents. */
  readonly wasDirectory: boolean;
  readonly bytes: number;
  /** A file has got this name, by its creation or by a rename. */
  readonly isNew?: boolean;
  /** An older file has got this name. */
  readonly isMoved?: boolean;
  /** The name was created and removed within a moment, as that of a temporary file is. */
  readonly isTransient?: boolean;
}

/** The paths that a standby has to copy: alone, with their contents, or to remove. */
export type Changes = Readonly<Record<'entries' | 'trees' | 'removed', readonly RawPath[]>>;

interface Pending extends Change {
  readonly firstAt: Instant;
  readonly lastAt: Instant;
  /** When the name first went. NEVER: it has not. */
  readonly goneAt: Instant;
}

interface Numbered extends Change {
  readonly number: number;
  readonly at: Instant;
}

/** A file is copied when nobody has written it for a moment, and one that is written all the time now and then. */
const WRITE = { quiet: 500, longest: 10_000 };

/** R2: removals wait while more follow, so that an emptied directory is noticed before standbys follow it. */
export const REMOVAL = { quiet: 1_500, longest: 60_000 };

/** A file of this size that changes again and again is as expensive to copy as a growing log. */
const LARGE_BYTES = 2 ** 20;

/** The time between a write and its entry here, even on a busy host. */
const NOTICED_WITHIN: Duration = 2_000;

/** Standbys compare all files each day, for writes that the kernel does not report. After a doubt they do so sooner. */
const COMPARES = { every: 86_400_000, inDoubt: 60_000 };

/** The pending paths, and the numbered ones, that the master remembers. */
export const PATHS_MAX = 50_000;

/** The bytes of the paths in one answer. With more, the standby compares all files. */
const ANSWER_MAX = 900_000;
const PATH_OVERHEAD = 60;

function removes({ kind, wasDirectory }: Change): boolean {
  return kind === 'nothing' || wasDirectory;
}

/** Returns the time from which a change has to wait. */
function quietSince(change: Pending): Instant {
  // A renamed log is still being written, but must arrive before its old name goes.
  if (change.isMoved) return change.firstAt;
  // A lock file comes and goes without a pause.
  return change.kind === 'nothing' && !change.wasDirectory ? change.goneAt : change.lastAt;
}

/**
 * Whether a growing or large file has been modified in place again. That is expensive, since each copy rewrites the
 * whole file.
 */
function isCostlyEdit(change: Pending, last: Numbered): boolean {
  if ([change, last].some(({ kind, isNew }) => kind !== 'file' || isNew)) return false;
  return change.bytes > last.bytes || change.bytes >= LARGE_BYTES;
}

export class ChangeLog {
  /** The number of the last change. */
  head: number;
  /** A standby with a lower number has to compare all files. */
  #floor: number;
  #floorAt: Instant;
  /** When there was last a pause in the removals. */
  #calmAt: Instant;
  #doubt: 'none' | 'slight' | 'certain' = 'none';
  #doubtedSince: Instant = NEVER;
  readonly #pending = new Map<RawPath, Pending>();
  /** In the order of the numbers. */
  readonly #numbered = new Map<RawPath, Numbered>();

  constructor(first: number, now: Instant) {
    this.head = first;
    this.#floor = first;
    this.#floorAt = now;
    this.#calmAt = now;
  }

  get hasPending(): boolean {
    return this.#pending.size > 0 || this.#doubt === 'certain';
  }

  note(change: Change, now: Instant): void {
    const before = this.#pending.get(change.path);
    const wasDirectory = change.wasDirectory || before?.wasDirectory === true;
    const firstAt = before?.firstAt ?? now;
    const isMoved = change.isMoved === true || before?.isMoved === true;
    const isNew = change.isNew === true || before?.isNew === true;
    const goneAt = earliest(before?.goneAt ?? NEVER, removes(change) ? now : NEVER);
    const times = { firstAt, lastAt: now, goneAt };
    this.#pending.set(change.path, { ...change, wasDirectory, isMoved, isNew, ...times });
    if (dropOldest(this.#pending).length > 0) this.noteUnseen('certain', now);
  }

  /** Records that there are changes whose paths are unknown, or that there may be. */
  noteUnseen(doubt: 'slight' | 'certain', now: Instant): void {
    this.#doubtedSince = earliest(this.#doubtedSince, now);
    if (this.#doubt !== 'certain') this.#doubt = doubt;
  }

  /** R2: forgets the changes in a directory. The removals that have emptied it must not count as the application's. */
  forget(directory: RawPath): void {
    for (const changes of [this.#pending, this.#numbered])
      for (const path of changes.keys()) if (isWithin(path, directory)) changes.delete(path);
  }

  /**
   * Numbers the changes that have waited long enough. Removals wait longer in the `shrinking` directories, which
   * somebody may be emptying.
   */
  release(now: Instant, shrinking: readonly RawPath[] = []): void {
    const isRemoving = shrinking.length > 0;
    for (const change of this.#pending.values()) {
      const { quiet, longest } = removes(change) ? REMOVAL : WRITE;
      const last = this.#numbered.get(change.path);
      const isHeld = removes(change)
        ? shrinking.some((directory) => isWithin(change.path, directory))
        : last !== undefined && isCostlyEdit(change, last) && now < last.at + longest;
      const isQuiet = now >= quietSince(change) + quiet && !isHeld;
      if (isQuiet || now >= change.firstAt + longest) this.#number(change, now);
    }
    const pause = { none: COMPARES.every, slight: COMPARES.inDoubt, certain: 0 }[this.#doubt];
    if (!isRemoving) this.#calmAt = now;
    // A comparison would copy the removals too.
    const isHeld = isRemoving && now < this.#calmAt + REMOVAL.longest;
    if (now >= this.#floorAt + pause && !isHeld) this.#demandComparison(now);
  }

  /** R3: numbers all changes. Returns a new number: a standby that reports it has copied after this call. */
  releaseAll(now: Instant): number {
    for (const change of this.#pending.values()) this.#number(change, now);
    if (this.#doubt !== 'none') this.#demandComparison(now);
    this.head += 1;
    return this.head;
  }

  /** Returns the changes after a number, or undefined if the standby has to compare all files. */
  since(number: number): Changes | undefined {
    if (number < this.#floor) return undefined;
    // A removed or replaced directory stands for its contents. But new files in it need not wait for that removal.
    const isCovered = (change: Change) =>
      hasAncestor(change.path, (path) => {
        const [known, pending] = [this.#numbered.get(path), this.#pending.get(path)];
        if (pending?.wasDirectory) return removes(change) || pending.kind !== 'directory';
        return known?.wasDirectory === true && known.number > number;
      });
    const changes = this.#after(number).filter((change) => !isCovered(change));
    if (changes.reduce((sum, { path }) => sum + path.length + PATH_OVERHEAD, 0) > ANSWER_MAX)
      return undefined;
    const paths = (fits: (change: Change) => boolean) =>
      changes.filter(fits).map(({ path }) => path);
    return {
      entries: paths((change) => !removes(change)),
      trees: paths(({ kind, wasDirectory }) => wasDirectory && kind !== 'nothing'),
      removed: paths(({ kind }) => kind === 'nothing'),
    };
  }

  /** The size of the files that are known to have changed after a number. */
  bytesSince(number: number): number {
    const numbered = this.#after(number).filter(({ path }) => !this.#pending.has(path));
    return [...numbered, ...this.#pending.values()].reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** How long the oldest change has been pending. */
  pendingFor(now: Instant): Duration {
    const [oldest] = this.#pending.values();
    return now - (oldest?.firstAt ?? now);
  }

  /** Returns the time up to which the numbered changes have all writes. `seenUntil`: the kernel's events are read. */
  completeUntil(seenUntil: Instant, now: Instant): Instant {
    const pendingFor = this.pendingFor(now);
    const oldest = earliest(pendingFor > 0 ? now - pendingFor : NEVER, this.#doubtedSince);
    return earliest(seenUntil, oldest - NOTICED_WITHIN);
  }

  /** R5: whether this master has seen the path being changed, or a directory above it being removed. */
  hasChanged(path: RawPath): boolean {
    return [this.#pending, this.#numbered].some(
      (changes) =>
        changes.has(path) || hasAncestor(path, (one) => changes.get(one)?.wasDirectory === true),
    );
  }

  #after(number: number): readonly Change[] {
    if (number >= this.head) return [];
    return [...this.#numbered.values()].filter((change) => change.number > number);
  }

  #number({ path, kind, bytes, isNew = false, ...change }: Change, at: Instant): void {
    // A standby may not have heard yet that the directory has gone.
    const wasDirectory = change.wasDirectory || this.#numbered.get(path)?.wasDirectory === true;
    this.head += 1;
    this.#pending.delete(path);
    this.#numbered.delete(path);
    this.#numbered.set(path, { path, kind, bytes, wasDirectory, isNew, number: this.head, at });
    this.#floor = Math.max(this.#floor, dropOldest(this.#numbered).at(-1)?.number ?? 0);
  }

  #demandComparison(now: Instant): void {
    this.head += 1;
    this.#floor = this.head;
    this.#floorAt = now;
    this.#doubt = 'none';
    this.#doubtedSince = NEVER;
  }
}

/** Removes the oldest tenth of a map that is too full, and returns it. */
function dropOldest<Entry extends Change>(changes: Map<RawPath, Entry>): readonly Entry[] {
  if (changes.size <= PATHS_MAX) return [];
  const oldest = [...changes.values()].slice(0, PATHS_MAX / 10);
  for (const { path } of oldest) changes.delete(path);
  return oldest;
}
