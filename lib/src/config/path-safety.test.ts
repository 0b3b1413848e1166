// Tests which paths other users can change: by their modes, their owners, the directories above them, and links.

import {
  chmodSync,
  chownSync,
  lchownSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { missingRoot, skipIfMissing } from '../base/needs.fixture.ts';
import { objectionsToPath, type PathCheckOptions } from './path-safety.ts';

/** A user that owns nothing else. */
const STRANGER = 54_321;

const asRoot = skipIfMissing(test, missingRoot());

/** A directory that only this user can change, with a file in a subdirectory. */
function place(t: ExecutionContext) {
  const top = mkdtempSync(join(tmpdir(), 'koi-path-'));
  t.teardown(() => rmSync(top, { recursive: true, force: true }));
  const folder = join(top, 'folder');
  mkdirSync(folder);
  chmodSync(folder, 0o755);
  const file = join(folder, 'file');
  writeFileSync(file, '');
  chmodSync(file, 0o644);
  return { top, folder, file };
}

async function objections(
  path: string,
  question: PathCheckOptions = {},
): Promise<readonly string[]> {
  return objectionsToPath(path, question);
}

test('a path that only its owner and root can change is accepted, also below a sticky directory', async (t) => {
  const { top, folder, file } = place(t);
  t.deepEqual(await objections(file), []);
  chmodSync(folder, 0o1777);
  t.deepEqual(await objections(file), []);
  t.deepEqual(await objections(join(top, 'nowhere', 'at', 'all')), []);
});

for (const [mode, who, fix] of [
  [0o664, 'its group', 'g-w'],
  [0o666, 'everybody', 'go-w'],
  [0o646, 'everybody', 'o-w'],
  [0o4720, 'its group', 'g-w'],
] as const) {
  test(`a file of mode ${mode.toString(8)} is objected to, with what to type`, async (t) => {
    const { file } = place(t);
    chmodSync(file, mode);
    const shown = mode.toString(8).padStart(4, '0');
    const expected = `${file} is writable by ${who} (mode ${shown}): chmod ${fix} ${file}`;
    t.deepEqual(await objections(file), [expected]);
  });
}

test('every directory above is checked, and all objections are reported', async (t) => {
  const { top, folder, file } = place(t);
  chmodSync(top, 0o777);
  chmodSync(folder, 0o775);
  t.deepEqual(await objections(file), [
    `${top} is writable by everybody (mode 0777): chmod go-w ${top}`,
    `${folder} is writable by its group (mode 0775): chmod g-w ${folder}`,
  ]);
  t.is((await objections(folder, { itself: false })).length, 1);
});

test('a file may be in a sticky directory, but the checked directory itself may not be sticky', async (t) => {
  const { folder } = place(t);
  chmodSync(folder, 0o1777);
  t.is((await objections(folder)).length, 1);
  t.deepEqual(await objections(join(folder, 'socket'), { itself: false }), []);
});

test('a link is followed, and every directory on its way is checked', async (t) => {
  const { top, folder, file } = place(t);
  const link = join(top, 'link');
  symlinkSync('folder/../folder/file', link);
  t.deepEqual(await objections(link), []);
  chmodSync(folder, 0o775);
  t.is((await objections(link)).length, 1);
  chmodSync(folder, 0o755);
  chmodSync(file, 0o666);
  t.is((await objections(link)).length, 1);
});

test('a link to a missing file is refused if everybody could create that file', async (t) => {
  const { top, folder } = place(t);
  const link = join(top, 'link');
  symlinkSync('folder/later', link);
  t.deepEqual(await objections(link), []);
  chmodSync(folder, 0o1777);
  t.deepEqual(await objections(link), [
    `${folder}/later does not exist, and others could create it: rm ${link}`,
  ]);
});

test('links in a circle end', async (t) => {
  const { top } = place(t);
  symlinkSync('two', join(top, 'one'));
  symlinkSync('one', join(top, 'two'));
  t.deepEqual(await objections(join(top, 'one')), []);
});

asRoot('what belongs to somebody else is objected to', async (t) => {
  const { folder, file } = place(t);
  chownSync(file, STRANGER, 0);
  t.deepEqual(await objections(file), [
    `${file} belongs to user ${STRANGER}, who is neither root nor the user of this process: chown root ${file}`,
  ]);
  t.deepEqual(await objections(file, { anyOwner: true }), []);
  chownSync(folder, STRANGER, 0);
  t.is((await objections(file, { anyOwner: true })).length, 1);
});

asRoot('so is a link of somebody else, wherever it leads', async (t) => {
  const { top, folder, file } = place(t);
  chmodSync(top, 0o1777);
  const link = join(top, 'link');
  symlinkSync(file, link);
  lchownSync(link, STRANGER, 0);
  const [objection = ''] = await objections(link);
  t.regex(objection, /^the link .* belongs to user 54321.*: chown -h root /);
  chownSync(folder, 0, 0);
});

test('a path is quoted for a command line', async (t) => {
  const { folder } = place(t);
  const file = join(folder, "it's $(here)");
  writeFileSync(file, '');
  chmodSync(file, 0o666);
  const [objection = ''] = await objections(file);
  t.true(objection.endsWith(`chmod go-w '${folder}/it'\\''s $(here)'`));
});
