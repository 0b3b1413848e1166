// The conditions that a failure may meet, for each database. ../databases brings them about.
import type { Duration } from '@koi/lib/base/time';

export const DATABASES = ['postgresql', 'mariadb', 'mysql', 'redis'] as const;
export type DatabaseName = (typeof DATABASES)[number];

export interface Condition {
  readonly on: 'primary' | 'standby' | 'either';
  /** If koi is not READY because of it, its reasons have these words. */
  readonly words: RegExp;
  /** How long koi may take to notice it. Default: `NOTICED_WITHIN`. */
  readonly noticedWithin?: Duration;
  /** Whether it stops clients even without any failure. */
  readonly stopsClients?: true;
  /** Whether the leader may be unable to store an order meanwhile, and so does not answer it. */
  readonly stopsOrders?: true;
  /** Whether the standby lacks confirmed writes meanwhile, which only Redis allows. */
  readonly withholdsWrites?: true;
}

/** The agent looks each second, needs two looks for some checks, and then tells the leader. */
export const NOTICED_WITHIN: Duration = 3_000;

/** Disks are tried every 5 s. */
const FULL = {
  on: 'either',
  words: /space|room|full|ENOSPC|persist to disk|cannot (save|write)/i,
  noticedWithin: 8_000,
} as const;

/** For a difference that turns clients away. The manual allows half a minute for seldom checks. */
const COMPARED = { on: 'standby', noticedWithin: 30_000 } as const;

/** koi waits 3 s for an answer. */
const SILENCING = {
  on: 'primary',
  words: /\block|answer|respond|connection|log in/i,
  noticedWithin: 6_000,
} as const;

const HELD_UP = /replay|behind|backlog|holding up|\block/i;

/** koi needs several looks to measure the speed. */
const SLOW_REPLAY = { on: 'standby', words: HELD_UP, noticedWithin: 6_000 } as const;

const TRANSACTION = { on: 'primary', words: /transaction/i } as const;

/** koi's own disk has the elector's record. The system's has the configuration, the logs and the data's mount point. */
const DISKS = {
  'data-disk-full': { ...FULL, stopsClients: true },
  'system-disk-full': FULL,
  'koi-disk-full': { ...FULL, stopsOrders: true },
} as const;

// Each list is in the order in which two conditions are brought about: one that blocks statements comes late.

export const POSTGRESQL_CONDITIONS = {
  savepoints: TRANSACTION,
  'long-transaction': TRANSACTION,
  'prepared-transaction': TRANSACTION,
  'table-lock': { on: 'either', words: HELD_UP },
  backup: { on: 'either', words: /backup/i },
  'other-work-mem': { on: 'either', words: /work_mem/ },
  'slow-checkpoint': { on: 'either', words: /checkpoint|restartpoint/i },
  'dirty-pages': { on: 'primary', words: /checkpoint/i },
  'slow-replay': SLOW_REPLAY,
  report: { on: 'standby', words: HELD_UP },
  'no-rule-of-access': { ...COMPARED, words: /pg_hba/ },
  'read-only-default': { ...COMPARED, words: /default_transaction_read_only/ },
  'catalog-lock': SILENCING,
  'roles-lock': { ...SILENCING, stopsClients: true },
  'wal-disk-full': DISKS['data-disk-full'],
  ...DISKS,
} as const satisfies Record<string, Condition>;

export const MYSQL_CONDITIONS = {
  savepoints: TRANSACTION,
  'long-transaction': TRANSACTION,
  'prepared-transaction': TRANSACTION,
  'temporary-table': { on: 'primary', words: /temporary/i },
  'other-sort-buffer': { on: 'either', words: /sort_buffer_size/ },
  'failing-init-connect': { ...COMPARED, words: /init_connect/ },
  'slow-replay': SLOW_REPLAY,
  report: { on: 'standby', words: HELD_UP },
  'table-lock': { on: 'either', words: HELD_UP },
  'catalog-lock': { on: 'either', words: /\block|accounts/i },
  backup: { on: 'either', words: /backup|\block/i },
  dump: { on: 'standby', words: HELD_UP },
  'tmp-disk-full': FULL,
  ...DISKS,
} as const satisfies Record<string, Condition>;

export const REDIS_CONDITIONS = {
  'long-transaction': TRANSACTION,
  'blocked-client': { on: 'primary', words: /client/i },
  backup: { on: 'either', words: /save|dump/i },
  'slow-rewrite': { on: 'either', words: /append-only|AOF/ },
  'other-slowlog': { on: 'either', words: /slowlog/ },
  'no-account': { ...COMPARED, words: /ACL|shop/ },
  'low-memory-limit': { ...COMPARED, words: /maxmemory/ },
  'paused-writes': {
    on: 'standby',
    words: /pause|behind|backlog|replay/i,
    noticedWithin: 6_000,
    withholdsWrites: true,
  },
  ...DISKS,
} as const satisfies Record<string, Condition>;

export const CONDITIONS: Readonly<Record<DatabaseName, Readonly<Record<string, Condition>>>> = {
  postgresql: POSTGRESQL_CONDITIONS,
  mariadb: MYSQL_CONDITIONS,
  mysql: MYSQL_CONDITIONS,
  redis: REDIS_CONDITIONS,
};
