// What the databases use, and a standby's host lacks: extensions, libraries and locales (T5).
import { bothValues, type Difference, isOlder, shortened } from '../../core/rules/differences.ts';
import { type CollationVersions, libraryName, type ProfilePair } from './server-profile.ts';

/** The name under which a difference between collation libraries is reported. */
export const COLLATION_VERSIONS = 'collation-versions';

export interface UsedCollation extends CollationVersions {
  readonly name: string;
  /** The collation's locale if the C library provides it, or else null. */
  readonly locale: string | null;
}

/** What one database uses. A standby reads that in its own copy of the catalogs. */
export interface Usage {
  readonly database: string;
  readonly extensions: readonly { readonly name: string; readonly version: string }[];
  readonly libraries: readonly string[];
  readonly collations: readonly UsedCollation[];
  readonly unusableLocales: readonly string[];
}

/**
 * Whether koi has to search the databases for what they use: true if the primary has an extension, library, locale or
 * collation version that this host lacks.
 */
export function needsUsage({ here, primary }: ProfilePair): boolean {
  const all = ({ extensions, libraries, locales, sorters }: ProfilePair['here']) => [
    ...extensions.map(({ name, version }) => `extension ${name} ${version}`),
    ...libraries.map((name) => `library ${name}`),
    ...locales.map((name) => `locale ${name}`),
    sorters,
  ];
  const own = new Set(all(here));
  return all(primary).some((one) => !own.has(one));
}

function extensionDifferences({ here, primary }: ProfilePair, usage: Usage): readonly Difference[] {
  const { name: host } = primary.host;
  return usage.extensions.flatMap(({ name, version }): readonly Difference[] => {
    const [own, wanted] = [here, primary].map(
      ({ extensions }) => extensions.find((one) => one.name === name)?.version,
    );
    if (wanted === undefined || own === wanted) return [];
    const uses = `the database ${usage.database} uses the extension ${name} ${version}`;
    const fault =
      own === undefined
        ? `${name}.control is missing on this host`
        : bothValues('the installed version', own, wanted, host);
    return [
      {
        name,
        turnsAway: own === undefined || isOlder(own, version),
        text: `${uses}, but ${fault}`,
        remedy: `Install the same package as on ${host}`,
      },
    ];
  });
}

function libraryDifferences({ here, primary }: ProfilePair, usage: Usage): readonly Difference[] {
  return usage.libraries
    .map(libraryName)
    .filter((name) => primary.libraries.includes(name) && !here.libraries.includes(name))
    .map((name) => ({
      name,
      turnsAway: true,
      text:
        `the database ${usage.database} uses a library that is missing on this host: ` +
        `${here.libraryDirectory}/${name}.so`,
      remedy: `Install the same package as on ${primary.host.name}`,
    }));
}

function lackingLocale(locale: string, database: string): Difference {
  return {
    name: locale,
    turnsAway: true,
    text: `the database ${database} uses the locale ${shortened(locale)}, which this server cannot load`,
    remedy: 'Generate it, for example with dpkg-reconfigure locales, and run koi-admin restart',
  };
}

function otherSorting(
  what: string,
  { recorded, actual }: CollationVersions,
  host: string,
): Difference {
  return {
    name: COLLATION_VERSIONS,
    turnsAway: true,
    text: `${what} has collation version ${recorded}, but this host has version ${actual}, so indexes may miss rows`,
    remedy: `Install the same versions of the C library and ICU as on ${host}`,
  };
}

/** Whether this host sorts with another version of a library than the one that has built the indexes. */
export function isOutdated({ recorded, actual }: CollationVersions): boolean {
  return recorded !== null && actual !== null && recorded !== actual;
}

function databaseDifferences({ here, primary }: ProfilePair): readonly Difference[] {
  const wanted = new Map(primary.databases.map((database) => [database.name, database]));
  return here.databases.flatMap((database) => {
    const there = wanted.get(database.name);
    if (there === undefined) return [];
    const locale = database.locales.find(
      (one) => here.unusableLocales.includes(one) && !primary.unusableLocales.includes(one),
    );
    if (locale !== undefined) return [lackingLocale(locale, database.name)];
    return isOutdated(database) && database.actual !== there.actual
      ? [otherSorting(`the database ${database.name}`, database, primary.host.name)]
      : [];
  });
}

function collationDifferences({ here, primary }: ProfilePair, usage: Usage): readonly Difference[] {
  const { database, collations, unusableLocales } = usage;
  const outdated = here.sorters === primary.sorters ? [] : collations.filter(isOutdated);
  return [
    ...unusableLocales.map((locale) => lackingLocale(locale, database)),
    ...outdated.map((one) =>
      otherSorting(`the collation ${one.name} in ${database}`, one, primary.host.name),
    ),
  ];
}

/**
 * Returns a difference for each extension, library, locale or collation that a database uses, and that this host lacks
 * or has in another version than the primary.
 */
export function installedDifferences(
  pair: ProfilePair,
  usages: readonly Usage[],
): readonly Difference[] {
  return [
    ...databaseDifferences(pair),
    ...usages.flatMap((usage) => [
      ...extensionDifferences(pair, usage),
      ...libraryDifferences(pair, usage),
      ...collationDifferences(pair, usage),
    ]),
  ];
}
