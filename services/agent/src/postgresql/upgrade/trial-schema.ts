// Restores the running server's schema into a trial server of the new version, in the same parts as pg_upgrade does.
// One dump of everything would create each database in the encoding of the one before, and not find its owner.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { harmlessPart } from '../core/harmless-text.ts';
import { restoreErrorsIn } from '../core/upgrade-messages.ts';
import { type LocalAddress, withLocal } from '../server/local-session.ts';
import { textsFrom } from '../server/questions.ts';
import { NO_TIMEOUTS_ENVIRONMENT } from './private-server.ts';
import type { UpgradedHost } from './upgraded-host.ts';

/**
 * The options of every dump. They limit the wait for locks, so that a migration with a lock cannot make the command
 * hang silently.
 */
const DUMP_OPTIONS = ['--binary-upgrade', '--no-tablespaces', '--lock-wait-timeout=30s'];

/** initdb has made these, so their dumps drop them first. */
const BUILT_IN = ['postgres', 'template1'];

const OTHER_COLLATIONS = textsFrom(
  'select datname from pg_database where datallowconn and datcollversion <> pg_database_collation_actual_version(oid)',
);

/** Pipes one dump of the running server into the trial server. Rejects if either side fails. */
async function restorePart(
  host: UpgradedHost,
  { sockets, port }: LocalAddress,
  [program = '', ...words]: readonly string[],
  database: string,
): Promise<void> {
  const { bin, version } = host.next;
  // As an argument, a name with `=` would be read as a connection string.
  const env = {
    ...process.env,
    ...NO_TIMEOUTS_ENVIRONMENT,
    LC_MESSAGES: 'C',
    PGDATABASE: database,
  };
  const dump = spawn(join(bin, program), [...host.connection, ...DUMP_OPTIONS, ...words], { env });
  const target = ['--host', sockets, '--port', `${port}`, '--username=postgres', '--no-password'];
  const other = database === 'template1' ? 'postgres' : 'template1';
  const quiet = ['-Xq', '--output=/dev/null', '--set=ON_ERROR_STOP=1', `--dbname=${other}`];
  // Otherwise an error quotes its statement, which may have the password of a subscription or a user mapping.
  const terse = '--set=VERBOSITY=terse';
  const restore = spawn(join(bin, 'psql'), [...target, ...quiet, terse], { env });
  // After an error psql reads no more.
  dump.stdout.pipe(restore.stdin).on('error', () => {});
  restore.once('exit', () => dump.kill());
  const [dumpErrors, restoreErrors, [dumpCode], [restoreCode]] = await Promise.all([
    text(dump.stderr),
    text(restore.stderr),
    once(dump, 'exit'),
    once(restore, 'exit'),
  ]);
  if (restoreCode !== 0) {
    const why = restoreErrorsIn(restoreErrors).at(-1) ?? harmlessPart(restoreErrors.trim());
    const install = 'install what it needs, which may be a later minor version';
    const remedy = `Change or drop that object in the database ${database}, or ${install}`;
    throw new Error(`PostgreSQL ${version} rejects part of the schema: ${why}\n${remedy}`);
  }
  if (dumpCode !== 0) throw new Error(`cannot read the schema: ${dumpErrors.trim()}`);
}

/**
 * Restores the running server's roles and schemas into the trial server at `address`, and rejects if the new version
 * refuses them. Resolves with a warning if the version of a collation differs, otherwise with an empty list.
 */
export async function restoreSchema(
  host: UpgradedHost,
  address: LocalAddress,
): Promise<readonly string[]> {
  await restorePart(host, address, ['pg_dumpall', '--globals-only'], 'postgres');
  for (const database of await host.databases(host.old)) {
    const clean = BUILT_IN.includes(database) ? ['--clean'] : [];
    await restorePart(host, address, ['pg_dump', '--schema-only', '--create', ...clean], database);
  }
  const names = await withLocal(address, 30_000, (one) => one.ask(OTHER_COLLATIONS));
  const risk =
    `PostgreSQL ${host.next.version} uses a different collation version, so indexes on text may miss rows. After ` +
    `the upgrade, run REINDEX DATABASE and ALTER DATABASE ... REFRESH COLLATION VERSION in: ${names.join(', ')}`;
  return names.length === 0 ? [] : [risk];
}
