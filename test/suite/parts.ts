// Defines the parts of the test suite. The gate may take 30 minutes on two processors, and most other parts 25. So a
// slow test enters the gate only if another one leaves it.
import type { Lane } from './lanes.ts';

interface Files {
  readonly lane: Lane;
  /** Patterns without `.test.ts`. One with `*` leaves out the files that any part names without `*`. */
  readonly paths: readonly string[];
}

export interface Part {
  readonly name: string;
  readonly tests: string;
  readonly lanes: readonly Files[];
}

const part = (name: string, tests: string, ...lanes: readonly Files[]): Part => ({
  name,
  tests,
  lanes,
});
const lane = (name: Lane, ...paths: readonly string[]): Files => ({ lane: name, paths });

/** What each change must pass. Its tests on real hosts assert safety and recovery, never speed. */
export const GATE: readonly Part[] = [
  // `npm test` runs this part. It needs no root, and may take five minutes with the lint.
  part(
    'unit',
    'decisions, single modules, stories, and a first cluster of real daemons',
    lane(
      'computing',
      '{lib,services/!(runner)}/**/*',
      'services/runner/src/core/**/*',
      'test/{bench,sim,static,stored,suite,databases/takeovers/plan}/**/*',
      'test/databases/common/confirmations',
      'test/kernel/sightings',
    ),
    lane('waiting', 'test/daemons/e2e/{changing-services,host-death}'),
  ),
  part(
    'programs',
    "single daemons, agents and commands, and koi-setup's plans on hosts in memory",
    lane(
      'computing',
      'packaging/*',
      'services/runner/src/{*,!(core)/**/*}',
      'test/programs/{agents,cli,setup,tls}/**/*',
      'test/daemons/cluster/*',
      'test/static/tidy/tidy-shell',
      // These need root.
      'lib/src/{config/path-execution,config/path-safety,daemon/state-directory}',
      'lib/src/installation/{file-attributes,survey}',
      'test/stored/fixed-paths',
      'services/setup/src/own-host/upgrade-paths-of-root',
    ),
  ),
  part(
    'simulator',
    'storms, hostile messages and all mutants',
    lane(
      'computing',
      'test/sim/mutants/{elector-mutants,other-mutants,verdicts}',
      'test/sim/{fuzz-seeds,runs/campaign,runs/command-line,sim,storms}',
    ),
  ),
  part(
    'failures',
    'real daemons and databases through partitions, kills and power cuts',
    lane(
      'waiting',
      'test/databases/common/{postgresql,mariadb,redis}',
      'test/daemons/e2e/{runner-death,virtual-ip}',
    ),
    lane(
      'alone',
      // These need short leases and the default grace to hold.
      'test/daemons/e2e/lease-end',
      'test/daemons/hosts/faults',
      // Another test's sync would save what these expect to be lost.
      'test/databases/power-cuts/{copies,loop-disk,records-and-marks}',
    ),
  ),
];

