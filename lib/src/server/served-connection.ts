// Serves one connection that the edge has accepted. Each connection has a grpc-js server of its own, so its calls
// know their caller without looking it up, and it can be shut down alone.
import type { Duplex } from 'node:stream';
import { Server } from '@grpc/grpc-js';
import { KoiError, koiError } from '../rpc/errors.ts';
import { type ArrivingCall, createHandler, injectScreened } from '../rpc/grpc-internals.ts';
import * as limits from '../rpc/limits.ts';
import { type Caller, describeCaller } from './caller.ts';
import { nameOrAddressOf } from './caller-rates.ts';
import { TOO_MANY_READS } from './read-queue.ts';
import {
  callerAndErrorMiddleware,
  guardCalls,
  type OpenStreams,
  type Serving,
  statusOf,
} from './served-call.ts';

const SERVER_OPTIONS = {
  'grpc.max_receive_message_length': limits.MESSAGE_BYTES_MAX,
  'grpc.max_concurrent_streams': limits.CALLS_PER_CONNECTION_MAX,
  'grpc.keepalive_time_ms': limits.KEEPALIVE_EVERY,
  'grpc.keepalive_timeout_ms': limits.KEEPALIVE_MAX,
  // In MB: enough for a full charter as the answer to each open call.
  'grpc-node.max_session_memory': 40,
  'grpc.enable_channelz': 0,
};

export interface ServedConnection {
  /** Tells the caller to make no more calls here (GOAWAY). The connection closes after the last open one. */
  goAway(): void;
  /** Ends the open streams with a reason. Other calls get none: they may have taken effect. */
  endStreams(reason: KoiError): void;
}

/**
 * Serves gRPC on one accepted connection, and returns a handle for shutting it down. If `caller` is a `KoiError`, the
 * first calls are answered with that error, and the connection is closed.
 */
export function serveConnection(
  socket: Duplex,
  caller: Caller | KoiError,
  serving: Serving,
): ServedConnection {
  if (caller instanceof KoiError) return refuseConnection(socket, caller);
  const streams: OpenStreams = new Set();
  const interceptors = [guardCalls(caller, streams, serving)];
  const server = new Server({ ...SERVER_OPTIONS, interceptors });
  addMethods(server, caller, serving);
  const goAway = injectScreened(server, socket, (call) => enqueue(call, caller, serving, goAway));
  return {
    goAway,
    endStreams(reason) {
      for (const end of streams) end(reason);
    },
  };
}

/** Answers the first calls with the reason, and closes the connection. */
function refuseConnection(socket: Duplex, reason: KoiError): ServedConnection {
  const goAway = injectScreened(new Server(SERVER_OPTIONS), socket, (call) => {
    call.refuse(statusOf(reason));
    goAway();
  });
  return { goAway, endStreams: () => {} };
}

function addMethods(server: Server, caller: Caller, serving: Serving): void {
  const middleware = callerAndErrorMiddleware(caller, serving);
  for (const [path, { method, implementation }] of serving.methods) {
    const definition = {
      ...method,
      requestSerialize: (request: unknown) => Buffer.from(method.requestSerialize(request)),
      responseSerialize: (answer: unknown) => {
        const { buffer, byteOffset, length } = method.responseSerialize(answer);
        return Buffer.from(buffer, byteOffset, length);
      },
      // `guardCalls` decodes the request.
      requestDeserialize: (bytes: Buffer) => bytes,
    };
    const handler = createHandler(method, implementation, middleware);
    server.addService({ [path]: definition }, { [path]: handler });
  }
}

/**
 * Starts a call, or lets it wait if its caller makes too many. Refuses the call if there is no room to wait, and shuts
 * down the connection of a caller that floods the daemon.
 */
function enqueue(call: ArrivingCall, caller: Caller, serving: Serving, goAway: () => void): void {
  const served = serving.methods.get(call.path);
  const { service = '', isRead = false } = served ?? {};
  const start = isRead ? () => enqueueRead(call, caller, serving) : call.serve;
  // Unknown methods share one queue, since a caller can invent any number of them.
  const queue = serving.rates.queueOf(caller, isRead ? `${service} reads` : service);
  if (queue === undefined) {
    start();
    return;
  }
  const queued = { isStream: served?.method.responseStream === true, start };
  if (queue.add(queued)) call.onEnd(() => queue.remove(queued));
  else call.refuse(statusOf(NO_ROOM));
  if (!queue.isFlooded) return;
  const text =
    'it is flooding this daemon with calls that it cancels, or that do not fit into the queue';
  serving.refusals.note(describeCaller(caller), text);
  goAway();
}

/** Lets a read wait for its turn among those of all callers. */
function enqueueRead(call: ArrivingCall, caller: Caller, { reads, refusals }: Serving): void {
  const name = nameOrAddressOf(caller);
  if (reads.add(name, call.serve)) {
    call.onEnd(() => reads.remove(name, call.serve));
    return;
  }
  refusals.note(describeCaller(caller), TOO_MANY_READS);
  call.refuse(statusOf(koiError('OVERLOADED', TOO_MANY_READS)));
}

const NO_ROOM = koiError(
  'OVERLOADED',
  `${limits.CALLS_WAITING_MAX} calls with this certificate are already waiting: ` +
    `make at most ${limits.CALLS_PER_CALLER.rate} calls a second`,
);
