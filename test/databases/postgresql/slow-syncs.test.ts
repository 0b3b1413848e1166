// Tests a promotion on a disk whose syncs are so slow that one ALTER SYSTEM outlasts the usual limit of a statement.
import { missingProgram, skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { delaySyncs } from '../../daemons/cluster/slow-syncs.ts';
import { missingNetwork } from '../../daemons/cluster/test-network.ts';
import { settledTrial } from './shared-trial.ts';

const test = skipIfMissing(anyTest.serial, missingNetwork() ?? missingProgram('strace'));

const AGENT_SESSION = `select pid from pg_stat_activity
  where usename = 'postgres' and backend_type = 'client backend' order by backend_start limit 1`;

test('a standby that has to change its synchronous standbys is promoted', async (t) => {
  const { trial, a, b } = await settledTrial(t);
  trial.write(a, 'confirmed');
  trial.kill(a);
  trial.sql(b, 'alter system set fsync = on');
  trial.sql(b, 'alter system reset synchronous_standby_names');
  trial.sql(b, 'select pg_reload_conf()');
  // ALTER SYSTEM needs five syncs.
  await delaySyncs(t, Number(trial.sql(b, AGENT_SESSION)), 2_000);
  const { code, said } = trial.promote(b);
  t.is(code, 0, said);
  t.notRegex(trial.tell(), /restarting the server/);
  t.is(trial.rows(b), 'confirmed');
});
