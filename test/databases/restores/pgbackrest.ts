// The adapter for pgBackRest.
import { join } from 'node:path';
import { missingProgram } from '@koi/lib/base/needs.fixture';
import { asPostgres } from '../postgresql/postgres-files.ts';
import { type BackupTool, OWN, placesOf } from './backup-tool.ts';

export function pgBackRest({ isAsync }: { readonly isAsync: boolean }): BackupTool {
  return {
    missing: missingProgram('pgbackrest'),
    install(files, hosts) {
      const { folder } = files;
      const { archive, link, restored } = placesOf(files);
      const settings = `repo1-path=${link}\narchive-async=${isAsync ? 'y' : 'n'}`;
      for (const host of hosts)
        files.write(
          join(folder, host, OWN, 'pgbackrest.conf'),
          fileOf(join(folder, host), settings),
        );
      const file = join(folder, 'pgbackrest.conf');
      files.write(file, fileOf(join(folder, 'a'), `repo1-path=${archive}`));
      const run = (...words: readonly string[]) =>
        asPostgres('pgbackrest', `--config=${file}`, '--stanza=main', ...words);
      const command = `pgbackrest --config=${join(folder, OWN, 'pgbackrest.conf')} --stanza=main`;
      return {
        archiveCommand: `${command} archive-push %p`,
        restoreCommand: `${command} archive-get %f "%p"`,
        wal: join(archive, 'archive'),
        // An asynchronous push may hold the lock of host a.
        prepare: () => run(`--lock-path=${archive}/locks`, 'stanza-create'),
        backUp: () => run('backup'),
        restore: () => run(`--pg1-path=${restored}`, 'restore'),
      };
    },
  };
}

function fileOf(home: string, settings: string): string {
  return `[global]
${settings}
compress-type=none
repo1-bundle=y
lock-path=${home}/locks
spool-path=${home}/spool
log-path=${home}
start-fast=y
[main]
pg1-path=${home}/data
pg1-socket-path=${home}/sockets
`;
}
