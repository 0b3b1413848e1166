// Tests which of an agent's files in /run come back after they were removed.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { BootFiles } from './boot-files.ts';

test('a kept file is written again, unless the agent itself has removed it', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'koi-boot-files-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const files = new BootFiles<'doubt' | 'absent'>(directory);
  files.write('doubt', 'since 5');
  files.keep('doubt', 'absent');
  rmSync(files.pathOf('doubt'));
  files.keep('doubt', 'absent');
  t.is(files.read('doubt'), 'since 5');
  files.remove('doubt');
  files.keep('doubt', 'absent');
  t.false(files.has('doubt') || files.has('absent'));
});
