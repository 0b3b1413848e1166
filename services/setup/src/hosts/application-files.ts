// Compares the paths that a service names in `same` between the master and another host, and copies the master's.
import {
  type FileDifference,
  fileDifferences,
  kindOfDifference,
  packageDifferences,
  pathsLostOnMaster,
  pathsToOtherReleases,
} from '@koi/lib/installation/differences';
import {
  type CopyOrder,
  type InstallationRequest,
  Scopes,
} from '@koi/lib/installation/installation-request';
import {
  decodeManifest,
  digestOfManifest,
  type Entry,
  type Manifest,
  shownPath,
} from '@koi/lib/installation/manifest';
import { isInScope, type Scope } from '@koi/lib/installation/scope';
import { isWithin } from '@koi/lib/services/file-directories';
import * as v from 'valibot';
import { answerTo, type Request, type Requester } from './host-request.ts';
import { type Outcome, outcomeOf } from './setup-steps.ts';
import type { Host } from './shell-host.ts';

/** The most changes that are listed. */
const LINES_MAX = 200;

/** A service's paths, which are copied from the master to a host. */
export interface FilesTransfer {
  readonly master: Host;
  readonly host: Host;
  readonly service: string;
  /** As the master has it. */
  readonly scope: Scope;
}

export interface FilesComparison {
  readonly order: CopyOrder;
  /** A line for each change, which begins with +, ~ or -. */
  readonly changes: readonly string[];
  /** Sentences about the host, without a subject. */
  readonly notes: readonly string[];
  /** A sentence for each path that must not be copied. The order leaves these out. */
  readonly obstacles: readonly string[];
}

/** Builds a call of `installation-step`. */
export function installationRequest(host: Host, body: InstallationRequest): Request {
  return { host, command: ['installation-step'], body, locks: body.kind === 'take' };
}

/** Whether a service has the key `same`, by the digests in its report. */
export function hasSameKey({ digests = '' }: { readonly digests?: string | undefined }): boolean {
  return /(^| )same=/.test(digests);
}

export function scopesOn(executor: Requester, host: Host): Promise<Scopes> {
  return answerTo(executor, installationRequest(host, { kind: 'scopes' }), Scopes);
}

function packageNotes(own: Manifest, master: Manifest, from: string): readonly string[] {
  return packageDifferences(own, master).flatMap(({ name, own: present, wanted }) => {
    if (present === undefined)
      return `does not have the package ${name}, but ${from} has version ${wanted?.version}: install it`;
    if (present.state !== 'installed') return `has not finished installing the package ${name}`;
    return wanted === undefined
      ? `has the package ${name}, but ${from} does not`
      : `has ${name} ${present.version}, but ${from} has ${wanted.version}: install the same version on both`;
  });
}

function describeChange({ kind, entry }: FileDifference): string {
  const path = shownPath(entry.path) + (entry.kind === 'directory' ? '/' : '');
  return {
    lacking: `+ ${path}`,
    content: `~ ${path}`,
    access: `~ ${path} (only its owner or mode)`,
    extra: `- ${path}`,
  }[kind];
}

/** Returns where the master's link leads for a path behind one of these links. */
function placeIn(
  { targets }: Manifest,
  links: readonly string[],
  path: string,
): string | undefined {
  const link = links.find((one) => isWithin(path, one));
  return link && (targets[link] ?? link) + path.slice(link.length);
}

function skippedBehind(
  links: readonly string[],
  own: Manifest,
  master: Manifest,
): readonly string[] {
  const all = new Set([...own.scope.skipped, ...master.scope.skipped]);
  return [...all].filter((path) => links.some((link) => isWithin(path, link)));
}

function releaseNotes(
  links: readonly string[],
  own: Manifest,
  master: Manifest,
): readonly string[] {
  return skippedBehind(links, own, master).map((path) => {
    const [before, after] = [own, master].map((one) =>
      shownPath(placeIn(one, links, path) ?? path),
    );
    return (
      `keeps ${before} in its old release, because koi does not copy paths that are meant to differ. ` +
      `If the new release needs it, create ${after} by hand`
    );
  });
}

interface Manifests {
  readonly own: Manifest;
  readonly master: Manifest;
  /** The digest of the host's manifest. */
  readonly expected: string;
  /** What the host has already in the directories to which the master's links lead. */
  readonly present?: readonly Entry[];
}

