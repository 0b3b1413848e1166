// Defines the parts of the test suite, the gate that each belongs to, and how each is run. `npm test` selects parts
// by name.
import { matchesGlob } from 'node:path';

/** A program with its arguments. */
export type Command = readonly [string, ...string[]];

/** `change`: all that protects data or keeps one master, for each change. `release`: the rest, before a release. */
export type Gate = 'change' | 'release';

/** One call of ava. */
export interface Lane {
  readonly name: string;
  readonly command: Command;
}

export interface Part {
  readonly name: string;
  readonly gate: Gate;
  readonly lane: Lane;
  /** Its files and directories. */
  readonly paths: readonly string[];
  /** Descriptions for the list of parts that a run has left out. */
  readonly tests: string;
  readonly needs: string;
}

/** .ci/run installs the newest PostgreSQL of conda-forge here. */
export const NEWEST_POSTGRESQL = '/var/cache/koi-test/postgresql/bin';

/** Two processes that compute and one that waits, on two processors. */
const COMPUTING: Lane = { name: 'computing', command: ['ava', '--concurrency=3'] };

/** These tests mostly wait for their clusters, so two can run at the same time: test/cluster/turn.ts. */
const WAITING: Lane = {
  name: 'waiting',
  command: ['env', 'KOI_TEST_SHARED=1', 'ava', '--concurrency=2'],
};

const WAITING_ON_NEWEST: Lane = {
  name: 'waiting on the newest PostgreSQL',
  command: ['env', `KOI_TEST_POSTGRESQL=${NEWEST_POSTGRESQL}`, ...WAITING.command],
};

/** These tests judge times, so no other test runs meanwhile. */
const TIMED: Lane = { name: 'timed', command: ['ava', '--concurrency=1', '--timeout=10m'] };

const BOOTING: Lane = { name: 'booting', command: ['ava', '--concurrency=2', '--timeout=15m'] };

const BOOTING_DEBIAN_13: Lane = {
  name: 'booting Debian 13',
  command: ['env', 'KOI_TEST_DEBIAN=trixie', ...BOOTING.command],
};

/** Lanes run one after the other: tests that need much CPU time would delay those that depend on time. */
const LANES = [COMPUTING, WAITING, WAITING_ON_NEWEST, TIMED, BOOTING, BOOTING_DEBIAN_13];

const FOR_GUESTS = 'root, systemd-nspawn, a Debian mirror and the git history';

/** The guides' tests. The takeovers are not among them, since their guide is written for Debian 12's Patroni. */
const GUIDES =
  'three-commands|mariadb-page|service-pages|backup-pages|replicas-page|changing-hosts';

