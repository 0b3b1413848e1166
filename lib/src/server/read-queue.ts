// Starts the reads of all callers of a listener, one in each turn of the loop, and rests for as long as they took. A
// rate would not do: the cost of a read depends on the cluster and the host. A daemon has a real-time priority, so
// without the rests it would take the processor from the other daemons of its host.
import { setTimeout as delay, setImmediate } from 'node:timers/promises';
import type { Duration } from '../base/time.ts';
import { READS_WAITING_MAX, READS_WORK_MAX } from '../rpc/limits.ts';

/** The longest rest. A longer turn was hardly the work of one read. */
const REST_MAX: Duration = 100;

export const TOO_MANY_READS =
  `${READS_WAITING_MAX} read requests from all callers are already waiting: ` +
  'send requests less often';

export class ReadQueue {
  /** By caller. The first one has the next turn, so a caller with many reads delays each other one by a single read. */
  readonly #waiting = new Map<string, Set<() => void>>();
  #length = 0;
  #isRunning = false;
  /** The CPU time used since the last rest. */
  #worked: Duration = 0;

  /** Starts a read now or later. False: there is no room for it to wait. A caller's first read always has room. */
  add(caller: string, start: () => void): boolean {
    const own = this.#waiting.get(caller) ?? new Set();
    if (own.size > 0 && this.#length >= READS_WAITING_MAX) return false;
    this.#waiting.set(caller, own.add(start));
    this.#length += 1;
    if (!this.#isRunning) void this.#run();
    return true;
  }

  /** Like `add`, but resolves when the read may start. */
  turn(caller: string): Promise<boolean> {
    return new Promise((resolve) => {
      if (!this.add(caller, () => resolve(true))) resolve(false);
    });
  }

  /** Forgets a read if it still waits. */
  remove(caller: string, start: () => void): void {
    const own = this.#waiting.get(caller);
    if (own?.delete(start)) this.#length -= 1;
    if (own?.size === 0) this.#waiting.delete(caller);
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    // The loop also reaches the callers that are added meanwhile, or moved to the end.
    for (const [caller, own] of this.#waiting) {
      const [start = () => {}] = own;
      this.remove(caller, start);
      if (this.#waiting.delete(caller)) this.#waiting.set(caller, own);
      const startedAt = cpuTime();
      start();
      await setImmediate();
      this.#worked += cpuTime() - startedAt;
      if (this.#worked >= READS_WORK_MAX) await this.#rest();
    }
    this.#isRunning = false;
  }

  async #rest(): Promise<void> {
    const before = cpuTime();
    await delay(Math.min(this.#worked, REST_MAX));
    this.#worked = 0;
    // Relayed answers and the reads of other listeners may have filled the rest, so that time is made up for.
    const active = cpuTime() - before;
    if (active >= 1) await delay(Math.min(2 * active, REST_MAX));
  }
}

/** The CPU time of this process. By the clock, reads on a busy host would also rest for the work of other programs. */
function cpuTime(): Duration {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}
