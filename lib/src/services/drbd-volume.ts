// What koi-setup and the agent `drbd` both have to know about a volume: its label, its sizes, and DRBD's metadata.

/** The size of a block of the volume's ext4. */
export const BLOCK_BYTES = 4_096;

/** Whether a text can be the setting `volume`. */
export function isVolumeId(text: string): boolean {
  return /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.test(text);
}

/** Returns the label of a volume's devices: the device UUID in DRBD's metadata, as `drbdmeta` prints it. */
export function labelOf(volume: string): string {
  return volume.replaceAll('-', '').slice(0, 16).toUpperCase();
}

/** Returns the name of the volume's resource in DRBD. It stays if the service is renamed. */
export function resourceOf(volume: string): string {
  return `koi-${volume.slice(0, 8)}`;
}

/** Returns the directory in which a host remembers what it knows about its copy. */
export function volumeStateOf(volume: string): string {
  return `/var/lib/koi-drbd/${volume}`;
}

/** Returns the arguments of `drbdmeta` for a command about the metadata at the end of a device. */
export function metadataWords(minor: number, device: string, ...command: readonly string[]) {
  return ['--force', `${minor}`, 'v08', device, 'internal', ...command];
}

/** Returns how many bytes of a device are left for the file system, without DRBD's superblock, log and bitmap. */
export function usableBytes(deviceBytes: number): number {
  const sectors = Math.floor(deviceBytes / BLOCK_BYTES) * 8;
  const bitmap = Math.ceil(Math.floor(deviceBytes / 512) / 2 ** 18) * 8;
  return (sectors - bitmap - 72) * 512;
}

/** DRBD's current UUID for a copy that has never had data. */
export const JUST_CREATED = '0000000000000004';
