// The HTTP listener for load balancers, Prometheus and browsers, without certificates. It is read-only, and its
// limits keep a flood of requests from disturbing the daemon.

import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { isIP, type Socket } from 'node:net';
import { hostname } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import type { Clock, Duration } from '../base/time.ts';
import { TokenBucket } from '../base/token-bucket.ts';
import { isLoopback } from '../config/config-address.ts';
import { ConnectionLimits } from './connection-limits.ts';
import { resolveListenAddress } from './edge.ts';
import { ReadQueue, TOO_MANY_READS } from './read-queue.ts';
import type { RefusalLog } from './refusal-log.ts';

/** Not imported, because an import of the whole module also loads Node's `fetch`, which takes 3 MB. */
const { createServer } = process.getBuiltinModule('node:http');

/** How many requests of one address are answered a second. Further requests wait. */
const REQUESTS_PER_ADDRESS = { rate: 50, burst: 50 };

/** How long a request may take to arrive, and how long a connection may be idle. */
const REQUEST_MAX: Duration = 5_000;
const IDLE_MAX: Duration = 15_000;

const HEADER_BYTES_MAX = 8 * 1024;

export interface Reply {
  readonly status: number;
  readonly type?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly text: string;
}

/** A parsed request. */
export interface HttpQuery {
  readonly path: string;
  /** The names and values of the query parameters. */
  readonly parameters: readonly (readonly [string, string])[];
}

export interface HttpOptions {
  /** As host:port. */
  readonly address: string;
  readonly clock: Clock;
  readonly refusals: Pick<RefusalLog, 'note'>;
  readonly answer: (asked: HttpQuery) => Reply | Promise<Reply>;
}

const METHODS: ReadonlySet<string | undefined> = new Set(['GET', 'HEAD', 'OPTIONS']);

/**
 * Starts a read-only HTTP server with rate limits, whose replies come from `answer`. Resolves, when the port is open,
 * to a handle that stops it.
 */
export async function listenHttp({ address, clock, refusals, answer }: HttpOptions) {
  const limits = new ConnectionLimits(clock);
  const rates = new Map<string, TokenBucket>();
  const reads = new ReadQueue();
  const rebindable = isLoopback(address);

  function admit(socket: Socket): void {
    const from = socket.remoteAddress ?? '';
    const excess = limits.admit(from);
    if (excess !== undefined) {
      refusals.note(`${from} (HTTP)`, excess);
      socket.destroy();
      return;
    }
    limits.prove(from);
    socket.once('close', () => {
      limits.release(from);
      rates.delete(from);
    });
  }

  /** Waits until the limits allow a request from this address. Returns false if there is no room to wait. */
  async function waitForTurn(from: string): Promise<boolean> {
    const now = clock.now();
    const rate = rates.getOrInsertComputed(from, () => new TokenBucket(REQUESTS_PER_ADDRESS, now));
    const wait = rate.wait(now);
    rate.charge(1, now);
    if (wait > 0) await delay(wait);
    return reads.turn(from);
  }

  async function replyTo(request: IncomingMessage): Promise<Reply> {
    const from = request.socket.remoteAddress ?? '';
    if (!(await waitForTurn(from))) {
      refusals.note(`${from} (HTTP)`, TOO_MANY_READS);
      return { status: 429, text: `${TOO_MANY_READS}\n` };
    }
    if (!METHODS.has(request.method)) {
      const headers = { allow: 'GET, HEAD, OPTIONS' };
      return { status: 405, headers, text: 'this port is read-only\n' };
    }
    // DNS rebinding: a foreign web page could point its own name at this host, and the browser would let it
    // read the answers. So a listener on loopback checks the Host header. Browsers always send it, and never
    // use HTTP/1.0, which the checks of many load balancers do.
    if (rebindable && request.httpVersion === '1.1' && !isOwnName(request.headers.host)) {
      return { status: 403, text: 'use an IP address or localhost in the URL\n' };
    }
    // An extra slash at either end makes no difference. Two slashes at the start would make the first word a host.
    const url = URL.parse((request.url ?? '').replace(/^\/+(?=[^/])/, '/'), 'http://koi');
    if (url === null) return { status: 400, text: 'this is not a valid path\n' };
    const path = url.pathname.replace(/(?<=.)\/$/, '');
    return answer({ path, parameters: [...url.searchParams] });
  }

  const bounds = {
    headersTimeout: REQUEST_MAX,
    requestTimeout: REQUEST_MAX,
    keepAliveTimeout: IDLE_MAX,
    maxHeaderSize: HEADER_BYTES_MAX,
    noDelay: true,
    // HAProxy and others send HTTP/1.1 without a Host header by default.
    requireHostHeader: false,
  };
  const server = createServer(bounds, (request, response) => {
    request.resume();
    replyTo(request).then(
      (reply) => write(reply, response),
      () => response.destroy(),
    );
  });
  server.on('connection', admit);
  // A process without free file descriptors cannot accept connections, and must keep running.
  server.on('error', () => {});
  server.listen(await resolveListenAddress(address));
  await once(server, 'listening');
  return {
    async stop(): Promise<void> {
      server.close();
      server.closeAllConnections();
    },
  };
}

function write({ status, type = 'text/plain', headers, text }: Reply, response: ServerResponse) {
  const { method } = response.req;
  // Health checks come every second from each load balancer, so they are kept small.
  response.sendDate = false;
  const body = Buffer.from(method === 'OPTIONS' ? '' : text);
  const meaning = {
    'content-type': `${type}; charset=utf-8`,
    'x-content-type-options': 'nosniff',
    'cache-control': 'no-store',
  };
  const length = { 'content-length': body.length };
  response.writeHead(status, { ...length, ...(body.length === 0 ? {} : meaning), ...headers });
  response.end(method === 'HEAD' ? undefined : body);
}

/**
 * Whether a Host header is absent, or is one that a foreign web page cannot have: an IP address, localhost or
 * this host's name.
 */
function isOwnName(header = ''): boolean {
  const name = header
    .replace(/:\d+$/, '')
    .replace(/^\[(.*)\]$/, '$1')
    .toLowerCase();
  return ['', 'localhost', hostname().toLowerCase()].includes(name) || isIP(name) !== 0;
}
