// What differs between the databases that koi ships: their packages, and how clients connect.
import type { Inventory, UserDatabase } from '@koi/lib/services/host-inventory';

export interface Endpoint {
  /** The hosts that can be the primary. */
  readonly hosts: readonly string[];
  /** The virtual address, or a word in its place. */
  readonly address: string;
  readonly port: number;
  readonly databases: readonly UserDatabase[];
}

/** What a host has to install. */
interface Wanted {
  readonly installer: Inventory['installer'];
  /** As in `Server`. Empty: any will do. */
  readonly key: string;
  readonly version: string;
  /** Whether the host with the data has the packages of postgresql.org for Red Hat's family. */
  readonly isPgdg: boolean;
}

export interface DatabaseKind {
  readonly title: string;
  readonly oldest: string;
  /** The page that explains how to take over from another manager. */
  readonly guide: string;
  /** The server's package comes first. `isVersioned`: its name decides the version. */
  packages(wanted: Wanted): { readonly names: readonly string[]; readonly isVersioned?: boolean };
  connection(endpoint: Endpoint): string;
}

const LIBPQ_SETTINGS = [
  'target_session_attrs=read-write',
  'connect_timeout=2',
  'tcp_user_timeout=2000',
  'keepalives_idle=1',
  'keepalives_interval=1',
].join('&');

/** With several databases, people have to choose. */
export function loginOf(databases: readonly UserDatabase[]) {
  const [only] = databases.length === 1 ? databases : [];
  return {
    user: encodeURIComponent(only?.owner || 'USER'),
    database: encodeURIComponent(only?.name ?? 'DATABASE'),
  };
}

function inUrl(host: string, port: number, usual?: number): string {
  return `${host.includes(':') ? `[${host}]` : host}${port === usual ? '' : `:${port}`}`;
}

function jdbc(driver: string): DatabaseKind['connection'] {
  return ({ address, port, databases }) => {
    const place = `${inUrl(address, port, 3306)}/${loginOf(databases).database}`;
    return `jdbc:${driver}://${place}?connectTimeout=2000&socketTimeout=5000`;
  };
}

export const DATABASE_KINDS: Readonly<Record<string, DatabaseKind>> = {
  postgresql: {
    title: 'PostgreSQL',
    oldest: '15',
    guide: 'guides/postgresql-takeover.md',
    packages({ installer, version, isPgdg }) {
      if (installer === 'apt-get')
        return { names: [version ? `postgresql-${version}` : 'postgresql'], isVersioned: true };
      return { names: [`postgresql${isPgdg ? version : ''}-server`], isVersioned: isPgdg };
    },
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
    connection: jdbc('mariadb'),
  },
  mysql: {
    title: 'MySQL',
    oldest: '8.0',
    guide: 'guides/mysql.md',
    packages: () => ({ names: ['mysql-server'] }),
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
    connection: ({ address, port }) => `redis://${inUrl(address, port)}`,
  },
};
