// Tests that the search for writes without a rollback fails no demotion.
import test from 'ava';
import type { Task } from '../../io/database.ts';
import type { MysqlInstance } from '../server/instance.ts';
import { areWritesRevocable } from './unsafe-writes.ts';

test('if the search fails, koi says so, and lets the writes end', async (t) => {
  const statusSession = { get: () => Promise.reject(new Error('no answer')) };
  const instance = { tables: { unsafe: [] }, statusSession } as unknown as MysqlInstance;
  const said: string[] = [];
  const task = { say: (text: string) => void said.push(text) } as unknown as Task;
  t.false(await areWritesRevocable(instance, task));
  t.regex(said.join(), /no answer$/);
});
