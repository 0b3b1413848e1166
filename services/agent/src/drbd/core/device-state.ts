// Reads what DRBD 8.4 says about a device: its lines in /proc/drbd, and its generation identifiers.

export interface DeviceState {
  /** DRBD's own words, such as `Connected`, `Primary` and `UpToDate`. */
  readonly connection: string;
  readonly role: string;
  readonly peerRole: string;
  readonly disk: string;
  readonly peerDisk: string;
  /** Whether DRBD has suspended all reads and writes. */
  readonly isFrozen: boolean;
  /** How much is known to differ from the peer. */
  readonly differingBytes: number;
  /** How far a comparison has got, from 0 to 1. */
  readonly compared: number | undefined;
}

/** DRBD gives the data a new UUID whenever a primary begins to write without its peer. */
export interface Generation {
  readonly current: string;
  /** The generation since which DRBD has been tracking changed blocks, or `NO_BASE` if both disks were equal. */
  readonly base: string;
}

export const NO_BASE = '0000000000000000';

/** Returns DRBD's version from the text of /proc/drbd. */
export function versionIn(text: string): string {
  return /^version: (\S+)/.exec(text)?.[1] ?? '';
}

/** Returns a device's state from the text of /proc/drbd, or undefined if the minor does not exist. */
export function deviceIn(text: string, minor: number): DeviceState | undefined {
  const own = text.split(/^(?= *\d+: cs:)/m).find((part) => part.trim().startsWith(`${minor}: `));
  if (own === undefined) return undefined;
  // A minor with neither a disk nor a connection shows only `cs:Unconfigured`.
  const [, connection, role, peerRole, disk, peerDisk, flags] =
    /cs:(\w+) ro:(\w+)\/(\w+) ds:(\w+)\/(\w+) . (\S+)/.exec(own) ?? [];
  const percent = /verified: *([\d.]+)%/.exec(own)?.[1];
  return {
    connection: connection ?? 'StandAlone',
    role: role ?? 'Secondary',
    peerRole: peerRole ?? 'Unknown',
    disk: disk ?? 'Diskless',
    peerDisk: peerDisk ?? 'DUnknown',
    isFrozen: flags?.startsWith('s') === true,
    differingBytes: 1_024 * Number(/ oos:(\d+)/.exec(own)?.[1] ?? 0),
    compared: percent === undefined ? undefined : Number(percent) / 100,
  };
}

/** What the metadata of a disk say about its last use. */
export interface LastUse extends Generation {
  /**
   * Whether a primary or a connected host last wrote the metadata, which means that the disk was not detached cleanly.
   */
  readonly wasInUse: boolean;
  readonly wasPrimary: boolean;
}

/** Parses the output of `get-gi`. */
export function generationIn(text: string): LastUse {
  const [, current, base, isPrimary, isConnected] =
    /^([0-9A-F]{16}):([0-9A-F]{16}):\w{16}:\w{16}:\d:\d:(\d):(\d)/m.exec(text) ?? [];
  if (current === undefined || base === undefined)
    throw new Error(`DRBD did not report a data generation ID: ${text.trim()}`);
  const wasPrimary = isPrimary === '1';
  const wasInUse = wasPrimary || isConnected === '1';
  return { current: withoutRole(current), base: withoutRole(base), wasInUse, wasPrimary };
}

/** Clears the lowest bit of a UUID, which only says whether the host is primary. */
function withoutRole(uuid: string): string {
  return (BigInt(`0x${uuid}`) & ~1n).toString(16).toUpperCase().padStart(16, '0');
}

/** Whether the local disk works, whatever it contains. */
export function isAttached({ disk }: DeviceState): boolean {
  return disk !== 'Diskless' && disk !== 'Failed';
}

/** Whether the local disk holds a complete file system, even an outdated one. */
export function isComplete({ disk }: DeviceState): boolean {
  return ['UpToDate', 'Consistent', 'Outdated'].includes(disk);
}

/** Whether nothing can write to the local disk: neither host is primary, and no copy is under way. */
export function isAtRest(device: DeviceState): boolean {
  const { role, peerRole } = device;
  const isApart = peerRole === 'Unknown';
  const isIdle = peerRole === 'Secondary' && isMirroring(device);
  return isAttached(device) && role === 'Secondary' && (isApart || isIdle);
}

export function isComparing({ connection }: DeviceState): boolean {
  return connection === 'VerifyS' || connection === 'VerifyT';
}

/** Whether both disks work, and no copy is under way. */
export function isMirroring(device: DeviceState): boolean {
  const isConnected = device.connection === 'Connected' || isComparing(device);
  return isConnected && device.disk === 'UpToDate' && device.peerDisk === 'UpToDate';
}

/** V1: whether both disks are equal, and each write waits for both. */
export function isPaired(device: DeviceState | undefined): boolean {
  return device !== undefined && isMirroring(device) && device.differingBytes === 0;
}
