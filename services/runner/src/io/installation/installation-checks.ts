// Turns the differences between two manifests into the checks `same-packages` and `same-files`. If a standby lacks
// something, a takeover would probably fail, so the check fails. Any other difference is normal during an upgrade, and
// only causes a warning.
import { entryForPackage } from '@koi/lib/config/intended-differences';
import {
  danglingLinks,
  type FileDifference,
  fileDifferences,
  type MountDifference,
  mountDifferences,
  type PackageDifference,
  packageDifferences,
  pathsLostOnMaster,
} from '@koi/lib/installation/differences';
import { isImplied } from '@koi/lib/installation/implied-paths';
import { type Manifest, shownPath } from '@koi/lib/installation/manifest';
import { howToDrop } from '@koi/lib/installation/scope';
import { isOfUnits, isOptional } from '@koi/lib/installation/unit-scope';
import { type Check, SAME_CHECKS } from '@koi/lib/protocol/service-health';
import type { ComparedCheck } from '../../core/comparison-rounds.ts';

const NAMES_SHOWN = 3;

/** The master with which a standby is compared. */
export interface Model {
  readonly host: string;
  readonly manifest: Manifest;
  /** The previous master, if this one may have taken over with the wrong files. */
  readonly unlikeHost?: string;
}

/** Whether this host has a file system at a mount point, or should have one by its /etc/fstab. */
type HasMount = (point: string) => boolean;

interface Finding {
  readonly isFailure: boolean;
  readonly text: string;
}

function listOf(names: readonly string[]): string {
  const more = names.length - NAMES_SHOWN;
  const shown = names.slice(0, NAMES_SHOWN).join(', ');
  return more > 0 ? `${shown} and ${more.toLocaleString('en')} more` : shown;
}

/** Returns one finding for all of these names, or none if there are none. */
function about(names: readonly string[], isFailure: boolean, say: (list: string) => string) {
  return names.length === 0 ? [] : [{ isFailure, text: say(listOf(names)) }];
}

/** Combines findings into one check, the failures first. */
function checkOf(name: string, findings: readonly Finding[], remedy: string): ComparedCheck {
  if (findings.length === 0) return { name, result: 'passed', text: '' };
  const sorted = findings.toSorted((a, b) => Number(b.isFailure) - Number(a.isFailure));
  const cause = sorted.map((one) => one.text).join('; ');
  const text = [cause, remedy].filter(Boolean).join('. ');
  return sorted[0]?.isFailure
    ? { name, result: 'failed', text, cause, prevents: 'serving' }
    : { name, result: 'warning', text };
}

function unfinishedFindings({ packages }: Manifest): readonly Finding[] {
  const changing = packages.filter(({ state }) => state === 'changing');
  const unfinished = packages.filter(({ state }) => state !== 'installed' && state !== 'changing');
  const isRpm = unfinished.some(({ state }) => state === 'installed twice');
  // dpkg cannot configure a package whose files it has not finished unpacking.
  const broken = unfinished.filter(({ state }) => state === 'half-installed');
  const onDebian =
    broken.length === 0
      ? 'dpkg --configure -a'
      : `apt-get install --reinstall ${broken.map(({ name }) => name).join(' ')}`;
  const command = isRpm ? 'dnf remove --duplicates' : onDebian;
  return [
    ...about(
      unfinished.map(({ name, state }) => `${name} is ${state}`),
      true,
      (list) =>
        `the package ${list}: run \`${command}\` to finish its installation. ` +
        'If that fails because of the database, see guides/application-upgrades.md in the manual',
    ),
    ...about(
      changing.map(({ name }) => name),
      false,
      (list) => `the package manager is still working on ${list}`,
    ),
  ];
}

