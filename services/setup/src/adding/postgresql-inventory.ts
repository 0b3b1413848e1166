// Finds this host's PostgreSQL servers in the places of Debian, of Red Hat's family, and of postgresql.org's packages.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import {
  type AgentInventory,
  type FoundServer,
  textIn,
  type UserDatabase,
  type Written,
} from '@koi/lib/services/host-inventory';
import { oldestMain } from '@koi/lib/settings/usual-cluster';
import { refused } from '@koi/lib/terminal/command-failure';
import { becomeUser, call } from '../own-host/local-programs.ts';
import { namesIn, runningAmong, sizesOf, textOf } from './server-facts.ts';

/** The object identifier of the first database, table or role that a user creates. */
const FIRST_USER_OBJECT = 16_384;

const USUAL_PORT = 5432;
const USUAL_SOCKETS = ['/var/run/postgresql', '/run/postgresql'];

const OBJECTS = `select json_build_object(
  'databases', (select coalesce(json_agg(json_build_object('name', datname, 'owner', coalesce(rolname, ''))
      order by datname), '[]')
    from pg_database d left join pg_roles r on r.oid = datdba and not rolsuper where d.oid >= ${FIRST_USER_OBJECT}),
  'roles', (select coalesce(json_agg(rolname order by rolname), '[]')
    from pg_roles where oid >= ${FIRST_USER_OBJECT}))`;

/** The users of applications. A pooler must not be a way to log in as a superuser, or as koi. */
const LOGINS = `select coalesce(json_agg(json_build_array(rolname, rolpassword) order by rolname), '[]') from pg_authid
  where rolcanlogin and rolpassword is not null and not rolsuper and not rolreplication`;

/** Where a server is to be found. `usual`: its data directory, unless its configuration names another. */
interface Layout {
  readonly key: string;
  readonly version: string;
  readonly bin: string;
  readonly configuration: string;
  readonly usual: string;
  readonly settings?: FoundServer['settings'];
}

function hasServer(bin: string): boolean {
  return existsSync(join(bin, 'postgres'));
}

function versionIn(bin: string): string {
  return /\d+/.exec(call([join(bin, 'postgres'), '--version']).out)?.[0] ?? '';
}

function debianBin(version: string): string {
  return `/usr/lib/postgresql/${version}/bin`;
}

/** Data count even if their configuration is gone. A name with a dot is that of data that were moved away. */
function debianLayouts(named: string): readonly Layout[] {
  const keysIn = (top: string, file: string) =>
    namesIn(top)
      .filter((version) => /^\d+$/.test(version))
      .flatMap((version) => namesIn(join(top, version)).map((name) => `${version}/${name}`))
      .filter((key) => existsSync(join(top, key, file)));
  const keys = [
    ...keysIn('/etc/postgresql', 'postgresql.conf'),
    ...keysIn('/var/lib/postgresql', 'PG_VERSION').filter((key) => !key.includes('.')),
    ...(named === '' ? [] : [named]),
  ];
  return [...new Set(keys)].map((key) => {
    const [version = ''] = key.split('/');
    const [configuration, usual] = [`/etc/postgresql/${key}`, `/var/lib/postgresql/${key}`];
    return { key, version, bin: debianBin(version), configuration, usual };
  });
}

