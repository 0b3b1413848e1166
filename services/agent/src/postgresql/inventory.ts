// PostgreSQL's part in `add-service`: it finds all servers of this host, running or not.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import {
  type AgentInventory,
  type FoundServer,
  Names,
  UserDatabase,
} from '@koi/lib/services/host-inventory';
import {
  type InventoryAnswer,
  type InventoryRequest,
  Logins,
} from '@koi/lib/services/inventory-request';
import * as v from 'valibot';
import { readTree } from '../configuration/core/configuration-tree.ts';
import { DISK } from '../configuration/disk-files.ts';
import { isLocalOnly } from '../core/rules/listening.ts';
import { POSTGRESQL_SETTINGS, type PostgresqlSettings } from '../io/agent-settings.ts';
import { settingsOf } from '../io/call-settings.ts';
import { classifyData, sizesOf, tryAccounts } from '../io/found-data.ts';
import { namesIn, textOf } from '../io/owned-files.ts';
import { within } from '../io/waiting.ts';
import { withoutOwnRules } from './core/access-rules.ts';
import { earlyCommitRisk } from './core/checks.ts';
import { slotOf } from './core/server-settings.ts';
import { listIn } from './core/setting-differences.ts';
import { SETTINGS } from './core/syntax.ts';
import { walSlotOf } from './core/wal-slots.ts';
import { AUTO_FILE } from './server/auto-settings.ts';
import { withShortSession } from './server/database-usage.ts';
import { risksIn } from './server/found-risks.ts';
import {
  askSetting,
  debianPrograms,
  FIRST_USER_OBJECT,
  findPlaces,
  hasData,
  hasServerProgram,
  isDebian,
  type Places,
  pgdgPrograms,
  versionIn,
} from './server/places.ts';
import { listenerOf } from './server/postmaster.ts';
import { ASYNC_COMMIT_ROLE, textsFrom } from './server/questions.ts';
import { environmentFileVariables } from './server/server-variables.ts';
import type { Question } from './server/session.ts';
import { storedRoles } from './server/stored-roles.ts';

const ANSWER_MAX: Duration = 20_000;

const USUAL_PORT = 5432;
const USUAL_SOCKETS = ['/var/run/postgresql', '/run/postgresql'];

/** The minimum version for the search. A server that is too old for koi still has its data and its port. */
const ANY_VERSION = 0;

const OBJECTS = {
  answer: v.object({ databases: v.array(UserDatabase), roles: Names }),
  text: `select json_build_object(
    'databases', (select coalesce(json_agg(json_build_object('name', datname, 'owner', coalesce(rolname, ''))
        order by datname), '[]')
      from pg_database d left join pg_roles r on r.oid = datdba and not rolsuper where d.oid >= ${FIRST_USER_OBJECT}),
    'roles', (select coalesce(json_agg(rolname order by rolname), '[]')
      from pg_roles where oid >= ${FIRST_USER_OBJECT}))`,
};

/** The users of applications. A pooler must not be a way to log in as a superuser, or as koi. */
const LOGINS = {
  answer: Logins,
  text: `select coalesce(json_agg(json_build_array(rolname, rolpassword) order by rolname), '[]') from pg_authid
    where rolcanlogin and rolpassword is not null and not rolsuper and not rolreplication`,
};

/**
 * The settings that lead to each of Debian's clusters. Data count even if their configuration is gone. A name with a
 * dot is that of data that were moved away.
 */
