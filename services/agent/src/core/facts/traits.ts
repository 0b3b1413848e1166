// The ways in which databases differ that the rules have to know.

export interface Traits {
  /** Whether a primary can become a standby while it runs. */
  readonly demotesInPlace: boolean;
  /** So many hosts can be in sync: the server cannot wait for a majority of more. */
  readonly inSyncMax: number;
  /** Whether the number of a history is koi's epoch. The value in the cluster is then the identity alone. */
  readonly numbersByEpoch: boolean;
  /** Whether `follow`, `fetch` and `promote` do nothing until the standby has replayed all that it has received. */
  readonly stepsAwaitReplay: boolean;
  /** For messages: what users call a part of the log, and the setting that keeps it longer. */
  readonly logName: string;
  readonly keepingSetting: string;
  /** For the message about foreign databases: the remedy if they are the cluster's, converted to another version. */
  readonly adoption?: string;
}

export const POSTGRES_TRAITS: Traits = {
  demotesInPlace: false,
  inSyncMax: Number.POSITIVE_INFINITY,
  numbersByEpoch: false,
  stepsAwaitReplay: false,
  logName: 'WAL',
  keepingSetting: 'wal_keep_size',
  adoption: 'If pg_upgrade has made them, type: koi-setup upgrade-postgresql VERSION --adopt',
};

/** MariaDB and MySQL. */
export const MYSQL_TRAITS: Traits = {
  demotesInPlace: true,
  inSyncMax: 3,
  numbersByEpoch: true,
  stepsAwaitReplay: true,
  logName: 'a binary log',
  keepingSetting: 'binlog_expire_logs_seconds',
};
