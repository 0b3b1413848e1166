// Lets any number of watchers share one source of values. A slow watcher skips values, and delays no other.
import { setImmediate } from 'node:timers/promises';
import { asError } from '../base/caught-error.ts';
import type { Duration } from '../base/time.ts';

/** Up to this many watchers cost little, so they get each step of a command without a pause. */
const FEW = 3;

/** The watchers that are woken in a row. Then heartbeats get their turn. */
const WOKEN_IN_ROW_MAX = 16;

/** What a source knows about its watchers. `signal` is aborted when the last one has left. */
export interface Audience {
  readonly signal: AbortSignal;
  /** How long to collect changes before the next value: some time for each watcher beyond a few, up to a limit. */
  pause(each: Duration, limit: Duration): Duration;
}

type Source<Value> = (audience: Audience) => AsyncIterable<Value>;

interface Shared<Value> {
  readonly watchers: Set<{ wake(): void }>;
  readonly over: AbortController;
  latest?: Value;
  failure?: Error;
}

export class SharedStreams<Value extends object> {
  readonly #running = new Map<string, Shared<Value>>();

  /** Yields the latest value of a key's source and each newer one, and ends as it does. The first watcher starts it. */
  async *watch(key: string, signal: AbortSignal, source: Source<Value>): AsyncGenerator<Value> {
    const shared = this.#running.get(key) ?? this.#start(key, source);
    const watcher = { wake: () => {} };
    const onAbort = () => watcher.wake();
    let told: Value | undefined;
    shared.watchers.add(watcher);
    signal.addEventListener('abort', onAbort);
    try {
      while (!signal.aborted) {
        if (shared.latest !== undefined && shared.latest !== told) {
          told = shared.latest;
          yield told;
        } else if (shared.over.signal.aborted) break;
        else {
          await new Promise<void>((resolve) => {
            watcher.wake = resolve;
          });
        }
      }
      if (shared.failure !== undefined) throw shared.failure;
    } finally {
      signal.removeEventListener('abort', onAbort);
      shared.watchers.delete(watcher);
      if (shared.watchers.size === 0) this.#end(key, shared);
    }
  }

  #start(key: string, source: Source<Value>): Shared<Value> {
    const shared: Shared<Value> = { watchers: new Set(), over: new AbortController() };
    this.#running.set(key, shared);
    void this.#run(key, shared, source);
    return shared;
  }

  async #run(key: string, shared: Shared<Value>, source: Source<Value>): Promise<void> {
    try {
      const audience: Audience = {
        signal: shared.over.signal,
        pause: (each, limit) => Math.min(each * Math.max(0, shared.watchers.size - FEW), limit),
      };
      for await (const value of source(audience)) {
        shared.latest = value;
        await wakeAll(shared);
      }
    } catch (error) {
      shared.failure = asError(error);
    }
    this.#end(key, shared);
    await wakeAll(shared);
  }

  #end(key: string, shared: Shared<Value>): void {
    if (this.#running.get(key) === shared) this.#running.delete(key);
    shared.over.abort();
  }
}

async function wakeAll({ watchers }: Shared<unknown>): Promise<void> {
  for (const [index, watcher] of [...watchers].entries()) {
    if (index > 0 && index % WOKEN_IN_ROW_MAX === 0) await setImmediate();
    watcher.wake();
  }
}