/** Decides what a copy changes on a host. */
function planCopy(
  { service, scope, master: { name: from } }: Pick<FilesTransfer, 'service' | 'scope' | 'master'>,
  { own, master, expected, present = [] }: Manifests,
): FilesComparison {
  const unequal = packageDifferences(own, master).map(({ name }) => name);
  // A package's programs are its manager's business.
  const isCopied = (entry: Entry) =>
    isWithin(entry.path, '/etc') || !unequal.includes(entry.package ?? '');
  const lost = pathsLostOnMaster(own, master);
  const all = fileDifferences(own, master).filter(
    ({ entry }) => isCopied(entry) && !lost.some((path) => isWithin(entry.path, path)),
  );
  // Writing through the host's link would spoil the release that it has, which a rollback may need.
  const relinked = pathsToOtherReleases(own, master).filter((path) =>
    all.some(({ entry }) => isWithin(entry.path, path)),
  );
  const isRelinked = ({ path }: Entry) => relinked.some((one) => isWithin(path, one));
  const inPlace = all.filter(({ entry }) => !isRelinked(entry));
  const entriesOf = (isExtra: boolean) =>
    inPlace.filter(({ kind }) => (kind === 'extra') === isExtra).map(({ entry }) => entry);
  const releases = master.entries.filter(
    (one) => isRelinked(one) && isCopied(one) && isInScope(one.path, own.scope),
  );
  const written = [...entriesOf(false), ...releases];
  const presentAt = new Map(present.map((one) => [one.path, one]));
  const replaced = releases.flatMap((one) => {
    const entry = presentAt.get(placeIn(master, relinked, one.path) ?? '');
    const kind = entry && kindOfDifference(entry, one);
    return entry && kind ? describeChange({ kind, entry, isOfOtherVersion: true }) : [];
  });
  const changes = [
    ...relinked.map(
      (path) =>
        `~ ${shownPath(path)} (koi copies ${shownPath(master.targets[path] ?? '')}, and points the link to it)`,
    ),
    ...replaced,
    ...inPlace.map(describeChange),
  ];
  const more = changes.length - LINES_MAX;
  return {
    order: { service, scope, expected, written, removed: entriesOf(true), relinked },
    changes: more > 0 ? [...changes.slice(0, LINES_MAX), `and ${more} more`] : changes,
    notes: [...packageNotes(own, master, from), ...releaseNotes(relinked, own, master)],
    obstacles: lost.map((path) => `${shownPath(path)} is missing or empty on the master ${from}`),
  };
}

/** Surveys both hosts, and returns what a copy would change. Changes nothing. */
export async function compareFiles(
  executor: Requester,
  transfer: FilesTransfer,
): Promise<FilesComparison> {
  const { master, host, service } = transfer;
  const survey = async (where: Host, scope = transfer.scope) => {
    const request = installationRequest(where, { kind: 'survey', service, scope });
    return Buffer.from(await answerTo(executor, request, v.string()), 'base64');
  };
  const [own, model] = await Promise.all([survey(host), survey(master)]);
  const manifests = {
    own: decodeManifest(own),
    master: decodeManifest(model),
    expected: digestOfManifest(own),
  };
  const plan = planCopy(transfer, manifests);
  const { relinked } = plan.order;
  if (relinked.length === 0) return plan;
  // The host may have a directory for the master's release already, which its first survey has not seen.
  const placesOf = (paths: readonly string[]) =>
    paths.flatMap((path) => placeIn(manifests.master, relinked, path) ?? []);
  const skipped = placesOf(skippedBehind(relinked, manifests.own, manifests.master));
  const found = await survey(host, { packages: [], paths: placesOf(relinked), skipped });
  return planCopy(transfer, { ...manifests, present: decodeManifest(found).entries });
}

/** Returns the two requests of the pipe that copies the files. The first reads the order from its input. */
export function copyRequests(
  { master, host }: FilesTransfer,
  order?: CopyOrder,
): readonly [Request, Request] {
  return [
    { ...installationRequest(master, { kind: 'pack' }), input: JSON.stringify(order) },
    installationRequest(host, { kind: 'take' }),
  ];
}

/** Compares a new host with the master, copies what differs, and returns the changes as the step's output. */
export async function copyToNewHost(
  executor: Requester,
  transfer: FilesTransfer,
): Promise<Outcome> {
  const { order, changes, notes, obstacles } = await compareFiles(executor, transfer);
  const warnings = [
    ...notes.map((note) => `warning: ${transfer.host.name} ${note}`),
    ...obstacles.map(
      (text) => `warning: ${text}, so ${transfer.host.name} keeps its own files there`,
    ),
  ];
  if (changes.length === 0) return { kind: 'done', notes: warnings };
  const outcome = outcomeOf(await executor.pipe(...copyRequests(transfer, order)), true);
  return outcome.kind === 'done' ? { ...outcome, notes: [...changes, ...warnings] } : outcome;
}
