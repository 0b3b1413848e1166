// Frames messages by hand, for the fuzzer: a gRPC library would not send what it sends.
import { MESSAGE_BYTES_MAX } from '@koi/lib/rpc/limits';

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
