// The gRPC client of koi-admin and the daemons, on Node's own HTTP/2: grpc-js takes twice as long to load as a call of
// koi-admin takes. It has one connection to one address, without compression or load balancing, and repeats nothing.
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2';
import { connect as connectSocket, type Socket } from 'node:net';
import {
  create,
  type DescMessage,
  type DescMethod,
  type DescService,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from '@bufbuild/protobuf';
import type { Duration } from '../base/time.ts';
import { type Address, readAddress } from '../config/config-address.ts';
import type { DialTls } from '../tls/tls-dial.ts';
import {
  type DialProgress,
  describeConnectError,
  describeNoGreeting,
  describeTimeout,
} from './dial-error.ts';
import { KoiError } from './errors.ts';
import { framed, MessageDecoder, readMessages, writeMessages } from './message-decoder.ts';
import { LostAnswer, outcomeOf, RpcError } from './rpc-error.ts';
import { Status } from './status-code.ts';

export interface CallOptions {
  readonly signal: AbortSignal;
  /** Additional headers. */
  readonly headers?: Readonly<Record<string, string>>;
}

type Call<Method extends DescMethod> = (
  request: MessageInitShape<Method['input']>,
  options: CallOptions,
) => Method['methodKind'] extends 'unary'
  ? Promise<MessageShape<Method['output']>>
  : Method['methodKind'] extends 'server_streaming'
    ? AsyncGenerator<MessageShape<Method['output']>, void, undefined>
    : never;

/** The unary calls and the streams of replies. `converse` is for the others. */
export type Http2Client<Service extends DescService> = {
  readonly [Name in keyof Service['method']]: Call<Service['method'][Name]>;
};

export interface DialOptions {
  /** How long it may take until the server speaks HTTP/2. */
  readonly within: Duration;
  readonly signal: AbortSignal;
  /** How often the server is pinged, and how long its answer may take. Absent: there are no pings. */
  readonly keepalive?: Duration;
  /** The certificates for the connection and the expected peer. Absent: no TLS. Never used for a socket file. */
  readonly tls?: DialTls | undefined;
}

type Request = Record<string, unknown>;

/** A connection to a server that has answered. */
export class Http2Connection {
  readonly #session: ClientHttp2Session;

  private constructor(session: ClientHttp2Session, keepalive: Duration | undefined) {
    this.#session = session;
    if (keepalive !== undefined) keepAlive(session, keepalive);
  }

  /** This host's address on the connection; undefined: it uses a socket file, or is broken. */
  get localAddress(): string | undefined {
    return this.#session.socket?.localAddress;
  }

  /** Connects to `host:port` or `unix:/path`. Rejects with the reason if that fails. */
  static async dial(address: string, options: DialOptions): Promise<Http2Connection> {
    const { tls, within, signal, keepalive } = options;
    if (signal.aborted) throw new Error('stopped');
    const { socket, to } = socketTo(address);
    let ended: Error | undefined;
    const end = (why: Error) => {
      ended ??= why;
      socket.destroy();
    };
    let progress: DialProgress = 'begun';
    const timer = setTimeout(() => end(new Error(describeTimeout(within, to, progress))), within);
    const stopped = () => end(new Error('stopped'));
    signal.addEventListener('abort', stopped);
    const refused = (error: Error) =>
      end(new Error(describeConnectError(error, to), { cause: error }));
    socket.once('error', refused);
    socket.once('lookup', () => {
      progress = 'found';
    });
    socket.once('connect', () => {
      progress = 'connected';
      // From here on, the handshake reports errors.
      socket.off('error', refused);
    });
    try {
      const isPlain = tls === undefined || to === undefined;
      // Loaded only here, since most calls use a socket file.
      const wire = isPlain
        ? socket
        : await (await import('../tls/tls-dial.ts')).secure(socket, tls);
      return new Http2Connection(await greeted(wire), keepalive);
    } catch (error) {
      throw ended ?? error;
    } finally {
      clearTimeout(timer);
      signal.removeEventListener('abort', stopped);
    }
  }

  client<Service extends DescService>(service: Service): Http2Client<Service> {
    const calls = Object.entries<DescMethod>(service.method).map(([name, method]) => [
      name,
      method.methodKind === 'server_streaming'
        ? (request: Request, options: CallOptions) => this.converse(method, [request], options)
        : (request: Request, options: CallOptions) => this.#unary(method, request, options),
    ]);
    // TypeScript loses the type of each method here; `Call` restores it.
    return Object.fromEntries(calls) as Http2Client<Service>;
  }

  /** A call of any kind: sends all requests, and yields the replies that arrive meanwhile. */
  async *converse<Input extends DescMessage, Output extends DescMessage>(
    method: DescMethod & { readonly input: Input; readonly output: Output },
    requests: AsyncIterable<MessageInitShape<Input>> | readonly MessageInitShape<Input>[],
    options: CallOptions,
  ): AsyncGenerator<MessageShape<Output>, void, undefined> {
    const { signal } = options;
    signal.throwIfAborted();
    const stream = this.#begin(method, options);
    const outcome = outcomeOf(stream);
    const decoder = new MessageDecoder();
    const encode = (request: MessageInitShape<Input>) =>
      framed(toBinary(method.input, create(method.input, request)));
    writeMessages(requests, stream, encode).then(
      () => stream.end(),
      (error: Error) => stream.destroy(error),
    );
    try {
      yield* readMessages(
        stream,
        (chunk) => decoder.write(chunk),
        (bytes) => fromBinary(method.output, bytes),
      );
      const error = await outcome;
      if (error !== undefined) throw error;
    } catch (error) {
      signal.throwIfAborted();
      throw asRpcError(error);
    } finally {
      stream.destroy();
    }
  }

  close(): void {
    this.#session.destroy();
  }

  #begin({ parent, name }: DescMethod, { signal, headers }: CallOptions): ClientHttp2Stream {
    const all = {
      ...headers,
      ':method': 'POST',
      ':path': `/${parent.typeName}/${name}`,
      'content-type': 'application/grpc+proto',
      te: 'trailers',
    };
    // The reader of the stream gets the error. It may also come when there is no reader any more.
    return this.#session.request(all, { signal }).on('error', () => {});
  }

  async #unary(method: DescMethod, request: Request, options: CallOptions): Promise<object> {
    let found: object | undefined;
    for await (const message of this.converse(method, [request], options)) found ??= message;
    if (found !== undefined) return found;
    throw new RpcError(Status.INTERNAL, 'the call succeeded without an answer');
  }
}