function redHatLayout(bin: string, hasPgdg: boolean): Layout {
  const version = versionIn(bin);
  const isPgdg = bin.startsWith('/usr/pgsql-');
  const unit = isPgdg ? `postgresql-${version}` : 'postgresql';
  // Administrators move the data by this variable.
  const { out } = call(['systemctl', 'show', '--value', '--property=Environment', unit]);
  const moved = /\bPGDATA=([^\s"]+)/.exec(out)?.[1]?.replace(/\/$/, '');
  const usual = moved ?? (isPgdg ? `/var/lib/pgsql/${version}/data` : '/var/lib/pgsql/data');
  // The agent prefers the packages of postgresql.org.
  const settings = hasPgdg && !isPgdg ? { programs: bin } : {};
  return { key: version, version, bin, configuration: usual, usual, settings };
}

function redHatLayouts(programs: string): readonly Layout[] {
  const pgdg = namesIn('/usr')
    .filter((name) => name.startsWith('pgsql-'))
    .map((name) => `/usr/${name}/bin`)
    .filter(hasServer);
  const bins = programs === '' ? [...pgdg, '/usr/bin'] : [programs];
  return bins.filter(hasServer).map((bin) => redHatLayout(bin, pgdg.length > 0));
}

/** The layouts, with the places that the settings name. */
function layoutsFor(written: Written): readonly Layout[] {
  const [cluster = '', data = '', configuration = '', programs = ''] = [
    'cluster',
    'data',
    'configuration',
    'programs',
  ].map((name) => textIn(written, name));
  const isDebian = existsSync('/etc/debian_version');
  const isOwnPlace = data !== '' || configuration !== '';
  if (isDebian && isOwnPlace && cluster === '')
    throw refused('with data= or configuration=, also name the version, as in cluster=17/main');
  const all = isDebian
    ? debianLayouts(configuration === '' ? '' : cluster)
    : redHatLayouts(programs);
  return all.map((layout) => {
    if (isDebian && cluster !== '' && layout.key !== cluster) return layout;
    return {
      ...layout,
      bin: programs || layout.bin,
      usual: data || layout.usual,
      configuration: configuration || (isDebian ? '' : data) || layout.configuration,
    };
  });
}

/** What the files of a data directory show of users' work. A new cluster has none. */
export function contentsOfCluster(data: string): readonly string[] {
  const isOfUser = (name: string) => Number.parseInt(name, 10) >= FIRST_USER_OBJECT;
  const directories = namesIn(join(data, 'base')).filter((name) => /^\d+$/.test(name));
  const count = directories.filter(isOfUser).length;
  const hasTables = directories
    .filter((name) => !isOfUser(name))
    .some((name) => namesIn(join(data, 'base', name)).some(isOfUser));
  return [
    ...(count === 0 ? [] : [count === 1 ? 'a database' : `${count} databases`]),
    ...(hasTables ? ['tables in postgres or template1'] : []),
    ...(namesIn(join(data, 'pg_tblspc')).length > 0 ? ['a tablespace'] : []),
  ];
}

/** `directory`: that of the data, unless the configuration names another. */
function askSetting({ bin, configuration }: Layout, directory: string, name: string) {
  const file = join(configuration, 'postgresql.conf');
  return call([join(bin, 'postgres'), '-C', name, '-D', directory, '-c', `config_file=${file}`]);
}

/** The places of a server. Those of a running one are in its postmaster.pid. */
function locate(layout: Layout, written: Written) {
  const { bin, configuration, usual } = layout;
  const file = join(configuration, 'postgresql.conf');
  const ask = (name: string) => askSetting(layout, configuration, name);
  const named = ask('data_directory');
  const isMoved = named.succeeded && named.out !== configuration && usual !== written['data'];
  const directory = isMoved ? named.out.replace(/\/$/, '') : usual;
  const [id = '', , , port, sockets] = textOf(join(directory, 'postmaster.pid')).split('\n');
  const isRunning = /^\d+$/.test(id) && /^post/.test(textOf(`/proc/${id}/comm`));
  const firstSocket = () => ask('unix_socket_directories').out.split(',')[0]?.trim();
  // Then the data may be anywhere.
  const isUnreadable = !named.succeeded && hasServer(bin) && existsSync(file);
  return {
    directory,
    isRunning,
    port: Number(isRunning ? port : ask('port').out) || USUAL_PORT,
    sockets: (isRunning ? sockets : firstSocket()) ?? '',
    isUnreadable,
  };
}

function query(layout: Layout, place: ReturnType<typeof locate>, statement: string) {
  const { sockets, port } = place;
  const login = ['-h', sockets, '-p', `${port}`, '-U', 'postgres', '-d', 'template1'];
  return call([join(layout.bin, 'psql'), '-XAtw', ...login, '-c', statement], {
    env: {
      PGCONNECT_TIMEOUT: '10',
      PGCLIENTENCODING: 'UTF8',
      PGOPTIONS: '-c search_path=pg_catalog -c statement_timeout=10s',
    },
  });
}

function serverIn(layout: Layout, written: Written): FoundServer {
  const { key, version, bin, configuration } = layout;
  const place = locate(layout, written);
  const { directory, isRunning, port, sockets } = place;
  const file = join(configuration, 'postgresql.conf');
  if (place.isUnreadable)
    throw refused(`PostgreSQL refuses ${file}: \`postgres -C port -D ${configuration}\` shows why`);
  const has = (name: string) => namesIn(directory).includes(name);
  // The agent's own check names the cause if the server does not answer.
  const answer = isRunning ? query(layout, place, OBJECTS) : undefined;
  const { databases = [], roles = [] }: { databases?: UserDatabase[]; roles?: string[] } =
    answer?.succeeded ? JSON.parse(answer.out) : {};
  const contents =
    databases.length > 0
      ? databases.map(({ name }) => `the database ${name}`)
      : [...contentsOfCluster(directory), ...roles.map((name) => `the role ${name}`)];
  const filled = contents.length > 0 ? 'own' : 'empty';
  const state = has('standby.signal') ? 'standby' : filled;
  const setting = (name: string) => askSetting(layout, directory, name).out;
  const isElsewhere =
    sockets.startsWith('/') && !USUAL_SOCKETS.includes(sockets) && existsSync(file);
  return {
    key,
    version,
    directory,
    port,
    isRunning,
    startsAtBoot: /^auto/m.test(textOf(join(configuration, 'start.conf'))),
    data: has('PG_VERSION') ? state : 'none',
    contents,
    databases,
    isMarked: has('PG_VERSION') && existsSync(`${directory}.koi`),
    ...sizesOf(directory, ['pg_wal']),
    settings: { cluster: key, ...layout.settings, ...(isElsewhere && { sockets }) },
    isPgdg: bin.startsWith('/usr/pgsql-'),
    isParked: state === 'standby' && setting('primary_conninfo') === '',
    archives: state === 'own' && ['on', 'always'].includes(setting('archive_mode')),
    isLocalOnly: state === 'own' && setting('listen_addresses') === 'localhost',
    obstacle:
      has('PG_VERSION') && !existsSync(file)
        ? `${directory} has no ${file}: restore that file, or move the directory away`
        : undefined,
  };
}

export function postgresqlFindings(written: Written): AgentInventory {
  const manager = runningAmong(['patroni', 'repmgrd', 'pg_autoctl']);
  if (!becomeUser('postgres')) return { servers: [], versions: [] };
  const layouts = layoutsFor(written);
  const programs = textIn(written, 'programs');
  const bins = [...layouts.map(({ bin }) => bin), ...namesIn('/usr/lib/postgresql').map(debianBin)];
  const versions = [...new Set(programs === '' ? bins : [programs])]
    .filter(hasServer)
    .map(versionIn);
  return {
    servers: layouts.map((one) => serverIn(one, written)),
    versions: versions.toSorted(),
    manager,
  };
}

/** The layout of the server that a service has. */
function layoutOfService(written: Written): Layout | undefined {
  const layouts = layoutsFor(written);
  const cluster =
    textIn(written, 'cluster') || oldestMain(layouts.map(({ key }) => key)) || '15/main';
  const named = layouts.find(({ key }) => key === cluster || cluster.startsWith(`${key}/`));
  return named ?? layouts[0];
}

/** The server of a service, if this host has it. */
export function pooledServers(written: Written): readonly FoundServer[] {
  const layout = becomeUser('postgres') ? layoutOfService(written) : undefined;
  return layout === undefined ? [] : [serverIn(layout, written)];
}

/** The names and password hashes of the users, as JSON. */
export function loginsOf(written: Written): string {
  const layout = becomeUser('postgres') ? layoutOfService(written) : undefined;
  const answer = layout && query(layout, locate(layout, written), LOGINS);
  if (answer?.succeeded) return answer.out;
  throw refused(`PostgreSQL does not tell its users: ${answer?.errors ?? 'this host has none'}`);
}
