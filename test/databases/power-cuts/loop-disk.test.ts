// Tests the disk on which all other tests of power cuts rely.
import { readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { diskFor, test } from './cut-story.ts';

test('a cut keeps what was synced, and loses all later files', (t) => {
  const disk = diskFor(t);
  writeFileSync(join(disk.path, 'synced'), 'text', { flush: true });
  writeFileSync(join(disk.path, 'later'), 'text');
  disk.cutAndRestart();
  t.deepEqual(readdirSync(disk.path), ['synced']);
  t.is(readFileSync(join(disk.path, 'synced'), 'utf8'), 'text');
});

test('a file that has replaced another one without a sync can be empty', (t) => {
  const disk = diskFor(t);
  const file = join(disk.path, 'file');
  writeFileSync(file, 'old', { flush: true });
  writeFileSync(`${file}.new`, 'new');
  renameSync(`${file}.new`, file);
  disk.commitJournal();
  disk.cutAndRestart();
  t.is(readFileSync(file, 'utf8'), '');
});

test('a cut is refused if another file system is at the path of the disk', (t) => {
  const disk = diskFor(t);
  const above = diskFor(t, disk.path);
  t.throws(() => disk.cutPower(), { message: /is not on the loop device of this disk$/ });
  t.notThrows(() => above.commitJournal());
});