/** Pings the server, and ends the session if an answer has not come when the next ping is due. */
function keepAlive(session: ClientHttp2Session, every: Duration): void {
  let answered = true;
  const timer = setInterval(() => {
    if (!answered || session.destroyed) return session.destroy();
    answered = false;
    session.ping(() => {
      answered = true;
    });
  }, every).unref();
  session.once('close', () => clearInterval(timer));
}

/** A broken stream and an unreadable message become errors of their own. */
function asRpcError(error: unknown): unknown {
  if (!(error instanceof Error) || error instanceof RpcError || error instanceof KoiError) {
    return error;
  }
  if ('code' in error) return new LostAnswer(error);
  const text = `its answer cannot be read: ${error.message}`;
  return new RpcError(Status.INTERNAL, text, { cause: error });
}

/** Resolves when the server speaks HTTP/2. */
function greeted(socket: Socket): Promise<ClientHttp2Session> {
  return new Promise((resolve, reject) => {
    const session = connect('http://localhost', { createConnection: () => socket });
    let trouble: Error | undefined;
    const broken = () => reject(new Error(describeNoGreeting(trouble), { cause: trouble }));
    // Every error closes the session, and calls get it from their streams.
    session.on('error', (error) => {
      trouble ??= error;
    });
    session.on('close', broken);
    session.once('remoteSettings', () => {
      session.off('close', broken);
      resolve(session);
    });
  });
}

/** `to` is undefined for a socket file. */
function socketTo(address: string): { readonly socket: Socket; readonly to: Address | undefined } {
  const path = /^unix:(\/.*)$/.exec(address)?.[1];
  if (path !== undefined) return { socket: connectSocket(path), to: undefined };
  const to = readAddress(address);
  if (typeof to === 'string') throw new Error(to);
  return { socket: connectSocket(to.port, to.host), to };
}
