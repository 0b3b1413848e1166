// What a host tells koi about its files: checks, positions, and on the master the standbys.
import { quotePath } from '@koi/lib/base/quote-path';
import { type Duration, describeDuration } from '@koi/lib/base/time';
import { ASIDE_CHECK } from '@koi/lib/protocol/service-health';
import { type Check, checkOf } from '../../core/facts/check.ts';
import type { Invocation } from '../../core/facts/invocation.ts';
import type { Reports } from '../../core/facts/move.ts';
import { howToAccept } from '../../core/rules/accepted-losses.ts';
import { roomChecks } from '../../core/rules/disk-room.ts';
import { firstHostChecks } from '../../core/rules/first-host.ts';
import type { Directory, FilesSituation, Following, Serving } from './snapshot.ts';
import { incompleteOf, tokensIn, valueFor, whyIncomplete } from './value.ts';

/** R4: a standby that is further behind would lose more than the last seconds. */
const BEHIND_MAX: Duration = 15_000;

/** Errors are usual for a moment after a change of the master. */
const TROUBLE_SHOWS_AFTER: Duration = 5_000;

/** Files that are set aside are counted no further. */
export const ASIDE_MAX = 1_000;

/** Once a check's list of paths is this many characters long, no more paths are added. */
const NAMES_LENGTH = 330;

/** Returns how recent this host's files are, in koi's form. It is "0" unless they are complete. */
export function positionOf({ directories, invocation, mark }: FilesSituation): string {
  const isComplete = whyIncomplete(directories, invocation.value) === undefined;
  return isComplete ? `${Math.max(1, mark.epoch)}.${mark.number}` : '0';
}

/** Before the first master, `first-host` comes first, and then the host with the most files. */
function dataOf(situation: FilesSituation): string {
  const { invocation, directories } = situation;
  // Files with wrong owners count less than any other complete copy.
  if (invocation.value !== '')
    return `${situation.mark.unknownOwners.length > 0 ? '0.' : ''}${positionOf(situation)}`;
  const files = directories.reduce((sum, one) => sum + (one.files ?? 0), 0);
  return `0.${Number(invocation.firstHost === invocation.host)}.${files}`;
}

function firstOf({ directories }: FilesSituation, textOf: (one: Directory) => string | undefined) {
  return directories.map(textOf).find((text) => text !== undefined);
}

function acceptance({ stateDirectory }: FilesSituation): string {
  return `touch ${quotePath(`${stateDirectory}/accept`)}`;
}

function describeAside({ filesAside, stateDirectory, service }: FilesSituation) {
  const { last, other } = filesAside;
  const count = last + other;
  if (count === 0) return undefined;
  const files =
    count === 1 ? '1 file is' : `${count}${count < ASIDE_MAX ? '' : ' or more'} files are`;
  const command = `koi-setup restore-files ${quotePath(service)}`;
  const advice =
    last > 0
      ? `Run ${command}: it restores the last writes of a failed master, and tells you what to do with the rest`
      : 'Such files were usually written on a standby, or before the host joined the cluster. ' +
        `To list them, run ${command} --all --dry-run. To clear this warning, use --dismiss`;
  return (
    `${files} set aside in ${stateDirectory}/aside, because the master has a different version or none at all. ` +
    `${advice}`
  );
}

function describeOwners({ mark, invocation }: FilesSituation): string | undefined {
  const names = mark.unknownOwners.map((owner) =>
    owner.replace(/^passwd/, 'user').replace(':', ' '),
  );
  if (names.length === 0) return undefined;
  const remedy = `add the accounts${invocation.isPromoted ? ', and use chown to give them those files' : ''}`;
  return `this host has no ${names.join(' and no ')}, so some files have only a numeric owner or group: ${remedy}`;
}

