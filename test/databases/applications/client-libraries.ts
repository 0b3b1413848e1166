// The clients that docs/guides/applications.md names: how each is started, and its settings.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type Missing, missingProgram } from '@koi/lib/base/needs.fixture';
import { recommendedSettings, recommendedUrl } from './applications-page.ts';
import type { Target } from './client-process.ts';

export interface ClientLibrary {
  readonly name: string;
  readonly command: readonly string[];
  readonly missing: Missing;
  /** The scheme of its URL, if it takes one. */
  readonly scheme?: string;
  readonly takesList?: boolean;
  /** Also if its dead connections are ended for it. */
  readonly needsSettings?: boolean;
}

type Program = Pick<ClientLibrary, 'command' | 'missing'>;

const PROGRAMS = join(import.meta.dirname, 'programs');

function missingFile(file: string, debianPackage: string): Missing {
  return existsSync(file) ? undefined : `${file} (apt install ${debianPackage})`;
}

function python(name: string): Program {
  return {
    command: ['/usr/bin/python3', join(PROGRAMS, 'python_client.py'), name],
    missing: missingFile(`/usr/lib/python3/dist-packages/${name}`, `python3-${name.toLowerCase()}`),
  };
}

function java(name: string, debianPackage: string): Program {
  const jar = `/usr/share/java/${name}.jar`;
  // The optimizing compiler would take processor time from the cluster.
  const options = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-XX:-UsePerfData'];
  return {
    command: ['java', ...options, '-cp', jar, join(PROGRAMS, 'JdbcClient.java')],
    missing: missingProgram('javac', 'default-jdk-headless') ?? missingFile(jar, debianPackage),
  };
}

export function nodeClient(name: string): Program {
  return {
    command: [process.execPath, join(PROGRAMS, 'node-client.ts'), name],
    missing: undefined,
  };
}

export const POSTGRESQL_CLIENTS: readonly ClientLibrary[] = [
  { name: 'libpq', ...python('psycopg2'), scheme: 'postgresql', takesList: true },
  {
    name: 'JDBC',
    ...java('postgresql', 'libpostgresql-jdbc-java'),
    scheme: 'jdbc:postgresql',
    takesList: true,
  },
  { name: 'node-postgres', ...nodeClient('pg') },
];

export const MARIADB_CLIENTS: readonly ClientLibrary[] = [
  { name: 'mysqlclient', ...python('MySQLdb') },
  { name: 'PyMySQL', ...python('pymysql') },
  { name: 'JDBC', ...java('mariadb-java-client', 'libmariadb-java'), scheme: 'jdbc:mariadb' },
  { name: 'mysql2', ...nodeClient('mysql2') },
];

export const REDIS_CLIENTS: readonly ClientLibrary[] = [
  { name: 'redis-py', ...python('redis') },
  { name: 'ioredis', ...nodeClient('ioredis'), needsSettings: true },
];

export function targetOf(
  { name, scheme }: ClientLibrary,
  hosts: readonly string[],
  port: number,
  settings: 'recommended' | 'default',
): Target {
  const place = { host: hosts.join(), port };
  if (scheme === undefined) {
    return { ...place, settings: settings === 'default' ? [] : recommendedSettings(name) };
  }
  const list = hosts.map((host) => `${host}:${port}`).join();
  const url = recommendedUrl(scheme).replace(/[^/@]+(?=\/shop\?)/, list);
  return { ...place, settings: [settings === 'default' ? url.replace(/\?.*/, '') : url] };
}
