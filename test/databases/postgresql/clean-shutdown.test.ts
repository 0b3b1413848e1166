// Tests that unlogged tables and logical slots survive a clean shutdown of the cluster, and that the report of the
// next election admits it when the tables do not.
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { koiAdmin } from '../../programs/cli/koi-admin.ts';
import { DatabaseCluster } from '../common/database-cluster.ts';
import { POSTGRESQL } from '../common/postgresql.ts';
import { testsOn } from '../common/shared-cluster.ts';

const cluster = new DatabaseCluster(POSTGRESQL, {
  times: { preset: 'patient' },
  witnesses: ['c'],
  furnish: (host, servers) => servers.configure(host, 'wal_level = logical'),
});
const test = testsOn(cluster);

const ROWS = 20_000;
const FILL = `insert into basket (place) select point(random(), random()) from generate_series(1, ${ROWS})`;
const COUNT = 'select count(*) from basket';

/** Counts by the GiST index, whose pages have numbers that a recovery would give out again. */
const COUNT_BY_INDEX = `set enable_seqscan = off; set enable_bitmapscan = off;
  ${COUNT} where place <@ box '(0,0),(1,1)'`;

const ask = (host: string, statement: string) => cluster.servers.ask(host, statement);

function give(...words: readonly string[]) {
  return koiAdmin([...words, '--elector', `unix:${cluster.koi.socket('c', 'elector')}`]);
}

async function lastReport(): Promise<string> {
  const { out } = await give('events', '--failovers');
  return out.split('\n').findLast((line) => line.includes('postgresql: ')) ?? out;
}

function savedFilesOn(host: string): readonly string[] {
  return globSync(join(cluster.servers.files.folder, host, 'data/{base/*,global}/pgsql_tmp.koi'));
}

/** Gives the master a new unlogged table with rows. Returns the master and the standby. */
async function fill(): Promise<readonly [string, string]> {
  const { master } = await cluster.untilSettled();
  ask(
    master,
    `drop table if exists basket; create unlogged table basket (number serial primary key, place point);
      create index on basket using gist (place); ${FILL}`,
  );
  await cluster.untilSettled();
  return [master, master === 'a' ? 'b' : 'a'];
}

async function shutDown(...runners: readonly string[]): Promise<void> {
  for (const host of runners) await cluster.koi.host(host).stop('runner');
  for (const host of ['a', 'b', 'c']) await cluster.koi.host(host).stop('elector');
  cluster.cutPower('a', 'b', 'c');
}

test('the rows, their indexes and a logical slot survive, also if the standby boots first', async (t) => {
  const [master, standby] = await fill();
  ask(master, "select pg_create_logical_replication_slot('feed', 'pgoutput')");
  const timeline = 'select timeline_id from pg_control_checkpoint()';
  const before = Number(ask(master, timeline));
  await shutDown(standby, master);
  for (const host of ['c', standby]) cluster.boot(host);
  await cluster.koi.until(`${standby} runs`, (view) => !!cluster.serviceIn(view, standby)?.data);
  cluster.boot(master);
  t.like(await cluster.untilSettled(), { master });
  t.is(ask(master, COUNT), `${ROWS}`);
  ask(master, `set statement_timeout = '20s'; ${FILL}`);
  t.is(ask(master, COUNT_BY_INDEX), `${2 * ROWS}`);
  t.true(Number(ask(master, timeline)) > before);
  t.is(ask(master, "select slot_name from pg_replication_slots where plugin <> ''"), 'feed');
  t.regex(await lastReport(), /nothing confirmed was lost/);
  t.deepEqual(savedFilesOn(master), []);
  ask(master, "select pg_drop_replication_slot('feed')");
});

test('the rows survive with strict, although the standby stays in sync', async (t) => {
  const [master, standby] = await fill();
  const undo = [];
  for (const host of [master, standby])
    undo.push(await cluster.change(host, { synchronous: 'strict' }));
  await cluster.koi.untilTrue('commits are strict', async () =>
    (await give('get-cluster', '-o', 'json')).out.includes('STRICT'),
  );
  await shutDown(standby, master);
  for (const host of [standby, 'c', master]) cluster.boot(host);
  t.like(await cluster.untilSettled(), { master });
  t.is(ask(master, COUNT), `${ROWS}`);
  for (const one of undo) await one();
});

test('after a power cut the tables are empty, and the report says so', async (t) => {
  await fill();
  cluster.cutPower('a', 'b', 'c');
  for (const host of ['a', 'b', 'c']) cluster.boot(host);
  const { master } = await cluster.untilSettled();
  t.is(ask(master, COUNT), '0');
  t.regex(await lastReport(), /the unlogged tables are empty now/);
});

test('after a reboot of the master, the old rows do not come back with it', async (t) => {
  const [master, standby] = await fill();
  await cluster.shutDown(master);
  t.is(await cluster.untilReplaced(master), standby);
  t.notRegex(await lastReport(), /nothing confirmed was lost/);
  cluster.boot(master);
  await cluster.untilSettled(() => savedFilesOn(master).length === 0);
  await cluster.shutDown(standby);
  t.is(await cluster.untilReplaced(standby), master);
  t.is(ask(master, COUNT), '0');
  cluster.boot(standby);
});

test('the rows survive a demotion and a reboot, if the same host is promoted next', async (t) => {
  const [master, standby] = await fill();
  for (const host of [master, standby])
    await cluster.change(host, { 'may-lose': 'unlogged-tables' });
  t.like(await give('demote', '--wait'), { exit: 0 });
  await cluster.koi.until('the rows are saved', () => savedFilesOn(master).length === 2);
  await shutDown(master, standby);
  for (const host of ['a', 'b', 'c']) cluster.boot(host);
  await cluster.koi.untilTrue(
    'it is promoted',
    async () => (await give('promote', master)).exit === 0,
  );
  t.like(await cluster.untilSettled(), { master });
  ask(master, `set statement_timeout = '20s'; ${FILL}`);
  t.is(ask(master, COUNT_BY_INDEX), `${2 * ROWS}`);
});

test('koi is not READY while the commits of a role do not wait, unless that loss is accepted', async (t) => {
  const { master } = await cluster.untilSettled();
  const untilExit = (exit: (code: number) => boolean) =>
    cluster.koi.untilTrue(`${exit}`, async () => exit((await give('get-cluster', '--check')).exit));
  await untilExit((code) => code === 0);
  ask(master, 'create role batch; alter role batch set synchronous_commit = local');
  await untilExit((code) => code !== 0);
  t.regex((await give('get-cluster')).out, /BLOCKED.*the role batch.*asynchronous-commits/s);
  for (const host of ['a', 'b']) await cluster.change(host, { 'may-lose': 'asynchronous-commits' });
  await untilExit((code) => code === 0);
});
