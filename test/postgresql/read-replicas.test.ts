// Tests read replicas with real servers, while a client writes all the time: d is 100 ms away, and e replays late.
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { ReadReplicaState } from '@koi/gen/koi/cluster/v1/service_pb';
import { koiAdmin } from '../cli/koi-admin.ts';
import { test } from './namespaced-test.ts';
import { VERSION } from './postgres-files.ts';
import {
  changeFile,
  cluster,
  cutPower,
  files,
  missingRows,
  network,
  serverOf,
  sql,
  untilInSync,
  useWrittenCluster,
  writer,
} from './written-cluster.ts';

const patience = 90_000;
const { SERVING, DELAYED, PAUSED } = ReadReplicaState;
const DELAY = 6;

/** From PostgreSQL 17 on, standbys may have slots on the primary. */
const HAS_SLOTS = Number(VERSION) >= 17;

useWrittenCluster(
  patience,
  false,
  { http: true },
  {
    hosts: ['d', 'e'],
    settings: { 'read-replicas': ['d'], 'delayed-replicas': ['e'], delay: `${DELAY}s` },
    configuration: HAS_SLOTS ? 'wal_level = logical\nsync_replication_slots = on\n' : '',
  },
);

function serviceOn({ runners }: Cluster, host: string) {
  const services = runners.find(({ name }) => name === host)?.services;
  return services?.find(({ name }) => name === 'postgresql');
}

function slotsOn(host: string): string {
  return sql(host, 'select slot_name from pg_replication_slots');
}