export const OUTSIDE_THE_GATE: readonly Part[] = [
  part(
    'hosts',
    'further clusters of real daemons, wrong clocks and full disks',
    lane('waiting', 'test/daemons/{e2e,hosts}/*'),
  ),
  part(
    'timed',
    'promised times, short leases and overload, one test at a time',
    lane(
      'alone',
      'services/runner/src/io/lost-lease/deadman-times',
      'test/programs/agents/woken-address',
      'test/daemons/e2e/{health-shown,planned-restart,restarts}',
      'test/daemons/hosts/{attacks,busy-host,cut-off,default-faults}',
      'test/daemons/hosts/{forecast-faults,full-state,readers,rolling-upgrade,slow-syncs}',
      'test/databases/takeovers/*',
    ),
  ),
  part(
    'postgresql',
    "Debian's PostgreSQL, its backup tools, and PgBouncer",
    lane(
      'waiting',
      'test/databases/{postgresql,pgbouncer}/*',
      'test/databases/postgresql/{backup-tools,hand-back,last-release}',
      'test/databases/postgresql/last-release-upgrade',
    ),
  ),
  // pgBackRest refuses a version that is newer than itself.
  part(
    'postgresql-newest',
    'the newest PostgreSQL, with its logical slots',
    lane(
      'newestPostgresql',
      'test/databases/postgresql/*',
      'test/databases/postgresql/logical-slots',
      'test/databases/common/postgresql',
    ),
  ),
  part(
    'restores',
    'restores by each backup tool after switchovers and power cuts',
    lane('waiting', 'test/databases/restores/*'),
  ),
  part(
    'mariadb',
    'real MariaDB servers',
    lane('waiting', 'test/databases/mysql-family/mariadb-*', 'test/stored/mariadb-accounts'),
  ),
  part(
    'mysql',
    'real MySQL servers',
    lane('waiting', 'test/databases/mysql-family/mysql-*', 'test/databases/common/mysql'),
  ),
  part('redis', 'real Redis servers', lane('waiting', 'test/databases/redis/*')),
  part(
    'files',
    'directories that follow the master, by real rsync',
    lane('waiting', 'test/daemons/files/*'),
  ),
  part(
    'power-cuts',
    "power cuts in upgrades and in MySQL's copies, and mutants without their sync",
    lane('alone', 'test/databases/power-cuts/*'),
  ),
  part(
    'clients',
    'foreign clients, database drivers, the web page, certificates and hostile messages',
    lane(
      'waiting',
      'test/daemons/{certificates,foreign,fuzz,http}/**/*',
      'test/{databases/applications,programs/package}/**/*',
    ),
  ),
  part(
    'addresses',
    "the master's address by BGP, by DNS, and through stand-ins for hosters",
    lane('waiting', 'test/addresses/*/*'),
  ),
  part('booted', 'installation and faults on booted hosts', lane('booting', 'test/booted/story/*')),
  part(
    'major-upgrades',
    'major upgrades of PostgreSQL, and several servers, on booted hosts',
    lane('booting', 'test/booted/{major-upgrade,several-servers,upgrade-faults}'),
  ),
  part(
    'systemd',
    'units, containers and upgrades of koi on booted hosts',
    lane('booting', 'test/booted/*'),
  ),
  part(
    'existing-servers',
    "takeovers from other managers, MySQL's guide, and Red Hat's layouts",
    lane('booting', 'test/booted/{mariadb-red-hat,mysql-page,red-hat-units,takeover}'),
  ),
  part(
    'packages',
    'the packages, a release and the Ansible role',
    lane('booting', 'test/booted/{ansible-role,other-packages,release,reproducible-package}'),
  ),
  part(
    'applying',
    'apply with random descriptions, and on booted hosts',
    lane('computing', 'test/programs/setup/applying/random-descriptions'),
    lane('booting', 'test/booted/{applied-upgrade,cluster-in-git}'),
  ),
  part(
    'guides',
    "the guides' commands on booted hosts",
    lane('booting', 'test/booted/{application-page,mariadb-page,service-pages,three-commands}'),
  ),
  part(
    'applications',
    'MediaWiki and Redmine with their databases, files and checks on booted hosts',
    lane('booting', 'test/booted/{adoption,mediawiki,redmine}'),
  ),
  part(
    'operation',
    'backups, read replicas and changing hosts on booted hosts',
    lane('booting', 'test/booted/{backup-pages,changing-hosts,replicas-page,returning-hosts}'),
  ),
  part(
    'first-weeks',
    "an administrator's mistakes and old habits on booted hosts",
    lane('booting', 'test/booted/first-weeks'),
  ),
  part(
    'kernel',
    'a lack of memory, the watchdog and a reset, on an emulated host with its own kernel',
    lane('alone', 'test/kernel/*'),
  ),
  part(
    'drbd',
    'a mirrored disk under writers, on hosts with kernels of their own',
    lane('alone', 'test/drbd/*'),
  ),
];

export const PARTS: readonly Part[] = [...GATE, ...OUTSIDE_THE_GATE];
