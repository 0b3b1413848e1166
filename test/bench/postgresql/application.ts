// The application at which all managers are measured: one libpq client on a host of its own. It keeps its
// connection, writes row after row, and connects again after an error.
import type { TestNetwork } from '../../daemons/cluster/test-network.ts';
import { psqlOn, TIMEOUTS } from '../../databases/common/postgresql.ts';
import { Writer } from '../../databases/common/writer.ts';
import { BIN } from '../../databases/postgresql/postgres-files.ts';
import { SERVER_HOSTS } from './managed-postgres.ts';

/** As docs/guides/applications.md recommends. */
export const CONNECTION_SETTINGS = `target_session_attrs=read-write ${TIMEOUTS}`;

/** Where clients write under every manager. */
export const ROWS = { programs: BIN, login: 'user=app dbname=postgres', table: 'row' };

export function startApplication(network: TestNetwork, primary: string): Writer {
  // A dead host costs a `connect_timeout` only if it is listed before the next primary. With the primary first,
  // every round has that worst case, whichever successor the manager chooses.
  const order = [primary, ...SERVER_HOSTS.filter((host) => host !== primary)];
  return new Writer(psqlOn(network, 'client', order, ROWS));
}
