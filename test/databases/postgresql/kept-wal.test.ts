// Tests that the servers keep the WAL of a host that is away.
import { HOSTS, type Host } from '../../programs/agents/replicated-trial.ts';
import { test } from './namespaced-test.ts';
import { PostgresTrial } from './postgres-trial.ts';

function writeSegments(trial: PostgresTrial, host: Host): void {
  for (const _ of [1, 2, 3]) {
    trial.sql(host, 'select pg_switch_wal()');
    trial.write(host, host);
    trial.sql(host, 'checkpoint');
  }
}

test('a host that misses much WAL and a switchover needs no copy, and then the WAL is released', async (t) => {
  const trial = await PostgresTrial.openFor(t);
  await trial.settle();
  const count = "select count(*) from pg_replication_slots where slot_name ~ '^koi__wal_'";
  for (const host of HOSTS) {
    trial.configure(host, 'postgresql.conf', 'wal_keep_size = 0');
    await trial.until(`${host} has its slots`, () => trial.sql(host, count) === '2');
  }
  trial.kill('c');
  await trial.untilInStep('a', 'b');
  writeSegments(trial, 'a');
  trial.run('a', 'demote', { KOI_REASON: 'planned' });
  trial.mustPromote('b');
  await trial.untilFollows('a');
  writeSegments(trial, 'b');
  trial.forgetOutput('c');
  await trial.untilFollows('c');
  t.is(await trial.replayedRows('c'), 'a a a b b b');
  t.notRegex(trial.said('c'), /copies all data/);

  // Each server keeps the WAL since its own last checkpoint.
  for (const host of ['b', 'a', 'c'] as const) trial.sql(host, 'checkpoint');
  const recent = trial.sql('b', 'select pg_current_wal_lsn() - 17e6');
  const isReleased = (host: Host) =>
    trial.sql(host, `${count} and restart_lsn > '${recent}'`) === '2';
  await trial.until('all slots have advanced', () => HOSTS.every(isReleased));
});
