// Tests that a standby without room for a promotion's WAL fails its probe.
import { tmpdir } from 'node:os';
import test from 'ava';
import type { Instance } from '../server/instance.ts';
import { rehearsePromotion } from './rehearse-promotion.ts';

test('a standby needs room for two further segments', async (t) => {
  const settings = [{ name: 'wal_segment_size', setting: `${2 ** 50}`, source: 'default' }];
  const instance = { data: tmpdir(), inData: tmpdir, details: { configuration: { settings } } };
  await t.throwsAsync(rehearsePromotion(instance as unknown as Instance), {
    message: /^a promotion needs 2147483649 MB in .*: make room there$/,
  });
});
