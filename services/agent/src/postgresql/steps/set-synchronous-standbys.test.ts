// Tests which processes have to read a new value before koi takes it to be in force.
import { spawn, spawnSync } from 'node:child_process';
import { tmpdir } from 'node:os';
import test, { type ExecutionContext } from 'ava';
import { validated } from '../../io/answer-form.ts';
import { sleepsAfterHangup } from '../../io/server-processes.ts';
import { becomesTrue } from '../../io/waiting.ts';
import { LocalSession } from '../server/local-session.ts';
import { makeReloadCheck } from './set-synchronous-standbys.ts';

/** Each process that the server lists is either dead, or alive and asleep. */
async function hasSettled(
  t: ExecutionContext,
  ...listed: readonly Readonly<Record<'isDead' | 'isSender' | 'isInMainLoop', boolean>>[]
): Promise<boolean> {
  const data = tmpdir();
  const sleeper = spawn('sleep', ['600'], { cwd: data });
  t.teardown(() => void sleeper.kill());
  const server = sleeper.pid ?? 0;
  const { signal } = new AbortController();
  await becomesTrue(() => sleepsAfterHangup(server), { limit: 60_000, signal });
  const rows = listed.map((row) => ({ ...row, id: row.isDead ? spawnSync('true').pid : server }));
  const local = new LocalSession(
    async () => ({
      ask: async ({ answer }) => validated(answer, rows),
      run: async () => {},
      close() {},
    }),
    () => {},
  );
  return await makeReloadCheck({ local, data }, server, ['b'], true)();
}

const CHECKPOINTER = { isDead: false, isSender: false, isInMainLoop: true };
const SENDER = { ...CHECKPOINTER, isSender: true };

test('the checkpointer has to be seen alive, and in its main loop', async (t) => {
  t.true(await hasSettled(t, CHECKPOINTER));
  t.false(await hasSettled(t, { ...CHECKPOINTER, isInMainLoop: false }));
  t.false(await hasSettled(t, { ...CHECKPOINTER, isDead: true }, SENDER));
});

test('dead processes that the server still lists decide nothing', async (t) => {
  t.true(await hasSettled(t, CHECKPOINTER, { ...SENDER, isDead: true }));
  t.true(await hasSettled(t, CHECKPOINTER, { ...CHECKPOINTER, isDead: true }));
});
