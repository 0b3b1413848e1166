// Tests how the agent reads the console of a real PgBouncer. test/databases/recorders/pgbouncer-recorder.ts has
// recorded that.
import test, { type ExecutionContext } from 'ava';
import { DatabaseError } from 'pg';
import { replay } from '../io/recorded-answers.fixture.ts';
import { consoleWith, POOLER_ANSWERS, recordedIni } from './observed-pooler.fixture.ts';

const DIRECTORY = '/sockets';
const INI = recordedIni(DIRECTORY);

function consoleIn(t: ExecutionContext, scene: string) {
  const answers = replay(t, POOLER_ANSWERS, scene, {
    placeholders: { directory: DIRECTORY },
    errorOf: (message) => new DatabaseError(message, 0, 'error'),
  });
  return consoleWith(answers, INI);
}

test('only the pools of databases that follow the primary count, each with its mode', async (t) => {
  t.deepEqual(await consoleIn(t, 'clients work').poolsOf(INI), [
    { database: 'reports', user: 'app', isSessionMode: true, busy: 1, waiting: 0 },
    { database: 'shop', user: 'app', isSessionMode: false, busy: 1, waiting: 0 },
  ]);
});

test('a client that a pause holds waits, and has no server', async (t) => {
  const pools = await consoleIn(t, 'a client is held').poolsOf(INI);
  t.like(
    pools.find(({ database }) => database === 'shop'),
    { busy: 0, waiting: 1 },
  );
});

test('the console names the host of each database, and the settings that need a restart', async (t) => {
  const poolerConsole = consoleIn(t, 'nothing is paused');
  const hosts = new Map((await poolerConsole.databases()).map(({ name, host }) => [name, host]));
  t.deepEqual([hosts.get('shop'), hosts.get('pgbouncer')], [DIRECTORY, null]);
  const fixed = await poolerConsole.fixedSettings();
  t.deepEqual([fixed.includes('listen_port'), fixed.includes('pool_mode')], [true, false]);
});

test('a resume succeeds if nothing is paused, but another error stays one', async (t) => {
  const poolerConsole = consoleIn(t, 'nothing is paused');
  for (const database of [undefined, 'shop', 'gone']) await poolerConsole.resume(database);
  await t.throwsAsync(poolerConsole.send('KILL', 'gone'), { message: /no such database/ });
});
