// Tests that files beyond their limits are refused before anything parses them.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { readTlsMaterial, TLS_FILE_BYTES_MAX } from '../tls/tls-files.ts';
import { CONFIG_BYTES_MAX, readConfigText } from './config-file.ts';

function fileOf(t: ExecutionContext, bytes: number): string {
  const directory = mkdtempSync(join(tmpdir(), 'koi-large-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'file'), '#'.repeat(bytes));
  return join(directory, 'file');
}

test('a YAML file above 256 KiB is refused', async (t) => {
  t.is((await readConfigText(fileOf(t, CONFIG_BYTES_MAX))).length, CONFIG_BYTES_MAX);
  await t.throwsAsync(readConfigText(fileOf(t, CONFIG_BYTES_MAX + 1)), {
    message: /larger than 256 KiB/,
  });
});

test('a file of certificates above 64 KiB is refused', (t) => {
  const file = fileOf(t, TLS_FILE_BYTES_MAX + 1);
  const read = () => readTlsMaterial({ ca: file, certificate: file, key: file }, 'shop');
  t.throws(read, { message: /larger than 64 KiB/ });
});
