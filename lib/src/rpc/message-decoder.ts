// Writes messages to a gRPC stream, each with its length in front, and splits the bytes of a stream into messages.
import { finished, type Readable, type Writable } from 'node:stream';
import { MESSAGE_BYTES_MAX } from './limits.ts';

/** The bytes before a message: whether it is compressed, and its length. */
const HEAD_BYTES = 5;

/** A message as it is sent. */
export function framed(message: Uint8Array): Uint8Array {
  // The buffer need not be cleared, since every byte is written.
  const frame = Buffer.allocUnsafe(HEAD_BYTES + message.length);
  frame[0] = 0;
  frame.writeUInt32BE(message.length, 1);
  frame.set(message, HEAD_BYTES);
  return frame;
}

/** Writes messages one by one. If the other side does not read, the next ones stay in their source. */
export async function writeMessages<Message>(
  messages: AsyncIterable<Message> | Iterable<Message>,
  stream: Writable,
  encode: (message: Message) => unknown = (message) => message,
): Promise<void> {
  let taken = (): void => {};
  // A stream that has ended never calls back after a write.
  stream.once('close', () => taken());
  for await (const message of messages) {
    if (stream.destroyed) return;
    await new Promise<void>((resolve) => {
      taken = resolve;
      stream.write(encode(message), () => resolve());
    });
  }
}

/**
 * Reads the messages of a stream. While its consumer is busy, the next ones wait at the sender. Node's own iterator
 * and a generator would do the same, but cost an idle daemon more CPU time.
 */
export function readMessages<Message>(
  stream: Readable,
  split: (chunk: Buffer) => Buffer[],
  decode: (bytes: Buffer) => Message | Promise<Message>,
): AsyncIterableIterator<Message, undefined> {
  const chunks: Buffer[] = [];
  let messages: Buffer[] = [];
  let end: { readonly error: unknown } | undefined;
  let wake: (() => void) | undefined;
  stream.on('data', (chunk: Buffer) => {
    chunks.push(chunk);
    if (wake === undefined) stream.pause();
    wake?.();
    wake = undefined;
  });
  finished(stream, { writable: false }, (error) => {
    end = { error };
    wake?.();
  });
  return {
    [Symbol.asyncIterator]() {
      return this;
    },
    async next() {
      for (;;) {
        const bytes = messages.shift();
        if (bytes !== undefined) return { value: await decode(bytes) };
        if (end?.error) throw end.error;
        const chunk = chunks.shift();
        if (chunk !== undefined) messages = split(chunk);
        else if (end !== undefined) return { done: true, value: undefined };
        else {
          if (stream.isPaused()) stream.resume();
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
        }
      }
    },
  };
}

/** Splits a stream into messages. Throws a sentence if the stream must not be read any further. */
export class MessageDecoder {
  readonly #inflate: ((message: Buffer) => Buffer) | undefined;
  #rest: Buffer = Buffer.alloc(0);

  /** `inflate` reads compressed messages. Without it they are refused. */
  constructor(inflate?: (message: Buffer) => Buffer) {
    this.#inflate = inflate;
  }

  /** The messages that are complete now. */
  write(data: Buffer): Buffer[] {
    let rest = this.#rest.length === 0 ? data : Buffer.concat([this.#rest, data]);
    const complete: Buffer[] = [];
    while (rest.length >= HEAD_BYTES) {
      const size = rest.readUInt32BE(1);
      const isCompressed = rest[0] !== 0;
      if (isCompressed && this.#inflate === undefined) throw new Error('it is compressed');
      if (size > MESSAGE_BYTES_MAX) throw new Error(`it has ${size} bytes`);
      if (rest.length < HEAD_BYTES + size) break;
      const message = rest.subarray(HEAD_BYTES, HEAD_BYTES + size);
      complete.push(isCompressed && this.#inflate ? this.#inflate(message) : message);
      rest = rest.subarray(HEAD_BYTES + size);
    }
    this.#rest = rest;
    return complete;
  }
}
