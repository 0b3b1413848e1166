// Tracks the watching commands of a simulated elector: whether each has read the last change. Simulated time passes
// only then, so that every watcher sees every change, and tests are reproducible.
import { setImmediate } from 'node:timers/promises';
import type { ChangeSignal } from '@koi/lib/base/change-signal';

/** The longest real time that a watcher gets to read, in milliseconds. */
const READING_MAX = 50;

/** More turns of the event loop than a message needs through a socket. */
const TURNS = 8;

export class Watchers implements ChangeSignal {
  #changes = 0;
  /** The watchers that wait for a change. */
  readonly #waiting = new Set<() => void>();
  /** Callers of `settled` that wait until all watchers wait. */
  readonly #settling = new Set<() => void>();
  /** Whether there was a change since the last `settled`. */
  #news = false;
  /** The number of watchers. */
  open = 0;

  raise(): void {
    this.#changes += 1;
    this.#news = true;
    this.#wake();
  }

  count(): number {
    return this.#changes;
  }

  async *watch(signal: AbortSignal): AsyncGenerator<void, void, undefined> {
    const wake = () => this.#wake();
    signal.addEventListener('abort', wake);
    this.open += 1;
    try {
      let seen = -1;
      while (!signal.aborted) {
        if (seen === this.#changes) {
          await new Promise<void>((resolve) => {
            this.#waiting.add(resolve);
            this.#settle();
          });
          continue;
        }
        seen = this.#changes;
        yield;
      }
    } finally {
      this.open -= 1;
      signal.removeEventListener('abort', wake);
      this.#settle();
    }
  }

  /** Resolves when every watcher waits for the next change, or has had enough time to read. */
  async settled(): Promise<void> {
    if (!this.#news) return;
    this.#news = false;
    // The sent messages need some turns to arrive.
    for (let turn = 0; turn < TURNS; turn += 1) await setImmediate();
    // A watcher that is relayed to another elector waits there instead.
    const enough = performance.now() + READING_MAX;
    while (this.#waiting.size < this.open && performance.now() < enough) {
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, READING_MAX);
        this.#settling.add(() => {
          clearTimeout(timer);
          resolve();
        });
      });
    }
  }

  #wake(): void {
    for (const wake of [...this.#waiting]) {
      this.#waiting.delete(wake);
      wake();
    }
  }

  #settle(): void {
    for (const settle of [...this.#settling]) {
      this.#settling.delete(settle);
      settle();
    }
  }
}
