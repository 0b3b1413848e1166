// Starts gRPC servers. A server listens on one address, TCP or a Unix socket; a daemon with both has two servers,
// which may offer different services. `edge.ts` checks connections, and `served-call.ts` serves calls. In between,
// this file tells refused callers the reason, and disconnects those that make too many calls or no longer answer.
import {
  constants,
  createServer as createHttp2Server,
  type Http2Session,
  type IncomingHttpHeaders,
  type ServerHttp2Stream,
} from 'node:http2';
import type { Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import type { DescService } from '@bufbuild/protobuf';
import type { IdentityRole } from '../base/identity.ts';
import type { WallTime } from '../base/time.ts';
import { createClock } from '../loop/clock.ts';
import { KoiError } from '../rpc/errors.ts';
import * as limits from '../rpc/limits.ts';
import { grpcDefinition } from '../rpc/rpc-definition.ts';
import { RpcError } from '../rpc/rpc-error.ts';
import { Status } from '../rpc/status-code.ts';
import { type Caller, describeCaller, type Service } from './caller.ts';
import { CallerRates } from './caller-rates.ts';
import { type EdgeOptions, openEdge } from './edge.ts';
import { RefusalLog } from './refusal-log.ts';
import { conclude, type Implementation, type ServedMethod, serveCall } from './served-call.ts';

/** The most memory that a connection may use, in MB. */
const SESSION_MEMORY_MAX = 10;

export interface Listener {
  /** host:port with the actual port, or unix:/path. */
  readonly address: string;
  /** The actual TCP port; 0 for a Unix socket. */
  readonly port: number;
  /** When the certificates of the connected peers expire, by identity: `elector/b`. */
  expiries(): ReadonlyMap<string, WallTime>;
  /** Accepts no new calls. Current calls may continue for `grace` milliseconds, and are then ended. */
  stop(grace: number): Promise<void>;
}

/** Without `refusals`, they are not counted. */
export interface ServerOptions extends Partial<Omit<EdgeOptions, 'take'>> {
  /** Who may call a method. Absent: as in `rights.ts`. */
  readonly rolesFor?: (path: string) => readonly IdentityRole[];
}

/** Prepares a server. Services are added before it listens. */
export function createServer(options: ServerOptions = {}) {
  const services = new Set<DescService>();
  const methods = new Map<string, ServedMethod>();
  /** `name`: the name of the service in paths, if that is not its own. */
  function add<Of extends DescService>(service: Of, functions: Service<Of>, name?: string): void {
    services.add(service);
    for (const [key, method] of Object.entries(grpcDefinition<DescService>(service, name))) {
      // TypeScript loses the type of each method here, after having checked it.
      const implementation = (Reflect.get(functions, key) as Implementation).bind(functions);
      methods.set(method.path, { method: method as ServedMethod['method'], implementation });
    }
  }
  return { options, services, methods, add };
}

export type Server = ReturnType<typeof createServer>;

/**
 * Listens on `host:port` (port 0: any free one) or on `unix:/path`. Only its owner can open a socket file. If a dead
 * daemon has left the file, it is replaced; if a process still serves it, this fails.
 */
export async function listen({ options, methods }: Server, address: string): Promise<Listener> {
  const { clock = createClock(), rolesFor } = options;
  const { refusals = new RefusalLog(clock, { warn: () => {} }) } = options;
  const rates = new CallerRates(clock);
  const sessions = new Set<Http2Session>();
  const front = createHttp2Server({
    maxSessionMemory: SESSION_MEMORY_MAX,
    settings: { maxConcurrentStreams: limits.CALLS_OPEN_MAX },
    // A flood of cancelled calls must end before it costs anything here.
    streamResetRate: limits.CANCELLED_CALLS.rate,
    streamResetBurst: limits.CANCELLED_CALLS.burst,
  });

  /** Serves a new connection. A `KoiError` is the reason for refusing it. */
  function take(socket: Socket, caller: Caller | KoiError): void {
    front.once('session', (session) => {
      sessions.add(session);
      session.once('close', () => sessions.delete(session));
      session.on('stream', (stream, headers) => answer(stream, headers, caller));
      keepAlive(session);
    });
    // The session opens before this returns.
    front.emit('connection', socket);
  }

  function answer(
    stream: ServerHttp2Stream,
    headers: IncomingHttpHeaders,
    caller: Caller | KoiError,
  ): void {
    // Every error ends the stream, and the end is noticed.
    stream.on('error', () => {});
    const { session } = stream;
    if (stream.destroyed || stream.closed || session?.destroyed !== false) return;
    const { ':path': path = '', 'content-type': type } = headers;
    const method = methods.get(path);
    if (caller instanceof KoiError) {
      conclude(stream, caller);
      // Any further data is not read.
      stream.close(constants.NGHTTP2_NO_ERROR);
      session.close();
    } else if (!rates.countCall(caller)) {
      session.destroy();
      const text = `it makes more than ${limits.CALLS_PER_CALLER.rate} calls a second: it is disconnected`;
      refusals.note(describeCaller(caller), text);
    } else if (type?.startsWith('application/grpc') !== true) {
      stream.respond({ ':status': 415 }, { endStream: true });
      stream.resume();
    } else if (method === undefined) {
      conclude(stream, new RpcError(Status.UNIMPLEMENTED, `there is no method ${path} here`));
    } else {
      const roles = rolesFor?.(path);
      void serveCall(stream, headers, { ...method, caller, roles, rates, refusals });
    }
  }

  const edge = await openEdge(address, { ...options, clock, refusals, take });
  return {
    address: address.replace(/:0$/, `:${edge.port}`),
    port: edge.port,
    expiries: edge.expiries,
    async stop(grace) {
      await edge.stopListening();
      const ends = [...sessions].map((one) => new Promise((end) => one.once('close', end).close()));
      await Promise.race([Promise.all(ends), delay(grace, undefined, { ref: false })]);
      for (const session of sessions) session.destroy();
      edge.close();
    },
  };
}

/** Pings a caller now and then, and disconnects it if it does not answer. */
function keepAlive(session: Http2Session): void {
  const ping = () => {
    timer = setTimeout(() => session.destroy(), limits.KEEPALIVE_MAX).unref();
    session.ping(() => {
      clearTimeout(timer);
      if (!session.destroyed) timer = setTimeout(ping, limits.KEEPALIVE_EVERY).unref();
    });
  };
  let timer = setTimeout(ping, limits.KEEPALIVE_EVERY).unref();
  session.once('close', () => clearTimeout(timer));
}
