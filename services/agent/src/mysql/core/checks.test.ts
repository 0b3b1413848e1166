// A table of the checks of MariaDB and MySQL that fail if a takeover could lose commits.
import test from 'ava';
import { type MysqlFacts, mysqlChecks } from './checks.ts';

const SOUND: MysqlFacts = {
  passwordFault: undefined,
  isOffline: false,
  feeds: [],
  hasTemporaryTables: false,
  filters: [],
  applier: undefined,
  refusal: undefined,
  suspects: undefined,
  shutOut: [],
  unseen: undefined,
  unknownEvents: [],
  unsafeTables: [],
  importers: undefined,
  atLogin: 'SET NAMES utf8mb4',
  missingTables: [],
  unread: undefined,
  isUnreadForLong: false,
};

for (const [title, changes, names] of [
  ['a sound server', {}, []],
  ['a replication filter', { filters: ['replicate_do_db=shop'] }, ['replicates-everything']],
  ['an import past the binary log', { importers: ['7'] }, ['logs-everything']],
  ['logins that skip the binary log', { atLogin: 'SET @@SQL_LOG_BIN=OFF' }, ['logs-everything']],
  ['a standby whose account is refused', { refusal: 'error 1045' }, ['confirms']],
  ['a foreign replica that confirms', { suspects: ['feed'] }, ['only-own-confirmations']],
] as const) {
  test(`MySQL's checks: ${title} fails ${names[0] ?? 'none'}`, (t) => {
    const failed = mysqlChecks({ ...SOUND, ...changes }, 0).filter(
      ({ result }) => result === 'failed',
    );
    t.deepEqual(
      failed.map(({ name }) => name),
      [...names],
    );
  });
}
