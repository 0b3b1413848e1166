// Tests a standby whose checkpointer dies of an I/O error. It needs strace.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { missingProgram, skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { missingNetwork } from '../../daemons/cluster/test-network.ts';
import { PostgresTrial } from './postgres-trial.ts';

const test = skipIfMissing(anyTest.serial, missingNetwork() ?? missingProgram('strace'));

const CHECKPOINTER = "select pid from pg_stat_activity where backend_type = 'checkpointer'";
const CHECKPOINT = 'select checkpoint_lsn from pg_control_checkpoint()';

test('a standby that has crashed of an I/O error fails a check until it has made a restartpoint', async (t) => {
  const trial = await PostgresTrial.openFor(t);
  await trial.settle();
  const [a, b] = ['a', 'b'] as const;
  trial.sql(b, 'alter system set fsync = on');
  trial.sql(b, 'select pg_reload_conf()');
  trial.write(a, 'confirmed');
  trial.sql(a, 'checkpoint');
  const before = trial.sql(a, CHECKPOINT);
  await trial.untilAnswers(b, `select pg_last_wal_replay_lsn() > '${before}'`, 't');
  const note = join(trial.sql(b, 'show data_directory'), 'koi.fault');
  const fault = ['-e', 'trace=fsync', '-e', 'inject=fsync:error=EIO'];
  const tracer = spawn('strace', ['-o', '/dev/null', ...fault, '-p', trial.sql(b, CHECKPOINTER)]);
  t.teardown(() => void tracer.kill());
  await once(tracer.stderr, 'data');
  trial.startClient(t, b, 'psql', '-Xh', trial.fileOf(b, 'sockets'), '-c', 'checkpoint');
  t.regex(
    await trial.untilCheck(b, 'disk-has-recovered', 'failed'),
    /could not fsync file .*: Input\/output error/,
  );
  const hasFlushed = () => trial.sql(b, `select (${CHECKPOINT}) > '${before}'`) === 't';
  await trial.untilFollows(b);
  await trial.until('b has flushed', () => hasFlushed() && !existsSync(note), [b]);
  t.is(await trial.replayedRows(b), 'confirmed');
});
