// The settings of each database. `npm run gen` writes this file from agents/NAME/agent.yaml.
// Durations are in milliseconds. A text or a list without a value is empty, and a number is undefined.
import * as v from 'valibot';

export const DRBD_SETTINGS = v.object({
  device: v.optional(v.string(), ''),
  directory: v.optional(v.string(), ''),
  hosts: v.optional(v.array(v.string()), []),
  volume: v.optional(v.string(), ''),
  passwordFile: v.optional(v.string(), ''),
  port: v.number(),
  minor: v.number(),
});
export type DrbdSettings = Readonly<v.InferOutput<typeof DRBD_SETTINGS>>;

export const FILES_SETTINGS = v.object({
  directory: v.optional(v.array(v.string()), []),
  exclude: v.optional(v.array(v.string()), []),
  mayLose: v.optional(v.array(v.picklist(['sqlite', 'git', 'maildir', 'server-data'])), []),
  firstHost: v.optional(v.string(), ''),
  port: v.number(),
});
export type FilesSettings = Readonly<v.InferOutput<typeof FILES_SETTINGS>>;

export const MARIADB_SETTINGS = v.object({
  firstHost: v.optional(v.string(), ''),
  passwordFile: v.optional(v.string(), ''),
  synchronous: v.picklist(['available', 'strict', 'off']),
  readReplicas: v.optional(v.array(v.string()), []),
  delayedReplicas: v.optional(v.array(v.string()), []),
  delay: v.number(),
  mayLose: v.optional(v.array(v.picklist(['non-innodb-tables'])), []),
  differs: v.optional(v.array(v.string()), []),
  port: v.number(),
  peerAddresses: v.optional(v.array(v.string()), []),
  configuration: v.optional(v.string(), ''),
});
export type MariadbSettings = Readonly<v.InferOutput<typeof MARIADB_SETTINGS>>;

export const MYSQL_SETTINGS = v.object({
  firstHost: v.optional(v.string(), ''),
  passwordFile: v.optional(v.string(), ''),
  synchronous: v.picklist(['available', 'strict', 'off']),
  readReplicas: v.optional(v.array(v.string()), []),
  delayedReplicas: v.optional(v.array(v.string()), []),
  delay: v.number(),
  mayLose: v.optional(v.array(v.picklist(['non-innodb-tables'])), []),
  differs: v.optional(v.array(v.string()), []),
  port: v.number(),
  peerAddresses: v.optional(v.array(v.string()), []),
  configuration: v.optional(v.string(), ''),
  programs: v.optional(v.string(), ''),
});
export type MysqlSettings = Readonly<v.InferOutput<typeof MYSQL_SETTINGS>>;

export const PGBOUNCER_SETTINGS = v.object({
  service: v.optional(v.string(), ''),
  configuration: v.optional(v.string(), ''),
  pauseLimit: v.number(),
  tlsDomain: v.optional(v.string(), ''),
  differs: v.optional(v.array(v.string()), []),
  program: v.optional(v.string(), ''),
});
export type PgbouncerSettings = Readonly<v.InferOutput<typeof PGBOUNCER_SETTINGS>>;

export const POSTGRESQL_SETTINGS = v.object({
  firstHost: v.optional(v.string(), ''),
  passfile: v.optional(v.string(), ''),
  synchronous: v.picklist(['available', 'strict', 'off']),
  readReplicas: v.optional(v.array(v.string()), []),
  delayedReplicas: v.optional(v.array(v.string()), []),
  delay: v.number(),
  acceptLoss: v.optional(v.number()),
  mayLose: v.optional(v.array(v.picklist(['unlogged-tables', 'logical-slots', 'asynchronous-commits'])), []),
  differs: v.optional(v.array(v.string()), []),
  cluster: v.optional(v.string(), ''),
  programs: v.optional(v.string(), ''),
  restore: v.optional(v.string(), ''),
  port: v.number(),
  peerNetworks: v.optional(v.array(v.string()), []),
  tls: v.picklist(['prefer', 'require', 'verify-ca', 'verify-full']),
  tlsCa: v.optional(v.string(), ''),
  tlsDomain: v.optional(v.string(), ''),
  data: v.optional(v.string(), ''),
  configuration: v.optional(v.string(), ''),
  sockets: v.optional(v.string(), ''),
  log: v.optional(v.string(), ''),
});
export type PostgresqlSettings = Readonly<v.InferOutput<typeof POSTGRESQL_SETTINGS>>;

export const REDIS_SETTINGS = v.object({
  passwordFile: v.optional(v.string(), ''),
  user: v.optional(v.string(), ''),
  program: v.optional(v.string(), ''),
  port: v.number(),
  minReplicasToWrite: v.number(),
  readReplicas: v.optional(v.array(v.string()), []),
  acceptLoss: v.optional(v.number()),
  differs: v.optional(v.array(v.string()), []),
  configuration: v.optional(v.string(), ''),
});
export type RedisSettings = Readonly<v.InferOutput<typeof REDIS_SETTINGS>>;
