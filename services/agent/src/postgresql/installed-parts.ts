// The extensions, libraries, locales and tablespaces that the primary uses, and whether this host has them.
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import {
  type Fault,
  missingNeedFault,
  type SoftwareNeed,
} from '../configuration/configured-server.ts';
import { lastValue, type Tree } from '../configuration/core/configuration-tree.ts';
import { isDeclaredToDiffer } from '../configuration/core/kept-settings.ts';
import { mayCreateFilesIn } from '../configuration/disk-files.ts';
import { packageOf } from '../configuration/packaged-files.ts';
import { runProgram } from '../io/programs.ts';
import { listIn } from './core/setting-differences.ts';
import { withShortSession } from './server/database-usage.ts';
import { listLocales } from './server/host-locales.ts';
import type { LocalAddress } from './server/local-session.ts';
import type { Places } from './server/places.ts';
import { postmasterOf } from './server/postmaster.ts';
import { TABLESPACES, textsFrom } from './server/questions.ts';
import { serverVariables } from './server/server-variables.ts';

const DATABASES = textsFrom(
  'select datname from pg_database where datallowconn and datconnlimit > -2',
);
const EXTENSIONS = textsFrom('select extname from pg_extension');
const LOCALES = textsFrom(`select distinct unnest(array[datcollate, datctype]) from pg_database
  where datname = current_database()`);

const PRELOADING = ['shared', 'session'].map((kind) => `${kind}_preload_libraries`);
const COMMANDS = ['archive_command', 'restore_command'];

/**
 * Returns functions that give the path of a library and of an extension's control file. Without pg_config it uses the
 * paths of Red Hat's own package, which ships that program only among the files for developers.
 */
async function directoriesOf({ bin }: Places) {
  const { succeeded, out } = await runProgram(join(bin, 'pg_config'), [
    '--pkglibdir',
    '--sharedir',
  ]);
  const [libraries = '/usr/lib64/pgsql', shared = '/usr/share/pgsql'] = succeeded
    ? out.split('\n')
    : [];
  return {
    library: (name: string) => resolve(libraries, `${name}.so`),
    extension: (name: string) => join(shared, 'extension', `${name}.control`),
  };
}

function preloadedBy(tree: Tree): readonly string[] {
  return PRELOADING.flatMap((name) => listIn(lastValue(tree, name) ?? ''));
}

/**
 * Lists what another host needs to run this server: the preloaded libraries, and the tablespaces, extensions and
 * locales of its databases. If the server is not running, only the libraries are found.
 */
export async function findNeeds(
  places: Places,
  address: LocalAddress,
  tree: Tree,
): Promise<readonly SoftwareNeed[]> {
  const files = await directoriesOf(places);
  const needs = new Map<string, SoftwareNeed>();
  const add = async (kind: SoftwareNeed['kind'], name: string, database: string) => {
    if (needs.has(`${kind} ${name}`)) return;
    const isAsked = (kind === 'library' || kind === 'extension') && name !== 'plpgsql';
    const owner = isAsked ? await packageOf(files[kind](name)) : '';
    needs.set(`${kind} ${name}`, { kind, name, database, package: owner });
  };
  for (const name of preloadedBy(tree)) await add('library', name, '');
  const runs = postmasterOf(places.data)?.status === 'ready';
  const databases = runs ? await withShortSession(address, (one) => one.ask(DATABASES)) : [];
  const spaces = runs ? await withShortSession(address, (one) => one.ask(TABLESPACES)) : [];
  for (const place of spaces) await add('tablespace', place, '');
  for (const database of databases) {
    const { extensions, locales } = await withShortSession(
      { ...address, database },
      async (one) => ({
        extensions: await one.ask(EXTENSIONS),
        locales: await one.ask(LOCALES),
      }),
    );
    for (const name of extensions) await add('extension', name, database);
    for (const name of locales) await add('locale', name, database);
  }
  return [...needs.values()];
}

