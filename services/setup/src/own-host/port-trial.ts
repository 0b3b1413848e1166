// `koi-setup try-port TRIAL`: tries whether this host reaches a port of the others, while they do the same. A server
// may listen on loopback alone, or not run yet, and a firewall's refusal looks like a closed port. So each host listens
// itself, if the port is free.
import { once } from 'node:events';
import { connect, createServer, isIP } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { hasCode, messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { refused } from '@koi/lib/terminal/command-failure';
import { parseMessage } from '@koi/lib/terminal/json-message';
import type { Run } from '@koi/lib/terminal/terminal';
import * as v from 'valibot';

/** How long a trial lasts at most by default. The other hosts may start much later, as on a busy machine. */
const TRIAL_MAX: Duration = 30_000;
const CONNECT_MAX: Duration = 3_000;
const RETRY_EVERY: Duration = 200;

const PLACE = { address: v.string(), port: v.number() };

const PortTrial = v.object({
  name: v.string(),
  peers: v.array(v.object({ name: v.string(), ...PLACE })),
  /** Where this host listens, until all `callers` have connected or the time limit is reached. */
  listener: v.optional(v.object({ ...PLACE, callers: v.array(v.string()) })),
  limit: v.optional(v.number()),
});

export type PortTrial = v.InferOutput<typeof PortTrial>;

/**
 * Tries to connect to a peer until `end` is aborted. Returns an empty list on success, otherwise a list with the
 * reason.
 */
async function whyUnreachable(
  { name, address, port }: PortTrial['peers'][number],
  end: AbortSignal,
) {
  let why = 'no answer';
  do {
    const socket = connect(port, address);
    try {
      const signal = AbortSignal.any([end, AbortSignal.timeout(CONNECT_MAX)]);
      await once(socket, 'connect', { signal });
      return [];
    } catch (error) {
      if (!hasCode(error, 'ABORT_ERR')) why = messageOf(error);
    } finally {
      socket.destroy();
    }
    await sleep(RETRY_EVERY);
  } while (!end.aborted);
  return [`port ${port} on ${name} at ${address}: ${why}`];
}

/** Listens on the trial's port until all callers have connected, or `end` is aborted. */
async function answerCallers({ listener }: PortTrial, end: AbortSignal): Promise<void> {
  if (listener === undefined) return;
  const { address, port, callers } = listener;
  const awaited = new Set(callers);
  const all = Promise.withResolvers<void>();
  end.addEventListener('abort', () => all.resolve());
  const server = createServer((socket) => {
    const caller = socket.remoteAddress?.replace(/^::ffff:/, '') ?? '';
    // The callers' daemons connect too if this host replaces a listed one. Unlike a trial, they send data.
    const dismiss = () => socket.destroy();
    socket.unref().on('data', dismiss).on('error', dismiss);
    socket.on('end', () => {
      awaited.delete(caller);
      if (awaited.size === 0) all.resolve();
    });
  });
  const listen = (host?: string) => once(server.listen(port, host), 'listening');
  try {
    // A host's own name may lead to loopback, and its address may be that of a router.
    await listen(isIP(address) ? address : undefined).catch((error) =>
      hasCode(error, 'EADDRNOTAVAIL') ? listen() : Promise.reject(error),
    );
    await all.promise;
  } catch (error) {
    // If the port is in use, the real server answers the callers.
    if (!hasCode(error, 'EADDRINUSE')) throw error;
  } finally {
    server.close();
  }
}

/**
 * Tests whether this host can connect to each peer's TCP port, and meanwhile listens for the peers' own tests. Rejects
 * with each port that it does not reach in time.
 */
export async function tryPort(trial: PortTrial): Promise<undefined> {
  const end = AbortSignal.timeout(trial.limit ?? TRIAL_MAX);
  const [, ...faults] = await Promise.all([
    answerCallers(trial, end),
    ...trial.peers.map((peer) => whyUnreachable(peer, end)),
  ]);
  const lines = faults.flat().map((fault) => `${trial.name} cannot reach ${fault}`);
  if (lines.length > 0)
    throw refused(
      lines.join('\n'),
      'allow connections to that port between the hosts in their firewalls',
    );
}

/**
 * `try-port TRIAL`: tests the TCP ports of other hosts as the JSON argument describes, and fails if one is unreachable.
 */
export const run: Run = (_, [json = '']) => tryPort(parseMessage(PortTrial, json, 'the request'));
