// Tests read replicas with real servers, while a client writes all the time: d is 100 ms away, and e replays late.
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { ReadReplicaState } from '@koi/gen/koi/cluster/v1/service_pb';
import { koiAdmin } from '../../programs/cli/koi-admin.ts';
import { DatabaseCluster, HOSTS } from '../common/database-cluster.ts';
import { POSTGRESQL } from '../common/postgresql.ts';
import { testsUnderWriter } from '../common/shared-cluster.ts';
import { VERSION } from './postgres-files.ts';

const { SERVING, DELAYED, PAUSED } = ReadReplicaState;
const DELAY = 6;

/** From PostgreSQL 17 on, standbys may have slots on the primary. */
const HAS_SLOTS = Number(VERSION) >= 17;

const cluster = new DatabaseCluster(POSTGRESQL, {
  hosts: [...HOSTS, 'd', 'e'],
  http: true,
  settings: { 'read-replicas': ['d'], 'delayed-replicas': ['e'], delay: `${DELAY}s` },
  furnish(host, servers) {
    if (HAS_SLOTS) servers.configure(host, 'wal_level = logical\nsync_replication_slots = on');
  },
});
const test = testsUnderWriter(cluster);

const sql = (host: string, statement: string) => cluster.servers.ask(host, statement, 'shop');

function slotsOn(host: string): string {
  return sql(host, 'select slot_name from pg_replication_slots');
}

function untilState(host: string, state: ReadReplicaState): Promise<Cluster> {
  return cluster.koi.until(
    `${host} has the state ${state}`,
    (now) => cluster.serviceIn(now, host)?.replication?.readReplica === state,
  );
}

function isSoOn(host: string, condition: string): boolean {
  try {
    return sql(host, `select ${condition}`) === 't';
  } catch (error) {
    // The server is down during a rewind.
    if (/connection to server|server closed|terminating connection/.test(`${error}`)) return false;
    throw error;
  }
}

function hasRow(host: string, row: number): boolean {
  return isSoOn(host, `exists (select from shop.request where id = '${row}')`);
}

/** Resolves with the seconds until a replica has the last confirmed row. */
async function untilPresent(host: string): Promise<number> {
  await cluster.writer.untilWrites();
  const { row = 0, at = 0 } = cluster.writer.confirmed.at(-1) ?? {};
  await cluster.koi.untilTrue(
    `${host} has the row ${row}`,
    () => isSoOn(host, "to_regclass('shop.request') is not null") && hasRow(host, row),
  );
  return (performance.now() - at) / 1_000;
}

async function admin(host: string, ...words: readonly string[]): Promise<string> {
  const elector = `unix:${cluster.koi.socket(host, 'elector')}`;
  const { exit, out, err } = await koiAdmin([...words, '--elector', elector]);
  return `${exit}: ${out}${err}`;
}

/** The status, and then the text. */
function answerTo(path: string): string {
  const url = `http://${cluster.koi.httpAddress('a')}${path}`;
  const script =
    'fetch(process.argv[1]).then(async (it) => console.log(String(it.status), await it.text()))';
  return cluster.network.run('a', process.execPath, '-e', script, url);
}

test('replicas follow outside of the set, one of them late, and readers go by state and lag', async (t) => {
  await untilState('d', SERVING);
  await untilState('e', DELAYED);
  cluster.network.slowDown('d', 50);
  await untilPresent('d');
  t.true((await untilPresent('e')) > DELAY - 1);
  const { master, replicated } = await cluster.untilSettled();
  t.deepEqual(replicated[0]?.inSync.toSorted(), ['a', 'b', 'c']);
  t.notRegex(sql(master, 'show synchronous_standby_names'), /"[de]"/);
  // On a busy machine, the slow link may cost d its streams for a while.
  await cluster.koi.untilTrue('d gets readers', () => /^200/.test(answerTo('/hosts/d/replica')));
  const paths = ['d/replica', 'd/read-replica?lag=16MB', 'd/replica?lag=1x', 'd/sync', 'e/replica'];
  t.regex(answerTo('/metrics'), /^koi_read_replica_state\{.*replica="e",state="delayed"\} 1$/m);
  t.deepEqual(
    paths.map((path) => answerTo(`/hosts/${path}`).slice(0, 3)),
    ['200', '200', '503', '503', '503'],
  );
});

test('a standby in sync becomes a read replica while the files differ, and returns', async (t) => {
  const { master } = await cluster.untilSettled();
  const host = master === 'c' ? 'b' : 'c';
  const undo = await cluster.change(host, { 'read-replicas': ['d', host] });
  await cluster.koi.until(
    `${host} has left`,
    ({ replicated }) => replicated[0]?.inSync.length === 2,
  );
  t.regex(await admin('a', 'promote', host), /configured as a read replica/);
  const undoOnMaster = await cluster.change(master, { 'read-replicas': ['d', host] });
  const hasSlot = () => slotsOn(master).includes(`koi_${host}`);
  await cluster.koi.until(`${host} has no slot`, () => !hasSlot());
  await untilState(host, SERVING);
  await untilPresent(host);
  await Promise.all([undo(), undoOnMaster()]);
  await cluster.koi.until(`${host} is a standby again`, () => hasSlot() === HAS_SLOTS);
  await cluster.untilSettled();
  t.deepEqual(cluster.missingOn(master), []);
});

