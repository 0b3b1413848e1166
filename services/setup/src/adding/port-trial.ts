// Tries whether this host reaches a port of the others, while they do the same. A server may listen on loopback alone,
// or not run yet, and a firewall's refusal looks like a closed port. So each host listens itself, if the port is free.
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { hasCode, messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Peer } from '@koi/lib/services/adding-request';

/** The other hosts may start much later, as on a busy machine. */
const TRIAL_MAX: Duration = 30_000;
const CONNECT_MAX: Duration = 3_000;
const RETRY_EVERY: Duration = 200;

interface Trial {
  readonly port: number;
  readonly address: string;
  readonly peers: readonly Peer[];
}

async function whyUnreachable(peer: Peer, port: number, signal: AbortSignal) {
  let why = '';
  do {
    const socket = connect(port, peer.address);
    try {
      await once(socket, 'connect', { signal: AbortSignal.timeout(CONNECT_MAX) });
      return [];
    } catch (error) {
      why = hasCode(error, 'ABORT_ERR') ? 'no answer' : messageOf(error);
    } finally {
      socket.destroy();
    }
    await sleep(RETRY_EVERY);
  } while (!signal.aborted);
  return [`port ${port} of ${peer.name} at ${peer.address}: ${why}`];
}

/** Ends when all peers have connected. */
async function answerPeers({ port, address, peers }: Trial, signal: AbortSignal): Promise<void> {
  const awaited = new Set(peers.map((peer) => peer.address));
  const all = Promise.withResolvers<void>();
  signal.addEventListener('abort', () => all.resolve());
  const server = createServer((socket) => {
    awaited.delete(socket.remoteAddress ?? '');
    socket.destroy();
    if (awaited.size === 0) all.resolve();
  });
  try {
    await once(server.listen(port, address), 'listening');
    await all.promise;
  } catch (error) {
    // Then the server itself answers, or the address is that of a router.
    if (!hasCode(error, 'EADDRINUSE') && !hasCode(error, 'EADDRNOTAVAIL')) throw error;
  } finally {
    server.close();
  }
}

/** Returns the ports that this host does not reach, each with the reason. */
export async function tryPort(trial: Trial, limit = TRIAL_MAX): Promise<readonly string[]> {
  const signal = AbortSignal.timeout(limit);
  const [, ...faults] = await Promise.all([
    answerPeers(trial, signal),
    ...trial.peers.map((peer) => whyUnreachable(peer, trial.port, signal)),
  ]);
  return faults.flat();
}
