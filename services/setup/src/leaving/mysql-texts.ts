// What the files of MariaDB and MySQL need without koi. The agent's steps/start-server.ts has what koi decides.
import type { Role } from './service-release.ts';

export type Flavor = 'mariadb' | 'mysql';

/** The files of a directory are read in the order of their names. */
export const OPTION_FILE = 'zz-after-koi.cnf';

/** The word in `start slave`. */
export function replicaWord(flavor: Flavor): string {
  return flavor === 'mariadb' ? 'slave' : 'replica';
}

/** `configured`: log_bin in the host's files. koi's name is there from an earlier hand-back, whose file is replaced. */
export function logOptions(configured: string): Record<string, string> {
  return /^(|\(No default value\)|(.*\/)?koi-bin)$/.test(configured)
    ? { 'log-bin': 'koi-bin' }
    : {};
}

/** `found`: the options that koi's server has had. */
export function optionText(
  flavor: Flavor,
  role: Role,
  found: Readonly<Record<string, string>>,
): string {
  const replica = replicaWord(flavor);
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
    ...(flavor === 'mysql' && {
      'loose-rpl-semi-sync-source-enabled': 0,
      'super-read-only': isStandby,
      'gtid-mode': 'ON',
      'enforce-gtid-consistency': 'ON',
    }),
  };
  const lines = Object.entries(options).map(([name, value]) => `${name} = ${value}`);
  const about = '# Written by koi-setup hand-back. These options override those in other files.';
  return [about, '[mysqld]', ...lines, ''].join('\n');
}

/** The directory that the last line of a configuration file includes. Undefined: that line is another one. */
export function lastDirectoryIn(text: string): string | undefined {
  const last = text.split('\n').findLast((line) => !/^\s*([#;]|$)/.test(line));
  return /^\s*!includedir\s+(\/.*?)\/?\s*$/.exec(last ?? '')?.[1];
}

/** For a session without NO_BACKSLASH_ESCAPES. */
export function literal(text: string): string {
  return `'${text.replaceAll('\\', '\\\\').replaceAll("'", "''").replaceAll('\r', '\\r').replaceAll('\n', '\\n')}'`;
}

export interface Login {
  readonly address: string;
  readonly port: string;
  readonly password: string;
}

/** The account koi confirms no commits. A delay stays as it is. */
export function followingStatements(
  flavor: Flavor,
  { address, port, password }: Login,
): readonly string[] {
  const word = flavor === 'mariadb' ? 'master' : 'source';
  const login = `${word}_host = ${literal(address)}, ${word}_port = ${Number(port)},
    ${word}_user = 'koi', ${word}_password = ${literal(password)}`;
  const change =
    flavor === 'mariadb'
      ? `change master to ${login}, master_use_gtid = slave_pos`
      : `change replication source to ${login}, source_auto_position = 1, source_ssl = 1`;
  return [`stop ${replicaWord(flavor)}`, change, `start ${replicaWord(flavor)}`];
}
