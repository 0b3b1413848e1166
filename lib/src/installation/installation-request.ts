// The requests that `koi-setup installation-step` carries out on its own host, and their answers.
import * as v from 'valibot';
import { PACKAGE_NAME } from '../config/intended-differences.ts';
import { listOf } from '../services/host-inventory.ts';
import { Entry } from './manifest.ts';
import { Scope } from './scope.ts';

const PackageNames = listOf(v.pipe(v.string(), v.regex(PACKAGE_NAME)));

export const InstallationRequest = v.variant('kind', [
  // Prints `Scopes`.
  v.object({ kind: v.literal('scopes') }),
  // Prints the manifest in base64. The host takes its own `runner.differs` out of the scope.
  v.object({ kind: v.literal('survey'), service: v.string(), scope: Scope }),
  // Reads a `CopyOrder`, and prints a `ParcelHead` in one line, followed by the contents of its files.
  v.object({ kind: v.literal('pack') }),
  // Reads what `pack` has printed.
  v.object({ kind: v.literal('take') }),
  // Prints `PackageSets`.
  v.object({ kind: v.literal('packages'), servers: PackageNames, applications: PackageNames }),
]);

export type InstallationRequest = v.InferOutput<typeof InstallationRequest>;

/** The services of a host that have the key `same`. Each scope includes the packages that supply its files. */
export const Scopes = listOf(v.object({ service: v.string(), scope: Scope }));

export type Scopes = v.InferOutput<typeof Scopes>;

export const CopyOrder = v.object({
  service: v.string(),
  scope: Scope,
  /** The digest of the receiver's manifest from which the changes follow. */
  expected: v.string(),
  /** The master's entries that the receiver gets, a directory before its contents. */
  written: listOf(Entry),
  /** The receiver's entries that go, in the same order. */
  removed: listOf(Entry),
  /** The paths of the scope that lead to another release on the receiver. It gets the master's release and link. */
  relinked: listOf(v.string()),
});

export type CopyOrder = v.InferOutput<typeof CopyOrder>;

/** A directory above a path of the scope, or a link on the way. `leadsTo`: the directories down to its target. */
const Approach = v.object({ entry: Entry, leadsTo: listOf(Entry) });

export type Approach = v.InferOutput<typeof Approach>;

export const ParcelHead = v.object({
  ...CopyOrder.entries,
  /** The size of each file among `written`. */
  sizes: listOf(v.number()),
  /** For each path of the scope that gets entries, where it is on the master, and the way there. */
  roots: listOf(v.object({ path: v.string(), place: v.string(), way: listOf(Approach) })),
});

export type ParcelHead = v.InferOutput<typeof ParcelHead>;
