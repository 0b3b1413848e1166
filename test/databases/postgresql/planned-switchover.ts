// Tests planned switchovers: the old primary reports where its data end, and standbys follow the next one before its
// promotion.
import { spawn } from 'node:child_process';
import { opendirSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import type { Host } from '../../programs/agents/replicated-trial.ts';
import { test } from './namespaced-test.ts';
import { BIN } from './postgres-files.ts';
import type { PostgresTrial } from './postgres-trial.ts';
import { settledTrial } from './shared-trial.ts';

const PLANNED = { KOI_REASON: 'planned' };

test('the next primary knows without other hosts that it has everything', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  trial.write(a, '1');
  t.is(trial.run(a, 'demote', PLANNED).code, 0);
  listEmptyFilesFirst(trial, b);
  trial.kill(c);
  trial.mustPromote(b);
  t.is(trial.rows(b), '1');
  t.is(trial.sql(b, 'show wal_recycle'), 'on', 'no rewind follows');
  await trial.untilFollows(a, c);
  await trial.untilInStep(a, b, c);
});

test('a switchover is declined for an unlogged table that no status has seen yet', async (t) => {
  const { trial, a } = await settledTrial(t);
  trial.sql(a, 'create unlogged table staging ()');
  const { code, said } = trial.run(a, 'before-demote', PLANNED);
  trial.sql(a, 'drop table staging');
  t.not(code, 0);
  t.regex(said, /empties its unlogged tables/);
  t.is(trial.run(a, 'before-demote', PLANNED).code, 0);
});

test('a standby follows the next primary before its promotion, and through it', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  trial.write(a, '1');
  trial.run(a, 'demote', PLANNED);
  trial.leader.seek(true);
  trial.epoch += 1;
  t.is(trial.leader.elect(b, trial.epoch), undefined);
  trial.master = b;
  t.is(trial.run(c, 'master-changed').code, 0);
  const follower = `select application_name from pg_stat_replication`;
  await trial.untilAnswers(b, follower, c);
  const receiver = trial.sql(c, 'select pid from pg_stat_wal_receiver');
  t.is(trial.run(b, 'promote').code, 0);
  // No other standby could confirm it.
  trial.write(b, '2');
  for (const _ of [1, 2, 3]) t.is(trial.run(c, 'status').code, 91);
  t.is(trial.sql(c, 'select pid from pg_stat_wal_receiver'), receiver);
  await trial.untilFollows(a);
  await trial.untilInStep(a, b, c);
  t.is(await trial.replayedRows(a), '1 2');
});

test('a query on a standby does not delay its promotion', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  trial.sql(b, 'alter system set max_standby_streaming_delay = -1');
  trial.sql(b, 'select pg_reload_conf()');
  trial.sql(a, 'create table report (number int)');
  const there = "select count(*) from pg_class where relname = 'report'";
  await trial.untilAnswers(b, there, '1');
  const sockets = join(trial.files.folder, b, 'sockets');
  const query = 'begin; select * from report; select pg_sleep(600)';
  const words = ['-u', 'postgres', '--', `${BIN}/psql`, '-Xqh', sockets, '-c', query];
  const client = spawn('runuser', words, { cwd: '/', stdio: 'ignore' });
  t.teardown(() => client.kill('SIGKILL'));
  const sleeper = "select count(*) from pg_stat_activity where wait_event = 'PgSleep'";
  await trial.untilAnswers(b, sleeper, '1');
  trial.sql(a, 'drop table report');
  const startup = "select wait_event_type from pg_stat_activity where backend_type = 'startup'";
  await trial.untilAnswers(b, startup, 'Lock');
  trial.run(a, 'demote', PLANNED);
  trial.mustPromote(b);
  t.regex(trial.said(b), /terminated queries on this standby/);
  trial.sql(b, 'alter system reset max_standby_streaming_delay');
  trial.sql(b, 'select pg_reload_conf()');
  await trial.untilFollows(a, c);
  await trial.untilInStep(a, b, c);
});

test('slots of the old primary do not keep its WAL, and those of a standby stay', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  const slots =
    "select string_agg(slot_name, ' ') from pg_replication_slots where slot_name !~ '^koi__wal_'";
  for (const [host, name] of [
    [a, 'backup'],
    [b, 'reserve'],
  ] as const) {
    trial.sql(host, `select pg_create_physical_replication_slot('${name}', true)`);
  }
  trial.run(a, 'demote', PLANNED);
  trial.mustPromote(b);
  await trial.untilFollows(a, c);
  await trial.untilInStep(a, b, c);
  for (const _ of [1, 2, 3]) trial.run(a, 'status');
  t.is(trial.sql(a, slots), '');
  t.regex(trial.said(a), /dropped the old primary's replication slot backup,/);
  trial.run(b, 'demote', PLANNED);
  trial.mustPromote(a);
  await trial.untilFollows(b, c);
  await trial.untilInStep(a, b, c);
  for (const _ of [1, 2, 3]) trial.run(b, 'status');
  t.is(trial.sql(b, slots), 'reserve');
  trial.sql(b, "select pg_drop_replication_slot('reserve')");
});

/** Servers create WAL files in advance, and a directory lists its files in any order. */
function listEmptyFilesFirst(trial: PostgresTrial, host: Host): void {
  const folder = join(trial.files.folder, host, 'data/pg_wal');
  const [, timeline = '1'] = trial.value.split(' ');
  const prefix = Number(timeline).toString(16).toUpperCase().padStart(8, '0');
  const empty = (number: number): string =>
    `${prefix}000000FF000000${number.toString(16).toUpperCase()}`;
  for (let number = 16; number < 256 && !firstFile(folder).includes('FF000000'); number += 1) {
    trial.files.write(join(folder, empty(number)), '', 0o600);
    // The server reuses it later, and does not look at its size.
    truncateSync(join(folder, empty(number)), 16 * 1024 * 1024);
  }
}

function firstFile(folder: string): string {
  const directory = opendirSync(folder);
  try {
    for (;;) {
      const entry = directory.readSync();
      if (entry === null || /^[0-9A-F]{24}$/.test(entry.name)) return entry?.name ?? '';
    }
  } finally {
    directory.closeSync();
  }
}
