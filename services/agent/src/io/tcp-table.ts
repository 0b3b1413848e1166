// Finds a server's sockets in the kernel's tables, /proc/net/tcp and tcp6.
import { LISTENS, parseHexAddress, parseSocketRow, type TcpSocket } from '@koi/lib/base/tcp-socket';

/**
 * The number of retransmissions from which a client counts as unresponsive. One packet may get lost on any link. The
 * kernel's second retransmission comes after some 0.6 s.
 */
const RETRANSMISSIONS_MIN = 2;

function socketsOn(table: string, port: number): readonly TcpSocket[] {
  const sockets = table.split('\n').map(parseSocketRow);
  return sockets.filter((socket) => socket.port === port);
}

/** Returns the local addresses at which sockets listen on `port`. `table` is the text of /proc/net/tcp or tcp6. */
export function listeningAddresses(table: string, port: number): readonly string[] {
  return socketsOn(table, port)
    .filter(({ state }) => state === LISTENS)
    .map(({ address }) => parseHexAddress(address));
}

/** The ports of the clients of a server that have stopped acknowledging its packets. */
export function unansweredPorts(table: string, serverPort: number): ReadonlySet<number> {
  const unanswered = socketsOn(table, serverPort).filter(
    ({ retransmissions }) => retransmissions >= RETRANSMISSIONS_MIN,
  );
  return new Set(unanswered.map(({ remotePort }) => remotePort));
}
