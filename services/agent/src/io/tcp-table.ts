// Finds a server's sockets in the kernel's tables, /proc/net/tcp and tcp6.

import { plainAddress } from '@koi/lib/base/host-addresses';
import {
  ESTABLISHED,
  LISTENS,
  parseHexAddress,
  parseSocketRow,
  type TcpSocket,
  TIME_WAIT,
} from '@koi/lib/base/tcp-socket';
import type { Sockets } from '../core/rules/listening.ts';

/**
 * The number of retransmissions from which a client counts as unresponsive. One packet may get lost on any link. The
 * kernel's second retransmission comes after some 0.6 s.
 */
const RETRANSMISSIONS_MIN = 2;

function socketsOn(table: string, port: number): readonly TcpSocket[] {
  const sockets = table.split('\n').map(parseSocketRow);
  return sockets.filter((socket) => socket.port === port);
}

/**
 * Returns the local addresses at which sockets listen on `port`, and those to which clients are connected. `table` has
 * the rows of /proc/net/tcp, tcp6 or both. With `user`, another user's listener does not count, such as a proxy's.
 */
export function addressesOnPort(table: string, port: number, user?: number): Sockets {
  const sockets = socketsOn(table, port);
  const addressesOf = (fits: (socket: TcpSocket) => boolean) => {
    const found = sockets.filter(fits).map(({ address }) => address);
    return [...new Set([...new Set(found)].map((one) => plainAddress(parseHexAddress(one))))];
  };
  return {
    bound: addressesOf((one) => one.state === LISTENS && one.user === (user ?? one.user)),
    // A client that connects for each request is rarely seen while it is connected.
    used: addressesOf(({ state }) => state === ESTABLISHED || state === TIME_WAIT),
  };
}

/** The ports of the clients of a server that have stopped acknowledging its packets. */
export function unansweredPorts(table: string, serverPort: number): ReadonlySet<number> {
  const unanswered = socketsOn(table, serverPort).filter(
    ({ retransmissions }) => retransmissions >= RETRANSMISSIONS_MIN,
  );
  return new Set(unanswered.map(({ remotePort }) => remotePort));
}
