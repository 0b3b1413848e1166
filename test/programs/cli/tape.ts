// A stream of messages from a test to the callers of a fake server: each caller gets the last message, then all new
// ones.
import { until } from '@koi/lib/base/until.fixture';

/** The test writes the messages, a fake server sends them. */
export class Tape<Message> {
  #written: Message[] = [];
  #cut = new AbortController();
  readonly #waiting = new Set<() => void>();
  readonly #listeners = new Set<() => void>();
  #players = 0;

  /** Sends a message to all callers. */
  write(message: Message): void {
    this.#written.push(message);
    this.#wake();
  }

  /** Ends all open streams; new ones start as before. */
  cut(): void {
    this.#cut.abort();
    this.#cut = new AbortController();
    this.#wake();
  }

  /** Resolves when this many streams are open. */
  async players(count: number): Promise<void> {
    await until(() => this.#players >= count, { what: `${count} streams are open` });
  }

  async *play(signal: AbortSignal): AsyncGenerator<Message, void, undefined> {
    const cut = this.#cut.signal;
    const wake = () => this.#wake();
    signal.addEventListener('abort', wake);
    let next = Math.max(0, this.#written.length - 1);
    this.#players += 1;
    for (const listener of this.#listeners) listener();
    this.#listeners.clear();
    try {
      while (!signal.aborted && !cut.aborted) {
        const message = this.#written[next];
        if (message === undefined) {
          await new Promise<void>((resolve) => this.#waiting.add(resolve));
          continue;
        }
        next += 1;
        yield message;
      }
    } finally {
      this.#players -= 1;
      signal.removeEventListener('abort', wake);
    }
  }

  #wake(): void {
    for (const wake of this.#waiting) wake();
    this.#waiting.clear();
  }
}
