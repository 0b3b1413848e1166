// Finds the accounts of a server on which koi has no account yet, and which may be stopped.
import { copyFileSync, mkdirSync, statSync } from 'node:fs';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';
import { removeTree } from '../../io/data-directory.ts';
import { namesIn, textOf } from '../../io/owned-files.ts';
import { runProgram } from '../../io/programs.ts';
import { type Dialect, MYSQL } from './dialect.ts';
import type { MysqlPlaces } from './places.ts';
import { type Account, accountsOf } from './questions.ts';
import { literal, MysqlSession } from './session.ts';

type Accounts = readonly Pick<Account, 'user' | 'host'>[];

/**
 * A row of mysql.user in InnoDB: a header without the mark of a deletion, the host and the user with their padding,
 * the transaction, and the first 29 privileges.
 */
// biome-ignore lint/suspicious/noControlCharactersInRegex: the file is binary
const USER_ROW = /[\0-\x08].{4}([ -~]{255})([ -\xff]{32})\0.{12}[\x01\x02]{29}/gs;

/** The largest mysql.ibd that koi reads. The file is that large only with very many tables. */
const DICTIONARY_MAX = 256 * 2 ** 20;

/**
 * Extracts the accounts from the bytes of mysql.ibd. MySQL admits nobody without root's password, and has no program
 * that reads a table without a server.
 */
function storedByMysql(data: string): Accounts {
  const file = join(data, 'mysql.ibd');
  if (statSync(file).size > DICTIONARY_MAX) throw new Error(`${file} is too large`);
  const accounts = [...(textOf(file, 'latin1') ?? '').matchAll(USER_ROW)].map(
    ([, host = '', user = '']) => ({
      user: Buffer.from(user, 'latin1').toString().trimEnd(),
      host: host.trimEnd(),
    }),
  );
  // Every server has this account.
  if (accounts.some(({ user }) => user === 'mysql.session')) return accounts;
  throw new Error(`${file} is encrypted, or has an unknown format`);
}

/** Reads MariaDB's accounts by running the server's program on a private copy of their table. */
async function storedByMariadb(data: string, program: string): Promise<Accounts> {
  const stage = await mkdtemp(join(tmpdir(), 'koi-accounts-'));
  try {
    mkdirSync(join(stage, 'copy'));
    for (const name of namesIn(join(data, 'mysql')).filter((one) => one.startsWith('global_priv.')))
      copyFileSync(join(data, 'mysql', name), join(stage, 'copy', name));
    const list = join(stage, 'accounts');
    const engine = ['--skip-innodb', '--default-storage-engine=Aria'];
    const { succeeded, errors } = await runProgram(
      program,
      ['--no-defaults', '--bootstrap', `--datadir=${stage}`, ...engine],
      {
        input: `select user, host from copy.global_priv into outfile ${literal(list)};\n`,
        limit: 20_000,
      },
    );
    // The other lines are those of any start.
    if (!succeeded) throw new Error(/^ERROR: .*/m.exec(errors)?.[0] ?? errors);
    return [...(textOf(list) ?? '').matchAll(/^(.*)\t(.*)$/gm)].map(([, user = '', host = '']) => ({
      user,
      host,
    }));
  } finally {
    await removeTree(stage);
  }
}

/**
 * Returns the user and host of each account of a server on which koi has no account yet. Asks a running MariaDB if it
 * can, and otherwise reads the data files, which may lack a running server's latest changes. Throws if that fails.
 */
export async function findAccounts(
  { data, socket }: MysqlPlaces,
  dialect: Dialect,
  program: string,
): Promise<Accounts> {
  if (dialect === MYSQL) return storedByMysql(data);
  try {
    // MariaDB admits the owner of its files by the socket, unless somebody has dropped that account.
    const session = await MysqlSession.open({
      socketPath: socket,
      user: 'mysql',
      connectTimeout: 5_000,
    });
    return await session.use((one) => accountsOf(one, 'true'));
  } catch (refusal) {
    return await storedByMariadb(data, program).catch((error) => {
      throw new Error(`${messageOf(refusal)}; ${messageOf(error)}`);
    });
  }
}
