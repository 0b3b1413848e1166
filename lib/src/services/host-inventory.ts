// The facts that a host reports to `add-service` about itself. They contain no secrets. The host may have another
// release than the command, so each new key is optional.
import * as v from 'valibot';
import { Needs } from '../settings/agent-traits.ts';
import { SETTING_TYPES } from '../settings/setting.ts';

/** Returns the schema of a read-only array of such entries. */
export function listOf<Entry extends v.GenericSchema>(entry: Entry) {
  return v.pipe(v.array(entry), v.readonly());
}

export const Names = listOf(v.string());

/** The keys of a koi-service.yaml, with texts, lists and sections as their values. */
export const Written = v.pipe(v.record(v.string(), v.unknown()), v.readonly());

export type Written = v.InferOutput<typeof Written>;

const DescribedSetting = v.object({
  summary: v.string(),
  type: v.picklist(SETTING_TYPES),
  choices: v.array(v.string()),
  default: v.optional(v.unknown()),
  example: v.optional(v.unknown()),
  name: v.string(),
  many: v.boolean(),
  prefix: v.boolean(),
  required: v.boolean(),
  unset: v.string(),
  range: v.optional(v.object({ from: v.number(), to: v.optional(v.number()) })),
});

const AgentFacts = v.object({
  /** The value of `agent` in a koi-service.yaml. */
  name: v.string(),
  folder: v.string(),
  settings: listOf(DescribedSetting),
  /** The settings that name a password file. */
  passwords: Names,
  needs: v.optional(Needs),
  /** The key `status` of its example. */
  status: v.optional(v.unknown()),
});

export type AgentFacts = v.InferOutput<typeof AgentFacts>;

const InstalledService = v.object({
  name: v.string(),
  /** Empty: it is in no group. */
  group: v.string(),
  priority: v.optional(v.number()),
  /** Its koi-service.yaml. Empty: it has none. */
  text: v.string(),
  written: Written,
});

export type InstalledService = v.InferOutput<typeof InstalledService>;

/** The answer to the first question, which needs no settings. */
export const Catalog = v.object({
  agents: Names,
  /** Absent: the host lacks the agent that was asked for. */
  agent: v.optional(AgentFacts),
  services: listOf(InstalledService),
  /** Always true. Without it, koi-setup 0.3.0 would refuse `failed.restarts` and `failed.failover`. */
  knowsFailureKeys: v.optional(v.boolean()),
});

export type Catalog = v.InferOutput<typeof Catalog>;

/** A database that a user has created. An empty `owner` is unknown. */
export const UserDatabase = v.object({ name: v.string(), owner: v.string() });

export type UserDatabase = v.InferOutput<typeof UserDatabase>;

/** A kind of data that the setting `may-lose` has to name before koi manages a server. */
const Risk = v.object({
  /** Root writes it into the service's file, which then refuses a kind that the agent does not know. */
  kind: v.pipe(v.string(), v.regex(/^[a-z-]+$/)),
  text: v.string(),
  remedy: v.string(),
});

export type Risk = v.InferOutput<typeof Risk>;

/** A database server, whether it runs or not. */
const FoundServer = v.object({
  /** Tells the servers of one host apart: PostgreSQL's setting `cluster`, or the server's program. */
  key: v.string(),
  /** The part of the version that all hosts must have in common. */
  version: v.string(),
  directory: v.string(),
  port: v.number(),
  isRunning: v.boolean(),
  startsAtBoot: v.optional(v.boolean()),
  /** `none`: the directory has no server's files. `empty`: it has only those that a new installation has. */
  data: v.picklist(['none', 'empty', 'own', 'standby']),
  /** What the data are, for people: "the database shop". */
  contents: Names,
  databases: listOf(UserDatabase),
  /** The accounts that users have made, for people: "the role clerk". Absent: they are unknown. */
  accounts: v.optional(Names),
  /** Why the accounts are unknown. */
  accountsError: v.optional(v.string()),
  hasOnlyAccounts: v.optional(v.boolean()),
  /** The user names `koi` and `koi-…` of accounts that koi has not made. */
  koiNames: v.optional(Names),
  /** Sentences about each login that would stop working under koi. */
  losses: v.optional(Names),
  /** The names of the variables and limits that the administrator has given it, and that koi carries over. */
  variables: v.optional(Names),
  limits: v.optional(Names),
  /** The other parts of its own start, for people: "Nice= of mariadb.service". */
  leftBehind: v.optional(Names),
  /** Redis: the entries of its directory that have data. The others may be anybody's. */
  dataNames: v.optional(Names),
  /** Whether koi has managed these data. */
  isMarked: v.boolean(),
  bytes: v.number(),
  freeBytes: v.number(),
  /** The settings by which the agent finds this server, besides `port`. */
  settings: v.record(v.string(), v.string()),
  /** Why koi cannot take it over, with the remedy. */
  obstacle: v.optional(v.string()),
  /** Whether it is from the packages of postgresql.org for Red Hat's family. */
  isPgdg: v.optional(v.boolean()),
  /** PostgreSQL: whether it is a standby that names no primary, as after a hand-back. */
  isParked: v.optional(v.boolean()),
  /** PostgreSQL: whether it archives its WAL. */
  archives: v.optional(v.boolean()),
  /** The data that koi's switchovers or failovers would destroy. */
  risks: v.optional(listOf(Risk)),
  /** The addresses in its configuration. Absent: it is local only, listens on all, or they are unknown. */
  bind: v.optional(Names),
  /** FILE:LINE of these addresses. */
  bindPlace: v.optional(v.string()),
  /** Whether it listens on loopback alone, so that koi chooses its other addresses. */
  isLocalOnly: v.optional(v.boolean()),
  /** Redis: the digest of the password in its configuration. Absent: it has none. */
  password: v.optional(v.string()),
});

