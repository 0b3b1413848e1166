// Tests how the server's postmaster.pid is read.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { pidFileOf, postmasterOf } from './postmaster.ts';

test('a status that is only half written is none', async (t) => {
  const data = mkdtempSync(join(tmpdir(), 'koi-postmaster-'));
  const server = spawn('sleep', ['60'], { cwd: data });
  t.teardown(() => {
    server.kill();
    rmSync(data, { recursive: true });
  });
  await once(server, 'spawn');
  const statusWith = (lastLine: string) => {
    writeFileSync(pidFileOf(data), `${server.pid}\n${data}\n1\n5432\n/tmp\n*\n1 1\n${lastLine}`);
    return postmasterOf(data)?.status;
  };
  t.deepEqual(['star', 'starting\n', 'ready   \n'].map(statusWith), ['', 'starting', 'ready']);
});
