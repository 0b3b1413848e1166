// Everything that koi takes from grpc-js and nice-grpc beyond their public interfaces, each with its reason. The
// versions of both are exact, and grpc-internals.test.ts fails if an upgrade changes any of this.
import type { Http2Server, IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import {
  Channel,
  ChannelCredentials,
  type ChannelOptions,
  logVerbosity,
  type Server,
  ServerCredentials,
  type StatusObject,
  setLogVerbosity,
  status,
  type UntypedHandleCall,
} from '@grpc/grpc-js';
import { Http2SubchannelConnector } from '@grpc/grpc-js/build/src/transport.js';
import type { ClientError, MethodDefinition } from 'nice-grpc';
import * as bidi from 'nice-grpc/lib/server/handleBidiStreamingCall.js';
import * as clientStream from 'nice-grpc/lib/server/handleClientStreamingCall.js';
import * as serverStream from 'nice-grpc/lib/server/handleServerStreamingCall.js';
import * as unary from 'nice-grpc/lib/server/handleUnaryCall.js';
import { asError } from '../base/caught-error.ts';
import { CANCELLED_CALLS } from './limits.ts';

// grpc-js would write what callers send between the lines of koi's log. koi reports all failures itself.
setLogVerbosity(logVerbosity.NONE);

function required<Part>(part: Part | undefined, name: string): Part {
  if (part === undefined) throw new Error(`the installed gRPC libraries lack ${name}`);
  return part;
}

// Clients.

type OpenSocket = () => Promise<Socket>;
type TcpConnect = (address: unknown, options: ChannelOptions) => Promise<Socket>;

const OPEN_SOCKET = 'koi.open_socket';
const connector = Http2SubchannelConnector.prototype;
const tcpConnect = required<TcpConnect>(Reflect.get(connector, 'tcpConnect'), 'tcpConnect');

Reflect.set(connector, 'tcpConnect', function (this: unknown, ...given: Parameters<TcpConnect>) {
  const openSocket: OpenSocket | undefined = given[1][OPEN_SOCKET];
  return openSocket === undefined ? tcpConnect.apply(this, given) : openSocket();
});

/**
 * Makes a channel that gets its sockets from `openSocket`, with TLS already started. If grpc-js dialled itself, each
 * attempt during a partition would leave a socket behind for two minutes, and the cause of a failure would be lost.
 */
export function channelOver(openSocket: OpenSocket, options: ChannelOptions): Channel {
  // The target is never dialled, and needs no name server.
  return new Channel('unix:/nonexistent', ChannelCredentials.createInsecure(), {
    ...options,
    [OPEN_SOCKET]: openSocket,
  });
}

/**
 * Returns the HTTP status of an answer that is not gRPC, which grpc-js reports only in the error's text. Undefined for
 * any other error.
 */
export function httpStatusOf({ details }: ClientError): number | undefined {
  const found = /^Received HTTP status code (\d+)/.exec(details);
  return found === null ? undefined : Number(found[1]);
}

/** Whether a stream ended without a status. grpc-js uses the same code as for an error of the server. */
export function wasReset({ code, details }: ClientError): boolean {
  return Number(code) === status.INTERNAL && details.startsWith('Received RST_STREAM');
}

// Servers.

export type AnyMethod = MethodDefinition<unknown, unknown, unknown, unknown>;
type HandlerMaker = (method: AnyMethod, serve: unknown, middleware: unknown) => UntypedHandleCall;

function makerIn(module: object, name: string): HandlerMaker {
  return required<HandlerMaker>(Reflect.get(module, name), name);
}

/**
 * Makes the grpc-js handler for a nice-grpc function and its middleware. nice-grpc's own server does the same, but
 * listens by itself, so it cannot take the connections that koi has checked.
 */
export const createHandler: HandlerMaker = (method, serve, middleware) => {
  return handlerMakerFor(method)(method, serve, middleware);
};

function handlerMakerFor({ requestStream, responseStream }: AnyMethod): HandlerMaker {
  if (requestStream && responseStream) return makerIn(bidi, 'createBidiStreamingMethodHandler');
  if (requestStream) return makerIn(clientStream, 'createClientStreamingMethodHandler');
  if (responseStream) return makerIn(serverStream, 'createServerStreamingMethodHandler');
  return makerIn(unary, 'createUnaryMethodHandler');
}

/** A call that grpc-js has not seen yet. It costs little, and its request is not read. */
export interface ArrivingCall {
  readonly path: string;
  /** Passes the call to grpc-js. */
  serve(): void;
  refuse(outcome: StatusObject): void;
  /** Calls back when the call has ended, for any reason. */
  onEnd(callback: () => void): void;
}

/**
 * Serves a connection, and shows each call to `screen` first. An interceptor is too late for that: grpc-js answers
 * some calls without it, and throws if their caller has cancelled them already. Returns a function that tells the
 * caller to make no more calls on this connection.
 */
export function injectScreened(
  server: Server,
  socket: Duplex,
  screen: (call: ArrivingCall) => void,
): () => void {
  // Node's own limit would close the connection of a program that cancels 34 watches a second.
  Object.assign(required(server['commonServerOptions'], 'commonServerOptions'), {
    streamResetRate: CANCELLED_CALLS.rate,
    streamResetBurst: CANCELLED_CALLS.burst,
    // Node counts cancelled calls as open until its next turn, and rejects those that replace them. By default it would
    // close the connection after a hundred.
    maxSessionRejectedStreams: CANCELLED_CALLS.burst,
  });
  const injector = server.createConnectionInjector(ServerCredentials.createInsecure());
  const [found] = required<Map<Http2Server, unknown>>(
    server['http2Servers'],
    'http2Servers',
  ).keys();
  const front = required(found, 'an HTTP/2 server for injected connections');
  const handle = required(front.listeners('stream')[0], 'a listener for streams');
  front.removeAllListeners('stream');
  front.on('stream', (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => {
    // Every error ends the stream, and the end is noticed.
    stream.on('error', () => {});
    const serve = () => {
      const encoding = String(headers['grpc-encoding'] ?? 'identity');
      if (!ENCODINGS.includes(encoding)) return respond(stream, UNKNOWN_ENCODING);
      dropDistantDeadline(headers);
      Reflect.apply(handle, front, [stream, headers]);
    };
    screen({
      path: headers[':path'] ?? '',
      serve: () => whileOpen(stream, serve),
      refuse: (outcome) => whileOpen(stream, () => respond(stream, trailersOf(outcome))),
      onEnd: (callback) => void stream.once('close', callback),
    });
  });
  injector.injectConnection(socket);
  let isToldAlready = false;
  return () => {
    // Each further `destroy` would add a listener, and Node would warn of a leak.
    if (!isToldAlready) injector.destroy();
    isToldAlready = true;
  };
}

/** Answers a stream unless it was reset. An exception would end the process, so it only ends the stream. */
function whileOpen(stream: ServerHttp2Stream, answer: () => void): void {
  if (stream.destroyed || stream.closed || stream.session?.destroyed !== false) return;
  try {
    answer();
  } catch (error) {
    process.emitWarning(`a call could not be served: ${asError(error).stack}`);
    stream.destroy(asError(error));
  }
}

type Trailers = Readonly<Record<string, string | number | string[] | undefined>>;

function trailersOf({ code, details, metadata }: StatusObject): Trailers {
  return { ...metadata.toHttp2Headers(), 'grpc-status': code, 'grpc-message': encodeURI(details) };
}

function respond(stream: ServerHttp2Stream, trailers: Trailers): void {
  const headers = { ':status': 200, 'content-type': 'application/grpc+proto' };
  stream.respond({ ...headers, ...trailers }, { endStream: true });
}

const ENCODINGS = ['identity', 'deflate', 'gzip'];

/** gRPC requires the list of known encodings in this refusal, and grpc-js leaves it out. */
const UNKNOWN_ENCODING: Trailers = {
  'grpc-status': status.UNIMPLEMENTED,
  'grpc-message': 'this compression is not supported here',
  'grpc-accept-encoding': ENCODINGS.join(','),
};

const TIMEOUT_MAX = 2 ** 31 - 1;
const TIMEOUT_UNITS: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1_000 };

/**
 * Removes a deadline of more than 24 days from a request: it overflows in grpc-js, which would end the call at once.
 * The client still enforces it.
 */
function dropDistantDeadline(headers: IncomingHttpHeaders): void {
  const timeout = String(headers['grpc-timeout']);
  const unit = TIMEOUT_UNITS[timeout.slice(-1)] ?? 0;
  if (Number.parseInt(timeout, 10) * unit > TIMEOUT_MAX) delete headers['grpc-timeout'];
}
