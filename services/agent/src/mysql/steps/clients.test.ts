// Tests that a standby's readers are ended only if its replay waits for them.
import test from 'ava';
import type { Task } from '../../io/database.ts';
import type { MysqlInstance } from '../server/instance.ts';
import { endBlockingClients } from './clients.ts';

/** An applier's time is the age of its event, so it is long after each import. */
const APPLIER = { Id: 1n, User: 'system user', Time: 5n, State: 'Applying batch of row changes' };
const READER = { Id: 2n, User: 'report', Time: 9n, State: 'executing' };

async function killedWith(state: string | Error): Promise<readonly string[]> {
  const killed: string[] = [];
  const connections = [APPLIER, READER].map((one) => ({ ...one, Command: 'Query', Info: '' }));
  const session = {
    rows: async (query: string) => {
      if (!query.includes('innodb_trx')) return connections;
      if (state instanceof Error) throw state;
      return [{ id: 1n, state }];
    },
    kill: async (id: string) => void killed.push(id),
  };
  const kept = { get: async () => session };
  const instance = { stepSession: kept, statusSession: kept } as unknown as MysqlInstance;
  await endBlockingClients(instance, { say: () => {} } as unknown as Task);
  return killed;
}

test('a replay that is only behind ends no reader', async (t) => {
  t.deepEqual(await killedWith('RUNNING'), []);
  t.deepEqual(await killedWith('LOCK WAIT'), ['2']);
});

test("a server's error ends the readers, and a lost connection fails the step", async (t) => {
  t.deepEqual(await killedWith(Object.assign(new Error('disk full'), { errno: 1021 })), ['2']);
  await t.throwsAsync(killedWith(new Error('closed')), { message: 'closed' });
});
