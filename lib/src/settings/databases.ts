// The databases for which koi ships an agent. The other tables about them have these keys, so the compiler names each
// place that a further database needs.

interface Database {
  /** S1: whether its primary can be frozen after a lost lease, or is only demoted. */
  readonly inSuspension: 'frozen' | 'demoted';
  /** What the last number of its position counts. Absent: nothing that people could compare. */
  readonly positionUnit?: string;
}

/** The names of their agents. */
export const DATABASE_AGENTS = ['postgresql', 'mariadb', 'mysql', 'redis'] as const;

export type DatabaseAgent = (typeof DATABASE_AGENTS)[number];

const DATABASES: Readonly<Record<DatabaseAgent, Database>> = {
  postgresql: { inSuspension: 'frozen', positionUnit: 'bytes of WAL' },
  mariadb: { inSuspension: 'frozen', positionUnit: 'transactions' },
  mysql: { inSuspension: 'frozen', positionUnit: 'transactions' },
  redis: { inSuspension: 'demoted' },
};

export function isDatabase(agent: string): agent is DatabaseAgent {
  return Object.hasOwn(DATABASES, agent);
}

/** Returns the database that an agent manages, or undefined if it manages something else. */
export function databaseOf(agent: string): Database | undefined {
  return isDatabase(agent) ? DATABASES[agent] : undefined;
}
