// Tests that files beyond their limits are refused before anything parses them.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { readTlsMaterial, TLS_FILE_BYTES_MAX } from '../tls/tls-files.ts';
import { readConfigText } from './config-file.ts';
import { CONFIG_BYTES_MAX, contentIfValid, parseYaml } from './yaml-parser.ts';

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

test('a text that did not come from a file has the same limits', (t) => {
  const keys = Array.from({ length: 2_000 }, (_, index) => `key${index}: value\n`).join('');
  const doublings = Array.from({ length: 15 }, (_, n) => `x${n + 1}: &x${n + 1} [*x${n}, *x${n}]`);
  const long = `x: ${'x'.repeat(CONFIG_BYTES_MAX)}`;
  for (const text of [keys, long])
    t.throws(() => parseYaml(text, 'koi.yaml'), { message: /^koi.yaml: is too large/ });
  for (const text of [keys, long, ['x0: &x0 [l]', ...doublings].join('\n'), 'x: *none', 'x: ['])
    t.is(contentIfValid(text), undefined);
  t.deepEqual(contentIfValid('port: 05432\rdelay: 2h\r'), { port: '05432', delay: '2h' });
});

test('a file of certificates above 64 KiB is refused', (t) => {
  const file = fileOf(t, TLS_FILE_BYTES_MAX + 1);
  const read = () => readTlsMaterial({ ca: file, certificate: file, key: file }, 'shop');
  t.throws(read, { message: /larger than 64 KiB/ });
});