function debianClusters(settings: PostgresqlSettings): readonly PostgresqlSettings[] {
  const { cluster: named, data, configuration } = settings;
  if (named === '' && (data !== '' || configuration !== ''))
    throw new Error(
      'with data= or configuration=, you must also specify the version, as in cluster=17/main',
    );
  const clustersIn = (top: string, file: string) =>
    namesIn(top)
      .filter((version) => /^\d+$/.test(version))
      .flatMap((version) => namesIn(join(top, version)).map((name) => `${version}/${name}`))
      .filter((cluster) => existsSync(join(top, cluster, file)));
  const clusters = new Set([
    ...clustersIn('/etc/postgresql', 'postgresql.conf'),
    ...clustersIn('/var/lib/postgresql', 'PG_VERSION').filter((one) => !one.includes('.')),
    ...(configuration === '' ? [] : [named]),
  ]);
  return [...clusters].toSorted().map((cluster) => ({
    ...settings,
    cluster,
    ...(named !== '' && cluster !== named && { data: '', configuration: '', programs: '' }),
  }));
}

/**
 * Returns phrases such as "2 databases" for what users have created in a data directory, judging by its files. The list
 * is empty for a new cluster.
 */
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

async function ask<Answer>({ data, version }: Places, question: Question<Answer>): Promise<Answer> {
  const listener = listenerOf(data);
  if (listener === undefined) throw new Error(`no server is running in ${data}`);
  const address = { ...listener, version, database: 'template1' };
  return await within(
    ANSWER_MAX,
    withShortSession(address, (session) => session.ask(question)),
  );
}

/** Whether koi manages the server, or has handed it back with standbys that still log in as koi. */
function wasManaged({ data, rules }: Places): boolean {
  const text = textOf(rules, 'latin1') ?? '';
  return existsSync(`${data}.koi`) || withoutOwnRules(text) !== text;
}

/** Describes the contents of a data directory: whether it has data or is a standby, its databases and its roles. */
async function dataIn(places: Places) {
  const { data } = places;
  // A directory that cannot be read is an error, and not empty.
  if (!namesIn(data).includes('PG_VERSION'))
    return { data: 'none', contents: [], databases: [] } as const;
  // If a running server does not answer, the agent's dry run names the cause.
  const objects = await ask(places, OBJECTS).catch(() => undefined);
  const databases = objects?.databases ?? [];
  const { all, accountsError } = await tryAccounts(() => objects?.roles ?? storedRoles(data));
  const named = databases.map(({ name }) => `the database ${name}`);
  const isStandby = existsSync(join(data, 'standby.signal'));
  // A standby has its primary's roles, so the primary decides whose role koi is.
  const made = all?.filter((name) => name !== 'koi' || !(isStandby || wasManaged(places)));
  const accounts = made?.map((name) => `the role ${name}`);
  const found = {
    ...classifyData(named.length > 0 ? named : contentsOfCluster(data), accounts),
    accountsError,
    koiNames: made?.filter((name) => name === 'koi'),
    databases,
  };
  return isStandby ? { ...found, data: 'standby' as const } : found;
}

/** Returns the kinds of data that a failover would lose. A stopped server does not show its roles' settings. */
async function risksOf(places: Places, { synchronous }: PostgresqlSettings) {
  const question = textsFrom(ASYNC_COMMIT_ROLE);
  // If a running server does not answer, the agent's dry run names the cause.
  const roles = synchronous === 'off' ? [] : await ask(places, question).catch(() => []);
  return [...(await risksIn(places.data, places.version)), ...roles.map(earlyCommitRisk)];
}

/** Returns listen_addresses and the line that sets it, or that the server listens only on loopback. */
function bindIn(files: readonly string[]): Pick<FoundServer, 'bind' | 'bindPlace' | 'isLocalOnly'> {
  const roots = files.map((path) => ({ role: path, path, syntax: SETTINGS }));
  const line = readTree(roots, DISK).lines.findLast(({ name }) => name === 'listen_addresses');
  const bind = listIn(line?.value ?? 'localhost');
  return isLocalOnly(bind) ? { isLocalOnly: true } : { bind, bindPlace: line?.place };
}