/** Describes the data whose copies can be inconsistent, except the kinds in `mayLose`. Undefined if there are none. */
export function describeRisk(
  directories: readonly Directory[],
  mayLose: readonly string[],
): string | undefined {
  const open = directories
    .flatMap(({ fragile }) => fragile)
    .filter(({ kind }) => !mayLose.includes(kind));
  if (open.length === 0) return undefined;
  const paths = open.slice(0, NAMES_LENGTH).map(({ path }) => path);
  const named = paths.filter((_, index) => paths.slice(0, index).join().length < NAMES_LENGTH);
  const more = open.length - named.length;
  const names = `${named.join(', ')}${more > 0 ? ` and ${more} more (listed in koi-runner's log)` : ''}`;
  const kinds = [...new Set(open.map(({ kind }) => kind))].join(' and ');
  const remedy = `Put such data on a mirrored disk with the agent drbd, exclude it, ${howToAccept(kinds)}`;
  return `a failover can corrupt ${names}, because its files are copied one by one. ${remedy}`;
}

/** Returns the line of a dry run about one directory. */
export function describePlan(directory: Directory, invocation: Invocation): string {
  const { path, exists, files, key } = directory;
  const { host, firstHost, master, value } = invocation;
  const source = (value === '' && firstHost) || master?.name || host;
  const here = exists
    ? `${path} has ${files} ${files === 1 ? 'file' : 'files'}`
    : `${path} does not exist`;
  const plan =
    source === host
      ? `it will be copied from this host to the other hosts${tokensIn(value).has(key) ? ', if it is complete' : ''}`
      : `it will become a copy of the directory on ${source}, and files that differ will be set aside`;
  return `${here}: ${plan}`;
}

/** The checks of every role. `missing`: a directory that the master cannot adopt. */
function commonChecks(situation: FilesSituation, missing?: string): readonly Check[] {
  const { now, fault, invocation } = situation;
  const refusal = fault ?? firstOf(situation, (one) => one.refusal) ?? missing;
  return [
    ...roomChecks(situation.room, now),
    checkOf('can-copy', 'failed', refusal, now),
    checkOf(
      'knows-owners',
      'failed',
      describeOwners(situation),
      now,
      invocation.isPromoted ? undefined : 'serving',
    ),
    checkOf(ASIDE_CHECK, 'warning', describeAside(situation), now),
    ...firstHostChecks(invocation, now),
  ];
}

function masterChecks(situation: FilesSituation): readonly Check[] {
  const { directories, invocation, now } = situation;
  const value = valueFor(directories, invocation.value);
  const lack = whyIncomplete(directories, value);
  const loss =
    lack &&
    `${lack}, so the standbys are keeping their copies of it. To switch over to one of them, run koi-admin ` +
      `promote HOST. If the change was intended, run this on ${invocation.host}: ${acceptance(situation)}`;
  const missing = firstOf(situation, ({ path, exists }) =>
    exists || lack
      ? undefined
      : `the directory ${path} does not exist: create it, or correct the setting`,
  );
  const unwatched = firstOf(situation, (one) => one.unwatched);
  const delay = unwatched && `some files are copied only once a minute: ${unwatched}`;
  return [
    checkOf('has-all-files', 'failed', loss, now, 'serving'),
    ...commonChecks(situation, missing),
    checkOf('plain-files', 'failed', describeRisk(directories, situation.mayLose), now),
    checkOf('sees-changes', 'warning', delay, now),
  ];
}

export function masterReports(situation: FilesSituation, { standbys }: Serving): Reports {
  const { directories, invocation } = situation;
  const value = valueFor(directories, invocation.value);
  // R2: a complete copy stays in the set however far it lags, since only a member can take over.
  const hosts = standbys
    .filter(({ host, isComplete }) => isComplete ?? invocation.inSync?.members.includes(host))
    .map(({ host }) => host);
  return {
    data: dataOf(situation),
    ...(value !== invocation.value && { keep: value }),
    ...(value !== '' && { replicas: { commits: 'off', hosts } }),
    lags: standbys.map(({ host, lackedBytes, behind }) => ({
      host,
      unflushed: BigInt(lackedBytes),
      delay: behind,
    })),
    checks: masterChecks(situation),
  };
}

function followingChecks(role: Following, isComplete: boolean, now: number): readonly Check[] {
  const { master, behind, trouble } = role;
  const isLate = isComplete && behind > BEHIND_MAX;
  const cause = trouble ?? 'it is still copying or comparing files';
  const text = isComplete
    ? `it may be missing the files that were written on ${master.name} in the last ${describeDuration(behind)}: ` +
      `${cause}`
    : cause;
  const isShown = isLate || (trouble !== undefined && behind > TROUBLE_SHOWS_AFTER);
  return [checkOf('follows', isLate ? 'failed' : 'warning', isShown ? text : undefined, now)];
}

/** Says why a standby has no complete copy, and what happens next. */
function describeLack(situation: FilesSituation): string | undefined {
  const { directories, invocation, role } = situation;
  const lack = whyIncomplete(directories, invocation.value);
  const [first] = incompleteOf(directories, invocation.value);
  if (first?.lack === 'unmounted')
    return `${lack}: mount it. If it has moved for good, run this on ${invocation.host}: ${acceptance(situation)}`;
  if (first === undefined || role.kind !== 'following') return lack;
  return `${lack}: ${role.trouble ?? `koi is copying it from ${role.master.name}`}`;
}

export function standbyReports(situation: FilesSituation): Reports {
  const { invocation, role, now } = situation;
  const lack = describeLack(situation);
  const isFollowing = role.kind === 'following';
  const isCopying =
    isFollowing && role.bytes > 0 && (lack !== undefined || role.behind > BEHIND_MAX);
  const isSealing = invocation.isSealing && invocation.value !== '';
  return {
    data: dataOf(situation),
    ...(isSealing && { position: positionOf(situation), replicas: { commits: 'off', hosts: [] } }),
    ...(isCopying && {
      progress: {
        activity: `is copying the files from ${role.master.name}`,
        bytes: { done: role.bytes, total: undefined },
        trouble: role.trouble,
      },
    }),
    checks: [
      checkOf('has-all-files', 'failed', lack, now),
      ...commonChecks(situation),
      ...(isFollowing ? followingChecks(role, lack === undefined, now) : []),
    ],
  };
}