/** Returns a message if the locale is not among `present`, or else undefined. `locale -a` writes UTF-8 as utf8. */
function localeFault(name: string, user: string, present: readonly string[]): string | undefined {
  const plain = (locale: string) => locale.toLowerCase().replaceAll('-', '');
  if (['', 'C', 'POSIX', ...present].map(plain).includes(plain(name))) return undefined;
  return (
    `the locale ${name}, which ${user} uses, is missing on this host: ` +
    'generate it, for example with dpkg-reconfigure locales'
  );
}

/** Returns a message if postgres cannot fill this directory. A copy puts each tablespace at the primary's path. */
function tablespaceFault(place: string): string | undefined {
  if (mayCreateFilesIn(place)) return undefined;
  return `the primary has a tablespace in ${place}: create that directory on this host, and make postgres its owner`;
}

/**
 * Returns a fault for each preloaded library and each locale that the configuration names and this host lacks. Without
 * these the server does not start, or admits nobody.
 */
export async function missingForStart(
  places: Places,
  tree: Tree,
  needs: readonly SoftwareNeed[],
): Promise<readonly Fault[]> {
  const [files, present] = await Promise.all([directoriesOf(places), listLocales()]);
  const hasOwnPath = lastValue(tree, 'dynamic_library_path') !== undefined;
  const libraries = (hasOwnPath ? [] : preloadedBy(tree))
    .filter((name) => !existsSync(files.library(name)))
    .map((name) => {
      const need = needs.find((one) => one.kind === 'library' && one.name === name);
      return missingNeedFault(
        need,
        `the library ${name}, which the configuration preloads, is missing on this host`,
      );
    });
  const names = ['messages', 'monetary', 'numeric', 'time'].map((kind) => `lc_${kind}`);
  const locales = new Set(names.map((name) => lastValue(tree, name) ?? ''));
  return [
    ...libraries,
    ...[...locales].flatMap((name) => localeFault(name, 'the configuration', present) ?? []),
  ];
}

/** Returns a message for each program of archive_command or restore_command that this host lacks. */
async function missingPrograms(
  places: Places,
  tree: Tree,
  differs: readonly string[],
): Promise<readonly string[]> {
  const environment = serverVariables({ places });
  const faults: string[] = [];
  for (const name of COMMANDS.filter((one) => !isDeclaredToDiffer(one, differs))) {
    const [, program] = /^\s*([\w/.+-]+)(\s|$)/.exec(lastValue(tree, name) ?? '') ?? [];
    if (program === undefined) continue;
    if (
      !(await runProgram('/bin/sh', ['-c', 'command -v "$0"', program], { environment })).succeeded
    )
      faults.push(
        `the program ${program}, which ${name} runs, is missing on this host: install it`,
      );
  }
  return faults;
}

/**
 * Returns a fault for each extension, locale, tablespace directory and archiving program that this host lacks, except
 * the names in `differs`. Without these, clients get errors after a takeover, or archiving stops.
 */
export async function missingForClients(
  places: Places,
  tree: Tree,
  needs: readonly SoftwareNeed[],
  differs: readonly string[],
): Promise<readonly Fault[]> {
  const [files, present] = await Promise.all([directoriesOf(places), listLocales()]);
  const hasOwnPath = lastValue(tree, 'extension_control_path') !== undefined;
  const faults = needs.flatMap((need) => {
    const { kind, name, database } = need;
    const user = `the database ${database}`;
    if (kind === 'library' || isDeclaredToDiffer(name, differs)) return [];
    if (kind === 'tablespace') return tablespaceFault(name) ?? [];
    if (kind === 'locale') return localeFault(name, user, present) ?? [];
    if (hasOwnPath || existsSync(files.extension(name))) return [];
    return missingNeedFault(
      need,
      `the extension ${name}, which ${user} uses, is missing on this host`,
    );
  });
  return [...faults, ...(await missingPrograms(places, tree, differs))];
}
