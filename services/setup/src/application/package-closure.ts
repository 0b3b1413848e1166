// Finds the packages that a new host needs to match this one. A name alone is not enough: for `redmine`, apt would
// choose the SQLite variant, whichever one this host has.
import { readdirSync } from 'node:fs';
import { MISSING, unless } from '@koi/lib/base/files';
import {
  installedPackages,
  packageManager,
  queryPackages,
} from '@koi/lib/installation/installed-packages';
import type { PackageSets, WantedPackage } from '@koi/lib/services/joining-request';
import { DBCONFIG, loginNamesHere } from './database-logins.ts';

/** A package of dpkg. `needs`: the names in its dependencies and recommendations, with all alternatives. */
export interface RelatedPackage {
  readonly name: string;
  readonly version: string;
  readonly source: string;
  readonly needs: readonly string[];
  readonly provides: readonly string[];
}

const FIELDS = [
  'db:Status-Status',
  'Package',
  'Version',
  'source:Package',
  'Provides',
  'Depends',
  'Pre-Depends',
  'Recommends',
];

function namesIn(relations: string): readonly string[] {
  return relations.split(/[,|]/).flatMap((one) => /[a-z0-9][\w.+-]*/.exec(one)?.[0] ?? []);
}

/** Returns the installed packages, each with its dependencies and the names that it provides. */
function relatedPackages(): readonly RelatedPackage[] {
  const lines = queryPackages(`${FIELDS.map((field) => `\${${field}}`).join('\t')}\n`, []).split(
    '\n',
  );
  return lines.flatMap((line) => {
    const [state, name = '', version = '', source = '', provides = '', ...needs] = line.split('\t');
    if (state === 'not-installed' || state === 'config-files' || name === '') return [];
    return { name, version, source, provides: namesIn(provides), needs: namesIn(needs.join(',')) };
  });
}

/**
 * Returns the named packages among `all`, and those that they need, directly or not. `configured`: the packages that
 * have set up a database.
 */
export function closureOf(
  names: readonly string[],
  all: readonly RelatedPackage[],
  configured: readonly string[],
): readonly WantedPackage[] {
  const byName = new Map(all.map((one) => [one.name, one]));
  const named = names.flatMap((name) => byName.get(name) ?? []);
  const found = new Set(named);
  for (const { needs } of found)
    for (const name of needs)
      for (const one of byName.has(name)
        ? [byName.get(name)]
        : all.filter(({ provides }) => provides.includes(name)))
        if (one !== undefined) found.add(one);
  const sources = named.map(({ source }) => source);
  const withDatabase = configured.map((name) => byName.get(name)?.source);
  return [...found].map(({ name, version, source }) => ({
    name,
    version,
    role: names.includes(name) ? 'named' : sources.includes(source) ? 'sibling' : 'needed',
    usesDatabase: withDatabase.includes(source),
  }));
}

/** Returns this host's packages for these database servers and applications. Names that it lacks are left out. */
export function packageSetsHere(
  servers: readonly string[],
  applications: readonly string[],
): PackageSets {
  const manager = packageManager();
  if (manager === 'rpm') {
    // dnf adds the dependencies. Unlike Debian's, its packages leave no choice of the database to them.
    const wanted = (names: readonly string[]) =>
      installedPackages(names).map(
        ({ name, version }) => ({ name, version, role: 'named', usesDatabase: false }) as const,
      );
    return { manager, servers: wanted(servers), applications: wanted(applications) };
  }
  const all = relatedPackages();
  const logins = (unless(MISSING, () => readdirSync(DBCONFIG)) ?? []).map((name) =>
    name.replace(/\.conf$/, ''),
  );
  const configured = all
    .filter((one) => logins.length > 0 && loginNamesHere(one).some((name) => logins.includes(name)))
    .map(({ name }) => name);
  return {
    manager,
    servers: closureOf(servers, all, configured),
    applications: closureOf(applications, all, configured),
  };
}
