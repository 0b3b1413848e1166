// The part of MariaDB and MySQL in `add-service`: it finds this host's server, running or not.
import { existsSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { AgentInventory, FoundServer, Risk } from '@koi/lib/services/host-inventory';
import type { InventoryAnswer, InventoryRequest } from '@koi/lib/services/inventory-request';
import { readTree } from '../configuration/core/configuration-tree.ts';
import { DISK } from '../configuration/disk-files.ts';
import { listed } from '../core/rules/differences.ts';
import { isLocalOnly } from '../core/rules/listening.ts';
import { classifyData, sizesOf, tryAccounts } from '../io/found-data.ts';
import { namesIn } from '../io/owned-files.ts';
import { outputOf } from '../io/programs.ts';
import { processesNamed } from '../io/server-processes.ts';
import { isForServer, OPTIONS } from './core/syntax.ts';
import { addressesIn } from './server/bind-addresses.ts';
import { userDatabases, wasReplica } from './server/data-facts.ts';
import { type Dialect, MARIADB, MYSQL } from './server/dialect.ts';
import { findAccounts } from './server/found-accounts.ts';
import {
  askPlaces,
  askValues,
  defaultsFileArguments,
  findProgram,
  type MysqlPlaces,
  optionFiles,
  placesIn,
} from './server/places.ts';
import { type Settings, settingsIn } from './server/settings.ts';
import { accountName, locksKoiOut } from './steps/accounts.ts';

const PROGRAMS = [MARIADB.program, MYSQL.program];

/** The patterns of binary logs, which a copy leaves out. */
export const UNCOPIED = ['*-bin.[0-9]*', 'binlog.[0-9]*'];

/** The accounts that an installation has made, as USER@HOST. */
const INSTALLED = /^((root|mysql|mysql\.\w+|mariadb\.sys|debian-sys-maint)@localhost|PUBLIC@|@.*)$/;

/** The user names that koi's own accounts may have. */
const KOI_NAME = /^koi(-|$)/;

/**
 * Describes a data directory for `koi-setup add-service`: whether it is empty, a replica's or koi's already, which
 * databases and accounts users have made, and which anonymous accounts koi would remove.
 */
export async function dataIn(
  places: MysqlPlaces,
  dialect: Dialect,
  program: string,
): Promise<
  Pick<
    FoundServer,
    'data' | 'contents' | 'databases' | 'isMarked' | 'losses' | 'accountsError' | 'koiNames'
  >
> {
  const { data } = places;
  const isMarked = existsSync(join(data, 'koi.role'));
  const isInstalled = existsSync(join(data, 'mysql'));
  const names = userDatabases(places).toSorted();
  const { all, accountsError } = await tryAccounts(() =>
    isInstalled ? findAccounts(places, dialect, program) : [],
  );
  // A hand-back leaves koi's name for the relay log, and the account with which standbys log in.
  const wasManaged = isMarked || basename(places.relayLog) === 'koi-relay';
  const made = all
    ?.filter(({ user, host }) => !INSTALLED.test(`${user}@${host}`))
    .filter(({ user }) => !(wasManaged && KOI_NAME.test(user)));
  const accounts = made?.map((account) => `the account ${accountName(account)}`);
  const found = classifyData(
    names.map((name) => `the database ${name}`),
    accounts && [...new Set(accounts)].toSorted(),
  );
  const losses = all
    ?.filter(locksKoiOut)
    .map(
      (one) =>
        `koi will remove the anonymous account ${accountName(one)}, which would lock koi out`,
    );
  const doubt = `koi may have to remove anonymous accounts, but cannot tell whether there are any: ${accountsError}`;
  return {
    ...found,
    accountsError,
    koiNames: [...new Set(made?.map(({ user }) => user))]
      .filter((user) => KOI_NAME.test(user))
      .toSorted(),
    ...(!isInstalled && names.length === 0 && { data: 'none' }),
    ...(wasReplica({ data, places, dialect }) && { data: 'standby' }),
    databases: names.map((name) => ({ name, owner: '' })),
    isMarked,
    // Without a database, no application uses an anonymous account.
    losses: names.length === 0 ? [] : (losses ?? [doubt]),
  };
}

/** Returns the configured bind addresses and where they are set, or nothing if the server listens on all. */
async function bindOf(places: MysqlPlaces, settings: Settings, dialect: Dialect) {
  const bind = addressesIn(places.bind, dialect);
  if (isLocalOnly(bind)) return { isLocalOnly: true };
  if (bind.includes('*')) return {};
  const files = await optionFiles(settings, dialect.program);
  const { lines } = readTree(
    files.map((path) => ({ role: path, path, syntax: OPTIONS })),
    DISK,
  );
  const line = lines.findLast((one) => one.name === 'bind_address' && isForServer(one));
  return { bind, bindPlace: line?.place };
}

/** Returns the risk of the tables that are not InnoDB, which are recognised by their files. MEMORY has none. */
function risksIn(places: MysqlPlaces): readonly Risk[] {
  const tables = userDatabases(places).flatMap((database) =>
    namesIn(join(places.data, database)).flatMap((file) =>
      /\.(MYD|MAD|CSV|ARZ)$/.test(file) ? `${database}.${file.slice(0, -4)}` : [],
    ),
  );
  if (tables.length === 0) return [];
  const text = `a failover may lose or corrupt rows of ${listed(tables, 3)}, whose storage engine has no transactions`;
  return [{ kind: 'non-innodb-tables', text, remedy: 'run ALTER TABLE ... ENGINE = InnoDB' }];
}

async function findServer({ service, password, ports }: InventoryRequest): Promise<AgentInventory> {
  const { agent } = service;
  const dialect = agent === 'mysql' ? MYSQL : MARIADB;
  const settings = settingsIn({ values: service.settings, password });
  const program = [dialect.program, ...PROGRAMS]
    .map((name) => findProgram(settings, name))
    .find((path) => path?.startsWith(settings.programs));
  if (program === undefined) return {};
  const banner = await outputOf(program, ['--no-defaults', '--version']);
  const installed = banner.includes('MariaDB') ? 'mariadb' : 'mysql';
  if (installed !== agent)
    return { obstacle: `${program} needs the agent ${installed}, not ${agent}` };
  const version = /Ver (\d+\.\d+)/.exec(banner)?.[1] ?? '';
  if (!program.endsWith(dialect.program))
    return { obstacle: `${dialect.name} ${version} is too old for koi: upgrade it first` };
  const places = placesIn(await askPlaces(settings, dialect));
  if (places.data === '') {
    const command = [program, ...defaultsFileArguments(settings), '--verbose', '--help'].join(' ');
    return { obstacle: `the server rejects its configuration: run \`${command}\` to see why` };
  }
  const [filedPort, lacksPort, isGalera] = await askValues(settings, dialect, [
    'port',
    'skip-networking',
    'wsrep-on',
  ]);
  const port = Number(filedPort) || 3306;
  const server: FoundServer = {
    key: agent,
    version,
    directory: places.data,
    port,
    isRunning:
      processesNamed(PROGRAMS).length > 0 && (ports.includes(port) || lacksPort === 'TRUE'),
    ...(await dataIn(places, dialect, program)),
    ...(await sizesOf(places.data, UNCOPIED)),
    settings: {},
    risks: risksIn(places),
    ...(await bindOf(places, settings, dialect)),
    obstacle:
      isGalera === 'TRUE'
        ? 'the server is part of a Galera cluster: turn wsrep_on off first'
        : undefined,
  };
  return { servers: [server], versions: [version] };
}

/**
 * Answers `koi-setup add-service` with a description of this host's MariaDB or MySQL, or with why koi cannot use it.
 * The description is empty if no server is installed.
 */
export async function answerInventory(request: InventoryRequest): Promise<InventoryAnswer> {
  return { found: await findServer(request) };
}