function untilState(host: string, state: ReadReplicaState): Promise<Cluster> {
  return cluster.until(
    `${host} has the state ${state}`,
    (now) => serviceOn(now, host)?.replication?.readReplica === state,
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

/** Resolves with the seconds until a replica has the last confirmed row. */
async function untilPresent(host: string): Promise<number> {
  await writer.untilWrites(performance.now(), patience, 2);
  const { row = 0, at = 0 } = writer.confirmed.at(-1) ?? {};
  while (
    !isSoOn(host, "to_regclass('row') is not null") ||
    !isSoOn(host, `exists (select from row where number = ${row})`)
  ) {
    if (performance.now() > at + patience)
      throw new Error(`${host} lacks ${row}\n${cluster.tell()}`);
    await sleep(200);
  }
  return (performance.now() - at) / 1_000;
}

async function admin(host: string, ...words: readonly string[]): Promise<string> {
  const elector = `unix:${cluster.socket(host, 'elector')}`;
  const { exit, out, err } = await koiAdmin([...words, '--elector', elector]);
  return `${exit}: ${out}${err}`;
}

/** The status, and then the text. */
function answerTo(path: string): string {
  const url = `http://${cluster.httpAddress('a')}${path}`;
  const script =
    'fetch(process.argv[1]).then(async (it) => console.log(String(it.status), await it.text()))';
  return network.run('a', process.execPath, '-e', script, url);
}

test('replicas follow outside of the set, one of them late, and readers go by state and lag', async (t) => {
  await untilState('d', SERVING);
  await untilState('e', DELAYED);
  network.slowDown('d', 50);
  await untilPresent('d');
  t.true((await untilPresent('e')) > DELAY - 1);
  const { master, replicated } = await untilInSync();
  t.deepEqual(replicated[0]?.inSync.toSorted(), ['a', 'b', 'c']);
  t.notRegex(sql(master, 'show synchronous_standby_names'), /"[de]"/);
  const paths = ['d/replica', 'd/read-replica?lag=16MB', 'd/replica?lag=1x', 'd/sync', 'e/replica'];
  t.regex(answerTo('/metrics'), /^koi_read_replica_state\{.*replica="e",state="delayed"\} 1$/m);
  t.deepEqual(
    paths.map((path) => answerTo(`/hosts/${path}`).slice(0, 3)),
    ['200', '200', '503', '503', '503'],
  );
});

test('a standby in sync becomes a read replica while the files differ, and returns', async (t) => {
  const { master } = await untilInSync();
  const host = master === 'c' ? 'b' : 'c';
  const undo = await changeFile(host, '["d"]', `["d","${host}"]`);
  await cluster.until(`${host} has left`, ({ replicated }) => replicated[0]?.inSync.length === 2);
  t.regex(await admin('a', 'promote', host), /a read replica by configuration/);
  const undoOnMaster = await changeFile(master, '["d"]', `["d","${host}"]`);
  const hasSlot = () => slotsOn(master).includes(`koi_${host}`);
  await cluster.until(`${host} has no slot`, () => !hasSlot());
  await untilState(host, SERVING);
  await untilPresent(host);
  await Promise.all([undo(), undoOnMaster()]);
  await cluster.until(`${host} is a standby again`, () => hasSlot() === HAS_SLOTS);
  await untilInSync();
  t.deepEqual(missingRows(master), []);
});

test('a link that comes and goes delays no commit and no switchover, and leaves no slot', async (t) => {
  const { master, replicated } = await untilInSync();
  const moment = performance.now();
  for (const lasts of [300, 2_500]) {
    network.drop('d', undefined);
    await sleep(lasts);
    await writer.untilWrites(performance.now(), patience, 2);
    t.regex(await admin('a', 'get-cluster', '--check'), /^0: READY/);
    network.passAll();
    await sleep(1_000);
  }
  t.log(`${Math.round(writer.gapSince(moment))} ms without a confirmed row while the link flaps`);
  await untilPresent('d');
  t.is((await untilInSync()).replicated[0]?.number, replicated[0]?.number, 'the set is as it was');
  t.notRegex(slotsOn(master), /koi_[de]/);
  await cluster.until('the master sees d', (now) => serviceOn(now, master)?.lags.length === 4);
  network.drop('d', undefined);
  const [switchover, server] = [performance.now(), serverOf('e')];
  const next = master === 'a' ? 'b' : 'a';
  t.regex(await admin('a', 'promote', next, '--wait'), /^0: /);
  await writer.untilWrites(performance.now(), patience);
  t.log(`${Math.round(writer.gapSince(switchover))} ms without one in a switchover without d`);
  t.notRegex(readFileSync(files.logOf(master), 'utf8'), /due to replication timeout/);
  network.passAll();
  await untilPresent('d');
  t.true((await untilPresent('e')) > DELAY - 1, 'e follows the new primary, and is still late');
  t.is(serverOf('e'), server, 'it was neither rewound nor copied');
});

test('a paused replay stays paused through a failover', async (t) => {
  const { master } = await untilInSync();
  const server = serverOf('e');
  sql('e', 'select pg_wal_replay_pause()');
  await untilState('e', PAUSED);
  const rows = sql('e', 'select count(*) from row');
  t.regex(await admin('a', 'restart', 'e'), /a restart would resume the paused replay on e/);
  cutPower(master);
  await untilPresent('d');
  t.deepEqual([serverOf('e'), sql('e', 'select count(*) from row')], [server, rows]);
  sql('e', 'select pg_wal_replay_resume()');
  // It is rewound if it has received more than the next primary, so it may not be late.
  await untilPresent('e');
  await untilState('e', DELAYED);
});

test('after an accepted loss, a delayed replica replays all that it has and stays the primary', async (t) => {
  await changeFile('e', `"${DELAY}s"`, '"1h"');
  await cluster.until(
    'the delay is an hour',
    () => sql('e', 'show recovery_min_apply_delay') === '1h',
  );
  await writer.untilWrites(performance.now(), patience);
  const { master } = await cluster.until('there is a master', (now) => now.master !== '');
  writer.end();
  const end = sql(master, 'select pg_current_wal_flush_lsn()');
  await cluster.until(
    'e has received everything',
    () => sql('e', `select pg_last_wal_receive_lsn() >= '${end}'`) === 't',
  );
  t.notDeepEqual(missingRows('e'), []);
  for (const host of ['a', 'b', 'c']) {
    if (cluster.host(host).runs('runner')) await cluster.host(host).stop('runner');
  }
  await cluster.until('nobody is master', (now) => now.master === '');
  t.regex(await admin('d', 'promote', 'e'), /read replica.*"koi-admin promote e --accept-loss"/);
  // After a restart its server tells only what it has replayed, so the leader must not prefer d for its data (D11).
  cutPower('e');
  cluster.host('e').start();
  let said = '';
  for (let tries = 0; tries < 60 && !/^0: |is delayed/.test(said); tries += 1) {
    await sleep(1_000);
    said = await admin('d', 'promote', '--accept-loss', '--yes');
  }
  t.regex(said, /^75: .*on e is delayed, and may have more/s);
  t.regex(await admin('d', 'promote', 'e', '--accept-loss', '--yes', '--wait'), /^0: /);
  t.deepEqual(missingRows('e'), []);
  sql('e', 'insert into row values (-1)');
  const now = await cluster.until('d follows e', () => isSoOn('d', 'min(number) = -1 from row'));
  t.deepEqual([now.master, now.replicated[0]?.inSync], ['e', ['e']]);
  t.deepEqual(cluster.faults(), []);
});
