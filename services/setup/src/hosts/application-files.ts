// Compares the paths that a service names in `same` between the master and another host, and copies the master's.
import { dirname, resolve } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import {
  mountDifferences,
  packageDifferences,
  pathsLostOnMaster,
} from '@koi/lib/installation/differences';
import {
  type CopyOrder,
  type CopyPart,
  type InstallationRequest,
  Location,
  Scopes,
} from '@koi/lib/installation/installation-request';
import { decodeManifest, type Manifest, shownPath } from '@koi/lib/installation/manifest';
import { howToDrop, isInScope, rootOf, type Scope } from '@koi/lib/installation/scope';
import { isOfUnits } from '@koi/lib/installation/unit-scope';
import { isWithin } from '@koi/lib/services/file-directories';
import { namesUnits } from '@koi/lib/settings/setting-digests';
import * as v from 'valibot';
import { changesOf, describePart, partsOf } from './copy-plan.ts';
import { entryIn, type Route, routeOf } from './copy-route.ts';
import { answerTo, type Request, type Requester } from './host-request.ts';
import { applicationOf, whyIncomplete } from './lone-programs.ts';
import { type Outcome, outcomeOf, waitOutcome } from './setup-steps.ts';
import type { Host } from './shell-host.ts';
import { doubtAbout } from './source-doubts.ts';

/** How long the copy to a new host waits for the result of the master's checks. */
const RESULT_MAX: Duration = 60_000;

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
  /** A sentence for each path that must not be copied, with the remedy. The order leaves these out. */
  readonly obstacles: readonly string[];
}

/** Builds a call of `installation-step`. */
export function installationRequest(host: Host, body: InstallationRequest): Request {
  return { host, command: ['installation-step'], body, locks: body.kind === 'receive' };
}

/** Whether a service has the key `same` or systemd units, by the digests in its report. */
export function hasComparedFiles({
  digests = '',
}: {
  readonly digests?: string | undefined;
}): boolean {
  return namesUnits(digests) || /(^| )same=/.test(digests);
}

export function scopesOn(executor: Requester, host: Host): Promise<Scopes> {
  return answerTo(executor, installationRequest(host, { kind: 'scopes' }), Scopes);
}

/** Describes how a host's packages differ from those of the master, which is named `from`. */
function packageNotes(own: Manifest, master: Manifest, from: string): readonly string[] {
  return packageDifferences(own, master).flatMap(({ fullName: name, own: present, wanted }) => {
    if (present === undefined)
      return `does not have the package ${name}, but ${from} has version ${wanted?.version}: install it`;
    if (present.state !== 'installed') return `has not finished installing the package ${name}`;
    return wanted === undefined
      ? `has the package ${name}, but ${from} does not`
      : `has ${name} ${present.version}, but ${from} has ${wanted.version}: install the same version on both`;
  });
}

async function surveyOn(
  executor: Requester,
  host: Host,
  { service, scope }: FilesTransfer,
  redirected = {},
) {
  const request = installationRequest(host, { kind: 'survey', service, scope, redirected });
  return decodeManifest(Buffer.from(await answerTo(executor, request, v.string()), 'base64'));
}

/** Returns the route of a path, or why it cannot be copied. */
async function findRoute(
  executor: Requester,
  transfer: FilesTransfer,
  path: string,
  own: Manifest,
  master: Manifest,
) {
  const locate = (host: Host, path: string) =>
    answerTo(executor, installationRequest(host, { kind: 'locate', path }), Location);
  const sideOf = async (host: Host, { mounts, entries }: Manifest) => ({
    ...(await locate(host, path)),
    host: host.name,
    mount: mounts?.[path],
    hasFiles: entries.some((one) => one.path.startsWith(`${path}/`)),
  });
  const [here, there] = await Promise.all([
    sideOf(transfer.host, own),
    sideOf(transfer.master, master),
  ]);
  const link = entryIn(there, there.at);
  const linked =
    link?.kind === 'link'
      ? await locate(transfer.host, resolve(dirname(here.at), link.content))
      : undefined;
  const isCopied = (place: string) =>
    [own, master].every(({ scope }) => isInScope(place, scope) && rootOf(place, scope) !== path);
  return routeOf(path, here, there, linked, isCopied);
}

/** Returns why a unit's program must not be copied without the rest of its directory, or undefined if it may. */
async function objectionToLoneProgram(executor: Requester, transfer: FilesTransfer, route: Route) {
  const directory = applicationOf(route.source);
  if (directory === undefined) return undefined;
  const whole = { ...transfer, scope: { packages: [], paths: [directory], skipped: [] } };
  const scopes = (await scopesOn(executor, transfer.master)).map(({ scope }) => scope);
  // A large application must not keep the other paths from being copied.
  return await Promise.all(
    [transfer.host, transfer.master].map((one) => surveyOn(executor, one, whole)),
  ).then(
    ([own, master]) => own && master && whyIncomplete(directory, own, master, scopes),
    (error) =>
      `koi cannot check the rest of ${shownPath(directory)}: install the master's release there (${messageOf(error)})`,
  );
}

