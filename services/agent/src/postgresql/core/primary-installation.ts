// T5: checks that the primary's host has everything that its databases use. A comparison between hosts cannot reveal
// such a fault if the other hosts are down, or have the same fault.
import type { Instant } from '@koi/lib/base/time';
import { type Check, checkOf } from '../../core/facts/check.ts';
import { isOlder, listed, shortened } from '../../core/rules/differences.ts';
import { isOutdated, type Usage } from './installed-differences.ts';
import { libraryName, type Profile } from './server-profile.ts';

const NAMES_MAX = 3;

/** The result of a search of the databases. */
export interface Usages {
  readonly usages: readonly Usage[];
  /** The error of the first database that could not be read. */
  readonly failure: string | undefined;
}

/**
 * Returns a text that changes whenever the host's installation does. A database can only begin to lack something after
 * such a change.
 */
export function installationOf({ sorters, extensions, libraries, locales }: Profile): string {
  return JSON.stringify([sorters, extensions, libraries, locales]);
}

function sortingFault({ databases }: Profile, usages: readonly Usage[]): string | undefined {
  const outdated = [
    ...databases.filter(isOutdated).map((one) => ({
      ...one,
      database: one.name,
      what: `the database ${one.name}`,
      refresh: 'ALTER DATABASE ... REFRESH COLLATION VERSION',
    })),
    ...usages.flatMap(({ database, collations }) =>
      collations.filter(isOutdated).map((one) => ({
        ...one,
        database,
        what: `the collation ${one.name} in ${database}`,
        refresh: 'ALTER COLLATION ... REFRESH VERSION',
      })),
    ),
  ];
  const [first] = outdated;
  if (first === undefined) return undefined;
  const { what, recorded, actual, refresh } = first;
  const places = new Set(
    outdated.filter((one) => one.refresh === refresh).map((one) => one.database),
  );
  return (
    `${what} has collation version ${recorded}, but this host has version ${actual}, ` +
    'so queries may miss rows, and unique indexes may admit duplicates. ' +
    `Run REINDEX DATABASE and then ${refresh} in: ${listed([...places], NAMES_MAX)}`
  );
}

interface MissingSoftware {
  /** The name by which the setting `differs` refers to it. */
  readonly name: string;
  readonly database: string;
  readonly what: string;
}

function missingSoftware(own: Profile, usages: readonly Usage[]): readonly MissingSoftware[] {
  const ofLocales = (database: string, locales: readonly string[]) =>
    locales.map((name) => ({ name, database, what: `the locale ${shortened(name)}` }));
  const isInstalled = (used: Usage['extensions'][number]) =>
    own.extensions.some(
      ({ name, version }) => name === used.name && !isOlder(version, used.version),
    );
  return [
    ...own.databases.flatMap(({ name, locales }) =>
      ofLocales(
        name,
        locales.filter((one) => own.unusableLocales.includes(one)),
      ),
    ),
    ...usages.flatMap(({ database, extensions, libraries, unusableLocales }) => [
      ...ofLocales(database, unusableLocales),
      ...extensions
        .filter((one) => !isInstalled(one))
        .map(({ name, version }) => ({ name, database, what: `the extension ${name} ${version}` })),
      // The profile lists only the files directly in $libdir.
      ...libraries
        .filter((written) => /^\$libdir\/[^/]+$/.test(written))
        .map(libraryName)
        .filter((name) => !own.libraries.includes(name))
        .map((name) => ({ name, database, what: `the library ${name}.so` })),
    ]),
  ];
}

function missingSoftwareFault(
  own: Profile,
  found: Usages,
  differs: readonly string[],
): string | undefined {
  const intended = new Set(differs.map((name) => name.toLowerCase()));
  const lack = missingSoftware(own, found.usages).find(
    ({ name }) => !intended.has(name.toLowerCase()),
  );
  if (lack === undefined)
    return found.failure && `koi cannot find out what the databases use: ${found.failure}`;
  return (
    `the database ${lack.database} uses ${lack.what}, which this host lacks. ` +
    `Install it. If nothing needs it, add ${lack.name} to the "differs" setting`
  );
}

/**
 * Returns the primary's installation checks that have not passed. A fault that causes wrong query results is a failure,
 * whatever `differs` says. Missing software is only a warning, since many databases contain leftovers that nobody uses.
 */
export function installationChecks(
  own: Profile,
  found: Usages,
  differs: readonly string[],
  now: Instant,
): readonly Check[] {
  const [sorting, lack] = [
    sortingFault(own, found.usages),
    missingSoftwareFault(own, found, differs),
  ];
  return [
    ...(sorting === undefined ? [] : [checkOf('sorts-correctly', 'failed', sorting, now)]),
    ...(lack === undefined ? [] : [checkOf('has-used-software', 'warning', lack, now)]),
  ];
}
