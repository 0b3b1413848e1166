// The application at which all managers are measured: one libpq client on a host of its own. It keeps its
// connection, writes row after row, and connects again after an error.
import type { Duration, Instant } from '@koi/lib/base/time';
import { RowWriter } from '../../cluster/row-writer.ts';
import type { TestNetwork } from '../../cluster/test-network.ts';
import type { Confirmation } from '../host-writer.ts';
import { SERVER_HOSTS } from './managed-postgres.ts';
import { BIN } from './server-hosts.ts';

/** A host without power closes no connection, so the client needs timeouts of its own. */
export const TIMEOUTS =
  'connect_timeout=2 tcp_user_timeout=2000 keepalives_idle=1 keepalives_interval=1';
/** As docs/guides/applications.md recommends. */
export const CONNECTION_SETTINGS = `target_session_attrs=read-write ${TIMEOUTS}`;

const reconnectAfter: Duration = 50;

export class Application {
  readonly confirmed: Confirmation[] = [];
  readonly #writer: RowWriter;

  /** Each row starts with `name`. */
  constructor(network: TestNetwork, primary: string, name: string) {
    // A dead host costs a `connect_timeout` only if it is listed before the next primary. With the primary first,
    // every round has that worst case, whichever successor the manager chooses.
    const order = [primary, ...SERVER_HOSTS.filter((host) => host !== primary)];
    const hosts = new Map(order.map((host) => [network.addressOf(host), host]));
    const source = `host=${[...hosts.keys()].join()} user=app dbname=postgres ${CONNECTION_SETTINGS}`;
    this.#writer = new RowWriter({
      command: [...network.enter('client'), `${BIN}/psql`, '-XAtqd', source],
      reconnectAfter,
      fatal: /^ERROR/,
      insert: (number) =>
        `insert into row values ('${name}-${number}') returning text, inet_server_addr()`,
      confirmed: (line, connection) => {
        const [row = '', address = ''] = line.split('|');
        const host = hosts.get(address) ?? address;
        this.confirmed.push({ host, connection, row, at: performance.now() });
      },
    });
  }

  end(): void {
    this.#writer.end();
  }
}

/** The longest time without a confirmed row, from `since` to the last row. */
export function longestPause(confirmed: readonly Confirmation[], since: Instant): Duration {
  const times = confirmed.map(({ at }) => at).filter((at) => at > since);
  return Math.max(0, ...times.map((at, index) => at - (times[index - 1] ?? since)));
}
