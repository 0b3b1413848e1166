// The adapter for the manual's archive script, with a base backup by pg_basebackup.
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { MarkedPage } from '../../static/man/marked-page.ts';
import { asPostgres, BIN } from '../postgresql/postgres-files.ts';
import { type BackupTool, placesOf } from './backup-tool.ts';

const page = new MarkedPage('guides/backups.md');

export const OWN_SCRIPT: BackupTool = {
  missing: undefined,
  install(files) {
    const { folder } = files;
    const { archive, link, restored } = placesOf(files);
    const block = (name: string, directory: string) =>
      page
        .block(name)
        .replaceAll('/mnt/archive/wal', directory)
        .replaceAll('/usr/local/bin', folder);
    const setting = (name: string) =>
      new RegExp(`^${name} = '(.*)'$`, 'm').exec(block('script-settings', link))?.[1] ?? '';
    files.write(join(folder, 'archive-wal'), block('script', link), 0o755);
    return {
      archiveCommand: setting('archive_command'),
      restoreCommand: setting('restore_command'),
      wal: archive,
      backUp() {
        const options = ['--checkpoint=fast', '--no-sync', '--wal-method=none'];
        asPostgres(
          `${BIN}/pg_basebackup`,
          ...options,
          '-h',
          join(folder, 'a/sockets'),
          '-D',
          restored,
        );
      },
      restore() {
        appendFileSync(join(restored, 'postgresql.conf'), block('script-settings', archive));
        files.write(join(restored, 'recovery.signal'), '');
      },
    };
  },
};