export const PARTS: readonly Part[] = [
  {
    name: 'unit',
    gate: 'change',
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
      'test/takeovers/plan',
      'test/tls',
    ],
    tests: 'single modules and programs, and the simulator',
    needs: 'only Linux',
  },
  {
    name: 'mutants',
    gate: 'change',
    lane: COMPUTING,
    paths: ['test/mutants'],
    tests: "the simulator's mutants: each removed rule must break a promise",
    needs: 'only Linux',
  },
  {
    name: 'e2e',
    gate: 'change',
    lane: WAITING,
    paths: ['test/e2e'],
    tests: 'clusters of real processes',
    needs: 'only Linux',
  },
  {
    name: 'hosts',
    gate: 'change',
    lane: WAITING,
    paths: ['test/hosts/!(attacks|forecast-faults).test.ts', 'test/alone'],
    tests: 'faults of hosts, networks and clocks',
    needs: 'root, nftables, faketime and the git history',
  },
  {
    name: 'redis',
    gate: 'change',
    lane: WAITING,
    paths: ['test/redis'],
    tests: 'failures of real Redis servers',
    needs: 'root, Redis, HAProxy and the git history',
  },
  {
    name: 'mysql',
    gate: 'change',
    lane: WAITING,
    paths: ['test/mysql-family/!(mysql-logs|mysql-pause|mysql-replica|mysql-upgrade).test.ts'],
    tests: 'failures of real MariaDB and MySQL servers',
    needs: 'root, MariaDB, MySQL and the git history',
  },
  {
    name: 'postgresql',
    gate: 'change',
    lane: WAITING,
    paths: ['test/postgresql/!(resident-upgrade).test.ts'],
    tests: 'failures of real PostgreSQL servers',
    needs: 'root, PostgreSQL, Barman, pgBackRest and the git history',
  },
  {
    name: 'power-cuts',
    gate: 'change',
    lane: WAITING,
    paths: ['test/power-cuts'],
    tests: 'records, marks, copies and upgrades on disks that lose what was not synced',
    needs: 'root, loop devices, e2fsprogs, MariaDB, MySQL and three versions of PostgreSQL',
  },
  {
    name: 'postgresql-slots',
    gate: 'change',
    lane: WAITING_ON_NEWEST,
    paths: ['test/postgresql/limits.test.ts'],
    tests: "logical slots through failovers, which Debian's PostgreSQL is too old for",
    needs: `root, and PostgreSQL in ${NEWEST_POSTGRESQL}`,
  },
  {
    name: 'forecasts',
    gate: 'change',
    lane: TIMED,
    paths: ['test/hosts/forecast-faults.test.ts'],
    tests: 'the forecasts of `koi-admin why`, against real failures',
    needs: 'only Linux',
  },
  {
    name: 'takeovers',
    gate: 'change',
    lane: TIMED,
    paths: ['test/takeovers/*.test.ts'],
    tests: 'a few combinations of conditions and failures, drawn by the seed',
    needs: 'root, nftables, strace, PostgreSQL, MariaDB, Redis and HAProxy',
  },
  {
    name: 'booted',
    gate: 'change',
    lane: BOOTING,
    paths: ['test/booted'],
    tests: 'installation, upgrades, faults and changes of booted hosts, under a writing client',
    needs: `${FOR_GUESTS}, and PostgreSQL in ${NEWEST_POSTGRESQL}`,
  },
  {
    name: 'clients',
    gate: 'release',
    lane: WAITING,
    paths: ['test/certificates', 'test/http', 'test/foreign', 'test/fuzz', 'test/package'],
    tests: 'foreign clients, the web page, certificates, hostile messages and the npm package',
    needs: "git, Chromium, HAProxy, Prometheus, grpcurl and Python's gRPC",
  },
  {
    name: 'further',
    gate: 'release',
    lane: WAITING,
    // The gate for each change has MariaDB's twins of these stories of MySQL.
    paths: [
      'test/pgbouncer',
      'test/hosts/attacks.test.ts',
      'test/mysql-family/mysql-{logs,pause,replica,upgrade}.test.ts',
      'test/postgresql/resident-upgrade.test.ts',
    ],
    tests:
      "PgBouncer, floods of the leader, MySQL's pauses and read replicas, and further upgrades of koi",
    needs: 'root, PostgreSQL, PgBouncer, MySQL and the git history',
  },
  {
    name: 'addresses',
    gate: 'release',
    lane: WAITING,
    paths: ['test/bgp', 'test/dns', 'test/hosters'],
    tests: "the master's address by BGP, by DNS, and through stand-ins for hosters",
    needs: 'root, BIRD, BIND, Knot, hcloud, aws and moto',
  },
  {
    name: 'applications',
    gate: 'release',
    lane: WAITING,
    paths: ['test/applications'],
    tests: 'real database clients through a power cut',
    needs: 'root, HAProxy, PostgreSQL, MariaDB, Redis, and their clients for Java and Python',
  },
  {
    name: 'postgresql-newest',
    gate: 'release',
    lane: WAITING_ON_NEWEST,
    // pgBackRest refuses a version that is newer than itself.
    paths: ['test/postgresql/!(backup-tools|limits|resident-upgrade).test.ts'],
    tests: 'all other failures on the newest PostgreSQL',
    needs: `root, and PostgreSQL in ${NEWEST_POSTGRESQL}`,
  },
  {
    name: 'systemd',
    gate: 'release',
    lane: BOOTING,
    paths: [`test/systemd/!(${GUIDES}).test.ts`],
    tests: 'takeovers from other managers, upgrades and the packages, on booted hosts',
    needs: FOR_GUESTS,
  },
  {
    name: 'guides',
    gate: 'release',
    lane: BOOTING_DEBIAN_13,
    paths: [`test/systemd/@(${GUIDES}).test.ts`],
    tests: "the guides' commands, on booted hosts with Debian 13",
    needs: FOR_GUESTS,
  },
];

/** Checks the names of parts, and replaces the name of a gate by its parts, and `all` by all parts. */
export function partsNamed(names: readonly string[]): readonly Part[] {
  const known = [...PARTS.map(({ name }) => name), 'change', 'release', 'all'];
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined || names.length === 0) {
    const problem = unknown === undefined ? 'no part is named' : `there is no part "${unknown}"`;
    throw new Error(`${problem}: choose from ${known.join(', ')}`);
  }
  return PARTS.filter(({ name, gate }) => [name, gate, 'all'].some((one) => names.includes(one)));
}

/** The lanes that run the given parts, each with the paths of its parts. */
export function lanesOf(parts: readonly Part[]): readonly Lane[] {
  return LANES.flatMap((lane): readonly Lane[] => {
    const paths = parts.filter((part) => part.lane === lane).flatMap((part) => part.paths);
    return paths.length === 0 ? [] : [{ ...lane, command: [...lane.command, ...paths] }];
  });
}

export function hasFile({ paths }: Part, file: string): boolean {
  return paths.some((path) => file.startsWith(`${path}/`) || matchesGlob(file, path));
}
