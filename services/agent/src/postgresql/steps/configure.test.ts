// Tests the limit for the WAL that a server keeps for others.
import { mkdirSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { freeBytesIn } from '../../io/data-directory.ts';
import { segmentName } from '../core/wal-names.ts';
import { walMax } from './configure.ts';

test('the present WAL counts with the size of its segments', (t) => {
  const data = mkdtempSync(join(tmpdir(), 'koi-wal-max-'));
  t.teardown(() => rmSync(data, { recursive: true }));
  mkdirSync(join(data, 'pg_wal'));
  for (let number = 0n; number < 20n; number += 1n) {
    const file = join(data, 'pg_wal', segmentName(1, number, 1n << 30n));
    writeFileSync(file, '');
    truncateSync(file, 2 ** 30);
  }
  const gigabytes = Number.parseInt(walMax(data), 10) / 1024 - freeBytesIn(data) / 2 ** 31;
  t.is(Math.round(gigabytes), 20);
});
