// The interface through which PostgreSQL is measured under different managers: koi, and others installed from
// Debian's packages.
import type { Duration } from '@koi/lib/base/time';
import { until } from '@koi/lib/base/until.fixture';
import type { TestNetwork } from '../../daemons/cluster/test-network.ts';
import type { FaultyServers } from '../faulty-servers.ts';

/** The hosts with a server each. The network also has the member `client`, which has none. */
export const SERVER_HOSTS = ['a', 'b', 'c'] as const;

/** Asks a server for its version, and for the settings that matter to a measurement. */
export const SETTINGS_QUERY = `select string_agg(name || '=' || current_setting(name), ', ' order by name)
  from pg_settings where name in ('server_version', 'fsync', 'synchronous_commit', 'synchronous_standby_names',
    'shared_buffers', 'wal_keep_size', 'max_wal_size', 'data_checksums', 'wal_log_hints')`;

/** Three servers under one manager, of which one accepts writes. */
export interface ManagedPostgres extends FaultyServers {
  /** Moves the primary to the leader's host, or away from it. Otherwise chance would decide who pays for what. */
  placePrimary?(isOnLeader: boolean): Promise<void>;
  /** Waits until there is a primary and both standbys are up to date. Returns the primary's host. */
  untilReady(): Promise<string>;
  /** Runs a statement as superuser on a host's server. */
  sql(host: string, statement: string): string;
  /** Pauses the manager's daemons on a host with SIGSTOP, but not the server. */
  stopManager(host: string): void;
  /** Ends the manager's daemon for the server with SIGTERM, as before a reboot. The host keeps its vote. */
  stopInOrder(host: string): Promise<void>;
  close(): Promise<void>;
}

/** A manager that can be measured. */
export interface PostgresManager {
  readonly name: string;
  /** Why the manager cannot be measured on this machine; undefined if it can. */
  readonly missing: string | undefined;
  /** How often the manager renews its lock or checks the primary. */
  readonly cycle: Duration;
  /** Its version and settings. */
  describe(): string;
  /** Creates and starts three new servers, whose commits wait for one standby. */
  open(network: TestNetwork): Promise<ManagedPostgres>;
}

/** Waits until both standbys have replayed all that the primary has written so far. */
export async function untilReplayed(servers: ManagedPostgres, primary: string): Promise<void> {
  const position = servers.sql(primary, 'select pg_current_wal_flush_lsn()');
  const replayed = `select count(*) from pg_stat_replication where replay_lsn >= '${position}'`;
  const haveReplayed = () => Number(servers.sql(primary, replayed)) >= SERVER_HOSTS.length - 1;
  await until(haveReplayed, { what: 'the standbys replay', limit: 180_000, every: 200 });
}
