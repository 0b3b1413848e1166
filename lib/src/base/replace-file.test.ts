// Tests the replacement of files. `test/databases/power-cuts` tests its syncs.
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { replaceFile } from './replace-file.ts';

function placeFor(t: ExecutionContext) {
  const folder = mkdtempSync(join(tmpdir(), 'koi-replace-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  return { folder, file: join(folder, 'file') };
}

test('writers at the same time leave one whole content, with the exact mode', async (t) => {
  const { folder, file } = placeFor(t);
  const texts = ['a'.repeat(100_000), 'b'];
  await Promise.all(texts.map((text) => replaceFile(file, text, { mode: 0o666 })));
  t.true(texts.includes(readFileSync(file, 'utf8')));
  t.is(statSync(file).mode & 0o777, 0o666);
  t.deepEqual(readdirSync(folder), ['file']);
});

test('neither a change at the last moment nor an error leaves a draft', async (t) => {
  const { folder, file } = placeFor(t);
  t.false(await replaceFile(file, 'new', { isUnchanged: () => false }));
  mkdirSync(file);
  await t.throwsAsync(replaceFile(file, 'new'), { code: 'EISDIR' });
  t.deepEqual(readdirSync(folder), ['file']);
});

test('a link in the place of the file or its draft is not followed', async (t) => {
  const { folder, file } = placeFor(t);
  const [other, draft] = [join(folder, 'other'), join(folder, 'draft')];
  writeFileSync(other, 'other');
  for (const link of [file, draft]) symlinkSync(other, link);
  await replaceFile(file, 'new', { draft });
  t.deepEqual([readFileSync(file, 'utf8'), readFileSync(other, 'utf8')], ['new', 'other']);
});
