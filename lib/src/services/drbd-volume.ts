// What koi's commands and the agent `drbd` have to know about a volume: its settings, label, sizes and DRBD's metadata.

/** The size of a block of the volume's ext4. */
export const BLOCK_BYTES = 4_096;

/** Whether a text can be the setting `volume`. */
export function isVolumeId(text: string): boolean {
  return /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.test(text);
}

interface VolumeSettings {
  readonly hosts: readonly string[];
  readonly volume: string;
  readonly device: string;
  readonly directory: string;
}

/** Returns the settings that the agent refuses on any host, each with a sentence. */
export function objectionsToVolume(settings: VolumeSettings) {
  const { hosts, volume } = settings;
  const isPair = hosts.length === 2 && hosts[0] !== hosts[1];
  const count = `lists ${hosts.join(', ')}, but DRBD 8.4 keeps exactly two copies: list two hosts`;
  const faults = {
    hosts: !isPair && count,
    volume: !isVolumeId(volume) && 'is not a UUID: restore the value that koi-setup wrote',
    device: !settings.device.startsWith('/') && 'must be an absolute path',
    directory: !settings.directory.startsWith('/') && 'must be an absolute path',
  };
  return Object.entries(faults).flatMap(([setting, fault]) =>
    fault ? { setting, text: `the \`${setting}\` setting ${fault}` } : [],
  );
}

/** Returns why a directory with this real path cannot be the mount point, or undefined if it can. */
export function objectionToLinks(directory: string, realPath: string): string | undefined {
  if (realPath === directory) return undefined;
  return `the path ${directory} contains a symbolic link: use the real path of the directory`;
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
