// The ways in which ava runs test files on two processors. Only one lane runs at a time.

/** A program with its arguments. */
export type Command = readonly [string, ...string[]];

/** .ci/install puts the newest PostgreSQL that koi is tested with here. */
export const NEWEST_POSTGRESQL = '/var/cache/koi-test/postgresql/bin';

const WAITING: Command = ['ava', '--concurrency=2', '--timeout=10m'];

export const LANES = {
  /** Two processes that compute, and one that waits. */
  computing: ['ava', '--concurrency=3'],
  /** Clusters, which mostly wait. */
  waiting: WAITING,
  newestPostgresql: ['env', `KOI_TEST_POSTGRESQL=${NEWEST_POSTGRESQL}`, ...WAITING],
  /** For tests that judge times, need a short lease to hold, or overload the machine. */
  alone: ['ava', '--concurrency=1', '--serial', '--timeout=10m'],
  booting: ['ava', '--concurrency=2', '--timeout=15m'],
} satisfies Record<string, Command>;

export type Lane = keyof typeof LANES;
