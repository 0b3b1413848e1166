// A server for tests of limits, with or without certificates, with the test's own clock and time limits. It serves
// health checks and an echo. Functions for callers that break the rules are here too.

import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect as connectHttp2,
  type IncomingHttpHeaders,
} from 'node:http2';
import type { Socket } from 'node:net';
import { Health } from '@koi/gen/grpc/health/v1/health_pb';
import { createChangeSignal } from '@koi/lib/base/change-signal';
import type { Clock } from '@koi/lib/base/time';
import { grpcDefinition } from '@koi/lib/rpc/rpc-definition';
import { EchoService } from '@koi/lib/server/echo-service.fixture';
import { RefusalLog } from '@koi/lib/server/refusal-log';
import { createServer, listen } from '@koi/lib/server/server';
import { createHealthService } from '@koi/lib/server/standard-services';
import { TlsReload } from '@koi/lib/tls/tls-reload';
import type { ExecutionContext } from 'ava';
import type { ServiceImplementation } from 'nice-grpc';
import { shownOf } from '../../daemons/attacks/attack-orders.ts';
import { dial, type Shown, type Target } from '../../daemons/attacks/raw-caller.ts';
import type { TestNode, TestTls } from '../../daemons/cluster/test-pki.ts';
import { CLUSTER, pkiWith, clock as realClock, recordingLog, WAIT_MAX } from './tls-stage.ts';

export const echoDefinition = grpcDefinition(EchoService);
export const ECHO = `/${EchoService.typeName}`;
export const CHECK = '/grpc.health.v1.Health/Check';
export const WATCH = '/grpc.health.v1.Health/Watch';

export interface BoundedOptions {
  readonly clock?: Clock;
  /** The nodes besides the elector `a`, which is the server. */
  readonly nodes?: readonly TestNode[];
  /** True by default. */
  readonly tls?: boolean;
  readonly echo?: Partial<ServiceImplementation<typeof echoDefinition>>;
}

export interface BoundedServer {
  readonly target: Target;
  readonly lines: readonly string[];
  readonly refusals: RefusalLog;
  /** Wakes every health watch. */
  setServing(serving: boolean): void;
  /** A node's files, and its certificate and key; undefined without TLS. */
  tlsOf(name: string): TestTls | undefined;
  shown(name: string): Shown | undefined;
  /** Opens a connection with the certificate of a node. */
  connect(name: string): Promise<Socket>;
  session(name: string): Promise<ClientHttp2Session>;
  stop(): Promise<void>;
}

/** The default nodes: a runner, an elector that is also a runner, and an administrator. */
const NODES: readonly TestNode[] = [
  { name: 'r', roles: ['runner'] },
  { name: 'b', roles: ['elector', 'runner'] },
  { name: 'alice', roles: ['admin'] },
];

/** Starts the server. */
export async function serveBounded(
  t: ExecutionContext,
  options: BoundedOptions = {},
): Promise<BoundedServer> {
  const { clock = realClock, nodes = NODES } = options;
  const pki = options.tls === false ? undefined : await pkiWith(t, ...nodes);
  const { log, lines } = recordingLog();
  const keeper =
    pki === undefined
      ? undefined
      : new TlsReload({ files: pki.tlsOf('a'), cluster: CLUSTER, clock: realClock, log });
  const refusals = new RefusalLog(realClock, log);
  const rolesFor = () => ['elector', 'runner', 'admin'] as const;
  const server = createServer({ clock, refusals, tls: keeper, rolesFor });
  const changes = createChangeSignal();
  let serving = true;
  server.add(Health, createHealthService([], { serves: () => serving, changes }));
  server.add(EchoService, {
    unary: async ({ value }) => ({ value: value ?? '' }),
    async *countUp() {},
    countAll: async () => ({ value: 0 }),
    async *converse(requests) {
      for await (const { value } of requests) yield { value };
    },
    ...options.echo,
  });
  const listener = await listen(server, '127.0.0.1:0');
  const target = { host: '127.0.0.1', port: listener.port };
  const stop = async () => {
    keeper?.close();
    await listener.stop(0);
  };
  t.teardown(stop);
  const shown = (name: string) => (pki === undefined ? undefined : shownOf(pki.tlsOf(name)));
  const connect = async (name: string) => {
    const socket = await dial(target, shown(name));
    // Many tests check how a connection ends; an error event must not end the test.
    socket.on('error', () => {});
    t.teardown(() => void socket.destroy());
    return socket;
  };
  return {
    target,
    lines,
    refusals,
    setServing(value) {
      serving = value;
      changes.raise();
    },
    tlsOf: (name) => pki?.tlsOf(name),
    shown,
    connect,
    async session(name) {
      const socket = await connect(name);
      const session = connectHttp2('http://koi', { createConnection: () => socket });
      session.on('error', () => {});
      return session;
    },
    stop,
  };
}

/** The result of a call. */
export interface CallEnd {
  /** The number in grpc-status; undefined: there was none. */
  readonly status: number | undefined;
  readonly message: string;
  /** The HTTP/2 code with which the stream was ended. */
  readonly code: number;
}

/** Opens a call without sending a message. */
export function open(
  session: ClientHttp2Session,
  path: string,
  headers: Readonly<Record<string, string>> = {},
): ClientHttp2Stream {
  const stream = session.request({
    ':method': 'POST',
    ':path': path,
    'content-type': 'application/grpc+proto',
    te: 'trailers',
    ...headers,
  });
  stream.on('error', () => {});
  return stream;
}

/** Waits for the result of a call. */
export function endOf(stream: ClientHttp2Stream): Promise<CallEnd> {
  const told: IncomingHttpHeaders = {};
  stream.on('response', (headers) => Object.assign(told, headers));
  stream.on('trailers', (headers) => Object.assign(told, headers));
  stream.resume();
  return new Promise((resolve) => {
    const timer = setTimeout(() => stream.destroy(), WAIT_MAX);
    const end = () => {
      clearTimeout(timer);
      const status = told['grpc-status'];
      resolve({
        status: status === undefined ? undefined : Number(status),
        message: decodeURIComponent(String(told['grpc-message'] ?? '')),
        code: stream.rstCode,
      });
    };
    if (stream.closed) end();
    else stream.once('close', end);
  });
}

/** Makes a call with one message, given as bytes with their gRPC header. */
export function call(
  session: ClientHttp2Session,
  path: string,
  message: Uint8Array,
  headers: Readonly<Record<string, string>> = {},
): Promise<CallEnd> {
  const stream = open(session, path, headers);
  const end = endOf(stream);
  stream.end(message);
  return end;
}

/** Resolves when a connection is closed. */
export function gone(connection: Socket | ClientHttp2Session): Promise<void> {
  return new Promise((resolve, reject) => {
    if (connection.destroyed) {
      resolve();
      return;
    }
    const timer = setTimeout(() => reject(new Error('it is still there')), WAIT_MAX);
    connection.on('close', () => {
      clearTimeout(timer);
      resolve();
    });
  });
}
