// What the agent asks PostgreSQL servers regularly.

import * as v from 'valibot';
import { GAP_SETTING } from '../core/checks.ts';
import { type Configuration, WATCHED } from '../core/configuration-facts.ts';
import { WAITING_VALUES } from '../core/server-settings.ts';
import { LACKED_RIGHTS } from './public-rights.ts';
import { Offset, type Question } from './session.ts';

const Text = v.nullable(v.string());

/** A schema for an array that reads null as empty, since json_agg returns null for no rows. */
function list<Item extends v.GenericSchema>(item: Item) {
  return v.pipe(
    v.nullable(v.array(item)),
    v.transform((items) => items ?? []),
  );
}

/** The timeline that a primary writes. */
const TIMELINE = `('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int`;

const Sender = v.object({
  id: v.number(),
  name: v.string(),
  role: Text,
  address: Text,
  port: v.nullable(v.number()),
  state: Text,
  sent: v.nullable(Offset),
  flushed: v.nullable(Offset),
  replayed: v.nullable(Offset),
});

const StatusAnswer = v.object({
  // It is a signed number in SQL, and an unsigned one everywhere else.
  identity: v.pipe(
    v.string(),
    v.regex(/^-?\d{1,20}$/),
    v.transform((text) => `${BigInt.asUintN(64, BigInt(text))}`),
  ),
  isStandby: v.boolean(),
  /** The latest position in pg_control. On a primary, it has the timeline that the server writes. */
  reached: v.object({ history: v.number(), offset: Offset }),
  segmentBytes: v.number(),
  /** When the main process has started, by the wall clock. */
  startedAt: v.number(),
  flushed: v.nullable(Offset),
  replayed: v.nullable(Offset),
  checkpoint: Offset,
  isPaused: v.boolean(),
  isDelaying: v.boolean(),
  /** The replay has WAL left, and waits neither for a query nor for the rest of a record. */
  isReplaying: v.boolean(),
  isReplayBlocked: v.boolean(),
  receiver: v.nullable(
    v.object({ id: v.number(), isStreaming: v.boolean(), timeline: v.number() }),
  ),
  /** A standby has replayed all WAL that it could find. */
  looksForMore: v.boolean(),
  /** When the configuration was last loaded. */
  loadedAt: v.string(),
  /** The value of config_file. */
  file: v.string(),
  /** The value of synchronous_standby_names. */
  names: v.string(),
  conninfo: v.string(),
  senders: list(Sender),
});

/** The server's answer to the status query: its role, its WAL positions and its replication connections. */
export type StatusAnswer = v.InferOutput<typeof StatusAnswer>;

export interface ServerStatus extends StatusAnswer {
  /** The timeline in which its WAL ends. */
  readonly timeline: number;
}

/** New sessions and new statements read these, so a lock on one must block koi's prepared statement, too. */
const CATALOGS = ['pg_class', 'pg_attribute', 'pg_namespace', 'pg_type', 'pg_proc', 'pg_operator'];
const READS_CATALOGS = CATALOGS.map((name) => `not exists (select from ${name} limit 0)`).join(
  ' and ',
);

/**
 * The status query, which the agent sends to its own server each second. The server moves on meanwhile, so `reached`
 * has to come before `replayed`, and that before `receiver`.
 */
export const SERVER_STATUS: Question<StatusAnswer> = {
  name: 'look',
  answer: StatusAnswer,
  text: `with receiver as (select pid as id, status = 'streaming' as "isStreaming", received_tli as timeline
      from pg_stat_wal_receiver)
    select json_build_object(
      'identity', (select system_identifier::text from pg_control_system()),
      'isStandby', standby,
      'reached', (select json_build_object(
        'history', case when standby then greatest(timeline_id, min_recovery_end_timeline) else ${TIMELINE} end,
        'offset', (greatest(checkpoint_lsn, min_recovery_end_lsn) - '0/0')::text)
        from pg_control_checkpoint(), pg_control_recovery()),
      'segmentBytes', pg_size_bytes(current_setting('wal_segment_size')),
      'startedAt', extract(epoch from pg_postmaster_start_time()) * 1000,
      'replayed', (pg_last_wal_replay_lsn() - '0/0')::text,
      'receiver', (select to_json(receiver) from receiver),
      'looksForMore', case when standby and not exists (select from receiver) then
        exists (select from pg_stat_activity where wait_event = 'RecoveryRetrieveRetryInterval') else false end,
      'senders', (select json_agg(json_build_object('id', pid, 'name', application_name, 'role', usename,
        'address', host(client_addr), 'port', client_port, 'state', state, 'sent', (sent_lsn - '0/0')::text,
        'flushed', (flush_lsn - '0/0')::text, 'replayed', (replay_lsn - '0/0')::text) order by backend_start)
        from pg_stat_replication),
      'checkpoint', (select (checkpoint_lsn - '0/0')::text from pg_control_checkpoint()),
      'flushed', (case when standby then pg_last_wal_receive_lsn() else pg_current_wal_flush_lsn() end - '0/0')::text,
      'isPaused', case when standby then pg_is_wal_replay_paused() else false end,
      'isDelaying', case when standby and current_setting('recovery_min_apply_delay') <> '0' then
        exists (select from pg_stat_activity where wait_event = 'RecoveryApplyDelay') else false end,
      'isReplaying', case when standby and pg_last_wal_replay_lsn() < pg_last_wal_receive_lsn() then
        exists (select from pg_stat_activity where backend_type = 'startup'
          and coalesce(wait_event_type, 'IO') in ('IO', 'LWLock')) else false end,
      'isReplayBlocked', case when standby and pg_last_wal_replay_lsn() < pg_last_wal_receive_lsn() then
        exists (select from pg_stat_activity where backend_type = 'startup'
          and (wait_event_type in ('Lock', 'BufferPin') or wait_event ~ '^RecoveryConflict')) else false end,
      'loadedAt', extract(epoch from pg_conf_load_time())::text,
      'file', current_setting('config_file'),
      'names', current_setting('synchronous_standby_names'),
      'conninfo', current_setting('primary_conninfo'))
    from pg_is_in_recovery() as standby where ${READS_CATALOGS}`,
};

