// A gRPC stream to a real daemon, with a certificate but without a client's checks: any bytes can be sent as a
// message.
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2';
import { dial, type Shown, type Target } from '../attacks/raw-caller.ts';
import { framed } from './message-frames.ts';

/** How a stream ended. */
export interface StreamEnd {
  /** The gRPC status. Undefined if the stream was closed without one. */
  readonly status: number | undefined;
  /** A description for people. */
  readonly text: string;
}

/** How long it may take until written data are sent. */
const WRITING_MAX = 20_000;

/** Opens a connection. The caller opens a new one if it is closed. */
export async function openSession(target: Target, shown: Shown): Promise<ClientHttp2Session> {
  const socket = await dial(target, shown);
  const session = connect('https://localhost', { createConnection: () => socket });
  // A broken connection is noticed when a stream is opened.
  session.on('error', () => {});
  return session;
}

export class LiveStream {
  readonly #stream: ClientHttp2Stream;
  #status: number | undefined;
  #text = '';
  #over = false;
  /** Resolves at the first answer. */
  readonly answered: Promise<'answered'>;
  /** Resolves when the stream has ended, in either direction. */
  readonly ended: Promise<StreamEnd>;

  constructor(
    session: ClientHttp2Session,
    path: string,
    metadata: Readonly<Record<string, string>> = {},
  ) {
    const stream = session.request({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc+proto',
      te: 'trailers',
      ...metadata,
    });
    this.#stream = stream;
    const read = (headers: Readonly<Record<string, unknown>>): void => {
      if (headers['grpc-status'] === undefined) return;
      this.#status = Number(headers['grpc-status']);
      this.#text = String(headers['grpc-message'] ?? '');
    };
    stream
      .on('response', read)
      .on('trailers', read)
      .on('error', () => {});
    // The content of an answer does not matter.
    this.answered = new Promise((resolve) => {
      stream.once('data', () => resolve('answered'));
    });
    stream.resume();
    this.ended = new Promise((resolve) => {
      const over = (): void => {
        this.#over = true;
        resolve({ status: this.#status, text: this.#text });
      };
      stream.once('close', over);
      // The daemon has ended its side, and does not read any more either.
      stream.once('end', () => {
        over();
        stream.close();
      });
    });
  }

  get over(): boolean {
    return this.#over;
  }

  /** Resolves when the transport accepts more data. */
  say(bytes: Uint8Array): Promise<void> {
    if (this.#over || this.#stream.writableEnded) return Promise.resolve();
    if (this.#stream.write(framed(bytes))) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, WRITING_MAX);
      const go = (): void => {
        clearTimeout(timer);
        resolve();
      };
      this.#stream.once('drain', go).once('close', go);
    });
  }

  /** Ends the requests. */
  finish(): void {
    if (!this.#over) this.#stream.end();
  }

  cut(): void {
    this.#stream.close();
  }
}
