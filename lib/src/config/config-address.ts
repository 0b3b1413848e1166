// Reads and checks the addresses in the configuration: host:port, with an IPv6 host in brackets.
import { isIP, SocketAddress } from 'node:net';

/** An address in two parts. An IPv6 host has no brackets here. */
export interface Address {
  readonly host: string;
  readonly port: number;
}

const PORT_MAX = 65_535;

/** Parses host:port. Returns an error message if the text is not a valid address. */
export function readAddress(text: string): Address | string {
  const [, bracketed, plain, digits] = /^(?:\[([^\]]*)\]|([^:]*)):(\d{1,5})$/.exec(text) ?? [];
  const host = bracketed ?? plain ?? '';
  const port = Number(digits);
  const isHost =
    bracketed === undefined
      ? isIP(host) === 4 ||
        (/^[A-Za-z0-9]([A-Za-z0-9._-]{0,251}[A-Za-z0-9])?$/.test(host) && !/^[\d.]+$/.test(host))
      : isIP(host) === 6;
  if (isHost && port >= 1 && port <= PORT_MAX) return { host, port };
  const shown = text.length <= 60 ? text : `${text.slice(0, 60)}…`;
  return `"${shown}" must be host:port, like 10.0.0.1:42012 or [fd00::1]:42012`;
}

/** Returns the host of host:port, without brackets, or '' if the text is not a valid address. */
export function hostOf(address = ''): string {
  const read = readAddress(address);
  return typeof read === 'string' ? '' : read.host;
}

/** Whether only this host can reach an address: 127.0.0.0/8, ::1 or localhost. */
export function isLoopback(address: string): boolean {
  return isLoopbackHost(hostOf(address));
}

export function isLoopbackHost(host: string): boolean {
  if (isIP(host) === 4) return host.startsWith('127.');
  return ['localhost', '::1', '0:0:0:0:0:0:0:1'].includes(host.toLowerCase());
}

/** Normalises an IPv6 address to the form that `ip` prints. Returns names and IPv4 addresses unchanged. */
export function normalisedHost(host: string): string {
  return isIP(host) === 6 ? new SocketAddress({ address: host, family: 'ipv6' }).address : host;
}

/** Returns the name of each elector, with the normalised host part of its address. */
export function electorHosts(electors: readonly Readonly<Record<'name' | 'address', string>>[]) {
  return electors.map(({ name, address }) => ({ name, host: normalisedHost(hostOf(address)) }));
}
