// A manifest lists the packages and files that one host has for a service. It includes each file's digest, from which
// a weak password could be guessed. So only runners and koi-setup receive it, and the API shows nothing but names.
import { hash } from 'node:crypto';
import { deflateSync, inflateSync } from 'node:zlib';
import * as v from 'valibot';
import { escapeControlCharacters } from '../base/escape-control-characters.ts';
import { bytesOf } from '../base/raw-path.ts';
import { Scope } from './scope.ts';

/** The limits for one service: the number of its files, links and directories, and their total size. */
export const FILES_MAX = 50_000;
export const BYTES_MAX = 2 * 1_024 ** 3;

/** An encoded manifest has to fit into one message. */
export const MANIFEST_BYTES_MAX = 1_000_000;
const INFLATED_BYTES_MAX = 64 * 1_024 ** 2;

const Package = v.object({
  name: v.string(),
  version: v.string(),
  /** `installed`, `changing` while the package manager runs, or its word for unfinished work. */
  state: v.string(),
  /** The architectures for which it is installed. `native` stands for the host's own, whichever that is. */
  architectures: v.optional(v.array(v.string())),
});

export type Package = v.InferOutput<typeof Package>;

export const Entry = v.object({
  /** With one character for each byte, since a name need not be valid UTF-8. */
  path: v.string(),
  kind: v.picklist(['file', 'directory', 'link']),
  /** A file's digest, or a link's target. */
  content: v.string(),
  /** The mode in octal, the owner and the group, as in "640:root:www-data". A link has no mode. */
  access: v.string(),
  /** A digest of its ACLs and capabilities. It is empty if there are none, and absent for a link or if unknown. */
  attributes: v.optional(v.string()),
  /** The package in the scope that has installed it, if any. */
  package: v.optional(v.string()),
  /** The package that owns a link's target, or this file in /etc. It is compared as if `same` named it. */
  supplier: v.optional(v.string()),
  /** Set for a link that leads nowhere. */
  dangles: v.optional(v.literal(true)),
  /** The mount point of a link's target, if that file system is not in /etc/fstab. A service's script may mount it. */
  targetMount: v.optional(v.string()),
});

export type Entry = v.InferOutput<typeof Entry>;

/** `permanent`: it is mounted, and in /etc/fstab. `missing`: it is in /etc/fstab, but not mounted. */
const MountState = v.picklist(['mounted', 'permanent', 'missing']);

export type MountState = v.InferOutput<typeof MountState>;

const Manifest = v.object({
  /** Its packages include the suppliers of the entries. It skips the mount points inside its paths. */
  scope: Scope,
  /** The packages of the scope that the host has. */
  packages: v.array(Package),
  /** For each path of the scope that is a link, the place to which it leads. */
  targets: v.record(v.string(), v.string()),
  /** The mount points at and inside the paths that no service manages. A path is `missing` if one above it is. */
  mounts: v.optional(v.record(v.string(), MountState)),
  /** The paths that the survey has found but not compared. Only koi-setup receives them. */
  ignored: v.optional(v.array(v.string())),
  /** The host's architecture as Node names it, and the compiled programs and libraries. Also only for koi-setup. */
  processor: v.optional(v.string()),
  binaries: v.optional(v.array(v.string())),
  /** A directory comes before its contents. */
  entries: v.array(Entry),
});

export type Manifest = v.InferOutput<typeof Manifest>;

export function encodeManifest(manifest: Manifest): Buffer {
  return deflateSync(JSON.stringify(manifest));
}

/** Throws if the bytes are not a valid manifest. */
export function decodeManifest(bytes: Uint8Array): Manifest {
  const text = inflateSync(bytes, { maxOutputLength: INFLATED_BYTES_MAX }).toString();
  return v.parse(Manifest, JSON.parse(text));
}

/** Returns the digest by which hosts tell whether they have a manifest already. */
export function digestOfManifest(bytes: Uint8Array): string {
  return hash('sha256', bytes);
}

/** Returns a manifest's path as people read it. */
export function shownPath(path: string): string {
  return escapeControlCharacters(bytesOf(path).toString());
}
