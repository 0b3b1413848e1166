// Tests the probes of disks where no disk has to fail. test/databases/postgresql and test/databases/takeovers fill real
// ones.
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { findFullDirectory, probeDisks } from './disk-probe.ts';
import { Refusal } from './repeated-probe.ts';

test('a disk that works keeps no file of the probe, and a missing directory is a refusal', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'koi-disk-probe-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  await probeDisks([directory], 'probe');
  t.deepEqual(readdirSync(directory), []);
  await t.throwsAsync(probeDisks([join(directory, 'gone')], 'probe'), { instanceOf: Refusal });
});

test('a file system without a limit is not full', async (t) => {
  t.is(await findFullDirectory(['/proc']), undefined);
});
