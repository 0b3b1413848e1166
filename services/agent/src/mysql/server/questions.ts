// The questions that the agent asks its own server and those of other hosts.
import type { Duration } from '@koi/lib/base/time';
import * as v from 'valibot';
import { validated } from '../../io/answer-form.ts';
import { errorText } from '../core/server-errors.ts';
import { slowCommits } from '../core/slow-work.ts';
import type { Dialect } from './dialect.ts';
import { Count, isServerError, type MysqlSession, Text } from './session.ts';

const Flag = v.pipe(
  v.string(),
  v.transform((text) => text !== '0' && text !== 'OFF'),
);

const State = v.object({
  isReadOnly: Flag,
  /** The GTIDs in its binary log, and those that MariaDB notes apart as replicated. */
  logged: Text,
  applied: Text,
  /** MySQL's GTIDs that no binary log has. */
  purged: Text,
  /** What it does with the changes of a session with `skip_replication`. */
  marked: Text,
  /** Its own name in GTIDs. */
  writer: v.pipe(v.string(), v.regex(/^[0-9a-f-]{1,36}$/)),
  hasTls: Flag,
  /** It has made its own certificate, as MariaDB does from 11.4 on. A client can verify that one by its password. */
  provesItself: Flag,
  /** It admits only administrators. */
  isOffline: Flag,
  /** The files that list its binary logs and its relay logs. */
  logIndex: Text,
  relayIndex: Text,
  /** The directories for temporary files, with colons between them. */
  temporary: Text,
});

/** A row of SHOW SLAVE STATUS, with MariaDB's column names. */
const ChannelRow = v.looseObject({
  Master_Host: Text,
  Master_User: Text,
  Slave_IO_Running: Text,
  Slave_SQL_Running: Text,
  Slave_SQL_Running_State: Text,
  Master_Log_File: Text,
  Read_Master_Log_Pos: Count,
  Relay_Master_Log_File: Text,
  Exec_Master_Log_Pos: Count,
  Relay_Log_File: Text,
  Relay_Log_Pos: Count,
  Last_IO_Errno: Count,
  Last_IO_Error: Text,
  Last_SQL_Errno: Count,
  SQL_Delay: Count,
  Until_Condition: Text,
  Gtid_IO_Pos: Text,
  Retrieved_Gtid_Set: Text,
});

/** A position in a binary log or relay log. */
export interface LogPosition {
  readonly file: string;
  readonly offset: bigint;
}

/** A server's connection to its source. */
export interface Channel {
  readonly address: string;
  readonly user: string;
  /** The state of the I/O thread. */
  readonly receives: 'yes' | 'connecting' | 'no';
  /** Whether the SQL thread runs. */
  readonly executes: boolean;
  readonly state: string;
  /** It executes transactions so many seconds late. */
  readonly delay: number;
  /** Somebody has told it to execute them only up to a certain one. */
  readonly hasUntil: boolean;
  /** The complete transactions that it has received. */
  readonly retrieved: string;
  /** How far it has received the source's binary log. */
  readonly readTo: LogPosition;
  /** How far it has executed the source's binary log. */
  readonly executedTo: LogPosition;
  /** How far it has executed its own relay log. */
  readonly relayPlace: LogPosition;
  readonly receiveError: { readonly number: number; readonly text: string } | undefined;
  /** The SQL thread's error, without the server's text, which has the statement. */
  readonly executeError: string | undefined;
  readonly filters: readonly string[];
}

/** A server's status at one moment: whether it is read-only, its GTIDs, and the state of its replication. */
export type ServerStatus = v.InferOutput<typeof State> & {
  /** The default replication channel, or undefined if it has no source. */
  readonly channel: Channel | undefined;
  /** The addresses of sources that somebody else has given it, and from which it receives. */
  readonly feeds: readonly string[];
};

/** Converts a row of either server's replica status to a `Channel`. */
function channelIn(answer: Readonly<Record<string, unknown>>): Channel {
  const entries = Object.entries(answer);
  const renamed = entries.map(([name, value]) => [
    name.replace('Source_', 'Master_').replace('Replica_', 'Slave_'),
    value,
  ]);
  const row = validated(ChannelRow, Object.fromEntries(renamed));
  const filters = entries.filter(([name, value]) =>
    name === 'Skip_Counter' ? value !== '0' : /^Replicate_.*_(DB|Table|Ids)$/.test(name) && value,
  );
  return {
    address: row.Master_Host,
    user: row.Master_User,
    receives: ({ Yes: 'yes', No: 'no' } as const)[row.Slave_IO_Running] ?? 'connecting',
    executes: row.Slave_SQL_Running === 'Yes',
    state: row.Slave_SQL_Running_State,
    delay: Number(row.SQL_Delay),
    hasUntil: row.Until_Condition !== 'None',
    retrieved: row.Gtid_IO_Pos || row.Retrieved_Gtid_Set,
    readTo: { file: row.Master_Log_File, offset: row.Read_Master_Log_Pos },
    executedTo: { file: row.Relay_Master_Log_File, offset: row.Exec_Master_Log_Pos },
    relayPlace: { file: row.Relay_Log_File, offset: row.Relay_Log_Pos },
    receiveError:
      row.Last_IO_Errno === 0n
        ? undefined
        : { number: Number(row.Last_IO_Errno), text: row.Last_IO_Error },
    executeError:
      row.Last_SQL_Errno === 0n
        ? undefined
        : `${errorText(Number(row.Last_SQL_Errno))} (see the server's log for details)`,
    filters: filters.map(([name, value]) => `${name.toLowerCase()}=${value}`),
  };
}

