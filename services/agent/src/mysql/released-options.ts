// The options of koi's start that a server still needs after a hand-back, and the place of their file.
import { existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { LeavingRole } from '@koi/lib/services/server-release';
import { mayCreateFilesIn, onlyRootChanges } from '../configuration/disk-files.ts';
import { namesIn, textOf } from '../io/owned-files.ts';
import { WRITTEN_BY } from '../release/released-server.ts';
import { OPTIONS } from './core/syntax.ts';
import type { Dialect } from './server/dialect.ts';

/**
 * The name of koi's option file. It sorts last, since the files of a directory are read in the order of their names.
 */
const OPTION_FILE = 'zz-after-koi.cnf';

/**
 * Returns the option `log-bin` that keeps koi's name for the binary log, or no option if the host has its own name.
 * `configured`: log_bin in the host's files. If that is koi's name, it is from an earlier hand-back, whose file is
 * replaced.
 */
export function logOptions(configured: string): Record<string, string> {
  return ['', 'koi-bin'].includes(basename(configured)) ? { 'log-bin': 'koi-bin' } : {};
}

/**
 * Returns the text of the option file with which a server runs in `role` after koi has handed it back. `found`: further
 * options that the server has had under koi.
 */
export function optionText(
  { name, replica }: Dialect,
  role: LeavingRole,
  found: Readonly<Record<string, string>>,
): string {
  const isStandby = Number(role !== 'primary');
  const options = {
    ...found,
    'read-only': isStandby,
    'skip-networking': 0,
    [`skip-${replica}-start`]: Number(role === 'parked'),
    // The standbys need the logs under these names. Without a gap in them, koi can take the servers again.
    [`log-${replica}-updates`]: 1,
    'relay-log': 'koi-relay',
    'relay-log-recovery': Number(role === 'follower'),
    // Otherwise a standby could have transactions that the primary loses in a power cut.
    'sync-binlog': 1,
    'innodb-flush-log-at-trx-commit': 1,
    'loose-rpl-semi-sync-master-enabled': 0,
    'loose-rpl-semi-sync-slave-enabled': 0,
    ...(name === 'MySQL' && {
      'loose-rpl-semi-sync-source-enabled': 0,
      'super-read-only': isStandby,
      'gtid-mode': 'ON',
      'enforce-gtid-consistency': 'ON',
    }),
  };
  const lines = Object.entries(options).map(([option, value]) => `${option} = ${value}`);
  const about = `${WRITTEN_BY} These options override those in other files.`;
  return [about, '[mysqld]', ...lines, ''].join('\n');
}

/**
 * Returns the absolute path of the `!includedir` that ends an option file's text, or undefined if it ends otherwise.
 */
export function lastDirectoryIn(text: string): string | undefined {
  const last = OPTIONS.linesIn(text).findLast(({ name }) => name !== '');
  return last?.name === '!includedir' && last.value.startsWith('/') ? last.value : undefined;
}

/**
 * Returns the path for the option file of a hand-back, which the server must read after all others: in the last
 * directory that the configuration file `main` includes, or else next to `main`.
 */
export function optionFileOf(main: string): string {
  const directory = lastDirectoryIn(textOf(main) ?? '') ?? '';
  const isLast = namesIn(directory).every((name) => !name.endsWith('.cnf') || name <= OPTION_FILE);
  // Root writes into no directory that the server's user has chosen.
  const isUsable = existsSync(directory) && (mayCreateFilesIn(directory) || onlyRootChanges(main));
  return join(isLast && isUsable ? directory : dirname(main), OPTION_FILE);
}
