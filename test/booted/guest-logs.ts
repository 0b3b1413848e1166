// Keeps the logs of guests. They are read from the guests' disks, which have all boots, also of a guest that is off.
import { spawnSync } from 'node:child_process';
import { globSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { keepLogs, keepText } from '@koi/lib/base/kept-logs.fixture';

/** `upper`: the directory with the files that a guest has changed. If journalctl fails, the text says why. */
export function readJournal(upper: string, ...filters: readonly string[]): string {
  const place = `--directory=${join(upper, 'var/log/journal')}`;
  const { stdout, stderr, error } = spawnSync(
    'journalctl',
    [place, '--no-pager', '--all', '--utc', '--output=short-iso-precise', ...filters],
    { encoding: 'utf8', maxBuffer: 1 << 28, timeout: 60_000 },
  );
  return [stdout, stderr, error].join('');
}

/** Keeps the journals and the log files of all guests in a `GuestFolder`. */
export function keepGuestLogs(folder: string): void {
  for (const upper of globSync('*/upper', { cwd: folder })) {
    const name = join(basename(folder), dirname(upper), 'journal.log');
    keepText(name, readJournal(join(folder, upper)));
  }
  // A server may have its log next to its data, wherever they are.
  keepLogs(folder, ['shared/*.log', '*/upper/**/*.{log,err}']);
}
