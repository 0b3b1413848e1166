// The backups of an aged PostgreSQL: dumps, an archive by a script, a base backup, and the restore from those two.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CLIENT_HOST } from '../../common/database.ts';
import { asPostgres, BIN } from '../../postgresql/postgres-files.ts';
import { type AgedSite, outputOf } from './aged-site.ts';

export const TABLESPACE = 'tablespace';

const AS_POSTGRES = ['--reuid=postgres', '--regid=postgres', '--init-groups', '--pdeathsig=QUIT'];

function runProgram(name: string, ...words: readonly string[]): Promise<string> {
  return outputOf('setpriv', ...AS_POSTGRES, `${BIN}/${name}`, ...words);
}

/** It overwrites nothing and accepts an identical file. It pauses halfway, so an interruption leaves a short file. */
const SCRIPT = `[ ! -f "$2" ] || exec cmp -s "$1" "$2"
{ head -c 100000 "$1"; sleep 0.1; tail -c +100001 "$1"; } >"$2"
`;

/** Creates the archive in a directory of postgres. Returns the lines for postgresql.conf. */
export function furnishArchive(backups: string): string {
  asPostgres('mkdir', '-p', join(backups, 'archive'));
  writeFileSync(join(backups, 'store'), SCRIPT);
  return `archive_mode = on\narchive_command = 'sh ${backups}/store %p ${backups}/archive/%f'\n`;
}

export async function dumpAll(sockets: string): Promise<string> {
  const dump = await runProgram('pg_dumpall', '--host', sockets);
  // Each dump has a random key, the WAL has sequences in advance, and a restore moves the tablespace.
  return dump.replaceAll(/^\\(un)?restrict .*|^SELECT pg_catalog.setval.*| LOCATION '.*/gm, '');
}

export async function backUp(site: AgedSite, primary: string): Promise<void> {
  await runProgram(
    'pg_basebackup',
    `--host=${site.pathOf(primary, 'sockets')}`,
    `--pgdata=${site.pathOf('backups', 'data')}`,
    `--tablespace-mapping=${site.pathOf(TABLESPACE)}=${site.pathOf('backups', TABLESPACE)}`,
    ...'--wal-method=none --checkpoint=fast --no-sync --no-manifest'.split(' '),
  );
}

export async function untilArchived(site: AgedSite, primary: string): Promise<void> {
  await site.ask(primary, 'select pg_switch_wal()');
  const waiting = "select count(*) from pg_ls_archive_statusdir() where name like '%.ready'";
  await site.koi.untilTrue(
    'the primary has archived its WAL',
    async () => (await site.ask(primary, waiting)) === '0',
  );
}

export async function restore(site: AgedSite, primary: string): Promise<string> {
  await untilArchived(site, primary);
  const backups = site.pathOf('backups');
  const files = {
    'postgresql.conf': `listen_addresses = ''
      unix_socket_directories = '${backups}'
      restore_command = 'cp ${backups}/archive/%f %p'
      hot_standby = off
      fsync = off`,
    'postgresql.auto.conf': '',
    'pg_hba.conf': 'local all all peer',
    'recovery.signal': '',
  };
  for (const [name, text] of Object.entries(files))
    writeFileSync(join(backups, 'data', name), `${text}\n`);
  const script = 'cd "$1" && exec "$0" -D data 2>log';
  const server = site.network.start(
    CLIENT_HOST,
    'setpriv',
    ...AS_POSTGRES,
    'sh',
    '-c',
    script,
    `${BIN}/postgres`,
    backups,
  );
  try {
    await site.koi.untilTrue('the restore ends', () => {
      if (server.exitCode !== null) throw new Error('the restore has failed: see backups/log');
      return runProgram('pg_isready', '--host', backups).catch(() => false);
    });
    return await dumpAll(backups);
  } finally {
    server.kill('SIGQUIT');
  }
}
