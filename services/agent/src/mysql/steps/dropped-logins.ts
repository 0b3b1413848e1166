// Ends the connections that could still confirm a commit after their accounts are dropped. A login that has already
// read its account succeeds, and until then the server does not show whose it is.
import type { Duration } from '@koi/lib/base/time';
import { becomesTrue } from '../../io/waiting.ts';
import type { Connection } from '../server/questions.ts';

/** The longest wait for a login through the socket. It needs no network, so it takes milliseconds. */
const LOCAL_LOGIN_MAX: Duration = 500;

type Login = Pick<Connection, 'id' | 'user' | 'host'>;

interface Server {
  connections(): Promise<readonly Login[]>;
  kill(id: Login['id']): Promise<void>;
}

function isLoggingIn({ user }: Login): boolean {
  return user.startsWith('unauth');
}

/** Whether this is an unfinished login through the socket. Over TCP the host would have a port. */
function isLocalLogin(one: Login): boolean {
  return isLoggingIn(one) && one.host === 'localhost';
}

/**
 * Kills the connections of `users`, which must not confirm commits any more, and all unfinished logins, which may be
 * theirs. A local login first gets time to show its user: it may be mariadb-backup, which sends a copy to the very host
 * that is dismissed.
 */
export async function endDroppedLogins(server: Server, users: readonly string[]): Promise<void> {
  const endAmong = async (logins: readonly Login[]) => {
    for (const one of logins)
      if (isLoggingIn(one) || users.includes(one.user)) await server.kill(one.id);
  };
  const all = await server.connections();
  await endAmong(all.filter((one) => !isLocalLogin(one)));
  let local = all.filter(isLocalLogin);
  if (local.length === 0) return;
  const haveUsers = async () => {
    local = (await server.connections()).filter(({ id }) => local.some((one) => one.id === id));
    return !local.some(isLoggingIn);
  };
  // The accounts are gone already, so a step that ended here would leave these logins open.
  await becomesTrue(haveUsers, { limit: LOCAL_LOGIN_MAX, signal: new AbortController().signal });
  await endAmong(local);
}