/** The parameters of `FILES` and `STATE`. Recorded answers depend on a query's text, so the list is not part of it. */
export const WATCHED_PARAMETERS = [`{${WATCHED.join(',')}}`];

const Files = v.object({
  loads: v.boolean(),
  lines: list(v.object({ name: Text, setting: Text, place: Text, error: Text })),
  ruleError: Text,
});

/**
 * The errors and watched settings in the configuration files. The server reads its files for this as it would for a
 * reload, and notes in the session what needs a restart.
 */
export const FILES: Question<v.InferOutput<typeof Files>> = {
  name: 'files',
  answer: Files,
  text: `select json_build_object(
      'loads', coalesce(bool_or(applied), false),
      'lines', json_agg(json_build_object('name', lower(name), 'setting', setting,
        'place', sourcefile || ':' || sourceline, 'error', error) order by seqno)
        filter (where error is not null or lower(name) = any($1::text[])),
      'ruleError', (select coalesce(to_jsonb(line) ->> 'file_name', current_setting('hba_file')) || ':' || line_number
        from pg_hba_file_rules as line where error is not null limit 1))
    from pg_file_settings`,
};

/** What pg_rewind needs on its source. */
export const FILE_FUNCTIONS = [
  'pg_ls_dir(text, boolean, boolean)',
  'pg_stat_file(text, boolean)',
  'pg_read_binary_file(text)',
  'pg_read_binary_file(text, bigint, bigint, boolean)',
];

/** Whether the role koi, as a row of pg_roles or pg_authid, may do what a takeover and a repair need. */
const HAS_RIGHTS = [
  'rolcanlogin and rolreplication and rolconnlimit = -1',
  `coalesce(rolvaliduntil, 'infinity') = 'infinity'`,
  `pg_has_role(oid, 'pg_monitor', 'usage') and pg_has_role(oid, 'pg_checkpoint', 'usage')`,
  `has_database_privilege(oid, 'postgres', 'connect')`,
  ...FILE_FUNCTIONS.map((name) => `has_function_privilege(oid, '${name}', 'execute')`),
].join(' and ');

const Slot = v.object({
  name: v.string(),
  isActive: v.boolean(),
  isPhysical: v.boolean(),
  isSynced: v.boolean(),
  isUsable: v.boolean(),
});

const State = v.object({
  settings: list(
    v.object({ name: v.string(), setting: v.string(), source: v.string(), isPending: v.boolean() }),
  ),
  unarchived: Text,
  gap: Text,
  asyncCommitRole: Text,
  asyncCommitSubscriptions: list(v.string()),
  role: v.nullable(v.object({ verifier: Text, hasRights: v.boolean() })),
  slots: list(Slot),
});

type State = v.InferOutput<typeof State>;

/** What the server has answered to `FILES` and `STATE`, which are asked only every few seconds. */
export interface Details extends Pick<State, 'role' | 'slots'> {
  readonly configuration: Configuration;
}

/** The answers behind a snapshot. A step gets them with the decision that rests on them. */
export interface ServerFacts {
  /** Undefined if the server has not answered. It may still have details from before. */
  readonly serverStatus: ServerStatus | undefined;
  readonly details: Details | undefined;
}

const WAITING = `(${WAITING_VALUES.join('|')})`;

