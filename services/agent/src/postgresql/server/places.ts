// Finds this host's server in the places of Debian's packages, of PGDG's for Red Hat's family, or of that family's own.
import { existsSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { PostgresqlSettings } from '../../io/agent-settings.ts';
import { readMark } from '../../io/mark-file.ts';
import { isSameFile, mayAccess, namesIn, writtenAt } from '../../io/owned-files.ts';
import { type ProgramEnd, runProgram } from '../../io/programs.ts';
import { configurationMistakesIn } from '../core/harmless-text.ts';
import { postmasterOf } from './postmaster.ts';

const OLDEST_VERSION = 15;

/** The object identifier of the first database or table that a user creates. */
export const FIRST_USER_OBJECT = 16_384;

/** The paths of a server's data, configuration and programs. */
export interface Places {
  readonly data: string;
  /** The directory of postgresql.conf, and the path of pg_hba.conf. */
  readonly configuration: string;
  readonly rules: string;
  /** The directory of the programs, and their major version. */
  readonly bin: string;
  readonly version: number;
  /** The systemd unit that would start the server; empty if there is none. Debian has start.conf instead. */
  readonly unit: string;
  /** Why these places are uncertain, or of no use. */
  readonly doubt?: string;
}

interface Layout extends Pick<Places, 'configuration' | 'bin' | 'version' | 'unit'> {
  /** The usual data directory, and what helps if there are no programs. */
  readonly usual: string;
  readonly remedy: string;
}

/** Serialises a server's paths, version and unit, one in each line, for koi's run directory. */
export function placesText({ data, rules, configuration, bin, version, unit }: Places): string {
  return [data, rules, configuration, bin, version, unit, ''].join('\n');
}

/** Parses the server's paths as `placesText` has written them. Returns undefined if the text is empty or incomplete. */
export function parsePlaces(text: string): Places | undefined {
  const [data = '', rules = '', configuration = '', bin = '', version, unit] = text.split('\n');
  return unit === undefined
    ? undefined
    : { data, rules, configuration, bin, version: Number(version), unit };
}

/** Whether the data include databases that a user has created. A crash may have left temporary files there, too. */
export function hasDatabases(data: string): boolean {
  return namesIn(join(data, 'base')).some((name) => Number(name) >= FIRST_USER_OBJECT);
}

/** Whether this is a PostgreSQL data directory: it has the file PG_VERSION. */
export function hasData(data: string): boolean {
  return existsSync(join(data, 'PG_VERSION'));
}

/**
 * Runs `postgres -C` for the value that a server with this data directory and configuration file would use. The result
 * has the value in `out`, or the reason for a failure in `errors`. No server needs to run.
 */
export async function askSetting(
  bin: string,
  name: string,
  directory: string,
  file: string,
): Promise<ProgramEnd> {
  const end = await runProgram(join(bin, 'postgres'), [
    '-C',
    name,
    '-D',
    directory,
    '-c',
    `config_file=${file}`,
  ]);
  return { ...end, out: end.out.replace(/\n$/, ''), errors: configurationMistakesIn(end.errors) };
}

export function isDebian(): boolean {
  return existsSync('/etc/debian_version');
}

/** Whether this directory has the program `postgres`. */
export function hasServerProgram(bin: string): boolean {
  return existsSync(join(bin, 'postgres'));
}

/** Returns the major version of the program `postgres` in this directory, or NaN if it does not run. */
export async function versionIn(bin: string): Promise<number> {
  return Number(/\d+/.exec((await runProgram(join(bin, 'postgres'), ['--version'])).out)?.[0]);
}

/** The directories of the installed servers, with the newest last. */
function programsIn(top: string, prefix: string): readonly string[] {
  const names = namesIn(top).filter((name) => name.startsWith(prefix));
  return names
    .toSorted()
    .map((name) => join(top, name, 'bin'))
    .filter(hasServerProgram);
}

/**
 * Returns the bin directories of the servers that Debian's packages have installed, sorted by name: the newest last.
 */
export function debianPrograms(): readonly string[] {
  return programsIn('/usr/lib/postgresql', '');
}

/**
 * Returns the bin directories of the servers from postgresql.org's RPMs (/usr/pgsql-N), sorted by name: the newest
 * last.
 */
export function pgdgPrograms(): readonly string[] {
  return programsIn('/usr', 'pgsql-');
}

/** Returns Debian's standard directories and the version for the cluster in the settings, such as 17/main. */
export function debianLayout({ cluster, programs }: PostgresqlSettings): Layout {
  const version = Number.parseInt(cluster, 10);
  const newest = debianPrograms().at(-1);
  const other = newest === undefined ? '' : `, or add cluster: ${basename(dirname(newest))}/main`;
  return {
    usual: `/var/lib/postgresql/${cluster}`,
    configuration: `/etc/postgresql/${cluster}`,
    bin: programs || `/usr/lib/postgresql/${version}/bin`,
    version,
    unit: '',
    remedy: `apt install postgresql-${version}${other}`,
  };
}

/**
 * Chooses the bin directory on Red Hat's family. PGDG has a package for each version: of several, `cluster` names one.
 */
function redHatPrograms({ cluster, programs }: PostgresqlSettings): Pick<Layout, 'bin' | 'remedy'> {
  const remedy = 'dnf install postgresql-server';
  if (programs !== '') return { bin: programs, remedy };
  const wanted = `pgsql-${cluster.split('/')[0]}`;
  const installed = pgdgPrograms();
  const newest = installed.at(-1);
  if (newest === undefined) return { bin: '/usr/bin', remedy };
  if (installed.length === 1) return { bin: newest, remedy };
  const example = dirname(newest).slice('/usr/pgsql-'.length);
  return {
    bin: `/usr/${wanted}/bin`,
    remedy: `specify one of the installed versions, as in cluster: ${example}`,
  };
}

async function redHatLayout(settings: PostgresqlSettings): Promise<Layout> {
  const { bin, remedy } = redHatPrograms(settings);
  const version = await versionIn(bin);
  const isPgdg = bin.startsWith('/usr/pgsql-');
  const unit = isPgdg ? `postgresql-${version}` : 'postgresql';
  // Administrators move the data by this variable.
  const { out } = await runProgram('systemctl', [
    'show',
    '--value',
    '--property=Environment',
    unit,
  ]);
  const moved = /\bPGDATA=([^\s"]+)/.exec(out)?.[1]?.replace(/\/$/, '');
  const usual = moved ?? (isPgdg ? `/var/lib/pgsql/${version}/data` : '/var/lib/pgsql/data');
  return { usual, configuration: settings.data || usual, bin, version, unit, remedy };
}

/**
 * Chooses the data directory if postgresql.conf names another than the usual one, and that has data too. Either
 * somebody has moved the data and left the old ones, or koi has continued with the old ones. Undefined if it is not
 * clear which.
 */
function chooseData(moved: string, usual: string): string | undefined {
  if (isSameFile(moved, usual)) return usual;
  const runs = postmasterOf(usual) !== undefined;
  if (readMark(usual, false).state === 'none') {
    return !runs && (hasData(moved) || !hasDatabases(usual)) ? moved : undefined;
  }
  const isNewer =
    writtenAt(join(usual, 'global/pg_control')) > writtenAt(join(moved, 'global/pg_control'));
  return runs || !hasData(moved) || isNewer ? usual : undefined;
}

/**
 * Whether the directory exists, or postgres or root would create it. Root creates only directories that its own
 * settings name, or that koi has used before.
 */
function canBeCreated(data: string): boolean {
  const isMarkedByRoot = existsSync(`${data}.koi`) && statSync(`${data}.koi`).uid === 0;
  return existsSync(data) || isMarkedByRoot || mayAccess(dirname(data), 'write');
}

/**
 * Finds the server's data directory, configuration and programs from the service's settings, the distribution's layout
 * and postgresql.conf. If they are unusable or ambiguous, or the major version is below `oldest`, the result's `doubt`
 * gives the reason.
 */
export async function findPlaces(
  settings: PostgresqlSettings,
  oldest = OLDEST_VERSION,
): Promise<Places> {
  const layout = isDebian() ? debianLayout(settings) : await redHatLayout(settings);
  const { usual, bin, version } = layout;
  const configuration = settings.configuration || layout.configuration;
  const file = join(configuration, 'postgresql.conf');
  const placesWith = (data: string, rules = join(configuration, 'pg_hba.conf')): Places => {
    // With another configuration and other data, the unit belongs to another server.
    const isUsual = [configuration, data].some(
      (place) => place === usual || isSameFile(place, usual),
    );
    return { data, rules, configuration, bin, version, unit: isUsual ? layout.unit : '' };
  };
  const given = settings.data.replace(/\/$/, '');
  const doubt = (text: string): Places => ({ ...placesWith(given || usual), doubt: text });
  if (!mayAccess(join(bin, 'postgres'), 'run'))
    return doubt(`PostgreSQL is not installed in ${bin}: ${layout.remedy}`);
  if (version < oldest)
    return doubt(`PostgreSQL ${version} is too old: koi needs ${oldest} or later`);
  if (!existsSync(file)) return placesWith(given || usual);

  const ask = (name: string) => askSetting(bin, name, configuration, file);
  const [rules, named] = await Promise.all([ask('hba_file'), ask('data_directory')]);
  if (!rules.succeeded) return doubt(`PostgreSQL rejects its configuration: ${rules.errors}`);
  const own = ['', configuration].includes(named.out) ? usual : named.out.replace(/\/$/, '');
  if (/\p{Cc}/u.test(`${given || own}${rules.out}`)) {
    return doubt(`data_directory or hba_file contains a control character: correct ${file}`);
  }
  if (given !== '') return placesWith(given, rules.out);
  const data = hasData(usual) ? chooseData(own, usual) : own;
  if (data === undefined) {
    return doubt(
      `the data could be in ${own}, as set in postgresql.conf, or in ${usual}: ` +
        'move one of them elsewhere, or add data: DIRECTORY',
    );
  }
  if (data === usual || canBeCreated(data)) return placesWith(data, rules.out);
  return doubt(
    `postgres cannot create its data_directory, ${data}: mount or create it, or add data: ${data}`,
  );
}
