// Tests that the search for writes without a rollback neither delays nor fails a demotion.
import test from 'ava';
import type { Task } from '../../io/database.ts';
import type { MysqlInstance } from '../server/mysql-instance.ts';
import type { MysqlSession } from '../server/mysql-session.ts';
import { TableSurvey } from '../server/table-survey.ts';
import { areWritesRevocable } from './unsafe-writes.ts';

const unused = (): never => {
  throw new Error('the test has no use for this');
};

test('under a dump that locks all tables, the last survey answers', async (t) => {
  const locked = Array.from({ length: 3_000 }, (_, n) => ({ Database: 'shop', Table: `t${n}` }));
  const queries: string[] = [];
  const rows = async (query: string) => (queries.push(query) === 1 ? locked : []);
  const survey = new TableSurvey(unused, unused);
  survey.unsafe = ['shop.page'];
  t.is(await survey.unsafeInUse({ rows } as unknown as MysqlSession), 'shop.page');
  t.is(queries.length, 1);
});

test('if the search fails, koi says so, and lets the writes end', async (t) => {
  const looks = { get: () => Promise.reject(new Error('no answer')) };
  const instance = { tables: { unsafe: [] }, looks } as unknown as MysqlInstance;
  const said: string[] = [];
  const task = { say: (text: string) => void said.push(text) } as unknown as Task;
  t.false(await areWritesRevocable(instance, task));
  t.regex(said.join(), /no answer$/);
});