export type FoundServer = v.InferOutput<typeof FoundServer>;

const FoundPooler = v.object({
  port: v.number(),
  /** Whether its configuration names a database. That of a new installation does not. */
  isConfigured: v.boolean(),
});

export type FoundPooler = v.InferOutput<typeof FoundPooler>;

/** Something of a unit's application that does not follow the master. `job-unit`: a timer or a path unit. */
const UnitLeftover = v.object({
  kind: v.picklist([
    'socket',
    'job-unit',
    'cron-table',
    'cron-script',
    'cron-program',
    'crontab',
    'directory',
  ]),
  /** A unit or a path. */
  name: v.string(),
  /** The service that this unit starts. */
  service: v.optional(v.string()),
});

export type UnitLeftover = v.InferOutput<typeof UnitLeftover>;

const FoundUnit = v.object({
  isActive: v.boolean(),
  isEnabled: v.boolean(),
  /** The active or enabled sockets, timers and path units that start it. */
  triggers: v.optional(Names),
  leftovers: v.optional(listOf(UnitLeftover)),
});

const FoundTimer = v.object({
  isActive: v.boolean(),
  /** The service that it starts. */
  job: v.string(),
  /** Whether systemd also starts that service at boot. */
  isJobEnabled: v.optional(v.boolean()),
  /** When it has started that service last, in seconds since 1970. 0: never, as far as systemd knows. */
  lastRun: v.number(),
  /** The job's drop-in that asks `koi-admin is-master`, if it is the one that koi used to recommend. */
  condition: v.optional(v.string()),
});

/** The part of an inventory that depends on the agent. */
export const AgentInventory = v.object({
  servers: v.optional(listOf(FoundServer)),
  /** The versions of the server's programs that are installed. */
  versions: v.optional(Names),
  /** Why the service cannot work on this host, with the remedy. */
  obstacle: v.optional(v.string()),
  pooler: v.optional(FoundPooler),
  /** The packages of further programs that the agent needs, and this host lacks. */
  packages: v.optional(Names),
  /** Another cluster manager that runs, such as Patroni. */
  manager: v.optional(v.string()),
  unit: v.optional(FoundUnit),
  timer: v.optional(FoundTimer),
  /** For the agent `files`: the directories that this host lacks, and what the others contain. */
  directories: v.optional(
    v.object({
      missing: Names,
      files: v.number(),
      bytes: v.number(),
      lacksRsync: v.optional(v.boolean()),
    }),
  ),
  /** The sysctls `ip_nonlocal_bind` that are 0 and that root cannot change, as in some containers. */
  lockedSysctls: v.optional(Names),
  /** The addresses of each interface, with their prefix lengths. */
  interfaces: v.optional(v.record(v.string(), Names)),
});

export type AgentInventory = v.InferOutput<typeof AgentInventory>;

export const Inventory = v.object({
  ...AgentInventory.entries,
  installer: v.optional(v.picklist(['apt-get', 'dnf'])),
  /** The packages of an installation that was interrupted. */
  unfinished: Names,
  /** The services for which the cluster has stored a value, such as the identity of a database. */
  remembered: Names,
  /** The TCP ports on which something listens. */
  ports: listOf(v.number()),
  /** A digest for each password file that exists, by its path. */
  passwords: v.record(v.string(), v.string()),
  /** What the host proposes for the key `same`. */
  same: v.optional(v.object({ packages: Names, paths: Names })),
});

export type Inventory = v.InferOutput<typeof Inventory>;

/** Returns a setting's value in a parsed koi-service.yaml, or '' if it is not set or is not a single text. */
export function textIn(written: Written, name: string): string {
  const value = written[name];
  return typeof value === 'string' ? value : '';
}

/** Returns a setting in a parsed koi-service.yaml as a list: one entry for a single value, none if it is not set. */
export function listIn(written: Written, name: string): readonly string[] {
  return [written[name] ?? []].flat().map(String);
}
