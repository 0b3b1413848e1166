// The request stream of a simulated caller: a test writes messages to it, and a production service reads them
// as usual.

/** The messages are read in the order in which they are written. */
export class FedStream<Message> implements AsyncIterable<Message> {
  readonly #waiting: Message[] = [];
  #wake: (() => void) | undefined;
  #failure: Error | undefined;
  #over = false;

  write(message: Message): void {
    this.#waiting.push(message);
    this.#notify();
  }

  /** Ends the stream as a transport does: normally, or with an error. */
  end(failure?: Error): void {
    this.#over = true;
    this.#failure = failure;
    this.#notify();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Message, void, undefined> {
    for (;;) {
      const message = this.#waiting.shift();
      if (message !== undefined) {
        yield message;
        continue;
      }
      if (this.#failure !== undefined) throw this.#failure;
      if (this.#over) return;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  #notify(): void {
    const wake = this.#wake;
    this.#wake = undefined;
    wake?.();
  }
}

/** Waits until all pending callbacks have run. */
export function settled(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
