// R2: tracks the removals in one directory. If many files disappear and few new ones appear, somebody may be emptying
// it.
import { type Instant, LONG_AGO } from '@koi/lib/base/time';
import { type Change, PATHS_MAX, REMOVAL } from './change-log.ts';
import type { RawPath } from './paths.ts';

/** In ordinary use, files are created too. Enough new files end a series of removals, however long it has been. */
const REMOVALS_PER_NEW_NAME = 2;
const EXCESS_MAX = 100;

export class Removals {
  /** How many removals in the current series have not been offset by new files. */
  #excess = 0;
  #beganAt: Instant = LONG_AGO;
  #lastAt: Instant = LONG_AGO;
  /** When each of the most recent files was created, or renamed to its present path. */
  readonly #namedAt = new Map<RawPath, Instant>();

  /** Whether a series has begun since the last `settle`. */
  get haveBegun(): boolean {
    return this.#excess > 0;
  }

  areUnderWay(now: Instant): boolean {
    return this.haveBegun && now < this.#lastAt + REMOVAL.quiet;
  }

  /**
   * Whether the series has ended, or has lasted so long that it counts as ended. Standbys copy the removals of such a
   * long series, so the directory has to be checked.
   */
  areOver(now: Instant): boolean {
    return !this.areUnderWay(now) || now >= this.#beganAt + REMOVAL.longest;
  }

  /** Whether a file appeared after the start of the series. */
  isNew(path: RawPath): boolean {
    return this.haveBegun && (this.#namedAt.get(path) ?? LONG_AGO) >= this.#beganAt;
  }

  note({ path, kind, wasDirectory, isNew, isTransient }: Change, now: Instant): void {
    const isTemporary = isTransient || now < (this.#namedAt.get(path) ?? LONG_AGO) + REMOVAL.quiet;
    if (wasDirectory || (kind === 'nothing' && !isTemporary)) {
      if (!this.haveBegun) this.#beganAt = now;
      this.#excess = Math.min(EXCESS_MAX, this.#excess + 1);
      this.#lastAt = now;
    } else if (isNew) {
      this.#excess = Math.max(0, this.#excess - REMOVALS_PER_NEW_NAME);
      if (this.#namedAt.size < PATHS_MAX) this.#namedAt.set(path, now);
    }
  }

  /** Forgets the series, after the directory has been checked. */
  settle(now: Instant): void {
    this.#excess = 0;
    for (const [path, at] of this.#namedAt)
      if (now >= at + REMOVAL.quiet) this.#namedAt.delete(path);
  }
}