async function findServer(settings: PostgresqlSettings): Promise<FoundServer> {
  const places = await findPlaces(settings, ANY_VERSION);
  const { data: directory, configuration, bin, version, doubt } = places;
  const file = join(configuration, 'postgresql.conf');
  const setting = async (name: string) => {
    if (!hasServerProgram(bin) || !existsSync(file)) return '';
    const end = await askSetting(bin, name, hasData(directory) ? directory : configuration, file);
    // With a broken configuration, the data may be anywhere.
    if (!end.succeeded) throw new Error(`PostgreSQL rejects ${file}: ${end.errors}`);
    return end.out;
  };
  const filedPort = Number(await setting('port')) || USUAL_PORT;
  const listener = listenerOf(directory);
  const sockets =
    listener?.sockets ?? (await setting('unix_socket_directories')).replace(/\s*,.*/, '');
  const found = await dataIn(places);
  const key = isDebian() ? settings.cluster : `${version}`;
  const isPgdg = bin.startsWith('/usr/pgsql-');
  const lacksFile = hasData(directory) && !existsSync(file);
  return {
    key,
    version: `${version}`,
    directory,
    port: listener?.port ?? filedPort,
    isRunning: listener !== undefined,
    startsAtBoot: /^auto/m.test(textOf(join(configuration, 'start.conf')) ?? ''),
    ...found,
    isMarked: hasData(directory) && existsSync(`${directory}.koi`),
    ...(await sizesOf(directory, ['pg_wal'])),
    settings: {
      cluster: key,
      // The agent prefers the packages of postgresql.org.
      ...(!isDebian() && !isPgdg && pgdgPrograms().length > 0 && { programs: bin }),
      ...(sockets.startsWith('/') && !USUAL_SOCKETS.includes(sockets) && { sockets }),
    },
    isPgdg,
    variables: Object.keys(environmentFileVariables(configuration)),
    isParked: found.data === 'standby' && (await setting('primary_conninfo')) === '',
    archives: found.data === 'own' && ['on', 'always'].includes(await setting('archive_mode')),
    ...(found.data === 'own' && { risks: await risksOf(places, settings) }),
    ...bindIn([file, join(directory, AUTO_FILE)]),
    // koi-setup installs missing programs.
    obstacle: hasServerProgram(bin) ? doubt : undefined,
    ...(lacksFile && {
      obstacle: `${file} is missing for the data in ${directory}: restore that file, or move the directory elsewhere`,
    }),
  };
}

async function findServers(settings: PostgresqlSettings): Promise<AgentInventory> {
  const packaged = isDebian() ? debianPrograms() : [...pgdgPrograms(), '/usr/bin'];
  const bins = (settings.programs === '' ? packaged : [settings.programs]).filter(hasServerProgram);
  const all = isDebian()
    ? debianClusters(settings)
    : bins.map((programs) => ({ ...settings, programs }));
  const versions = await Promise.all(bins.map(versionIn));
  return {
    servers: await Promise.all(all.map(findServer)),
    versions: versions.map(String).toSorted(),
  };
}

/** Returns the statement that drops those of these physical slots that exist. The names need no escaping. */
function droppingSlots(names: readonly string[]) {
  return textsFrom(`select pg_drop_replication_slot(slot_name)::text from pg_replication_slots
    where slot_type = 'physical' and not active and slot_name = any ('{${names}}')`);
}

/**
 * Answers one request of koi-setup: describes all PostgreSQL servers of this host (`find`) or only the service's
 * (`find-own`), drops the slots of a removed host, or lists the application users with their password hashes.
 */
export async function answerInventory({
  step,
  service,
  host = '',
}: InventoryRequest): Promise<InventoryAnswer> {
  const settings = settingsOf(POSTGRESQL_SETTINGS, service.settings);
  if (step === 'find') return { found: await findServers(settings) };
  if (step === 'find-own') return { found: { servers: [await findServer(settings)] } };
  if (step === 'forget-host') {
    await ask(await findPlaces(settings), droppingSlots([walSlotOf(host), slotOf(host)]));
    return {};
  }
  const logins = await ask(await findPlaces(settings), LOGINS).catch((error) => {
    throw new Error(`cannot list the PostgreSQL users: ${messageOf(error)}`);
  });
  return { logins };
}