function packageCheck(own: Manifest, { host, manifest }: Model): Check {
  // A package whose installation is unfinished is reported for that, and not for its version.
  const all = packageDifferences(own, manifest).filter(
    (one) => (one.own?.state ?? 'installed') === 'installed',
  );
  const lacking = all.filter((one) => one.own === undefined);
  const extra = all.filter((one) => one.wanted === undefined);
  const other = all.filter(
    (one) => one.own && one.wanted && one.own.version !== one.wanted.version,
  );
  const versions = ({ name, own: present, wanted }: PackageDifference) =>
    `${name} ${present?.version} instead of ${wanted?.version}`;
  const findings = [
    ...about(
      lacking.map(({ fullName, wanted }) => `${fullName} ${wanted?.version}`),
      true,
      (list) => `it lacks the package ${list}, which the master ${host} has`,
    ),
    ...about(other.map(versions), false, (list) => `it has ${list} as on the master ${host}`),
    ...about(
      extra.map(({ name }) => name),
      false,
      (list) => `it has the package ${list}, which the master ${host} lacks`,
    ),
  ];
  const [first] = [...lacking, ...other, ...extra];
  const remedy =
    first &&
    'Install the same versions on both hosts, ' +
      `or list ${entryForPackage(first.name)} in runner.differs if this is intended`;
  return checkOf(SAME_CHECKS.packages, [...unfinishedFindings(own), ...findings], remedy ?? '');
}

/** Whether a standby lacks a file that the application needs. A file that belongs to another version does not count. */
function isMissed({ kind, entry, isOfOtherVersion }: FileDifference): boolean {
  return kind === 'lacking' && entry.kind !== 'directory' && !isOfOtherVersion;
}

function remedyForFiles(
  service: string,
  all: readonly FileDifference[],
  { host, unlikeHost }: Model,
): string {
  if (all.length === 0)
    return "Create the link's target or install its package, or list the link in runner.differs if this is intended";
  const files = all.filter(({ entry }) => entry.kind !== 'directory');
  if (files.length > 0 && files.every(({ isOfOtherVersion }) => isOfOtherVersion))
    return 'The hosts have different versions of the application: install the same version on both';
  const copy = `\`koi-setup copy-config ${service}\``;
  if (!unlikeHost)
    return `Run ${copy} to copy the master's files, or list intended differences in runner.differs`;
  return (
    `${host} already differed from ${unlikeHost} when it took over, so its own files may be the wrong ones. ` +
    `Make the host with the right files master, with --force if necessary, and then run ${copy}`
  );
}

function mountFindings(own: Manifest, { host, manifest }: Model): readonly Finding[] {
  const all = mountDifferences(own, manifest);
  const ofKind = (kind: MountDifference['kind']) =>
    all.filter((one) => one.kind === kind).map(({ path }) => `${shownPath(path)}/`);
  const lacks = (list: string) =>
    `the file system for ${list} is not mounted here, unlike on the master ${host}`;
  return [
    ...about(ofKind('missed'), true, lacks),
    ...about(ofKind('lacking'), false, lacks),
    ...about(
      ofKind('extra'),
      false,
      (list) => `the file system for ${list} is mounted here, but not on the master ${host}`,
    ),
  ];
}

/** A link into a file system that only the master has mounted is no failure, since a takeover may mount it here. */
function linkFindings(
  own: Manifest,
  { host, manifest }: Model,
  hasMount: HasMount,
): readonly Finding[] {
  const { broken = [], unmounted = [] } = Object.groupBy(
    danglingLinks(own, manifest),
    ({ targetMount }) =>
      targetMount === undefined || hasMount(targetMount) ? 'broken' : 'unmounted',
  );
  return [
    ...about(
      broken.map(({ path }) => shownPath(path)),
      true,
      (list) => `the link ${list} is broken, although its target exists on the master ${host}`,
    ),
    ...about(
      unmounted.map(({ path }) => shownPath(path)),
      false,
      (list) =>
        `the link ${list} leads into a file system that only the master ${host} has mounted`,
    ),
  ];
}

