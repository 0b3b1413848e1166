// Tests that a start leaves no server behind that a later stop could not find.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import test from 'ava';
import { untilFindable } from './server-processes.ts';

const PATIENT = { limit: 600_000, signal: new AbortController().signal };
const ABORTED = { ...PATIENT, signal: AbortSignal.abort() };

for (const [title, isFindable, wait, endedBy] of [
  ['an interrupted start kills a server that cannot be found yet', false, ABORTED, 'SIGKILL'],
  ['a start that gives up kills such a server, too', false, { ...PATIENT, limit: 0 }, 'SIGKILL'],
  ['an interrupted start spares a server that can be found', true, ABORTED, 'SIGTERM'],
] as const) {
  test(title, async (t) => {
    const server = spawn('sleep', ['60']);
    const exit = once(server, 'exit');
    await Promise.allSettled([untilFindable(server, () => isFindable, wait)]);
    server.kill('SIGTERM');
    t.deepEqual(await exit, [null, endedBy]);
  });
}

test('a start does not wait for a program that is missing', async (t) => {
  const server = spawn('/nowhere/server');
  const failure = once(server, 'error');
  await untilFindable(server, () => false, PATIENT);
  t.like(await failure, [{ code: 'ENOENT' }]);
});
