// What differs between the databases that koi ships: their packages, their passwords, and how clients connect.

import type { Inventory, UserDatabase } from '@koi/lib/services/host-inventory';
import type { DatabaseAgent } from '@koi/lib/settings/databases';

/** The parts of the clients' connection string. */
export interface Endpoint {
  /** The hosts that can be the primary. */
  readonly hosts: readonly string[];
  /** The virtual address, or a placeholder. */
  readonly address: string;
  readonly port: number;
  readonly databases: readonly UserDatabase[];
}

/** What a host has to install. */
interface Wanted {
  readonly installer: Inventory['installer'];
  /** The server's key, as in `FoundServer`. Empty: any server will do. */
  readonly key: string;
  readonly version: string;
  /** Whether the host with the data has the packages of postgresql.org for Red Hat's family. */
  readonly isPgdg: boolean;
}

export interface DatabaseKind {
  readonly title: string;
  /** The oldest supported version. */
  readonly oldest: string;
  /** The page that explains how to take over from another manager. */
  readonly guide: string;
  /** Returns the packages to install, the server's first. `isVersioned`: that package's name decides the version. */
  packages(wanted: Wanted): { readonly names: readonly string[]; readonly isVersioned?: boolean };
  /** The servers among which the setting `program` chooses. */
  readonly programs?: readonly string[];
  /** The processes of other cluster managers. */
  readonly managers?: readonly string[];
  /** The setting `cluster` chooses among the servers of a host. */
  readonly hasClusters?: boolean;
  /** The command that creates empty data, if neither the package nor the agent does. */
  readonly createsData?: readonly string[];
  /** The agent has no `first-host` and no dry run: the first master keeps its data. */
  readonly startsOnMaster?: boolean;
  /** Before koi, a standby compares its data only by its own login at a running primary. */
  readonly asksItsPrimary?: boolean;
  /** koi's mark is next to the data directory, with this ending. */
  readonly markEnding?: string;
  /** The usual names of the data, if their directory may have anybody's files. */
  readonly dataNames?: readonly string[];
  /** Returns the line of a new password file. `random` returns so many random bytes, in hexadecimal. */
  newPassword?(random: (bytes: number) => string): string;
  /** The user who reads the password file itself. The other agents get the password from root. */
  readonly passwordOwner?: string;
  /** The database's clients use the password in koi's password file, too. */
  readonly sharesPassword?: boolean;
  /** The configuration line that makes the server listen on all addresses. */
  readonly allAddresses: string;
  /** The file that admits clients. */
  readonly accessFile?: string;
  /** Its clients find the primary among the hosts, and need no virtual address. */
  readonly findsPrimary?: boolean;
  /** Returns the connection string for clients. */
  connection(endpoint: Endpoint): string;
}

const LIBPQ_SETTINGS = [
  'target_session_attrs=read-write',
  'connect_timeout=2',
  'tcp_user_timeout=2000',
  'keepalives_idle=1',
  'keepalives_interval=1',
].join('&');

/**
 * Returns the only database and its owner, URL-encoded for an example connection string. Unless there is exactly one
 * database, they are the placeholders USER and DATABASE.
 */
export function loginOf(databases: readonly UserDatabase[]) {
  const [only] = databases.length === 1 ? databases : [];
  return {
    user: encodeURIComponent(only?.owner || 'USER'),
    database: encodeURIComponent(only?.name ?? 'DATABASE'),
  };
}

/** Formats `host:port` for a URL. The `usual` port is omitted. */
function inUrl(host: string, port: number, usual?: number): string {
  return `${host.includes(':') ? `[${host}]` : host}${port === usual ? '' : `:${port}`}`;
}

/**
 * Returns a function that builds a JDBC URL. It sets no `socketTimeout`, which would only fail long statements: a
 * virtual address wakes its clients.
 */
function jdbc(driver: string): DatabaseKind['connection'] {
  return ({ address, port, databases }) =>
    `jdbc:${driver}://${inUrl(address, port, 3306)}/${loginOf(databases).database}`;
}

/** The shipped databases, by the names of their agents. */
export const DATABASE_KINDS: Readonly<
  Record<DatabaseAgent, DatabaseKind> & Record<string, DatabaseKind>
> = {
  postgresql: {
    title: 'PostgreSQL',
    oldest: '15',
    guide: 'guides/postgresql-takeover.md',
    packages({ installer, version, isPgdg }) {
      if (installer === 'apt-get')
        return { names: [version ? `postgresql-${version}` : 'postgresql'], isVersioned: true };
      return { names: [`postgresql${isPgdg ? version : ''}-server`], isVersioned: isPgdg };
    },
    managers: ['patroni', 'repmgrd', 'pg_autoctl'],
    hasClusters: true,
    asksItsPrimary: true,
    markEnding: '.koi',
    newPassword: (random) => `*:*:*:koi:${random(24)}`,
    passwordOwner: 'postgres',
    allAddresses: "listen_addresses = '*'",
    accessFile: 'pg_hba.conf',
    findsPrimary: true,
    connection({ hosts, port, databases }) {
      const { user, database } = loginOf(databases);
      const list = hosts.map((host) => inUrl(host, port, 5432)).join(',');
      return `postgresql://${user}@${list}/${database}?${LIBPQ_SETTINGS}`;
    },
  },
  mariadb: {
    title: 'MariaDB',
    oldest: '10.11',
    guide: 'guides/mysql.md',
    packages: () => ({ names: ['mariadb-server'] }),
    createsData: ['mariadb-install-db', '--user=mysql'],
    allAddresses: 'bind-address = *',
    connection: jdbc('mariadb'),
  },
  mysql: {
    title: 'MySQL',
    oldest: '8.0',
    guide: 'guides/mysql.md',
    packages: () => ({ names: ['mysql-server'] }),
    // The unit creates the data at its first start.
    createsData: ['systemctl', 'start', 'mysqld'],
    // MySQL allows 32 bytes, and the first four satisfy validate_password.
    newPassword: (random) => `Ko1-${random(14)}`,
    allAddresses: 'bind-address = *',
    connection: jdbc('mysql'),
  },
  redis: {
    title: 'Redis',
    oldest: '6.2',
    guide: 'guides/redis.md',
    packages({ installer, key }) {
      const family = key.startsWith('valkey') ? 'valkey' : 'redis';
      return { names: [installer === 'apt-get' ? `${family}-server` : family] };
    },
    programs: ['redis-server', 'valkey-server'],
    managers: ['redis-sentinel', 'valkey-sentinel'],
    startsOnMaster: true,
    dataNames: ['dump.rdb', 'appendonly.aof', 'appendonlydir'],
    sharesPassword: true,
    allAddresses: 'bind * -::*',
    connection: ({ address, port }) => `redis://${inUrl(address, port)}`,
  },
};
