// The adapter for Barman. The servers call `put-wal` and `get-wal` as its clients do, but without ssh.
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { missingProgram } from '@koi/lib/base/needs.fixture';
import { asPostgres, BIN } from '../postgresql/postgres-files.ts';
import { type BackupTool, placesOf } from './backup-tool.ts';

export const BARMAN: BackupTool = {
  missing: missingProgram('barman'),
  install(files) {
    const { archive, link, restored } = placesOf(files);
    const file = join(archive, 'barman.conf');
    files.write(file, fileOf(archive, join(files.folder, 'a/sockets')));
    files.write(join(archive, 'put'), putScript(archive, file), 0o755);
    files.write(
      join(archive, 'get'),
      `#!/bin/sh\nbarman -c ${file} get-wal main "$1" >"$2"\n`,
      0o755,
    );
    const run = (...words: readonly string[]) => asPostgres('barman', '-c', file, ...words);
    return {
      archiveCommand: `test -d ${link} && ${archive}/put %p`,
      restoreCommand: `test -d ${link} && ${archive}/get %f %p`,
      wal: join(archive, 'main/wals'),
      cron() {
        if (globSync(`${archive}/main/incoming/*`).length > 0) run('archive-wal', 'main');
      },
      backUp: () => run('backup', 'main'),
      restore: () => run('recover', '--target-tli', 'latest', 'main', 'latest', restored),
      rejected: () => globSync(`${archive}/main/errors/*`),
    };
  },
};

function putScript(archive: string, file: string): string {
  return `#!/bin/sh -e
parcel=$(mktemp -d -p ${archive})
trap 'rm -r "$parcel"' EXIT
cp -p "$1" "$parcel"
cd "$parcel"
md5sum 0* >MD5SUMS
tar -c 0* MD5SUMS | barman -c ${file} put-wal main
`;
}

function fileOf(archive: string, sockets: string): string {
  const connection = `host=${sockets} user=postgres dbname=postgres`;
  return `[barman]
barman_user = postgres
barman_home = ${archive}
log_file = ${archive}/barman.log
path_prefix = ${BIN}
[main]
description = PostgreSQL
conninfo = ${connection}
streaming_conninfo = ${connection}
backup_method = postgres
archiver = on
immediate_checkpoint = true
`;
}
