// Tells every user of this host whether it is master. koi-runner is root, so this socket reads nothing, and keeps no
// connection: it writes its answer and closes.
import { once } from 'node:events';
import { createServer } from 'node:net';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Clock } from '@koi/lib/base/time';
import { keepSocketFile, openWhenPossible } from '@koi/lib/daemon/local-socket';
import type { Log } from '@koi/lib/log/log';
import { type HostRole, roleSocketOf } from '@koi/lib/protocol/host-role';
import { claimSocket } from '@koi/lib/server/unix-socket';
import type { ServiceGroup } from './service-group.ts';

const FOR_EVERYBODY = 0o666;

interface RoleOptions {
  readonly stateDirectory: string;
  readonly groups: () => readonly ServiceGroup[];
  readonly clock: Clock;
  readonly log: Log;
}

/**
 * Opens the Unix socket on which `koi-admin is-master` learns this host's role in each group, and returns the listener.
 * If that fails, logs a warning and returns undefined: the services do not need the socket.
 */
export async function openRoleSocket(options: RoleOptions) {
  const path = roleSocketOf(options.stateDirectory);
  const what = `socket ${path} for \`koi-admin is-master\``;
  try {
    const open = () => keepSocketFile(path, () => listen(path, options), options);
    return await openWhenPossible(what, open, options);
  } catch (error) {
    options.log.warn(`could not open the ${what}: ${messageOf(error)}`);
    return undefined;
  }
}

async function listen(path: string, options: RoleOptions) {
  const file = await claimSocket(path, FOR_EVERYBODY);
  const server = createServer({ pauseOnConnect: true }, (socket) => {
    // The caller may have left already.
    socket.on('error', () => socket.destroy());
    socket.write(`${JSON.stringify(rolesOf(options))}\n`, () => socket.destroy());
  });
  // A process without free file descriptors cannot accept, and must keep running. The caller reports that.
  server.on('error', () => {});
  await once(server.listen(file.temporaryPath), 'listening');
  await file.publish();
  return {
    async stop(): Promise<void> {
      await file.release();
      server.close();
    },
  };
}

function rolesOf({ groups, clock }: RoleOptions): readonly HostRole[] {
  return groups().map(({ name = '', core }) => ({
    group: name,
    isMaster: core.isMasterAt(clock.now()),
    hasServices: core.services.length > 0,
  }));
}
