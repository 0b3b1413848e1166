// R2: follows the removals in one directory. While many files go and few come, the directory may be being emptied.
import { type Instant, LONG_AGO } from '@koi/lib/base/time';
import { type Change, PATHS_MAX, REMOVAL } from './change-log.ts';
import type { RawPath } from './paths.ts';

/** In ordinary use, names also come. That ends a series of removals, however many have gone before. */
const REMOVALS_PER_NEW_NAME = 2;
const EXCESS_MAX = 100;

export class Removals {
  /** The removals of the present series that no new names outweigh. */
  #excess = 0;
  #beganAt: Instant = LONG_AGO;
  #lastAt: Instant = LONG_AGO;
  /** When the latest files got their names. */
  readonly #namedAt = new Map<RawPath, Instant>();

  /** Whether a series has begun since the last `settle`. */
  get haveBegun(): boolean {
    return this.#excess > 0;
  }

  areUnderWay(now: Instant): boolean {
    return this.haveBegun && now < this.#lastAt + REMOVAL.quiet;
  }

  /** Standbys follow a series that lasts very long, so it is then checked as if it had ended. */
  areOver(now: Instant): boolean {
    return !this.areUnderWay(now) || now >= this.#beganAt + REMOVAL.longest;
  }

  /** Whether a file has come only after the start of the series. */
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
