// Tells whether somebody other than koi has changed a standby's files. It then compares all of them with the master's.
import { NEVER, type WallTime } from '@koi/lib/base/time';
import { type Change, PATHS_MAX } from './change-log.ts';
import type { RawPath } from './paths.ts';

export class ForeignChanges {
  /** At first nothing is known of the files. */
  areSuspected = true;
  /**
   * The time since which koi has seen every change: the start of the first pass after it last missed some. It is NEVER
   * until that pass begins.
   */
  seesAllSince: WallTime = NEVER;
  /** The paths that others have changed, until a comparison has dealt with them. */
  readonly #paths = new Set<RawPath>();
  /** During a pass: the paths that the kernel has reported, and those that rsync has. */
  #pass: { readonly seen: Set<RawPath>; readonly written: Set<RawPath> } | undefined;

  onChange({ path, kind, wasDirectory }: Change): void {
    if (this.#pass === undefined) this.#suspect(path);
    // rsync sets the dates of directories without saying so.
    else if (kind !== 'directory' || wasDirectory) this.#add(this.#pass.seen, path);
  }

  onUnseen(doubt: 'slight' | 'certain'): void {
    if (doubt === 'certain') [this.areSuspected, this.seesAllSince] = [true, NEVER];
  }

  onWritten(path: RawPath): void {
    if (this.#pass !== undefined) this.#add(this.#pass.written, path);
  }

  /** Returns whether this pass has to compare all files. */
  beginPass(time: WallTime): boolean {
    this.seesAllSince = Math.min(this.seesAllSince, time);
    const { areSuspected } = this;
    if (!areSuspected) this.#paths.clear();
    this.areSuspected = false;
    this.#pass = { seen: new Set(), written: new Set() };
    return areSuspected;
  }

  endPass(): void {
    const { seen = [], written } = this.#pass ?? {};
    this.#pass = undefined;
    for (const path of seen) if (!written?.has(path)) this.#suspect(path);
  }

  has(path: RawPath): boolean {
    return this.#paths.has(path);
  }

  #suspect(path: RawPath): void {
    this.areSuspected = true;
    this.#add(this.#paths, path);
  }

  #add(paths: Set<RawPath>, path: RawPath): void {
    if (paths.size < PATHS_MAX) paths.add(path);
    else this.onUnseen('certain');
  }
}
