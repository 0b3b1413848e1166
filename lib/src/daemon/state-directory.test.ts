// Tests the state directory of a daemon: it has the mode 0700, and is refused if others could write to it.

import {
  chmodSync,
  chownSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { missingRoot, skipIfMissing } from '../base/needs.fixture.ts';
import { openStateDirectory } from './state-directory.ts';

const STRANGER = 54_321;

const asRoot = skipIfMissing(test, missingRoot());

function place(t: ExecutionContext): string {
  const top = mkdtempSync(join(tmpdir(), 'koi-state-'));
  t.teardown(() => rmSync(top, { recursive: true, force: true }));
  return join(top, 'state');
}

/** A directory with a file. */
function old(t: ExecutionContext, mode: number): string {
  const directory = place(t);
  mkdirSync(directory);
  writeFileSync(join(directory, 'record'), '');
  chmodSync(directory, mode);
  return directory;
}

async function refusalOf(t: ExecutionContext, directory: string): Promise<string> {
  return (await t.throwsAsync(openStateDirectory(directory)))?.message ?? '';
}

function modeOf(path: string): string {
  return (statSync(path).mode & 0o7777).toString(8);
}

test('it is made for its owner alone, and so are missing directories above it', async (t) => {
  const directory = join(place(t), 'below');
  await openStateDirectory(directory);
  t.is(modeOf(directory), '700');
});

test('one that others could read is closed to them', async (t) => {
  const directory = old(t, 0o755);
  await openStateDirectory(directory);
  t.is(modeOf(directory), '700');
});

test('a directory that others could write to is refused, unless it is empty', async (t) => {
  const directory = old(t, 0o777);
  const message = await refusalOf(t, directory);
  t.true(message.endsWith(`check them, then run chmod 0700 ${directory}`), message);
  const empty = place(t);
  mkdirSync(empty);
  chmodSync(empty, 0o775);
  await openStateDirectory(empty);
  t.is(modeOf(empty), '700');
});

test('a directory below one that others can write to is refused', async (t) => {
  const directory = place(t);
  chmodSync(join(directory, '..'), 0o777);
  const message = await refusalOf(t, directory);
  t.regex(message, /is writable by everybody \(mode 0777\): chmod go-w /);
});

asRoot('what belongs to somebody else is refused', async (t) => {
  const directory = old(t, 0o700);
  chownSync(directory, STRANGER, 0);
  t.regex(await refusalOf(t, directory), /state belongs to user 54321, .*: run chown -R 0 \//);
});
