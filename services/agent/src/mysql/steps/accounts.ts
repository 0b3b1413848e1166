// koi's accounts on this host's server. Each host keeps its own: a statement that is replicated would wait for a
// standby.
import type { Task } from '../../io/database.ts';
import { type Account, accountsOf } from '../server/server-look.ts';
import type { SqlInstance } from '../server/sql-instance.ts';
import { literal, type Statement } from '../server/sql-session.ts';
import type { SqlServer } from './sql-server.ts';

/** The server prefers an anonymous account for a certain host to `koi@%`. `mariadb-install-db` creates one. */
const LOCKS_OUT = "user = '' and host not in ('', 'localhost', '%')";

export const CONFIRMER_ACCOUNTS = "user like 'koi-%' and host = '%'";

export function accountName({ user, host }: Pick<Account, 'user' | 'host'>): string {
  return `${literal(user)}@${literal(host)}`;
}

export function localAccountStatements({ dialect, settings }: SqlInstance): readonly Statement[] {
  return [
    ...dialect.account('koi@localhost', settings.password, 'all'),
    'grant grant option on *.* to koi@localhost',
  ];
}

/** The server may still know an account that a dump has removed from its table, and then refuses to create it. */
export function dropStatement(account: Pick<Account, 'user' | 'host'>): string {
  return `drop user if exists ${accountName(account)}`;
}

export function confirmerStatements(
  { dialect, settings }: SqlInstance,
  user: string,
): readonly Statement[] {
  return dialect.account(accountName({ user, host: '%' }), settings.password, 'replication slave');
}

/** It changes with the password in its file, and if somebody changes or removes an account. */
export async function accountsState(instance: SqlInstance): Promise<string> {
  const accounts = await accountsOf(await instance.looks.get(), `user = 'koi' or ${LOCKS_OUT}`);
  return JSON.stringify([instance.settings.password, accounts]);
}

export async function setAccounts(server: SqlServer, task: Task): Promise<void> {
  const { instance } = server;
  const { dialect, settings } = instance;
  const session = await instance.steps.get();
  await server.withAccounts(async () => {
    for (const account of await accountsOf(session, LOCKS_OUT)) {
      task.say(`removes the anonymous account for ${account.host}, which would lock koi out`);
      await instance.execute([dropStatement(account)]);
    }
    const confirmers = await accountsOf(session, CONFIRMER_ACCOUNTS);
    const present = (await accountsOf(session, "user = 'koi'")).map(({ host }) => host);
    const missing = ['localhost', '%'].filter((host) => !present.includes(host));
    await instance.execute([
      ...missing.map((host) => dropStatement({ user: 'koi', host })),
      ...localAccountStatements(instance),
      ...dialect.account("koi@'%'", settings.password, dialect.peerRights),
      ...confirmers.flatMap(({ user }) => confirmerStatements(instance, user)),
      // Earlier releases read this table on other hosts.
      ...(dialect.name === 'MySQL'
        ? ["grant select on performance_schema.replication_connection_status to koi@'%'"]
        : []),
    ]);
  });
  instance.accounts = await accountsState(instance);
}
