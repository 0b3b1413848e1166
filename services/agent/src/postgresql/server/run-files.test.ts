// Tests that the agent's flags outlast its process.
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { RunFiles } from './run-files.ts';

function directoryWith(t: ExecutionContext, files: Readonly<Record<string, string>>): string {
  const directory = mkdtempSync(join(tmpdir(), 'koi-run-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  return directory;
}

test('a change of one flag keeps the others', (t) => {
  const directory = directoryWith(t, { flags: '{"hostSettings":{"max_connections":"10"}}' });
  new RunFiles(directory).setFlags({ unarchived: '000000010000000000000003' });
  t.deepEqual(new RunFiles(directory).flags, {
    hostSettings: { max_connections: '10' },
    unarchived: '000000010000000000000003',
  });
});

test("other data end the flags of the old ones, but not the host's settings", (t) => {
  const directory = directoryWith(t, {
    flags: '{"hostSettings":{"max_connections":"40"},"inherited":""}',
    copies: 'failed\n',
  });
  new RunFiles(directory).forgetData();
  t.deepEqual(readdirSync(directory), ['flags']);
  t.deepEqual(new RunFiles(directory).flags, { hostSettings: { max_connections: '40' } });
});

test('a damaged record has no flags', (t) => {
  t.deepEqual(new RunFiles(directoryWith(t, { flags: '{"host' })).flags, { hostSettings: {} });
});
