// Tests that each cause why a file cannot be executed has its own message and remedy.

import { spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { missingNamespaces, missingRoot, skipIfMissing } from '../base/needs.fixture.ts';
import { whyNotExecutable } from './path-safety.ts';

function folderOf(t: ExecutionContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'koi-execution-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  chmodSync(folder, 0o755);
  return folder;
}

function write(file: string, mode = 0o755): string {
  writeFileSync(file, '#!/bin/sh\n');
  chmodSync(file, mode);
  return file;
}

/** The message about a file from a separate process, which runs `before` first. */
function saidElsewhere(file: string, before: string, through: readonly string[] = []): string {
  const module = new URL('path-safety.ts', import.meta.url).href;
  const script = `import { whyNotExecutable } from '${module}'; ${before}
    process.stdout.write(whyNotExecutable('${file}'));`;
  const words = [...through, process.execPath, '--input-type=module', '--eval', script];
  const { stdout, stderr } = spawnSync('env', words, { encoding: 'utf8' });
  return stdout || stderr;
}

test('an executable file, and a missing one', (t) => {
  const folder = folderOf(t);
  t.is(whyNotExecutable(write(join(folder, 'start'))), '');
  t.is(whyNotExecutable(folder), 'is a directory, not an executable');
  t.is(whyNotExecutable(join(folder, 'missing')), 'does not exist');
  const plain = write(join(folder, 'a note'), 0o644);
  t.is(whyNotExecutable(plain), `is not executable: chmod +x '${plain}'`);
  symlinkSync('missing', join(folder, 'link'));
  t.is(whyNotExecutable(join(folder, 'link')), 'is a link to a missing file');
  symlinkSync('loop', join(folder, 'loop'));
  t.is(whyNotExecutable(join(folder, 'loop')), 'is a link that leads back to itself');
  t.regex(whyNotExecutable(join(plain, 'start')), /^cannot be accessed \(ENOTDIR/);
});

const asRoot = skipIfMissing(test, missingRoot());

asRoot('a file that this user may not execute, or not reach', (t) => {
  const folder = folderOf(t);
  const file = write(join(folder, 'start'), 0o700);
  const user = 'process.setgroups([]); process.setgid(65534); process.setuid(65534);';
  const why = /^cannot be executed by user 65534: check its mode, the directories above it, /;
  t.regex(saidElsewhere(file, user), why);
  const closed = join(folder, 'closed');
  mkdirSync(closed, { mode: 0o700 });
  write(join(closed, 'start'));
  t.regex(saidElsewhere(join(closed, 'start'), user), why);
});

const withMounts = skipIfMissing(test, missingNamespaces('mount'));

withMounts('a file on a file system that is mounted noexec', (t) => {
  const place = join(folderOf(t), 'services here');
  mkdirSync(place);
  const file = join(place, 'start');
  const mount = `mount -t tmpfs -o noexec tmpfs "${place}"`;
  const line = `${mount} && echo '#!/bin/sh' >"${file}" && chmod 755 "${file}" && exec "$0" "$@"`;
  const said = saidElsewhere(file, '', ['unshare', '--mount', 'sh', '-c', line]);
  t.regex(said, /^cannot be executed .* whether its file system is mounted noexec$/);
});
