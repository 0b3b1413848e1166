// The master's list of changed paths. A change is pending at first, and gets a number when standbys should copy it.
import type { Duration, Instant } from '@koi/lib/base/time';
import { hasAncestor, type RawPath } from './paths.ts';

export interface Change {
  readonly path: RawPath;
  /** What is there now. A link counts as a file. */
  readonly kind: 'file' | 'directory' | 'nothing';
  /** A directory was there, and has gone with its contents. */
  readonly wasDirectory: boolean;
  readonly bytes: number;
}

/** The paths that a standby has to copy: alone, with their contents, or to remove. */
export type Changes = Readonly<Record<'entries' | 'trees' | 'removed', readonly RawPath[]>>;

interface Pending extends Change {
  readonly firstAt: Instant;
  readonly lastAt: Instant;
}

/** A file is copied when nobody has written it for a moment, and one that is written all the time now and then. */
const WRITE = { quiet: 500, longest: 10_000 };

/** R2: removals wait while there are many, so that an emptied directory is noticed before standbys follow it. */
const REMOVAL = { quiet: 1_000, longest: 60_000 };
const MANY_REMOVALS = 20;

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

export class ChangeLog {
  /** The number of the last change. */
  head: number;
  /** A standby with a lower number has to compare all files. */
  #floor: number;
  #floorAt: Instant;
  /** When few files were being removed for the last time. */
  #calmAt: Instant;
  #doubt: 'none' | 'slight' | 'certain' = 'none';
  readonly #pending = new Map<RawPath, Pending>();
  /** In the order of the numbers. */
  readonly #numbered = new Map<RawPath, Change & { readonly number: number }>();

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
    this.#pending.set(change.path, { ...change, wasDirectory, firstAt, lastAt: now });
    if (dropOldest(this.#pending).length > 0) this.noteUnseen('certain');
  }

  /** Records that there are changes whose paths are unknown, or that there may be. */
  noteUnseen(doubt: 'slight' | 'certain'): void {
    if (this.#doubt !== 'certain') this.#doubt = doubt;
  }

  /** Whether many files have been removed in the last moment, so that more may follow. */
  isRemovingMany(now: Instant): boolean {
    let count = 0;
    for (const change of this.#pending.values())
      if (removes(change) && now < change.lastAt + REMOVAL.quiet) count += 1;
    return count >= MANY_REMOVALS;
  }

  /** Numbers the changes that have waited long enough. */
  release(now: Instant): void {
    const isRemovingMany = this.isRemovingMany(now);
    for (const change of this.#pending.values()) {
      const { quiet, longest } = removes(change) ? REMOVAL : WRITE;
      const isQuiet = now >= change.lastAt + quiet && !(removes(change) && isRemovingMany);
      if (isQuiet || now >= change.firstAt + longest) this.#number(change);
    }
    const pause = { none: COMPARES.every, slight: COMPARES.inDoubt, certain: 0 }[this.#doubt];
    if (!isRemovingMany) this.#calmAt = now;
    // A comparison would copy the removals too.
    const isHeld = isRemovingMany && now < this.#calmAt + REMOVAL.longest;
    if (now >= this.#floorAt + pause && !isHeld) this.#demandComparison(now);
  }

  /** R3: numbers all changes. Returns a new number: a standby that reports it has copied after this call. */
  releaseAll(now: Instant): number {
    for (const change of this.#pending.values()) this.#number(change);
    if (this.#doubt !== 'none') this.#demandComparison(now);
    this.head += 1;
    return this.head;
  }

  /** Returns the changes after a number, or undefined if the standby has to compare all files. */
  since(number: number): Changes | undefined {
    if (number < this.#floor) return undefined;
    const isReplaced = (path: RawPath) => {
      const known = this.#numbered.get(path);
      if (known?.wasDirectory && known.number > number) return true;
      return this.#pending.get(path)?.wasDirectory === true;
    };
    const changes = this.#after(number).filter(({ path }) => !hasAncestor(path, isReplaced));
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

  /** How long the oldest write has been pending. */
  pendingFor(now: Instant): Duration {
    for (const { kind, firstAt } of this.#pending.values())
      if (kind !== 'nothing') return now - firstAt;
    return 0;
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

  #number({ path, kind, bytes, ...change }: Change): void {
    // A standby may not have heard yet that the directory has gone.
    const wasDirectory = change.wasDirectory || this.#numbered.get(path)?.wasDirectory === true;
    this.head += 1;
    this.#pending.delete(path);
    this.#numbered.delete(path);
    this.#numbered.set(path, { path, kind, bytes, wasDirectory, number: this.head });
    this.#floor = Math.max(this.#floor, dropOldest(this.#numbered).at(-1)?.number ?? 0);
  }

  #demandComparison(now: Instant): void {
    this.head += 1;
    this.#floor = this.head;
    this.#floorAt = now;
    this.#doubt = 'none';
  }
}

/** Removes the oldest tenth of a map that is too full, and returns it. */
function dropOldest<Entry extends Change>(changes: Map<RawPath, Entry>): readonly Entry[] {
  if (changes.size <= PATHS_MAX) return [];
  const oldest = [...changes.values()].slice(0, PATHS_MAX / 10);
  for (const { path } of oldest) changes.delete(path);
  return oldest;
}
