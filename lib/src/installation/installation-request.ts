// The requests that `koi-setup installation-step` carries out on its own host, and their answers.
import * as v from 'valibot';
import { PACKAGE_NAME } from '../config/intended-differences.ts';
import { listOf } from '../services/host-inventory.ts';
import { Entry } from './manifest.ts';
import { Scope } from './scope.ts';

const PackageNames = listOf(v.pipe(v.string(), v.regex(PACKAGE_NAME)));

/** An absolute path with one character for each byte, or an empty text. It cannot lead out of a directory. */
const Place = v.pipe(v.string(), v.regex(/^(\/(?!\.\.?(\/|$))[^/\0]+)*$/));

/** For paths that are links, such as `current`: the directory to look at instead of the link's present target. */
const Redirected = v.optional(v.record(v.string(), Place), {});

export const InstallationRequest = v.variant('kind', [
  // Prints `Scopes`.
  v.object({ kind: v.literal('scopes') }),
  // Prints a `Location`.
  v.object({ kind: v.literal('locate'), path: Place }),
  // Prints the manifest in base64. The host takes its `runner.differs` and its services' paths out of the scope.
  v.object({
    kind: v.literal('survey'),
    service: v.string(),
    scope: Scope,
    redirected: Redirected,
  }),
  // Reads a `CopyOrder`, and prints an archive.
  v.object({ kind: v.literal('send') }),
  // Reads what `send` has printed.
  v.object({ kind: v.literal('receive') }),
  // Prints `PackageSets`.
  v.object({ kind: v.literal('packages'), servers: PackageNames, applications: PackageNames }),
]);

export type InstallationRequest = v.InferOutput<typeof InstallationRequest>;

/** The services of a host that have the key `same`. Each scope includes the packages that supply its files. */
export const Scopes = listOf(v.object({ service: v.string(), scope: Scope }));

export type Scopes = v.InferOutput<typeof Scopes>;

export const Location = v.object({
  /** In `at`, the links above the path are resolved. In `place`, a link at its end is too. Neither has to exist. */
  at: Place,
  place: Place,
  /** The existing directories and links along both of these paths, from the root down. */
  way: listOf(Entry),
  /** A link on the way that root must not follow. */
  untrusted: v.optional(v.string()),
});

export type Location = v.InferOutput<typeof Location>;

/** The changes at and below one place, a directory before its contents. */
const CopyPart = v.object({
  /** The place on the master, and on the receiver. */
  source: Place,
  target: Place,
  changes: listOf(
    v.object({
      below: Place,
      /** Its path in the scope. A missing parent directory and the link to a release have none. */
      path: v.optional(v.string()),
      before: v.optional(Entry),
      after: v.optional(Entry),
    }),
  ),
});

export type CopyPart = v.InferOutput<typeof CopyPart>;

export const CopyOrder = v.object({
  service: v.string(),
  scope: Scope,
  redirected: Redirected,
  parts: listOf(CopyPart),
});

export type CopyOrder = v.InferOutput<typeof CopyOrder>;
