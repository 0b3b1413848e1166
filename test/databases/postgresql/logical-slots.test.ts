// Tests logical slots through a failover. PostgreSQL copies them to standbys from version 17 on.
import { writeFileSync } from 'node:fs';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { missingNetwork } from '../../daemons/cluster/test-network.ts';
import { HOSTS, type Host } from '../../programs/agents/replicated-trial.ts';
import { asPostgres, BIN, VERSION } from './postgres-files.ts';
import { PostgresTrial } from './postgres-trial.ts';

const missingVersion = Number(VERSION) >= 17 ? undefined : 'PostgreSQL 17 or later';
const test = skipIfMissing(anyTest.serial, missingNetwork(), missingVersion);

const SWITCHOVER = { KOI_REASON: 'planned', KOI_SUCCESSOR: 'b' };

function configureSlots(
  trial: PostgresTrial,
  host: Host,
  lines = 'wal_level = logical\nsync_replication_slots = on',
): void {
  writeFileSync(trial.fileOf(host, 'configuration/postgresql.conf'), `${lines}\n`, { flag: 'a' });
}

function read(trial: PostgresTrial, host: Host): string {
  const changes = "pg_logical_slot_get_changes('feed', null, null)";
  return trial.sql(host, `select string_agg(data, ' ') from ${changes}`);
}

/** PostgreSQL copies the slot to a standby while its client makes progress. */
async function untilCopied(trial: PostgresTrial, primary: Host, ...standbys: readonly Host[]) {
  const copied = 'select count(*) from pg_replication_slots where synced and not temporary';
  await trial.untilSeen(`the slot is on ${standbys}`, () => {
    if (standbys.every((host) => trial.sql(host, copied) === '1')) return true;
    trial.write(primary, 'old');
    trial.sql(primary, 'select pg_log_standby_snapshot()');
    read(trial, primary);
    for (const host of HOSTS) trial.run(host, 'status');
    return false;
  });
}

function createOrdinarySlot(trial: PostgresTrial): void {
  trial.sql('a', "select pg_create_logical_replication_slot('feed', 'test_decoding')");
}

/** A standby cannot use its copy of a slot that was behind it from the start, until the client reads on. */
async function turnFailoverOnLate(trial: PostgresTrial): Promise<void> {
  trial.write('a', 'unread');
  for (const host of ['b', 'c'] as const) await trial.untilHas(host, 'a');
  const client = `host=${trial.fileOf('a', 'sockets')} replication=database`;
  asPostgres(`${BIN}/psql`, '-Xd', client, '-c', 'ALTER_REPLICATION_SLOT feed (FAILOVER true)');
}

function slotCheckOf(trial: PostgresTrial, host: Host) {
  return trial.health(host).checks.find(({ name }) => name === 'keeps-logical-slots');
}

async function untilWarns(trial: PostgresTrial, text: RegExp): Promise<void> {
  await trial.until(`a warns: ${text}`, () => text.test(slotCheckOf(trial, 'a')?.text ?? ''));
}

