// The interface through which PostgreSQL is measured under different managers: koi, and others installed from
// Debian's packages.
import type { Duration } from '@koi/lib/base/time';
import type { TestNetwork } from '../../cluster/test-network.ts';
import type { FaultyServers } from '../faulty-servers.ts';

/** The hosts with a server each. The network also has the member `client`, which has none. */
export const SERVER_HOSTS = ['a', 'b', 'c'] as const;

/** Three servers under one manager, of which one accepts writes. */
export interface ManagedPostgres extends FaultyServers {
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
