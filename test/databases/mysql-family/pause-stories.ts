// The host of a primary of MariaDB or MySQL is paused until another one has taken over. No confirmed row is lost.
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { wakeWithLease } from '../../programs/agents/woken-primary.ts';
import { WAITING_COMMITS } from '../common/mysql-family.ts';
import type { ServerKind } from './server-kind.ts';
import { settledTrial } from './shared-mysql-trial.ts';

/** This test uses the shared cluster. */
export function testWokenAgent(kind: ServerKind): void {
  const test = skipIfMissing(anyTest.serial, kind.missing);
  test('I11: a woken primary confirms nothing, although its agent believes in its lease', async (t) => {
    const hosts = await settledTrial(t, kind);
    const { trial, a } = hosts;
    await wakeWithLease(t, hosts, {
      command: [...trial.files.sessionOf(a), '--unbuffered', '--skip-reconnect'],
      insert: (row) => `insert into shop.deed values ('${row}'); select '${row}'`,
      countWaiting: () => Number(trial.sql(a, WAITING_COMMITS)),
    });
  });
}
