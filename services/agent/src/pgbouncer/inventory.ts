// PgBouncer's part in `add-service`: a new installation gets its first configuration.
import { dirname, join } from 'node:path';
import type { FoundPooler } from '@koi/lib/services/host-inventory';
import type {
  InventoryAnswer,
  InventoryRequest,
  Logins,
} from '@koi/lib/services/inventory-request';
import { DISK } from '../configuration/disk-files.ts';
import { editFiles } from '../configuration/first-edit.ts';
import { PGBOUNCER_SETTINGS } from '../io/agent-settings.ts';
import { settingsOf } from '../io/call-settings.ts';
import { PoolerIni, statementsIn } from './core/ini.ts';
import { INI, USERS } from './core/syntax.ts';

/** With md5, PgBouncer uses SCRAM for each user that has such a hash. */
const FIRST_SETTINGS = { pool_mode: 'transaction', auth_type: 'md5' };

/** Returns the port in a pgbouncer.ini, and whether somebody has configured it: it has a database, or any include. */
function poolerIn(ini: string): FoundPooler {
  const statements = ini.split('\n').flatMap(statementsIn);
  const { port, databases } = new PoolerIni(statements.map((text) => ({ place: '', text })));
  const includes = statements.some((text) => text.startsWith('%include'));
  return { port, isConfigured: databases.length > 0 || includes };
}

/** Returns `ini` with the first settings added. They admit clients to all databases of the primary. */
function firstIni(ini: string, usersFile: string): string {
  const settings = { ...FIRST_SETTINGS, auth_file: usersFile };
  const added = Object.entries(settings).map(([name, value]) => `${name} = ${value}`);
  return INI.linesIn(/^\[databases\]/m.test(ini) ? ini : `[databases]\n${ini}`)
    .filter(({ name }) => !Object.hasOwn(settings, name))
    .map(({ text }) => `${text}\n`)
    .join('')
    .replace(/^\[databases\].*$/m, (heading) => `${heading}\n* =`)
    .replace(/^\[pgbouncer\].*$/m, (heading) => [heading, ...added].join('\n'));
}

/** Returns the text of an auth_file with the logins added. Users that it already has stay unchanged. */
function withLogins(users: string, logins: Logins): string {
  const quoted = (text: string) => `"${text.replaceAll('"', '""')}"`;
  const known = USERS.linesIn(users);
  const added = logins
    // A name with a line end could write another user's line.
    .filter((login) => !/\p{Cc}/u.test(login.join('')))
    .flatMap((login) => USERS.linesIn(Buffer.from(login.map(quoted).join(' ')).toString('latin1')))
    .filter(({ name }) => !known.some((line) => line.name === name));
  return [...known, ...added].map(({ text }) => `${text}\n`).join('');
}

/**
 * Answers a request of `koi-setup add-service`. The step `configure` writes the first pgbouncer.ini and userlist.txt
 * unless PgBouncer is configured already, and returns the edits that need root. Any other step returns the port and
 * whether PgBouncer is configured.
 */
export async function answerInventory({
  step,
  service,
  logins,
}: InventoryRequest): Promise<InventoryAnswer> {
  const { configuration: file } = settingsOf(PGBOUNCER_SETTINGS, service.settings);
  const ini = DISK.textOf(file, INI);
  if (step !== 'configure') return { found: ini === undefined ? {} : { pooler: poolerIn(ini) } };
  if (ini === undefined) throw new Error(`${file} does not exist: create it first`);
  if (poolerIn(ini).isConfigured) return {};
  const usersFile = join(dirname(file), 'userlist.txt');
  const users = DISK.textOf(usersFile, USERS);
  // pgbouncer.ini comes last: with it, the host counts as configured.
  const forRoot = await editFiles([
    { path: usersFile, before: users, after: withLogins(users ?? '', logins), mode: 0o640 },
    { path: file, before: ini, after: firstIni(ini, usersFile) },
  ]);
  return { forRoot };
}
