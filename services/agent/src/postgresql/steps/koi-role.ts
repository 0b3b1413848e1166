// The role koi, as which the servers connect to each other. The primary keeps it as its own passfile says.
import { quoted } from '../core/server-settings.ts';
import type { Instance } from '../server/instance.ts';
import { isVerifierOf, readRolePassword, verifierOf } from '../server/passfile.ts';
import { LACKED_RIGHTS } from '../server/public-rights.ts';
import {
  booleanFrom,
  type Details,
  FILE_FUNCTIONS,
  type ServerStatus,
  textsFrom,
} from '../server/questions.ts';
import { codeOf } from '../server/session.ts';

/**
 * Returns a log message for the repair that the role koi needs: its creation, its rights or its password. Undefined if
 * it needs none, or if the passfile gives no password.
 */
export function roleCorrection(instance: Instance, { role }: Details): string | undefined {
  const { settings } = instance;
  const { password } = readRolePassword(instance);
  if (password === undefined) return undefined;
  if (role === null) return 'recreating the role koi';
  if (!role.hasRights) return 'restoring the privileges of the role koi';
  return isVerifierOf(password, role.verifier ?? '')
    ? undefined
    : `setting the password of the role koi to the one in ${settings.passfile}`;
}

/**
 * Creates or updates the role koi, with the passfile's password and the rights that it needs. The server gets only a
 * hash of the password. The commit waits for no standby, since that may need this role first.
 */
export async function makeRole(instance: Instance): Promise<void> {
  const { password, fault } = readRolePassword(instance);
  if (password === undefined) throw new Error(fault);
  await instance.withServer(5_000, async (session) => {
    const exists = await session.ask(
      booleanFrom(`exists (select from pg_roles where rolname = 'koi')`),
    );
    await session.run('begin; set local synchronous_commit = local');
    const statement = `${exists ? 'alter' : 'create'} role koi login replication connection limit -1
      valid until 'infinity' password ${quoted(verifierOf(password))}`;
    await session.run(statement).catch((error) => {
      const code = codeOf(error);
      if (code === undefined) throw error;
      // The server's text may quote the statement, and with the hash one can guess the password.
      throw new Error(
        `the server rejected the password for the role koi with error code ${code}: see ${instance.log} for the reason`,
      );
    });
    await session.run(`grant pg_monitor, pg_checkpoint to koi;
      grant connect on database postgres to koi;
      grant execute on function ${FILE_FUNCTIONS.join(', ')} to koi`);
    for (const right of await session.ask(textsFrom(LACKED_RIGHTS)))
      await session.run(`grant ${right} to koi`);
    await session.run('commit');
  });
}

/**
 * Returns the process ids of the WAL senders that use a host's name, but whose role was `dropped`, or is `any` other
 * than koi. After the role was dropped or renamed, koi's own standbys would count as foreign clients until they connect
 * again.
 */
export function sendersOfOtherRoles(
  { invocation }: Instance,
  serverStatus: ServerStatus | undefined,
  which: 'dropped' | 'any',
): readonly number[] {
  const named =
    serverStatus?.senders.filter(({ name }) =>
      invocation.members.some((member) => member.name === name),
    ) ?? [];
  return named
    .filter(({ role }) => (which === 'any' ? role !== 'koi' : role === null))
    .map(({ id }) => id);
}

/** Terminates the WAL senders with these process ids. */
export async function disconnect(instance: Instance, senders: readonly number[]): Promise<void> {
  await instance.local.run(
    'select pg_terminate_backend(pid) from pg_stat_replication where pid = any ($1::int[])',
    [`{${senders.join(',')}}`],
  );
}
