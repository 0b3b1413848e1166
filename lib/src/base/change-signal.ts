// Wakes all watchers when something has changed. Changes while a watcher is busy count as one.

export interface ChangeSignal {
  /** Counts a change, and wakes all watchers. */
  raise(): void;
  /** The number of changes so far. */
  count(): number;
  /** Yields at once and then after each change, until `signal` is aborted. The watcher finds out what changed. */
  watch(signal: AbortSignal): AsyncGenerator<void, void, undefined>;
}

/** Creates a signal that wakes all its watchers at each `raise`. Changes while a watcher is busy wake it only once. */
export function createChangeSignal(): ChangeSignal {
  const waiting = new Set<() => void>();
  let count = 0;
  return {
    raise() {
      count += 1;
      for (const wake of waiting) wake();
    },
    count: () => count,
    async *watch(signal) {
      let next: PromiseWithResolvers<void>;
      const wake = () => next.resolve();
      // Listeners are added once: with hundreds of watchers, adding them for each change would be most of the work.
      waiting.add(wake);
      signal.addEventListener('abort', wake);
      try {
        while (!signal.aborted) {
          // Made before yielding, or a change while the watcher is busy would be lost.
          next = Promise.withResolvers();
          yield;
          await next.promise;
        }
      } finally {
        waiting.delete(wake);
        signal.removeEventListener('abort', wake);
      }
    },
  };
}
