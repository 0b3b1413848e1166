// A client that can write any bytes on a TLS or plain connection, from an address of its own. It answers pings
// and acknowledges settings, unless it is told not to read.
import { connect as connectSocket, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { ACK, FrameType, frame, PREFACE, settings } from './raw-frame.ts';

/** The server, and the client's own address. */
export interface Target {
  readonly host: string;
  readonly port: number;
  /** The client's own address. */
  readonly localAddress?: string;
}

/** The client's certificate. Absent: none is shown. */
export interface Shown {
  readonly ca: Buffer;
  readonly cert?: Buffer;
  readonly key?: Buffer;
}

/** A received frame. */
export interface Heard {
  readonly type: number;
  readonly flags: number;
  readonly stream: number;
  readonly payload: Buffer;
}

/** Connects, with TLS if a certificate is given. */
export function dial(target: Target, shown?: Shown): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connectSocket(target);
    socket.once('error', reject);
    socket.once('close', () => reject(new Error('closed')));
    if (shown === undefined) {
      socket.once('connect', () => resolve(socket));
      return;
    }
    const secured = connectTls({
      socket,
      ...shown,
      minVersion: 'TLSv1.3',
      ALPNProtocols: ['h2'],
      rejectUnauthorized: false,
    });
    secured.once('error', reject);
    secured.once('close', () => reject(new Error('closed')));
    secured.once('secureConnect', () => resolve(secured));
  });
}

export class RawCaller {
  readonly socket: Socket;
  readonly #onFrame: (frame: Heard) => void;
  readonly #acknowledges: boolean;
  #rest: Buffer = Buffer.alloc(0);
  #stream = -1;
  /** Resolves when the connection has ended. */
  readonly gone: Promise<void>;

  constructor(
    socket: Socket,
    options: {
      readonly values?: Readonly<Record<number, number>>;
      readonly reads?: boolean;
      /** Whether it acknowledges the server's settings. Default: yes. */
      readonly acknowledges?: boolean;
      readonly onFrame?: (frame: Heard) => void;
    } = {},
  ) {
    this.socket = socket;
    this.#onFrame = options.onFrame ?? (() => {});
    this.#acknowledges = options.acknowledges ?? true;
    socket.on('error', () => socket.destroy());
    this.gone = new Promise((resolve) => {
      if (socket.destroyed) resolve();
      else socket.once('close', () => resolve());
    });
    if (options.reads !== false) {
      socket.on('data', (bytes) => this.#take(Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes)));
    }
    this.write(PREFACE, settings(options.values));
  }

  /** Writes bytes unchanged. Returns false if too many are waiting to be sent. */
  write(...bytes: readonly Uint8Array[]): boolean {
    return !this.socket.destroyed && this.socket.write(Buffer.concat(bytes));
  }

  /** The number of a new stream. */
  nextStream(): number {
    this.#stream += 2;
    return this.#stream;
  }

  /** Resolves when everything was sent or the connection has ended. */
  async drained(): Promise<void> {
    if (!this.socket.writableNeedDrain || this.socket.destroyed) return;
    await Promise.race([
      this.gone,
      new Promise<void>((resolve) => this.socket.once('drain', resolve)),
    ]);
  }

  /** Closes the connection without notice. */
  cut(): void {
    this.socket.destroy();
  }

  #take(bytes: Buffer): void {
    this.#rest = this.#rest.length === 0 ? bytes : Buffer.concat([this.#rest, bytes]);
    for (;;) {
      if (this.#rest.length < 9) return;
      const length = this.#rest.readUIntBE(0, 3);
      if (this.#rest.length < 9 + length) return;
      const heard = {
        type: this.#rest.readUInt8(3),
        flags: this.#rest.readUInt8(4),
        stream: this.#rest.readUInt32BE(5) & 0x7fff_ffff,
        payload: this.#rest.subarray(9, 9 + length),
      };
      this.#rest = this.#rest.subarray(9 + length);
      this.#answer(heard);
      this.#onFrame(heard);
    }
  }

  #answer({ type, flags, payload }: Heard): void {
    if ((flags & ACK) !== 0) return;
    if (type === FrameType.settings && this.#acknowledges)
      this.write(frame(FrameType.settings, ACK, 0, Buffer.alloc(0)));
    if (type === FrameType.ping) this.write(frame(FrameType.ping, ACK, 0, payload));
  }
}
