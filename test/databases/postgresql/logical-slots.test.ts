// Tests logical slots through a failover. PostgreSQL copies them to standbys from version 17 on.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { missingNetwork } from '../../daemons/cluster/test-network.ts';
import { HOSTS, type Host } from '../../programs/agents/replicated-trial.ts';
import { asPostgres, BIN, VERSION } from './postgres-files.ts';
import { PostgresTrial } from './postgres-trial.ts';

const missingVersion = Number(VERSION) >= 17 ? undefined : 'PostgreSQL 17 or later';
const test = skipIfMissing(anyTest.serial, missingNetwork(), missingVersion);

test('a logical slot follows the primary, and is replaced on the old one', async (t) => {
  const trial = await PostgresTrial.openFor(t);
  for (const host of HOSTS) {
    const file = join(trial.files.folder, host, 'configuration/postgresql.conf');
    writeFileSync(file, 'wal_level = logical\nsync_replication_slots = on\n', { flag: 'a' });
  }
  await trial.settle();
  const create = "pg_create_logical_replication_slot('feed', 'test_decoding', false, false, true)";
  trial.sql('a', `select ${create}`);
  const changes = "pg_logical_slot_get_changes('feed', null, null)";
  const read = (host: Host) => trial.sql(host, `select string_agg(data, ' ') from ${changes}`);
  // PostgreSQL copies the slot to a standby while its client makes progress.
  const untilCopied = async (primary: Host, ...standbys: readonly Host[]) => {
    const copied = 'select count(*) from pg_replication_slots where synced and not temporary';
    await trial.untilSeen(`the slot is on ${standbys}`, () => {
      if (standbys.every((host) => trial.sql(host, copied) === '1')) return true;
      trial.write(primary, 'old');
      trial.sql(primary, 'select pg_log_standby_snapshot()');
      read(primary);
      for (const host of HOSTS) trial.run(host, 'status');
      return false;
    });
  };
  await untilCopied('a', 'b');
  // A status that changes nothing must not reload the configuration: the agent would ask for the next one.
  const loadTime = () => trial.sql('a', 'select pg_conf_load_time()');
  const loaded = loadTime();
  trial.run('a', 'status');
  t.is(loadTime(), loaded);
  trial.write('a', 'new');
  trial.kill('a');
  trial.mustPromote('b');
  await trial.untilFollows('c');
  await trial.untilInStep('b', 'c');
  t.regex(read('b'), /'new'/);
  await trial.untilFollows('a');
  await trial.untilInStep('a', 'b', 'c');
  // Until then, a switchover back would lose the slot.
  t.regex(
    await trial.untilCheck('a', 'has-failover-slots', 'failed'),
    /logical slot feed|not seen/,
  );
  await untilCopied('b', 'a', 'c');
  await trial.untilCheck('a', 'has-failover-slots', 'passed');
  t.regex(trial.said('a'), /dropped the old primary's replication slot feed/);
});

test('has-failover-slots: the next primary lacks the logical slot', async (t) => {
  const trial = await PostgresTrial.openFor(t);
  for (const host of HOSTS) {
    const file = trial.fileOf(host, 'configuration/postgresql.conf');
    writeFileSync(file, 'wal_level = logical\nsync_replication_slots = on\n', { flag: 'a' });
  }
  await trial.settle();
  trial.sql('a', "select pg_create_logical_replication_slot('feed', 'test_decoding')");
  t.regex(await trial.untilCheck('a', 'keeps-logical-slots', 'warning'), /logical slot feed /);
  t.like(
    trial.health('a').checks.find(({ name }) => name === 'keeps-logical-slots'),
    { prevents: 'step-down' },
  );
  // A standby cannot use its copy of a slot that was behind it from the start, until the client reads on.
  trial.write('a', 'unread');
  await trial.untilHas('b', 'a');
  const client = `host=${trial.fileOf('a', 'sockets')} replication=database`;
  asPostgres(`${BIN}/psql`, '-Xd', client, '-c', 'ALTER_REPLICATION_SLOT feed (FAILOVER true)');
  const check = () => trial.health('b').checks.find(({ name }) => name === 'has-failover-slots');
  await trial.until('b misses the slot', () => check()?.text.includes('slot feed') === true);
  t.is(check()?.result, 'failed');
  trial.kill('a');
  trial.mustPromote('b');
  const read = () => trial.sql('b', "select pg_logical_slot_get_changes('feed', null, null)");
  t.throws(read, { message: /replication slot "feed" does not exist/ });
});
