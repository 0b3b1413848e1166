// Tests that the saved WAL of an old primary survives a start at which pg_wal has no room for it.
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from './namespaced-test.ts';
import { asPostgres } from './postgres-files.ts';
import { PostgresTrial } from './postgres-trial.ts';

const SEGMENT_MB = 16;

test('saved WAL that does not fit back onto its disk stays until there is room', async (t) => {
  const trial = await PostgresTrial.open();
  const disk = trial.fileOf('b', 'disk');
  const wal = trial.fileOf('b', 'data/pg_wal');
  const saved = trial.fileOf('b', 'data/koi.wal');
  t.teardown(() => {
    trial.kill('b');
    spawnSync('umount', ['-l', disk]);
    trial.close();
  });
  await trial.settle();
  trial.kill('b');
  const segments = readdirSync(wal).filter((name) => /^[0-9A-F]{24}$/.test(name));
  const sizeWithRoom = (room: number) => `size=${(segments.length + room) * SEGMENT_MB}m`;
  mkdirSync(disk);
  execFileSync('mount', ['-t', 'tmpfs', '-o', sizeWithRoom(1.5), 'tmpfs', disk]);
  execFileSync('cp', ['-a', wal, disk]);
  rmSync(wal, { recursive: true });
  asPostgres('ln', '-s', join(disk, 'pg_wal'), wal);
  asPostgres('mkdir', saved);
  // The server does not read a segment that far ahead.
  const name = '0000000100000000000000F0';
  asPostgres('cp', join(wal, segments[0] ?? ''), join(saved, name));
  const content = readFileSync(join(saved, name));

  await trial.untilFollows('b');
  t.deepEqual(readdirSync(saved), [name]);
  t.regex(trial.said('b'), /keeping the remaining WAL in .*koi\.wal: free up space for it/);

  trial.kill('b');
  execFileSync('mount', ['-o', `remount,${sizeWithRoom(9)}`, disk]);
  await trial.untilFollows('b');
  t.true(content.equals(readFileSync(join(wal, name))));
  t.false(existsSync(saved));
});
