// Parses a row of the kernel's tables of TCP sockets, /proc/net/tcp and tcp6.
import { endianness } from 'node:os';

/** The kernel's codes for the state of a socket. */
export const ESTABLISHED = '01';
export const TIME_WAIT = '06';
export const LISTENS = '0A';

export interface TcpSocket {
  /** Both in hexadecimal: see `parseHexAddress`. */
  readonly address: string;
  readonly remoteAddress: string;
  readonly port: number;
  readonly remotePort: number;
  readonly state: string;
  readonly retransmissions: number;
  /** The id of the user who has opened it. */
  readonly user: number;
}

/** Parses one row of /proc/net/tcp or /proc/net/tcp6. */
export function parseSocketRow(row: string): TcpSocket {
  const [, local = '', remote = '', state = '', , , retransmissions = '', user] = row
    .trim()
    .split(/\s+/);
  const [address = '', port = ''] = local.split(':');
  const [remoteAddress = '', remotePort = ''] = remote.split(':');
  return {
    address,
    remoteAddress,
    port: Number.parseInt(port, 16),
    remotePort: Number.parseInt(remotePort, 16),
    state,
    retransmissions: Number.parseInt(retransmissions, 16),
    user: Number(user),
  };
}

/**
 * Converts a hexadecimal address from /proc/net/tcp or tcp6 to dotted IPv4 or unabbreviated IPv6. The kernel prints an
 * address as words of four bytes, in the processor's byte order.
 */
export function parseHexAddress(hex: string): string {
  const bytes = Buffer.from(hex, 'hex');
  if (endianness() === 'LE') bytes.swap32();
  return bytes.length === 4 ? bytes.join('.') : bytes.toString('hex').replace(/.{4}(?!$)/g, '$&:');
}
