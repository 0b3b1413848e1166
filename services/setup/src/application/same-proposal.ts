// Proposes the key `same` for a new service: the packages that own its units and its copied directories, their
// configuration in /etc, and the packages that have added files there, such as the modules of a web server.
// Modules bring their own configuration, as mod_php brings /etc/php.
import { dirname } from 'node:path';
import type { SameSetting } from '@koi/lib/base/service-action';
import { pathsTo } from '@koi/lib/installation/differences';
import { pathsImpliedBy, runsPhp } from '@koi/lib/installation/implied-paths';
import { isWithin } from '@koi/lib/services/file-directories';
import { objectionToComparedPath } from '@koi/lib/settings/same-setting';
import { DBCONFIG } from './database-logins.ts';

/** What a proposal is made from. */
export interface ProposalFacts {
  /** The files and directories of each installed package. */
  readonly files: ReadonlyMap<string, readonly string[]>;
  /** For each of the service's units, the file that defines it, and the programs in its `ExecStart`. */
  readonly units: readonly { readonly file: string; readonly programs: readonly string[] }[];
  readonly directories: readonly string[];
  /** What the host's services manage already. */
  readonly managed: readonly string[];
  kindOf(path: string): 'file' | 'directory' | undefined;
  /** The names under which dbconfig-common may keep a package's login. */
  loginNamesOf(name: string): readonly string[];
}

/** These own units and directories of many unrelated programs. */
const SYSTEM_PACKAGES = ['base-files', 'filesystem', 'systemd', 'koi'];

/** The directories of /etc into which any package may put files, even if no other one has so far. */
const SHARED_DIRECTORY =
  /^\/etc\/(.*\.d|cron\..*|ssl|pki|security|apt|dpkg|ppp|udev|skel|init|dbconfig-common)$/;

/** A package's files directly in these directories count as its configuration. */
const PLACES_OF_FILES = ['/etc', '/etc/default', '/etc/sysconfig'];

const PACKAGES_MAX = 100;

/** Returns the letters with which a name begins: php for php8.4-fpm. */
function stemOf(name: string): string {
  return /^[a-z]*/i.exec(name)?.[0] ?? '';
}

function ownersOf(path: string, { files }: ProposalFacts): readonly string[] {
  return [...files].filter(([, list]) => list.includes(path)).map(([name]) => name);
}

function ownersOfFile(file: string, facts: ProposalFacts): readonly string[] {
  // The package may have it in /lib or in /usr/lib.
  const short = file.replace(/^\/usr/, '');
  return [short, `/usr${short}`].flatMap((one) => ownersOf(one, facts));
}

/** Returns the package that owns the directory or its nearest ancestor, or that has the name of one of them. */
function ownerOfDirectory(directory: string, facts: ProposalFacts): readonly string[] {
  for (const path of pathsTo(directory).toReversed()) {
    if (objectionToComparedPath(path) !== undefined || path === '/var/www') break;
    const name = path.slice(path.lastIndexOf('/') + 1);
    if (facts.files.has(name)) return [name];
    const owners = ownersOf(path, facts).toSorted();
    const owner = owners.find((one) => stemOf(one) === stemOf(name)) ?? owners[0];
    if (owner !== undefined) return [owner];
  }
  return [];
}

/**
 * Whether a directory of /etc belongs to this package: it has a similar name, or only packages with similar names have
 * files directly in it.
 */
function isOwnDirectory(path: string, owner: string, facts: ProposalFacts): boolean {
  if (SHARED_DIRECTORY.test(path)) return false;
  if (stemOf(path.slice('/etc/'.length)) === stemOf(owner)) return true;
  const isDirectFile = (one: string) => dirname(one) === path && facts.kindOf(one) === 'file';
  const suppliers = [...facts.files].filter(([, list]) => list.some(isDirectFile));
  return (
    suppliers.some(([name]) => name === owner) &&
    suppliers.every(([name]) => stemOf(name) === stemOf(owner))
  );
}

/** Returns a package's own files and directories in /etc, including its database login. */
function configurationOf(owner: string, facts: ProposalFacts): readonly string[] {
  // Installation scripts make directories that no package lists.
  const candidates = [...(facts.files.get(owner) ?? []), `/etc/${owner.replace(/-core$/, '')}`];
  const own = candidates.filter((path) =>
    facts.kindOf(path) === 'file'
      ? PLACES_OF_FILES.includes(dirname(path))
      : dirname(path) === '/etc' && facts.kindOf(path) && isOwnDirectory(path, owner, facts),
  );
  // An upgrade logs in to the database with the password in these, and writes it into the application's files.
  const logins = facts
    .loginNamesOf(owner)
    .flatMap((name) => [`${DBCONFIG}/${name}`, `${DBCONFIG}/${name}.conf`])
    .filter(facts.kindOf);
  return [...own, ...logins];
}

/** Returns the packages that have put files into these directories. */
function contributorsTo(paths: readonly string[], { files }: ProposalFacts): readonly string[] {
  const isInside = (file: string) => paths.some((path) => file !== path && isWithin(file, path));
  return [...files]
    .filter(([name, list]) => !SYSTEM_PACKAGES.includes(name) && list.some(isInside))
    .map(([name]) => name);
}

/** Returns the packages that have a module for one of these programs, such as /usr/lib/uwsgi/plugins/php_plugin.so. */
function modulesOf(names: readonly string[], { files }: ProposalFacts): readonly string[] {
  const isModule = (file: string) => {
    const [, program] =
      /^\/usr\/lib(?:64)?\/([^/]+)\/(?:modules|plugins)\/[^/]+\.so$/.exec(file) ?? [];
    return program !== undefined && names.some((name) => stemOf(name) === stemOf(program));
  };
  return [...files].filter(([, list]) => list.some(isModule)).map(([name]) => name);
}

/** Returns the packages and paths that should be the same on all hosts for these units and directories. */
export function proposeSame(facts: ProposalFacts): SameSetting {
  const isAllowed = (path: string) =>
    objectionToComparedPath(path) === undefined &&
    !facts.managed.some((one) => isWithin(path, one));
  const pathsOf = (names: readonly string[]) =>
    names.flatMap((name) => configurationOf(name, facts)).filter(isAllowed);
  const owners = [
    ...facts.units.flatMap(({ file }) => ownersOfFile(file, facts)),
    ...facts.directories.flatMap((directory) => ownerOfDirectory(directory, facts)),
  ].filter((name) => !SYSTEM_PACKAGES.includes(name));
  // nginx-common has the unit, and nginx the program. A unit that no package owns may only start a shell.
  const programOwners = facts.units.flatMap(({ file, programs }) => {
    const isPackaged = ownersOfFile(file, facts).some((name) => owners.includes(name));
    return programs
      .flatMap((program) => ownersOfFile(program, facts))
      .filter((name) =>
        isPackaged
          ? !SYSTEM_PACKAGES.includes(name)
          : runsPhp(name) || modulesOf([name], facts).length > 0,
      );
  });
  const modules = modulesOf([...owners, ...programOwners], facts);
  const own = pathsOf([...owners, ...modules]);
  const packages = [...owners, ...programOwners, ...modules, ...contributorsTo(own, facts)];
  const implied = Object.keys(pathsImpliedBy(packages)).filter(facts.kindOf).filter(isAllowed);
  return {
    packages: [...new Set([...packages, ...contributorsTo(implied, facts)])]
      .slice(0, PACKAGES_MAX)
      .sort(),
    paths: [...new Set([...own, ...implied])].sort(),
  };
}