/** Surveys both hosts, and returns what a copy would change. Changes nothing. */
export async function compareFiles(
  executor: Requester,
  transfer: FilesTransfer,
): Promise<FilesComparison> {
  const {
    service,
    scope,
    master: { name: from },
  } = transfer;
  const [own, master] = await Promise.all([
    surveyOn(executor, transfer.host, transfer),
    surveyOn(executor, transfer.master, transfer),
  ]);
  const lost = pathsLostOnMaster(own, master);
  const redirected: Record<string, string> = {};
  const notes = [
    ...packageNotes(own, master, from),
    ...mountDifferences(own, master).map(
      ({ path }) =>
        `keeps ${shownPath(path)} as it is, because only one of the two hosts has mounted it`,
    ),
  ];

  /** Returns the parts of the copy for one path, or why it cannot be copied. */
  async function planPath(path: string): Promise<readonly CopyPart[] | string> {
    const isOfUnit = isOfUnits(path, scope);
    const otherwise = howToDrop(path, scope);
    if (lost.includes(path))
      return `it is missing or empty on the master ${from}: restore it there, or ${otherwise}`;
    if (changesOf(path, own, master).length === 0) return [];
    const route = await findRoute(executor, transfer, path, own, master);
    if (typeof route === 'string') return route;
    if (route.isLinkOnly) return partsOf(route, []);
    const incomplete = isOfUnit
      ? await objectionToLoneProgram(executor, transfer, route)
      : undefined;
    if (incomplete !== undefined) return incomplete;
    // The host may have a directory for the master's release already, which its first survey has not seen.
    const present = route.link
      ? await surveyOn(executor, transfer.host, transfer, { [path]: route.target })
      : own;
    if (route.link && !present.scope.paths.includes(path)) return [];
    if (present.mounts?.[path] === 'missing')
      return `the file system for ${shownPath(route.target)} is not mounted: mount it`;
    const changes = changesOf(path, present, master);
    if (typeof changes === 'string') return changes;
    if (route.link) redirected[path] = route.target;
    for (const one of new Set(
      route.link && path in own.targets ? [...own.scope.skipped, ...master.scope.skipped] : [],
    ))
      if (isWithin(one, path))
        notes.push(
          `keeps ${shownPath(one)} in its old release, since koi does not copy it. ` +
            'If the new release needs it, create it by hand',
        );
    return partsOf(route, changes);
  }

  const parts: CopyPart[] = [];
  const obstacles: string[] = [];
  for (const path of master.scope.paths) {
    const plan = await planPath(path);
    if (typeof plan !== 'string') parts.push(...plan);
    else
      obstacles.push(
        `${shownPath(path)} cannot be copied to ${transfer.host.name}, because ${plan}`,
      );
  }
  const changes = [...new Set(parts.flatMap(describePart))];
  return { order: { service, scope, redirected, parts }, changes, notes, obstacles };
}

/** Returns the two requests of the pipe that copies the files. The first reads the order from its input. */
export function copyRequests(
  { master, host }: FilesTransfer,
  order?: CopyOrder,
): readonly [Request, Request] {
  return [
    { ...installationRequest(master, { kind: 'send' }), input: JSON.stringify(order) },
    installationRequest(host, { kind: 'receive' }),
  ];
}

/**
 * Compares a new host with the master, copies what differs, and returns the changes as the step's output. If the
 * master's files are in doubt, the host keeps its own: it may be the former master, with the only correct ones.
 * `waited`: the time since the first attempt.
 */
export async function copyToNewHost(
  executor: Requester,
  transfer: FilesTransfer,
  waited: Duration,
): Promise<Outcome> {
  const { master, host, service } = transfer;
  const { order, changes, notes, obstacles } = await compareFiles(executor, transfer);
  const warnings = [
    ...notes.map((note) => `warning: ${host.name} ${note}`),
    ...obstacles.map((text) => `warning: ${text}`),
  ];
  if (changes.length === 0) return { kind: 'done', notes: warnings };
  const source = { master: master.name, service, kind: 'application' } as const;
  const doubt = doubtAbout(source, await executor.cluster(master));
  if (doubt?.kind === 'pending' && waited < RESULT_MAX) return waitOutcome(doubt.cause);
  if (doubt !== undefined) {
    const skip = `warning: ${host.name} keeps its own files for now: ${doubt.cause}`;
    const remedy = `To copy them later, run \`koi-setup copy-config ${service}\`.`;
    return { kind: 'done', notes: [skip, remedy, ...warnings] };
  }
  const outcome = outcomeOf(await executor.pipe(...copyRequests(transfer, order)), true);
  return outcome.kind === 'done' ? { ...outcome, notes: [...changes, ...warnings] } : outcome;
}
