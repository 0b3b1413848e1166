// Tests that a standby without room for a promotion's WAL fails its probe.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { rehearsePromotion } from './rehearse-promotion.ts';

test('a standby needs room for two further segments', async (t) => {
  const data = mkdtempSync(join(tmpdir(), 'koi-rehearsal-'));
  t.teardown(() => rmSync(data, { recursive: true }));
  mkdirSync(join(data, 'pg_wal'));
  await t.throwsAsync(rehearsePromotion(data, 2 ** 50), {
    message: /^a promotion needs 2048\.0 TiB of free space in .*: free up space there$/,
  });
});