/** Names a role or a database whose own synchronous_commit does not wait for a standby's disk. Empty: all roles. */
export const ASYNC_COMMIT_ROLE = `select concat_ws(' in ', 'the role ' || nullif(setrole, 0)::regrole,
          'the database ' || datname)
        from pg_db_role_setting left join pg_database on pg_database.oid = setdatabase, unnest(setconfig) as line
        where line ~* '^synchronous_commit=(?!${WAITING}$)' limit 1`;

/**
 * Selects the file on which archiving is stuck. The server counts no failure if its command hangs, is killed or does
 * not exist. Then only the age of the waiting file shows it.
 */
const UNARCHIVED = `select case when last_failed_time > last_success then last_failed_wal
    when last_success < overdue and current_setting('archive_mode') <> 'off' and not pg_is_in_recovery() then
      (select min(left(name, -6)) from pg_ls_archive_statusdir()
        where name like '%.ready' and modification < overdue) end
  from pg_stat_archiver, coalesce(last_archived_time, '-infinity') as last_success,
    cast(now() - interval '1 minute' as timestamptz) as overdue`;

/**
 * The running settings, and the state of the archiver, the role koi and the slots. Ask it after `FILES`. Columns of
 * newer versions are read through JSON.
 */
export const STATE: Question<State> = {
  name: 'state',
  answer: State,
  text: `select json_build_object(
      'settings', (select json_agg(json_build_object('name', name, 'setting', setting, 'source', source,
        'isPending', pending_restart)) from pg_settings where pending_restart or name = any($1::text[])),
      'unarchived', (${UNARCHIVED}),
      'gap', (select min(split_part(line, '=', 2)) from pg_roles, unnest(rolconfig) as line
        where rolname = 'koi' and starts_with(line, '${GAP_SETTING}=')),
      'asyncCommitRole', (${ASYNC_COMMIT_ROLE}),
      'asyncCommitSubscriptions', (select json_agg(format('%I in the database %I', subname, datname) order by subname)
        from pg_subscription join pg_database on pg_database.oid = subdbid
        where subenabled and subsynccommit !~* '^${WAITING}$'),
      'role', (select json_build_object('verifier', rolpassword,
        'hasRights', ${HAS_RIGHTS} and not exists (${LACKED_RIGHTS}))
        from pg_authid where rolname = 'koi'),
      'slots', (select json_agg(json_build_object('name', slot_name, 'isActive', active,
        'isPhysical', slot_type = 'physical',
        'isSynced', to_jsonb(slot) ->> 'synced' is not distinct from 'true',
        'isUsable', not temporary and wal_status is distinct from 'lost'
          and to_jsonb(slot) ->> 'invalidation_reason' is null)) from pg_replication_slots as slot))`,
};

const Deciders = list(
  v.object({ id: v.number(), isSender: v.boolean(), isInMainLoop: v.boolean() }),
);

/**
 * The processes that decide what commits wait for: the WAL senders with the names in $1, and with $2 the checkpointer.
 * In their main loops they have read the configuration. The checkpointer reads none during a fast checkpoint.
 */
export const DECIDERS: Question<v.InferOutput<typeof Deciders>> = {
  answer: Deciders,
  text: `select json_agg(json_build_object('id', pid, 'isSender', backend_type = 'walsender', 'isInMainLoop',
      (wait_event ~* '^(CheckpointerMain|CheckpointWriteDelay|WalSender|WaitForStandby)') is true))
    from pg_stat_activity where backend_type = 'checkpointer' and $2::boolean
      or backend_type = 'walsender' and lower(application_name) = any (string_to_array(lower($1), ','))`,
};

const SlotNames = list(v.string());

/** The failover slots of a primary that are still valid, or the usable copies of them on a standby. */
export const FAILOVER_SLOTS: Question<v.InferOutput<typeof SlotNames>> = {
  answer: SlotNames,
  text: `select json_agg(slot_name) from pg_replication_slots as slot, to_jsonb(slot) as fields
    where fields ->> 'failover' = 'true' and fields ->> 'invalidation_reason' is null and not temporary
      and (fields ->> 'synced' = 'true' or not pg_is_in_recovery())`,
};

const Peer = v.object({
  isStandby: v.boolean(),
  isPaused: v.boolean(),
  replayed: v.nullable(Offset),
  hasRights: v.boolean(),
  /** The first segment that it has not archived, and such history files. */
  unarchived: v.nullable(v.pipe(v.string(), v.regex(/^[0-9A-F]{24}$/))),
  histories: list(v.pipe(v.string(), v.regex(/^[0-9A-F]{8}\.history$/))),
  failoverSlots: SlotNames,
});

export type Peer = v.InferOutput<typeof Peer>;