test('a link that comes and goes delays no commit and no switchover, and leaves no slot', async (t) => {
  const { master, replicated } = await cluster.untilSettled();
  const log = () => readFileSync(cluster.servers.files.logOf(master), 'utf8');
  const logged = log().length;
  const moment = performance.now();
  for (const lasts of [300, 2_500]) {
    cluster.network.drop('d', undefined);
    await sleep(lasts);
    await cluster.writer.untilWrites();
    t.regex(await admin('a', 'get-cluster', '--check'), /^0: READY/);
    cluster.network.passAll();
    await sleep(1_000);
  }
  t.log(
    `${Math.round(cluster.writer.gapSince(moment))} ms without a confirmed row while the link flaps`,
  );
  await untilPresent('d');
  t.is(
    (await cluster.untilSettled()).replicated[0]?.number,
    replicated[0]?.number,
    'the set is as it was',
  );
  t.notRegex(slotsOn(master), /koi_[de]/);
  await cluster.koi.until(
    'the master sees d',
    (now) => cluster.serviceIn(now, master)?.lags.length === 4,
  );
  cluster.network.drop('d', undefined);
  const [switchover, server] = [performance.now(), cluster.servers.processOf('e')];
  const next = master === 'a' ? 'b' : 'a';
  t.regex(await admin('a', 'promote', next, '--wait'), /^0: /);
  await cluster.writer.untilWrites();
  t.log(
    `${Math.round(cluster.writer.gapSince(switchover))} ms without one in a switchover without d`,
  );
  t.notRegex(log().slice(logged), /due to replication timeout/);
  cluster.network.passAll();
  await untilPresent('d');
  t.true((await untilPresent('e')) > DELAY - 1, 'e follows the new primary, and is still late');
  t.is(cluster.servers.processOf('e'), server, 'it was neither rewound nor copied');
});

test('a paused replay stays paused through a failover', async (t) => {
  const { master } = await cluster.untilSettled();
  const server = cluster.servers.processOf('e');
  sql('e', 'select pg_wal_replay_pause()');
  await untilState('e', PAUSED);
  const rows = sql('e', 'select count(*) from shop.request');
  t.regex(await admin('a', 'restart', 'e'), /a restart would resume the paused replay on e/);
  cluster.killHost(master);
  await untilPresent('d');
  t.deepEqual(
    [cluster.servers.processOf('e'), sql('e', 'select count(*) from shop.request')],
    [server, rows],
  );
  sql('e', 'select pg_wal_replay_resume()');
  // It is rewound if it has received more than the next primary, so it may not be late.
  await untilPresent('e');
  await untilState('e', DELAYED);
});

test('after an accepted loss, a delayed replica replays all that it has and stays the primary', async (t) => {
  await cluster.change('e', { delay: '1h' });
  await cluster.koi.until(
    'the delay is an hour',
    () => sql('e', 'show recovery_min_apply_delay') === '1h',
  );
  await cluster.writer.untilWrites();
  const { master } = await cluster.koi.until('there is a master', (now) => now.master !== '');
  cluster.writer.end();
  const end = sql(master, 'select pg_current_wal_flush_lsn()');
  await cluster.koi.until(
    'e has received everything',
    () => sql('e', `select pg_last_wal_receive_lsn() >= '${end}'`) === 't',
  );
  t.notDeepEqual(cluster.missingOn('e'), []);
  for (const host of ['a', 'b', 'c']) {
    if (cluster.koi.host(host).runs('runner')) await cluster.koi.host(host).stop('runner');
  }
  await cluster.koi.until('nobody is master', (now) => now.master === '');
  t.regex(await admin('e', 'promote', 'e'), /read replica.*"koi-admin promote e --accept-loss"/);
  // After a restart its server tells only what it has replayed, so the leader must not prefer d for its data (D11).
  cluster.killHost('e');
  cluster.koi.host('e').start();
  const said = await cluster.koi.untilTrue('the leader decides', async () => {
    await sleep(1_000);
    const answer = await admin('d', 'promote', '--accept-loss', '--yes');
    return /^0: |is a delayed replica/.test(answer) && answer;
  });
  t.regex(said, /^75: .*on e is a delayed replica, and may have more/s);
  t.regex(await admin('d', 'promote', 'e', '--accept-loss', '--yes', '--wait'), /^0: /);
  t.deepEqual(cluster.missingOn('e'), []);
  sql('e', 'insert into shop.request values (-1)');
  const now = await cluster.koi.until('d follows e', () => hasRow('d', -1));
  t.deepEqual([now.master, now.replicated[0]?.inSync], ['e', ['e']]);
  t.deepEqual(cluster.faults(), []);
});