function fileCheck(service: string, own: Manifest, model: Model, hasMount: HasMount): Check {
  const { host, manifest } = model;
  const all = fileDifferences(own, manifest);
  const paths = (list: readonly FileDifference[]) => list.map(({ entry }) => shownPath(entry.path));
  const ofKind = (kind: FileDifference['kind']) => all.filter((one) => one.kind === kind);
  const missed = all.filter(isMissed);
  const lacks = (list: string) => `it lacks ${list}, which the master ${host} has`;
  const extra = ofKind('extra').filter(({ entry }) => entry.kind !== 'directory');
  const mounts = mountFindings(own, model);
  const findings = [
    ...mounts,
    ...(missed.length > 0
      ? about(paths(missed), true, lacks)
      : about(paths(ofKind('lacking')), false, lacks)),
    ...linkFindings(own, model, hasMount),
    ...about(
      paths(ofKind('content')),
      false,
      (list) => `the content of ${list} is not the same as on the master ${host}`,
    ),
    ...about(
      paths(ofKind('access')),
      false,
      (list) => `the owner or mode of ${list} is not the same as on the master ${host}`,
    ),
    ...about(
      paths(ofKind('attributes')),
      false,
      (list) => `the ACL or the capabilities of ${list} are not the same as on the master ${host}`,
    ),
    ...about(paths(extra), false, (list) => `it has ${list}, which the master ${host} lacks`),
  ];
  if (mounts.length > 0) {
    const remedy =
      'Mount it on both hosts, or list the mount point in runner.differs if this is intended';
    return checkOf(SAME_CHECKS.files, findings, remedy);
  }
  const lost = pathsLostOnMaster(own, manifest);
  const otherwise = [...new Set(lost.map((path) => howToDrop(path, manifest.scope)))].join(', or ');
  const remedy =
    lost.length === 0
      ? remedyForFiles(service, all, model)
      : `${listOf(lost.map(shownPath))} is missing or empty on the master ${host}, ` +
        'so this host may have the only good copy. ' +
        `Restore it on the master, or ${otherwise}`;
  return checkOf(SAME_CHECKS.files, findings, remedy);
}

function isNamed({ scope }: Manifest, { name }: Check): boolean {
  return (name === SAME_CHECKS.packages ? scope.packages : scope.paths).length > 0;
}

/** Returns the checks of a standby that has the master's manifest. */
export function comparedChecks(
  service: string,
  own: Manifest,
  model: Model,
  hasMount: HasMount = () => false,
): readonly ComparedCheck[] {
  const checks = [packageCheck(own, model), fileCheck(service, own, model, hasMount)];
  return checks.filter((check) => isNamed(own, check));
}

/** Returns the checks that need no other host: whether this one has all that the service names. */
export function ownChecks(own: Manifest): readonly Check[] {
  const { scope, packages, entries } = own;
  const absent = scope.packages.filter((name) => !packages.some((one) => one.name === name));
  const nowhere = scope.paths.filter(
    (path) =>
      !isOptional(path, scope) &&
      !isImplied(path, scope) &&
      !entries.some((one) => one.path === path),
  );
  const listed = nowhere.filter((path) => !isOfUnits(path, scope));
  const ofUnits = nowhere.filter((path) => isOfUnits(path, scope));
  const checks = [
    checkOf(
      SAME_CHECKS.packages,
      [
        ...unfinishedFindings(own),
        ...about(
          absent,
          true,
          (list) => `it lacks the package ${list}: install it, or remove it from same.packages`,
        ),
      ],
      '',
    ),
    checkOf(
      SAME_CHECKS.files,
      [
        ...about(listed.map(shownPath), true, (list) => `it lacks ${list}`),
        // Only the master's files show whether a standby should have it already.
        ...about(ofUnits.map(shownPath), false, (list) => `it lacks ${list}, which its unit needs`),
      ],
      listed.length > 0
        ? 'Create it, or remove it from same.paths'
        : 'Restore it, or correct the unit',
    ),
  ];
  return checks.filter((check) => isNamed(own, check));
}
