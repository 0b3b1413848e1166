// The queue of messages that wait to be sent on one stream. It is limited: if the other side does not read, a new
// message replaces the unsent one of the same kind. If the queue is still full, the stream is closed, since a lease
// or a resignation may depend on each message (PROTOCOL.md, outboxes).

/** Messages waiting to be written to one stream. */
export const OUTBOX_CAPACITY = 256;

export interface OutboxOptions {
  /** How many messages may wait. Absent: `OUTBOX_CAPACITY`. One more closes the outbox. */
  readonly capacity?: number | undefined;
  /** Called once when the outbox is full: the stream must then be closed and opened again. */
  readonly onOverflow?: () => void;
}

interface Entry<Message> {
  readonly kind: string | undefined;
  message: Message;
}

/** A bounded queue that one consumer iterates. Pushing never waits. */
export class Outbox<Message> implements AsyncIterable<Message> {
  readonly #options: OutboxOptions;
  #entries: Entry<Message>[] = [];
  #ended = false;
  #failure: Error | undefined;
  #wake: (() => void) | undefined;
  #iterated = false;

  constructor(options: OutboxOptions) {
    this.#options = options;
  }

  get length(): number {
    return this.#entries.length;
  }

  /** Whether it takes no more messages. */
  get closed(): boolean {
    return this.#ended;
  }

  /**
   * Adds a message. If it has a `kind`, it replaces an unsent message of the same kind, in the same place. A message
   * without a kind is never dropped. Returns false if the outbox is closed, or has just been closed because it was
   * full.
   */
  push(message: Message, kind?: string): boolean {
    if (this.#ended) return false;
    const older =
      kind === undefined ? undefined : this.#entries.find((entry) => entry.kind === kind);
    if (older !== undefined) {
      older.message = message;
      return true;
    }
    if (this.#entries.length >= (this.#options.capacity ?? OUTBOX_CAPACITY)) {
      this.close();
      this.#options.onOverflow?.();
      return false;
    }
    this.#entries.push({ kind, message });
    this.#notify();
    return true;
  }

  /** Accepts no more messages. Those that wait are still sent. */
  end(): void {
    this.#ended = true;
    this.#notify();
  }

  /** Accepts no more messages and drops those that wait. The stream ends with the error, if there is one. */
  close(error?: Error): void {
    this.#failure ??= error;
    this.#entries = [];
    this.end();
  }

  /** Removes and returns the next message. Undefined: none is waiting. */
  take(): Message | undefined {
    return this.#entries.shift()?.message;
  }

  /** Calls back once, when there is a message or when the outbox closes. It can have only one consumer. */
  whenReady(wake: () => void): void {
    this.#wake = wake;
  }

  /** Iterates over the messages to send. It can have only one consumer. */
  [Symbol.asyncIterator](): AsyncIterator<Message, undefined> {
    if (this.#iterated) throw new Error('an outbox has one consumer');
    this.#iterated = true;
    // A generator would need more CPU time for each message.
    return { next: () => this.#next() };
  }

  async #next(): Promise<IteratorResult<Message, undefined>> {
    for (;;) {
      const value = this.take();
      if (value !== undefined) return { value };
      if (this.#failure !== undefined) throw this.#failure;
      if (this.#ended) return { done: true, value: undefined };
      await new Promise<void>((resolve) => this.whenReady(resolve));
    }
  }

  #notify(): void {
    const wake = this.#wake;
    this.#wake = undefined;
    wake?.();
  }
}
