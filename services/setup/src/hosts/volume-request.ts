// The requests of `koi-setup volume-step`, and what a host reports about its part of a DRBD volume.
import { isVolumeId } from '@koi/lib/services/drbd-volume';
import { listOf, Names } from '@koi/lib/services/host-inventory';
import * as v from 'valibot';
import { answerTo, type Request, type Requester } from './host-request.ts';
import type { Host } from './shell-host.ts';

const Path = v.pipe(v.string(), v.startsWith('/'));
const VolumeId = v.pipe(v.string(), v.check(isVolumeId));

const Place = v.object({ device: Path, directory: Path });
const Volume = v.object({ ...Place.entries, volume: VolumeId, minor: v.number() });

export type Place = v.InferOutput<typeof Place>;
export type Volume = v.InferOutput<typeof Volume>;

/**
 * What a host remembers about unfinished work on a device. A standby only has the stage `labelling`. The host with the
 * original files passes through the others, in this order.
 */
export const VolumeNote = v.object({
  volume: VolumeId,
  directory: Path,
  stage: v.picklist(['labelling', 'begun', 'formatted', 'copied', 'live']),
});

export type VolumeNote = v.InferOutput<typeof VolumeNote>;

const DeviceFacts = v.object({
  /** Why it can hold no volume, as the words after its name. */
  fault: v.optional(v.string()),
  /** What uses it, as the words after its name. */
  use: v.optional(v.string()),
  bytes: v.number(),
  signatures: listOf(v.object({ type: v.string(), uuid: v.string() })),
  /** DRBD's metadata. `hasData`: the current UUID is no longer that of new metadata. */
  metadata: v.optional(
    v.object({ label: v.string(), hasData: v.boolean(), isConsistent: v.boolean() }),
  ),
});

export type DeviceFacts = v.InferOutput<typeof DeviceFacts>;

const User = v.object({ pid: v.number(), name: v.string(), unit: v.string() });

export type User = v.InferOutput<typeof User>;

const DirectoryFacts = v.object({
  /** Why it cannot become the mount point, as the words after its name. */
  fault: v.optional(v.string()),
  hasEntries: v.boolean(),
  /** Whether DIRECTORY.before-koi exists. */
  hasKept: v.boolean(),
  files: v.number(),
  bytes: v.number(),
  users: listOf(User),
});

export type DirectoryFacts = v.InferOutput<typeof DirectoryFacts>;

export const VolumeFacts = v.object({
  device: DeviceFacts,
  directory: DirectoryFacts,
  note: v.optional(VolumeNote),
  /** The entry of /etc/fstab that names the device or the directory. */
  fstab: v.optional(v.string()),
  /** The version of the kernel's DRBD. Empty: it has none. */
  module: v.string(),
  /** The packages that the host lacks. */
  packages: Names,
  countsUsage: v.boolean(),
  /** The ports and minors of the DRBD resources that the host has. */
  ports: listOf(v.number()),
  minors: listOf(v.number()),
});

export type VolumeFacts = v.InferOutput<typeof VolumeFacts>;

export const VolumeRequest = v.variant('kind', [
  v.object({ kind: v.literal('inspect'), ...Place.entries }),
  v.object({ kind: v.literal('install') }),
  // For a standby. `bytes`: the size of the master's device. Absent: there is no master.
  v.object({
    kind: v.picklist(['check', 'label']),
    ...Volume.entries,
    bytes: v.optional(v.number()),
  }),
  // `mount-point` is for a standby, and the others are for the host with the original files.
  v.object({ kind: v.picklist(['format', 'fill', 'finish', 'mount-point']), ...Volume.entries }),
]);

export type VolumeRequest = v.InferOutput<typeof VolumeRequest>;

export type VolumeWork = Readonly<{ kind: 'volume'; host: Host; body: VolumeRequest }>;

/** Builds the call of `volume-step`. Work whose duration depends on the amount of data has no time limit. */
export function volumeRequest({ host, body }: Omit<VolumeWork, 'kind'>): Request {
  const isLong = ['install', 'format', 'fill'].includes(body.kind);
  return { host, command: ['volume-step'], body, locks: true, ...(isLong && { limit: 'uncut' }) };
}

export function volumeStep(host: Host, body: VolumeRequest, title: string) {
  return { kind: 'volume', host, body, title } as const;
}

/** Asks a host about its device, its directory and its DRBD. It changes nothing. */
export function askVolume(executor: Requester, host: Host, { device, directory }: Place) {
  const body = { kind: 'inspect', device, directory } as const;
  return answerTo(executor, volumeRequest({ host, body }), VolumeFacts);
}