/**
 * Queries a server's status: whether it is read-only, its GTIDs, and the state of its replication. `limit` is the
 * timeout of each query.
 */
export async function queryServerStatus(
  session: MysqlSession,
  dialect: Dialect,
  limit?: Duration,
): Promise<ServerStatus> {
  const channels = await session.rows(
    dialect.showChannels,
    v.record(v.string(), v.unknown()),
    limit,
  );
  const own = channels.find((row) => !row['Channel_Name'] && !row['Connection_name']);
  const state = await session.row(
    `select @@global.read_only isReadOnly, @@log_bin_index logIndex, @@relay_log_index relayIndex,
      @@tmpdir \`temporary\`, ${dialect.columns}`,
    State,
    limit,
  );
  const foreign = channels.filter((row) => row !== own || !state.isReadOnly).map(channelIn);
  const feeds = foreign.filter(({ receives }) => receives !== 'no').map(({ address }) => address);
  return { ...state, channel: own && channelIn(own), feeds };
}

/** The settings in force with which a standby leaves out changes, as NAME=value. */
export function filtersOf({ channel, marked }: ServerStatus): readonly string[] {
  const ofMarks = marked === 'REPLICATE' ? [] : [`replicate_events_marked_for_skip=${marked}`];
  return [...(channel?.filters ?? []), ...ofMarks];
}

/** A time in the process list. A negative one counts as 0: the clock of a replicated statement may be ahead. */
const Seconds = v.pipe(
  Text,
  v.transform((text) => (/^\d+$/.test(text) ? BigInt(text) : 0n)),
);

const ProcessRow = v.object({
  Id: Count,
  Query_id: Count,
  User: Text,
  Host: Text,
  Command: Text,
  State: Text,
  Time: Seconds,
  Info: Text,
});

/** A row of the server's process list. */
export interface Connection {
  readonly id: bigint;
  /** What MariaDB's `kill` needs to cancel exactly this statement; 0 unless it comes from `statementsOf`. */
  readonly query: bigint;
  readonly user: string;
  readonly host: string;
  readonly command: string;
  readonly state: string;
  readonly time: bigint;
  /** The start of its statement. */
  readonly info: string;
}

async function processesOf(session: MysqlSession, query: string): Promise<readonly Connection[]> {
  return (await session.rows(query, ProcessRow)).map((row) => ({
    id: row.Id,
    query: row.Query_id,
    user: row.User,
    host: row.Host,
    command: row.Command,
    state: row.State,
    time: row.Time,
    info: row.Info,
  }));
}

/**
 * Returns the server's connections by SHOW PROCESSLIST. Unlike the table with the same list, this needs no temporary
 * file.
 */
export function connectionsOf(session: MysqlSession): Promise<readonly Connection[]> {
  return processesOf(session, 'show processlist');
}

/**
 * Returns MariaDB's connections like `connectionsOf`, but with their query ids and more of each statement. It fails
 * while `tmpdir` is full, and does not work for MySQL.
 */
export function statementsOf(session: MysqlSession): Promise<readonly Connection[]> {
  const columns = ['Id', 'Query_id', 'User', 'Host', 'Command', 'State', 'Time'].map(
    (name) => `${name} \`${name}\``,
  );
  return processesOf(
    session,
    `select ${columns}, left(info, 200) \`Info\` from information_schema.processlist`,
  );
}

/** Whether the connection is one of the server's own replication threads. */
export function isReplicationThread({ user }: Connection): boolean {
  return user === 'system user';
}

export function waitsForLock({ state }: Connection): boolean {
  return /^Waiting for .*(lock|flush)/.test(state);
}

/** Whether the connection's commit has waited for a standby's confirmation for more than a second. */
export function isStalled(connection: Connection): boolean {
  return waitsForStandby(connection) && connection.time > 1n;
}

/** Whether the connection sends the binary log to a replica. */
export function isBinlogDump({ command }: Connection): boolean {
  return command.startsWith('Binlog Dump');
}

/**
 * Whether the connection is a client's: not a thread of the server, a replica, or another host's agent, which can only
 * read the status. koi's local sessions count as clients.
 */
