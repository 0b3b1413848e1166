// The rules that no story reaches, since only a real server has their cause. rule-coverage.test.ts has to see each of
// them decide in a table test instead.

export interface RulesBeyondStories {
  /** As in packaging/rule-catalogue.ts. */
  readonly database: string;
  /** What the simulator lacks. */
  readonly why: string;
  readonly rules: readonly string[];
  /** The table test, below services/agent/src. */
  readonly test: string;
}

export const RULES_BEYOND_STORIES: readonly RulesBeyondStories[] = [
  ...['PostgreSQL', 'MariaDB and MySQL'].map((database) => ({
    database,
    why: "A simulated standby never follows after a start that is not koi's.",
    rules: ['compare-again'],
    test: 'core/synchronous/rules/standby-rules.test.ts',
  })),
  {
    database: 'PostgreSQL',
    why: 'A simulated server has no WAL files that could be lost.',
    rules: ['fetch-the-wal-for-a-start'],
    test: 'postgresql/core/sessionless-rules.test.ts',
  },
  {
    database: 'PostgreSQL',
    why: 'A simulated standby has no history files, and so no target timeline.',
    rules: ['restart-for-an-abandoned-timeline'],
    test: 'core/synchronous/rules/standby-rules.test.ts',
  },
  {
    database: 'PostgreSQL',
    why: 'A simulated server writes too little for a replay of 15 s.',
    rules: ['unblock-a-long-replay'],
    test: 'core/synchronous/rules/takeover-estimate.test.ts',
  },
  {
    database: 'PostgreSQL',
    why: 'The status before these actions would already have shown the repair or the changes.',
    rules: ['under-repair', 'changed-by-hand'],
    test: 'core/synchronous/late-changes.test.ts',
  },
  {
    database: 'MariaDB and MySQL',
    why: 'A simulated server writes too little for a replay of 15 s.',
    rules: ['unblock-a-long-replay'],
    test: 'core/synchronous/rules/takeover-estimate.test.ts',
  },
  {
    database: 'MariaDB and MySQL',
    why: 'The status before these actions would already have shown the repair or the changes.',
    rules: ['under-repair', 'changed-by-hand'],
    test: 'core/synchronous/late-changes.test.ts',
  },
  {
    database: 'PostgreSQL',
    why: 'A simulated runner never loses the result of a promotion that is under way.',
    rules: ['promotion-under-way'],
    test: 'core/synchronous/interrupted-promotion.test.ts',
  },
  {
    database: 'PostgreSQL',
    why: 'Simulated data are marked as diverged only if the primary lacks some of them.',
    rules: ['nothing-to-rewind'],
    test: 'postgresql/core/removal-rules.test.ts',
  },
  {
    database: 'PostgreSQL',
    why: 'A simulated server has no processes that could die alone.',
    rules: ['restart-a-dead-recovery'],
    test: 'postgresql/core/sessionless-rules.test.ts',
  },
  {
    database: 'PostgreSQL',
    why: 'The story of this rule has a server with a session.',
    rules: ['later-than-needed-without-a-session', 'notice-a-foreign-timeline-without-a-session'],
    test: 'postgresql/core/sessionless-rules.test.ts',
  },
  {
    database: 'PostgreSQL',
    why: 'The simulator has no backups.',
    rules: [
      'remove-a-backup-whose-server-ends',
      'remove-a-backup-beyond-a-fork',
      'keep-a-backup-that-follows',
      'remove-a-backup-that-stands-still',
      'replay-the-backup',
    ],
    test: 'postgresql/core/removal-rules.test.ts',
  },
  {
    database: 'PostgreSQL',
    why: 'The simulator has no slots.',
    rules: [
      'keep-a-slot-in-use',
      'drop-a-slot-of-the-old-primary',
      'drop-the-slot-of-a-former-follower',
      'keep-the-slot',
    ],
    test: 'postgresql/core/removal-rules.test.ts',
  },
  {
    database: 'MariaDB and MySQL',
    why: 'No simulated server has run before koi.',
    rules: [
      'first-host-is-a-replica',
      'first-host-has-no-database',
      'refuse-a-replica-as-first-host',
      'keep-the-data',
      'keep-a-replica',
      'refuse-other-databases',
      'copy-the-primary',
    ],
    test: 'mysql/core/data-choices.test.ts',
  },
  {
    database: 'MariaDB and MySQL',
    why: 'The common rules already keep the hosts in sync within this limit.',
    rules: ['commits-cannot-wait'],
    test: 'mysql/core/data-choices.test.ts',
  },
  {
    database: 'MariaDB and MySQL',
    why: 'The leader refuses to accept a loss on a host that has just declined.',
    rules: ['lose-the-rest'],
    test: 'mysql/core/data-choices.test.ts',
  },
  {
    database: 'MariaDB and MySQL',
    why: 'A simulated server fetches nothing twice, and its relay log is that of a standby.',
    rules: ['spare-a-paused-replica', 'fails-again', 'use-the-own-relay-log'],
    test: 'mysql/core/data-choices.test.ts',
  },
  {
    database: 'Redis',
    why: 'a simulated server has a good configuration and all commands, and answers as soon as it starts',
    rules: [
      'ended',
      'wait-for-an-answer',
      'koi-is-not-let-in',
      'clients-were-faster',
      'write-the-log-for-a-restart',
      'restart-with-the-log',
      'give-the-typed-password',
    ],
    test: 'redis/core/rare-rules.test.ts',
  },
  {
    database: 'Redis',
    why: 'the leader elects such a host only if its server changes after its last status, or has an earlier release',
    rules: ['loading', 'restarted', 'foreign-data', 'earlier-leader'],
    test: 'redis/core/rare-rules.test.ts',
  },
  {
    database: 'Redis',
    why: 'no story stops or demotes a server that is silent',
    rules: ['wait-for-an-answer'],
    test: 'redis/core/decisions.test.ts',
  },
  {
    database: 'Files',
    why: 'A simulated host has no directories.',
    rules: [
      'start',
      'done',
      'not-started',
      'serve',
      'accept',
      'adopt',
      'serves',
      'follow-the-master',
      'no-complete-copy',
      'standby',
      'end-the-copy',
      'not-first-host',
      'incomplete',
      'lacks-last-files',
      'accept-loss',
      'release-all-changes',
      'nothing-to-hand-over',
      'wait-for-standbys',
      'successor-lacks-files',
      'prepared',
      'demand-all-files',
      'demoted',
      'stop',
    ],
    test: 'files/core/decisions.test.ts',
  },
];
