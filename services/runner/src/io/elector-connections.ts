// Opens the connections to the electors before koi-runner takes the state directory over. A first connection costs a
// new process much CPU time, and after the handover that would be time in which nobody renews the lease.
import type { DaemonContext } from '@koi/lib/daemon/daemon';
import { reconnectPolicyOf } from '@koi/lib/rpc/reconnect-policy';
import { SharedConnection } from '@koi/lib/rpc/shared-connection';

/** Returns a connection for each elector, by name, as soon as one of them is open or all attempts have failed. */
export async function connectToElectors({
  config: { electors, timing },
  tls,
}: Pick<DaemonContext, 'config' | 'tls'>): Promise<ReadonlyMap<string, SharedConnection>> {
  const { attemptMax: within, handshakeMax } = reconnectPolicyOf(timing);
  const all = electors.map((elector) => ({ ...elector, connection: new SharedConnection() }));
  const attempts = all.map(({ name, address, connection }) =>
    connection.prepare(address, {
      within,
      handshakeMax,
      tls: tls?.dial({ role: 'elector', name }),
    }),
  );
  // The links try again, and log the cause.
  await Promise.any(attempts).catch(() => {});
  return new Map(all.map(({ name, connection }) => [name, connection]));
}
