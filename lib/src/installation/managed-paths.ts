// Finds the files and directories that the services of a host manage. No key `same` applies to them: a database's
// configuration differs between the hosts on purpose, and data or a mounted disk may exist only on the master.
import { dirname, join, resolve } from 'node:path';
import querystring from 'node:querystring';
import type { Resource } from '../services/resource-clash.ts';
import { DISK, type Disk, serverOptionsIn, valueIn } from '../services/server-files.ts';
import type { FolderEntry } from '../services/service-place.ts';
import { resourcesOf } from '../services/service-resources.ts';
import { agentNameOf } from '../settings/agent-folders.ts';
import { SHARED_DIRECTORIES } from '../settings/same-setting.ts';

export type PlacedService = Pick<FolderEntry, 'name' | 'place'>;

const PATH_KINDS: readonly Resource['kind'][] = [
  'data directory',
  'data file',
  'configuration',
  'mount point',
];

const OF_MYSQL = ['/etc/mysql', '/etc/my.cnf', '/etc/my.cnf.d', '/var/lib/mysql'];

/** Where the distributions keep the files of each kind of server, including those of its other instances. */
const USUAL_PATHS: Readonly<Record<string, readonly string[]>> = {
  postgresql: ['/etc/postgresql', '/var/lib/postgresql', '/var/lib/pgsql'],
  mariadb: OF_MYSQL,
  mysql: OF_MYSQL,
  redis: ['/etc/redis', '/etc/valkey', '/var/lib/redis', '/var/lib/valkey'],
  pgbouncer: ['/etc/pgbouncer'],
};

/** The keys by which a server's configuration includes a file or a directory, or names its access rules. */
const REFERRING = String.raw`[!%]?(?:include\w*|(?:hba|ident|auth|auth_hba|auth_ident)_file|aclfile)`;
const REFERENCE = new RegExp(
  String.raw`^[ \t]*${REFERRING}[ \t=]+(?:'(.+?)'|"(.+?)"|([^\s#;]+))`,
  'gim',
);

/** MySQL's options for data outside of `datadir`. The first ones name a directory, the others a file in one. */
const MYSQL_DIRECTORIES = [
  'innodb.data.home.dir',
  'innodb.log.group.home.dir',
  'innodb.undo.directory',
];
const MYSQL_LOGS = ['log.bin', 'relay.log'];

const CONFIGURATION_FILES_MAX = 256;

/** Returns a configuration file or directory, and all that it refers to, directly or not. */
async function configurationFrom(start: string, disk: Disk): Promise<readonly string[]> {
  const found = new Set([start]);
  for (const path of found) {
    if (found.size > CONFIGURATION_FILES_MAX) break;
    for (const name of await disk.names(path))
      if (/\.(conf|cnf)$/.test(name)) found.add(join(path, name));
    for (const [, ...forms] of (await disk.text(path)).matchAll(REFERENCE))
      found.add(resolve(dirname(path), forms.find(Boolean)?.replace(/\/[^/]*\*.*/, '') ?? ''));
  }
  return [...found];
}

/** Returns the places that belong to a server's resource, but may lie outside of it. */
async function partsOf(agent: string, { kind, id }: Resource, disk: Disk) {
  if (kind === 'data directory' && agent === 'postgresql') {
    const spaces = await disk.names(join(id, 'pg_tblspc'));
    return [join(id, 'pg_wal'), ...spaces.map((name) => join(id, 'pg_tblspc', name))];
  }
  if (kind !== 'configuration') return [];
  const files = await configurationFrom(id, disk);
  if (agent === 'redis') {
    const text = (await Promise.all(files.map(disk.text))).join('\n');
    const names = [
      valueIn(text, 'dbfilename') || 'dump.rdb',
      valueIn(text, 'appenddirname') || 'appendonlydir',
    ];
    return [...files, ...names.map((name) => join(valueIn(text, 'dir'), name))];
  }
  const options = await serverOptionsIn(id, disk);
  return [
    ...files,
    ...MYSQL_DIRECTORIES.map((key) => valueIn(options, key)),
    ...MYSQL_LOGS.map((key) => dirname(valueIn(options, key))),
  ];
}

/** Returns the directory of a mount unit, which systemd derives from its name. */
function mountPointOf(unit: string): readonly string[] {
  const [, name] = /^(.+)\.(?:auto)?mount$/.exec(unit) ?? [];
  if (name === undefined) return [];
  return [querystring.unescape(`/${name.replaceAll('-', '/').replaceAll('\\x', '%')}`)];
}

async function managedBy(service: PlacedService, disk: Disk): Promise<readonly string[]> {
  const settings = service.place.kind === 'directory' ? service.place.settings : undefined;
  if (settings === undefined) return [];
  const agent = agentNameOf(settings);
  const paths = [...(USUAL_PATHS[agent] ?? [])];
  if (agent === 'drbd') paths.push(settings.variables['KOI_SET_DIRECTORY'] ?? '');
  for (const one of await resourcesOf(service, disk)) {
    if (one.kind === 'unit') paths.push(...mountPointOf(one.id));
    if (!PATH_KINDS.includes(one.kind)) continue;
    // A log directly in /srv does not make all of /srv the database's.
    const parts = (await partsOf(agent, one, disk)).filter(
      (path) => !SHARED_DIRECTORIES.includes(path),
    );
    paths.push(one.id, one.shown, ...parts);
  }
  return paths;
}

/** Returns the paths that these services manage. They need not exist, and may lead through links. */
export async function managedPaths(
  services: readonly PlacedService[],
  disk = DISK,
): Promise<readonly string[]> {
  const found = await Promise.all(services.map((one) => managedBy(one, disk)));
  const absolute = found.flat().filter((path) => /^\/./.test(path));
  return [...new Set(absolute.map((path) => resolve(path)))].sort();
}
