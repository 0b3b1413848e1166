// Tests that a daemon continues if its own socket cannot be opened yet, and opens it later.

import { chmodSync, existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { until } from '../base/until.fixture.ts';
import { createClock } from '../loop/clock.ts';
import { createServer } from '../server/server.ts';
import { openLocalSocket } from './local-socket.ts';

function place(t: ExecutionContext) {
  const folder = mkdtempSync(join(tmpdir(), 'koi-socket-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  const said: string[] = [];
  const note = (...words: readonly unknown[]) => void said.push(String(words.at(-1)));
  const context = { clock: createClock(), log: { info: note, warn: note, error: note } };
  return { folder, said, context };
}

test('a socket in a directory that is not mounted yet is opened when that is mounted', async (t) => {
  const { folder, said, context } = place(t);
  // This is a link into a file system that is mounted later.
  symlinkSync(join(folder, 'later'), join(folder, 'run'));
  const path = join(folder, 'run', 'a.sock');
  const socket = await openLocalSocket(createServer(), path, context);
  t.false(existsSync(path));
  t.regex(said[0] ?? '', /^the socket .* for koi-admin is not available yet/);
  mkdirSync(join(folder, 'later'));
  await until(() => existsSync(path));
  await socket.stop(0);
  t.false(existsSync(path));
});

test('a socket that can never be opened is refused at once, and a waiting one ends with the daemon', async (t) => {
  const { folder, said, context } = place(t);
  await t.throwsAsync(openLocalSocket(createServer(), join(folder, 'x'.repeat(120)), context), {
    message: /longer than/,
  });
  symlinkSync(join(folder, 'never'), join(folder, 'run'));
  chmodSync(folder, 0o700);
  const socket = await openLocalSocket(createServer(), join(folder, 'run', 'a.sock'), context);
  await socket.stop(0);
  t.deepEqual(
    said.map((text) => text.split(' ', 2).join(' ')),
    ['the socket', 'cannot start'],
    'the end of the wait is no fault',
  );
});
