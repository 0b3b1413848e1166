// Finds free ports, so that clusters that run at the same time do not conflict.
import { randomInt } from 'node:crypto';
import { createServer, type Server } from 'node:net';

/**
 * The kernel never gives these ports to programs that ask for any port, as other tests do all the time. So a
 * port stays free while its daemon restarts, or while there is no master.
 */
const PORTS = { from: 20_000, to: 32_000 } as const;

/** After this many tries there is probably no free port. */
const TRIES_MAX = 1_000;

/** Returns loopback ports that are free now. All are opened at the same time, so that no two are the same. */
export async function freePorts(count: number): Promise<readonly number[]> {
  const held = new Map<number, Server>();
  for (let tries = 0; held.size < count; tries += 1) {
    const port = randomInt(PORTS.from, PORTS.to);
    const server = await listen({ port }).catch((error: unknown) => {
      if (tries >= TRIES_MAX) throw error;
    });
    if (server !== undefined) held.set(port, server);
  }
  await Promise.all([...held.values()].map(close));
  return [...held.keys()];
}

/** Starts a server on a loopback port or on a Unix socket. */
export function listen(where: { port: number } | { path: string }): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.once('error', reject);
    const listening = () => resolve(server);
    if ('port' in where) server.listen(where.port, '127.0.0.1', listening);
    else server.listen(where.path, listening);
  });
}

/** Stops listening. */
export function close(server: Server): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => resolve());
  });
}