test('a logical slot follows the primary, and is replaced on the old one', async (t) => {
  const trial = await PostgresTrial.openFor(t);
  for (const host of HOSTS) configureSlots(trial, host);
  await trial.settle();
  const create = "pg_create_logical_replication_slot('feed', 'test_decoding', false, false, true)";
  trial.sql('a', `select ${create}`);
  await untilCopied(trial, 'a', 'b');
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
  t.regex(read(trial, 'b'), /'new'/);
  await trial.untilFollows('a');
  await trial.untilInStep('a', 'b', 'c');
  // Until then, a switchover back would lose the slot.
  t.regex(
    await trial.untilCheck('a', 'has-failover-slots', 'failed'),
    /logical slot feed|not seen/,
  );
  await untilCopied(trial, 'b', 'a', 'c');
  await trial.untilCheck('a', 'has-failover-slots', 'passed');
  t.regex(trial.said('a'), /dropped the old primary's replication slot feed/);
});

test('has-failover-slots: the next primary lacks the logical slot', async (t) => {
  const trial = await PostgresTrial.openFor(t);
  for (const host of HOSTS) configureSlots(trial, host);
  await trial.settle();
  createOrdinarySlot(trial);
  t.regex(await trial.untilCheck('a', 'keeps-logical-slots', 'warning'), /logical slot feed /);
  t.is(slotCheckOf(trial, 'a')?.prevents, 'step-down');
  await turnFailoverOnLate(trial);
  const check = () => trial.health('b').checks.find(({ name }) => name === 'has-failover-slots');
  await trial.until('b misses the slot', () => check()?.text.includes('slot feed') === true);
  t.is(check()?.result, 'failed');
  trial.kill('a');
  trial.mustPromote('b');
  t.throws(() => read(trial, 'b'), { message: /replication slot "feed" does not exist/ });
});

test('a logical slot is still protected if koi cannot change its own slots', async (t) => {
  const trial = await PostgresTrial.openFor(t);
  for (const host of HOSTS) configureSlots(trial, host);
  await trial.settle();
  createOrdinarySlot(trial);
  await untilWarns(trial, /logical slot feed /);
  const drop =
    "select pg_drop_replication_slot(slot_name) from pg_replication_slots where slot_type = 'physical'";
  // In one call, or koi could create its slots again in between.
  trial.sql(
    'a',
    `${drop} and not active; copy (select where false) to program 'chmod 500 pg_replslot'`,
  );
  t.regex(await trial.untilCheck('a', 'replication-slots', 'warning'), /cannot keep WAL/);
  t.is(slotCheckOf(trial, 'a')?.prevents, 'step-down');
});

test('planned work waits until the standbys have a copy of a failover slot', async (t) => {
  const trial = await PostgresTrial.openFor(t);
  for (const host of HOSTS) configureSlots(trial, host);
  await trial.settle();
  // Only the successor can tell in time that it lacks a slot which was created just now.
  createOrdinarySlot(trial);
  await turnFailoverOnLate(trial);
  const { code, said } = trial.run('a', 'before-demote', SWITCHOVER);
  t.is(code, 94);
  t.regex(said, /feed has no usable copy on b\b/);
  await untilWarns(trial, /feed has no usable copy on b, c/);
  t.is(slotCheckOf(trial, 'a')?.prevents, 'step-down');
  await untilCopied(trial, 'a', 'b', 'c');
  await trial.until('a may step down', () => slotCheckOf(trial, 'a') === undefined);
  t.is(trial.run('a', 'before-demote', SWITCHOVER).code, 0);
});

test('sync_replication_slots is turned on in a running cluster', async (t) => {
  const trial = await PostgresTrial.openFor(t);
  for (const host of HOSTS) configureSlots(trial, host, 'wal_level = logical');
  await trial.settle();
  createOrdinarySlot(trial);
  await turnFailoverOnLate(trial);
  await untilWarns(trial, /sync_replication_slots/);
  t.regex(await trial.untilCheck('b', 'has-failover-slots', 'failed'), /sync_replication_slots/);
  for (const host of HOSTS) {
    configureSlots(trial, host);
    trial.sql(host, 'select pg_reload_conf()');
    await trial.until(
      `${host} needs a restart`,
      () => trial.told(host, 'pending') === 'sync_replication_slots',
    );
  }
  for (const host of ['b', 'c'] as const) {
    trial.run(host, 'stop');
    trial.run(host, 'start');
  }
  await trial.untilFollows('b', 'c');
  await untilCopied(trial, 'a', 'b', 'c');
  // The primary restarts by a switchover, so that must not depend on its own restart.
  await trial.until('a may step down', () => slotCheckOf(trial, 'a') === undefined);
  t.is(trial.run('a', 'before-demote', SWITCHOVER).code, 0);
});