/** Another host's role, replay position, archive backlog and failover slots. It is asked as the role koi. */
export const PEER: Question<Peer> = {
  answer: Peer,
  text: `select json_build_object(
      'isStandby', standby,
      'isPaused', case when standby then pg_is_wal_replay_paused() else false end,
      'replayed', (pg_last_wal_replay_lsn() - '0/0')::text,
      'hasRights', (select ${HAS_RIGHTS} from pg_roles where rolname = 'koi'),
      'unarchived', case when current_setting('archive_mode') <> 'off' then
        least(case when not standby then pg_walfile_name(pg_current_wal_lsn()) end,
          (select min(left(name, 24)) from pg_ls_archive_statusdir() where name ~ '^[0-9A-F]{24}[.]ready$')) end,
      'histories', case when current_setting('archive_mode') <> 'off' then
        (select json_agg(left(name, 16)) from pg_ls_archive_statusdir()
          where name ~ '^[0-9A-F]{8}[.]history[.]ready$') end,
      'failoverSlots', (${FAILOVER_SLOTS.text}))
    from pg_is_in_recovery() as standby`,
};

const Receivers = list(v.pick(Sender, ['name', 'flushed']));

export type Receivers = v.InferOutput<typeof Receivers>;

/** How far the hosts have got that follow or copy a primary. */
export const RECEIVERS: Question<Receivers> = {
  answer: Receivers,
  text: `select json_agg(json_build_object('name', application_name, 'flushed', (flush_lsn - '0/0')::text)
    order by backend_start) from pg_stat_replication where usename = 'koi'`,
};

const Slots = v.object({
  most: v.number(),
  checkpoint: v.object({ redo: Offset, record: Offset }),
  slots: list(
    v.object({
      name: v.string(),
      start: v.nullable(Offset),
      isIdlePhysical: v.boolean(),
      isLogical: v.boolean(),
      mayFollow: v.boolean(),
      holdsRows: v.boolean(),
    }),
  ),
});

/**
 * The replication slots, their limit and the last checkpoint. Omits backups' temporary slots, for which koi leaves
 * room.
 */
export const SLOTS: Question<v.InferOutput<typeof Slots>> = {
  name: 'slots',
  answer: Slots,
  text: `select json_build_object('most', current_setting('max_replication_slots')::int,
      'checkpoint', (select json_build_object('redo', (redo_lsn - '0/0')::text,
        'record', (checkpoint_lsn - '0/0')::text) from pg_control_checkpoint()),
      'slots', json_agg(json_build_object('name', slot_name, 'isIdlePhysical', slot_type = 'physical' and not active,
        'isLogical', slot_type = 'logical', 'holdsRows', xmin is not null,
        'mayFollow', to_jsonb(slot) ->> 'failover' is not distinct from 'true',
        'start', case when wal_status <> 'lost' then (restart_lsn - '0/0')::text end)))
    from pg_replication_slots as slot where not temporary`,
};

const Log = v.nullable(
  v.object({
    version: v.number(),
    timeline: v.number(),
    flushed: Offset,
    history: v.string(),
    /** The oldest segment that it has, without the timeline in its name. */
    oldest: v.pipe(v.string(), v.regex(/^[0-9A-F]{16}$/)),
    segmentBytes: Offset,
  }),
);

export type PrimaryLog = NonNullable<v.InferOutput<typeof Log>>;

/** The WAL of another host; null while that is a standby. */
export const PRIMARY_LOG: Question<PrimaryLog | null> = {
  answer: Log,
  text: `select case when not pg_is_in_recovery() then json_build_object(
      'version', current_setting('server_version_num')::int / 10000,
      'timeline', ${TIMELINE},
      'flushed', (pg_current_wal_flush_lsn() - '0/0')::text,
      'history', coalesce(encode(pg_read_binary_file(
        'pg_wal/' || left(pg_walfile_name(pg_current_wal_lsn()), 8) || '.history', 0, 10000000, true), 'hex'), ''),
      'oldest', (select min(substr(name, 9)) from pg_ls_waldir() where name ~ '^[0-9A-F]{24}$'),
      'segmentBytes', (select setting from pg_settings where name = 'wal_segment_size')) end`,
};

/** Builds a query for whether an SQL condition is true. NULL counts as false. */
export function booleanFrom(condition: string): Question<boolean> {
  return { text: `select to_json((${condition}) is true)`, answer: v.boolean() };
}

/** Builds a query whose answer is the single number that this SELECT returns. */
export function numberFrom(query: string): Question<number> {
  return { text: `select to_json((${query}))`, answer: v.number() };
}

/** Builds a query whose answer is the list of strings that this one-column SELECT returns. */
export function textsFrom(query: string): Question<readonly string[]> {
  return { text: `select to_json(array(${query}))`, answer: v.array(v.string()) };
}

export const TABLESPACES = textsFrom(
  `select place from pg_tablespace, pg_tablespace_location(oid) as place where place ~ '^/'`,
);
