// Lets the calls that an elector relays share connections to the leader. With one connection for each call, a program
// with many calls would exceed the leader's limit on new connections, which this host's daemons need too.
import { setTimeout as delay } from 'node:timers/promises';
import type { Duration } from '@koi/lib/base/time';
import type { Connection } from '@koi/lib/rpc/client-connection';

/**
 * How long a connection takes new calls. That is long enough to stay within HANDSHAKES_PER_ADDRESS, and so short that
 * the connection still shows that the leader can be reached.
 */
const SHARED_FOR: Duration = 100;

/** `close` leaves the connection, and its last user closes it. */
export type RelayConnection = Pick<Connection, 'client' | 'close'>;

interface Shared {
  readonly connection: Promise<Connection>;
  users: number;
}

/**
 * Returns a function that connects to a leader with `dial`. Calls in quick succession share one connection, which
 * closes after its last user.
 */
export function shareConnections(dial: (leader: string) => Promise<Connection>) {
  const newest = new Map<string, Shared>();

  function leave(shared: Shared, connection: Connection): void {
    shared.users -= 1;
    if (shared.users === 0) connection.close();
  }

  function forget(leader: string, shared: Shared): void {
    if (newest.get(leader) === shared) newest.delete(leader);
  }

  /** Dials a new shared connection. This function counts as its first user, to keep it open between calls. */
  function begin(leader: string): Shared {
    const shared = { connection: dial(leader), users: 1 };
    newest.set(leader, shared);
    shared.connection.then(
      async (connection) => {
        await delay(SHARED_FOR, undefined, { ref: false });
        forget(leader, shared);
        leave(shared, connection);
      },
      // The calls that wait for the connection report the error.
      () => forget(leader, shared),
    );
    return shared;
  }

  return async function connect(leader: string): Promise<RelayConnection> {
    const earlier = newest.get(leader);
    const shared = earlier ?? begin(leader);
    shared.users += 1;
    const connection = await shared.connection;
    const close = () => leave(shared, connection);
    if (earlier === undefined || connection.isOpen) {
      return { client: connection.client.bind(connection), close };
    }
    // A call on a broken connection would have an unknown outcome, although nothing was sent.
    forget(leader, shared);
    close();
    return connect(leader);
  };
}
