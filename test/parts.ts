// Defines the parts of the test suite and how each is run. `npm test` selects parts by name.

/** A program with its arguments. */
export type Command = readonly [string, ...string[]];

export interface Part {
  readonly name: string;
  /** The command that runs ava. Parts with the same lane share one call. */
  readonly lane: Command;
  /** Its files and directories. */
  readonly paths: readonly string[];
  /** Descriptions for the list of parts that a run has left out. */
  readonly tests: string;
  readonly needs: string;
  /** It takes too long for the CI run of each change. */
  readonly isNightly?: true;
}

/** Two processes that compute and one that waits, on two processors. */
const COMPUTING: Command = ['ava', '--concurrency=3'];

/** These tests mostly wait for their clusters, so two can run at the same time: test/cluster/turn.ts. */
const WAITING: Command = ['env', 'KOI_TEST_SHARED=1', 'ava', '--concurrency=2'];

/** .ci/run installs the newest PostgreSQL of conda-forge here. */
export const NEWEST_POSTGRESQL = '/var/cache/koi-test/postgresql/bin';

const WAITING_ON_NEWEST: Command = ['env', `KOI_TEST_POSTGRESQL=${NEWEST_POSTGRESQL}`, ...WAITING];

const BOOTING: Command = ['ava', '--concurrency=2', '--timeout=15m'];

/** Lanes run one after the other: tests that need much CPU time would delay those that depend on time. */
const LANES = [COMPUTING, WAITING, WAITING_ON_NEWEST, BOOTING];

export const PARTS: readonly Part[] = [
  {
    name: 'unit',
    lane: COMPUTING,
    paths: [
      'lib',
      'services',
      'packaging',
      'test/*.test.ts',
      'test/agents',
      'test/bench',
      'test/cli',
      'test/setup',
      'test/cluster',
      'test/man',
      'test/pictures',
      'test/sim',
      'test/tls',
    ],
    tests: 'single modules and programs, and the simulator',
    needs: 'only Linux',
  },
  {
    name: 'e2e',
    lane: WAITING,
    paths: ['test/e2e'],
    tests: 'clusters of real processes',
    needs: 'only Linux',
  },
  {
    name: 'clients',
    lane: WAITING,
    paths: ['test/certificates', 'test/http', 'test/foreign', 'test/fuzz', 'test/package'],
    tests: 'foreign clients, the web page, certificates, hostile messages and the npm package',
    needs: "git, Chromium, HAProxy, Prometheus, grpcurl and Python's gRPC",
  },
  {
    name: 'hosts',
    lane: WAITING,
    paths: ['test/hosts', 'test/redis', 'test/alone'],
    tests: 'faults of hosts, networks and clocks, and Redis',
    needs: 'root, nftables, faketime, Redis and HAProxy',
  },
  {
    name: 'mysql',
    lane: WAITING,
    paths: ['test/mysql-family'],
    tests: 'failures of real MariaDB and MySQL servers',
    needs: 'root, MariaDB and MySQL',
  },
  {
    name: 'nightly-mysql',
    lane: WAITING,
    paths: ['test/nightly-mysql'],
    tests: "MariaDB's stories of damaged data and of administrators, on MySQL",
    needs: 'root and MySQL',
    isNightly: true,
  },
  {
    name: 'postgresql',
    lane: WAITING,
    paths: ['test/pgbouncer', 'test/postgresql'],
    tests: 'failures of real PostgreSQL servers',
    needs: 'root, PostgreSQL, PgBouncer, Barman, pgBackRest and the git history',
  },
  {
    name: 'applications',
    lane: WAITING,
    paths: ['test/applications'],
    tests: 'real database clients through a power cut',
    needs: 'root, HAProxy, PostgreSQL, MariaDB, Redis, and their clients for Java and Python',
  },
  {
    name: 'postgresql-newest',
    lane: WAITING_ON_NEWEST,
    paths: ['test/postgresql/failover.test.ts', 'test/postgresql/limits.test.ts'],
    tests: 'failovers and logical slots of the newest PostgreSQL',
    needs: `root, and PostgreSQL in ${NEWEST_POSTGRESQL}`,
  },
  {
    name: 'nightly-postgresql',
    lane: WAITING_ON_NEWEST,
    paths: ['test/postgresql'],
    tests: 'all failures on the newest PostgreSQL',
    needs: `root, and PostgreSQL in ${NEWEST_POSTGRESQL}`,
    isNightly: true,
  },
  {
    name: 'systemd',
    lane: BOOTING,
    paths: ['test/systemd'],
    tests: 'packages, upgrades and the guides on booted hosts',
    needs: 'root, systemd-nspawn, a Debian mirror and the git history',
  },
  {
    name: 'nightly-systemd',
    lane: BOOTING,
    paths: ['test/nightly-systemd'],
    tests:
      "changes of six hosts, interrupted major upgrades, Red Hat's paths and the reproducible package",
    needs: 'root, systemd-nspawn, a Debian mirror and the git history',
    isNightly: true,
  },
];

/** Checks the names of parts, and replaces `all` by all names, and `regular` by those that are not nightly. */
export function partsNamed(names: readonly string[]): readonly string[] {
  const known = PARTS.map(({ name }) => name);
  const unknown = names.find((name) => !['all', 'regular'].includes(name) && !known.includes(name));
  if (unknown !== undefined || names.length === 0) {
    const problem = unknown === undefined ? 'no part is named' : `there is no part "${unknown}"`;
    throw new Error(`${problem}: choose from ${known.join(', ')}, regular and all`);
  }
  return PARTS.filter(({ name, isNightly }) => {
    return (
      names.includes(name) || names.includes('all') || (names.includes('regular') && !isNightly)
    );
  }).map(({ name }) => name);
}

/** The commands that run the given parts: one for each lane that contains any of them. */
export function commandsOf(names: readonly string[]): readonly Command[] {
  return LANES.flatMap((lane): readonly Command[] => {
    const parts = PARTS.filter((part) => part.lane === lane && names.includes(part.name));
    return parts.length === 0 ? [] : [[...lane, ...parts.flatMap(({ paths }) => paths)]];
  });
}