export function isClient(one: Connection): boolean {
  const isOfServer =
    one.command === 'Daemon' || isReplicationThread(one) || one.user === 'event_scheduler';
  return (
    !isOfServer && !isBinlogDump(one) && (one.user !== 'koi' || one.host.startsWith('localhost'))
  );
}

/** Whether the connection waits for disk space. The wait lasts for up to a minute after somebody has made room. */
export function waitsForRoom({ state }: Connection): boolean {
  return state === 'Waiting for someone to free space';
}

/** Whether the connection's commit waits for a semi-synchronous confirmation. */
export function waitsForStandby({ state }: Connection): boolean {
  return state.startsWith('Waiting for semi');
}

/**
 * Returns the open InnoDB transactions that have changed rows or wait for a row lock, each with its connection's id,
 * its number of changed rows and its state.
 */
export function writersOf(session: MysqlSession) {
  const query = `select trx_mysql_thread_id id, trx_rows_modified \`rows\`, trx_state \`state\`
    from information_schema.innodb_trx where trx_rows_modified > 0 or trx_state = 'LOCK WAIT'`;
  return session.rows(query, v.object({ id: Count, rows: Count, state: Text }));
}

/** Queries global variables, and returns a map from their names to their values as text. */
export async function variablesOf(session: MysqlSession, names: readonly string[]) {
  const columns = names.map((name) => `@@global.${name} ${name}`);
  return new Map(
    Object.entries(await session.row(`select ${columns.join()}`, v.record(v.string(), Text))),
  );
}

/** Queries the value of one global variable, as text. */
export async function variableOf(session: MysqlSession, name: string): Promise<string | undefined> {
  return (await variablesOf(session, [name])).get(name);
}

/** The state of a primary's replication, which koi queries at each observation. */
export interface Replication {
  /** Replicas, koi's accounts, and commits that wait. */
  readonly connections: readonly Connection[];
  /** Whether commits wait for the disk of the binary log, and none for a standby. */
  readonly isLogStuck: boolean;
  /** Whether commits wait now, and how many replicas confirm them. */
  readonly waits: boolean;
  readonly clients: number;
  /** It changes when somebody creates, alters or drops an event. */
  readonly eventChanges: string;
  /** It changes when somebody creates a table. */
  readonly tableChanges: string;
}

/**
 * Queries a primary's replication state: the connections of replicas, of koi and of waiting commits, the
 * semi-synchronous status, and the counters of changed events and created tables.
 */
export async function replicationOf(session: MysqlSession, dialect: Dialect): Promise<Replication> {
  const all = await connectionsOf(session);
  // koi may have to release a commit, or to read the request for a copy.
  const needsMore =
    dialect.name === 'MariaDB' &&
    all.some((one) => isStalled(one) || (one.user === 'koi' && one.state === 'User sleep'));
  const listed = needsMore
    ? await statementsOf(session).catch((error) =>
        isServerError(error) ? all : Promise.reject(error),
      )
    : all;
  const connections = listed.filter(
    (one) => isBinlogDump(one) || one.user.startsWith('koi') || waitsForStandby(one),
  );
  const Variable = v.object({ Variable_name: Text, Value: Text });
  const status = await session.rows(
    `show global status where variable_name like '${dialect.semiSync}%' or variable_name like 'Com%event'
      or variable_name = 'Com_create_table'`,
    Variable,
  );
  const statusOf = (name: string) =>
    status.find(
      ({ Variable_name }) => Variable_name.toLowerCase() === `${dialect.semiSync}_${name}`,
    )?.Value;
  return {
    connections,
    isLogStuck:
      !all.some(waitsForStandby) && (all.some(waitsForRoom) || slowCommits(all).length > 0),
    waits: statusOf('status') === 'ON',
    clients: Number(statusOf('clients') ?? 0),
    eventChanges: status
      .filter(({ Variable_name }) => /^Com_(?!show).*event$/.test(Variable_name))
      .map(({ Value }) => Value)
      .join(),
    tableChanges:
      status.find(({ Variable_name }) => Variable_name === 'Com_create_table')?.Value ?? '',
  };
}

/** Whether a standby's replication has open temporary tables of the primary's sessions. */
export async function hasTemporaryTables(
  session: MysqlSession,
  { replica }: Dialect,
): Promise<boolean> {
  const query = `show global status like '${replica}_open_temp_tables'`;
  return (await session.row(query, v.object({ Value: Count }))).Value > 0n;
}

const Account = v.object({ user: Text, host: Text, secret: Text });

export type Account = v.InferOutput<typeof Account>;

/**
 * Returns the accounts in mysql.user that match an SQL condition. `form` may rewrite the query. These are the accounts
 * on disk: a restored dump changes them, and the server notices that only at its next start.
 */
export function accountsOf(
  session: MysqlSession,
  condition: string,
  form = (query: string) => query,
): Promise<readonly Account[]> {
  const query = `select user \`user\`, host \`host\`, hex(authentication_string) secret from mysql.user
    where ${condition} order by 1, 2`;
  return session.rows(form(query), Account);
}
