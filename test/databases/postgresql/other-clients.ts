// Tests that koi's own habits hurt nobody: neither slow standbys, nor other clients of the replication.
import { readFileSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { signalProcess } from '../../daemons/cluster/host-processes.ts';
import { test } from './namespaced-test.ts';
import { asPostgres } from './postgres-files.ts';
import { killAgentWhen } from './server-process.ts';
import { settledTrial } from './shared-trial.ts';

test('standbys that are far behind stay in sync while they receive', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  const limit = 'root tbf rate 80mbit burst 64kb latency 20ms';
  trial.network.run(a, 'tc', 'qdisc', 'add', 'dev', 'eth0', ...limit.split(' '));
  trial.sql(
    a,
    "set synchronous_commit = local; select pg_logical_emit_message(true, 'load', repeat('x', 50000000))",
  );
  let most = 0;
  const hasArrived = () => {
    t.deepEqual(trial.leader.set?.members.toSorted(), [a, b, c].toSorted());
    const lag = Math.min(...trial.health(a).lags.map(({ bytes }) => bytes));
    most = Math.max(most, lag);
    return lag === 0;
  };
  await trial.until('the standbys have everything', hasArrived, [a]);
  trial.network.run(a, 'tc', 'qdisc', 'del', 'dev', 'eth0', 'root');
  t.true(most > 32_000_000, `${most}`);
});

test("koi's short timeout is on its own connections, whatever the server has for others", async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  t.is(trial.sql(a, 'show wal_sender_timeout'), '1min');
  t.is(trial.sql(a, 'show wal_receiver_timeout'), '1min');
  const undo = trial.configure(a, 'postgresql.conf', 'wal_sender_timeout = 0');
  const log = () => readFileSync(trial.files.logOf(a), 'utf8');
  const before = log().length;
  trial.network.unplug(b);
  // If the primary sends anything meanwhile, koi removes b before the server gives it up.
  const hasTimedOut = () => log().includes('due to replication timeout', before);
  await trial.until('the server gives b up', hasTimedOut, [a, c]);
  await trial.untilInStep(a, c);
  trial.network.plug(b);
  undo();
});

test('a client of the replication that confirms nothing does not hold up a repeated demotion', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  const undo = trial.configure(a, 'pg_hba.conf', 'local replication all peer');
  const directory = trial.fileOf(a, 'received');
  asPostgres('mkdir', directory);
  t.teardown(() => rmSync(directory, { recursive: true, force: true }));
  const client = trial.startClient(
    t,
    a,
    'pg_receivewal',
    '-n',
    '-D',
    directory,
    '-h',
    trial.fileOf(a, 'sockets'),
  );
  await trial.untilAnswers(
    a,
    "select count(*) from pg_stat_replication where state = 'streaming'",
    '3',
  );
  undo();
  signalProcess(client.pid ?? 0, 'SIGSTOP');
  await sleep(100);
  trial.write(a, '1');
  const agent = trial.agentOf(a);
  killAgentWhen(t, trial, a, `grep -q stopping ${trial.fileOf(a, 'data/postmaster.pid')}`);
  const { code, said } = trial.run(a, 'demote', { KOI_REASON: 'planned' });
  t.is(code, 0);
  t.not(trial.agentOf(a), agent);
  t.regex(said, /disconnecting a replication client that is delaying the shutdown: pg_receivewal$/);
  trial.kill(c);
  trial.mustPromote(b);
  t.is(trial.rows(b), '1');
});
