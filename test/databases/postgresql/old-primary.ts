// Tests that an old primary comes back, with any data and after a death at any moment: without a copy if pg_rewind is
// enough, and nothing is removed before a copy is complete.
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import type { Host } from '../../programs/agents/replicated-trial.ts';
import { test } from './namespaced-test.ts';
import { putOwnFiles } from './own-files.ts';
import type { PostgresTrial } from './postgres-trial.ts';
import { type SettledTrial, settledTrial } from './shared-trial.ts';

/** A cluster whose old primary a has rows that nobody has confirmed; b is primary now. */
async function partedTrial(t: ExecutionContext): Promise<SettledTrial> {
  const settled = await settledTrial(t, { synchronous: 'off' });
  const { trial, a, b, c } = settled;
  trial.sql(a, 'checkpoint');
  trial.network.unplug(a);
  trial.write(a, 'unknown to the others');
  trial.kill(a);
  trial.mustPromote(b);
  // Not earlier: packets of the dead server are still on their way.
  trial.network.plug(a);
  await trial.untilFollows(c);
  trial.write(b, '1');
  return settled;
}

test('changes that only the old primary has are removed', async (t) => {
  const { trial, a, b, c } = await partedTrial(t);
  const own = putOwnFiles(t, trial, a, ['dumps/shop.sql', 'server.key']);
  putOwnFiles(t, trial, b, ['server.key']);
  const forecast = trial.run(a, 'dry-run');
  t.is(forecast.code, 0);
  t.regex(forecast.said, new RegExp(`^rewound: .* has changes since .* that ${b} does not have`));
  const isCurrent = `select timeline_id = ${trial.value.split(' ')[1]} from pg_control_checkpoint()`;
  await trial.untilAnswers(b, isCurrent, 't');
  const before = trial.said(a).length;
  const undo = trial.configure(b, 'postgresql.conf', 'log_statement = all');
  await trial.untilFollows(a);
  undo();
  t.notRegex(readFileSync(trial.logFileOf(b), 'utf8'), /statement: checkpoint/);
  await trial.untilInStep(a, b, c);
  for (const host of [a, b]) t.is(await trial.replayedRows(host), '1');
  const said = trial.said(a).slice(before);
  t.regex(said, new RegExp(`pg_rewind on .* to remove the changes that ${b} does not have`));
  t.notRegex(said, /copies all data/);
  t.regex(said, /rule rewound decided: accept/);
  t.regex(said, /leaving these files in .* untouched: dumps, server\.key/);
  t.deepEqual(own.changed(), []);
});

test('a new primary recycles no WAL files for a while, since a rewind would fetch them', async (t) => {
  const { trial, a, b, c } = await partedTrial(t);
  await trial.untilFollows(a);
  await trial.untilInStep(a, b, c);
  const recycling = [a, b, c].map((host) => trial.sql(host, 'show wal_recycle'));
  t.deepEqual(recycling, ['on', 'off', 'on']);
  utimesSync(join(trial.recordOf(b), 'follow.conf'), 0, 0);
  await trial.until('it recycles again', () => trial.sql(b, 'show wal_recycle') === 'on');
});

test("a rewind waits while the primary cannot read a file, and then fetches the primary's files once", async (t) => {
  const { trial, a, b } = await partedTrial(t);
  const exportsOf = (host: Host) => trial.fileOf(host, 'data/exports');
  for (const host of [a, b])
    t.teardown(() => rmSync(exportsOf(host), { recursive: true, force: true }));
  mkdirSync(exportsOf(b));
  const dump = join(exportsOf(b), 'shop.dump');
  writeFileSync(dump, Buffer.alloc(50e6), { mode: 0o600 });
  const before = trial.said(a).length;
  t.regex(await trial.untilCheck(a, 'repair', 'failed'), /shop\.dump.*Permission denied/);
  const received = () =>
    Number(/eth0: *(\d+)/.exec(trial.network.run(a, 'cat', '/proc/net/dev'))?.[1]);
  const start = received();
  chmodSync(dump, 0o644);
  await trial.untilFollows(a);
  t.notRegex(trial.said(a).slice(before), /copies all data/);
  const once = 50e6 + Number(trial.sql(b, 'select sum(size) from pg_ls_waldir()'));
  t.true(received() - start < 1.7 * once, `${received() - start} bytes, instead of ${once}`);
});

test('a rewind that would remove a foreign file next to the WAL gives way to a copy', async (t) => {
  const { trial, a, b, c } = await partedTrial(t);
  const own = putOwnFiles(t, trial, a, ['pg_wal/archive/segment', 'main/PG_VERSION']);
  const before = trial.said(a).length;
  await trial.untilFollows(a);
  await trial.untilInStep(a, b, c);
  t.regex(trial.said(a).slice(before), /would remove .*\/archive\. koi copies/);
  t.deepEqual(own.changed(), []);
});

test('a server that was promoted and killed at once comes back', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  trial.kill(a);
  trial.mustPromote(b);
  trial.kill(b);
  await trial.untilStatus(a, 91);
  trial.master = '';
  trial.mustPromote(c);
  await trial.untilFollows(a, b);
  trial.write(c, '1');
  await trial.untilInStep(a, b, c);
  for (const host of [a, b, c]) t.is(await trial.replayedRows(host), '1');
});

test('an interrupted rewind and copy are started again, and nothing is removed before', async (t) => {
  const { trial, a, b, c } = await partedTrial(t);
  const folder = join(trial.files.folder, a);
  const data = join(folder, 'data');
  // Enough data to take some seconds.
  trial.sql(b, "create table big as select repeat('x', 1900) from generate_series(1, 20000)");
  const table = join(data, 'koi.rewind', trial.sql(b, "select pg_relation_filepath('big')"));
  const size = Number(trial.sql(b, "select pg_relation_size('big')"));
  const own = putOwnFiles(t, trial, a, ['dumps/shop.sql']);
  const limit = 'root tbf rate 80mbit burst 64kb latency 400ms';
  trial.network.run(b, 'tc', 'qdisc', 'add', 'dev', 'eth0', ...limit.split(' '));
  const before = trial.said(a).length;
  await untilMending(trial, a, () => existsSync(table) && statSync(table).size > 0);
  trial.kill(a);
  trial.network.run(b, 'tc', 'qdisc', 'del', 'dev', 'eth0', 'root');
  // The data are mixed now, and the server would start with them.
  t.true(statSync(table).size < size);
  t.is(readFileSync(`${data}.koi`, 'utf8'), 'broken\n');
  t.is(trial.promote(a).code, 94);
  t.is(trial.master, b);
  await untilMending(trial, a, () => existsSync(`${data}/koi.new/base`));
  trial.kill(a);
  t.true(existsSync(join(data, 'PG_VERSION')));
  await trial.untilFollows(a);
  t.regex(trial.said(a).slice(before), /the copy is complete: removing the old data in /);
  const left = readdirSync(folder).filter((name) => name.startsWith('data'));
  t.deepEqual(left.toSorted(), ['data', 'data.koi']);
  t.notRegex(readdirSync(data).join(' '), /koi\.(new|copy|rest|rewind)/);
  t.deepEqual(own.changed(), []);
  await trial.untilInStep(a, b, c);
  t.is(trial.rows(a), '1');
  // Without another copy, the next start removes the rest: a standby would copy that as well.
  trial.kill(c);
  const rest = join(trial.files.folder, c, 'data/koi.new');
  mkdirSync(rest);
  await trial.untilFollows(c);
  t.false(existsSync(rest));
  trial.sql(b, 'drop table big');
});

test('a server whose source has died after its rewind is copied if the next primary has less', async (t) => {
  const { trial, a, b, c } = await partedTrial(t);
  trial.network.unplug(c);
  trial.write(b, '2');
  const mark = join(trial.files.folder, a, 'data.koi');
  await untilMending(trial, a, () => {
    // pg_rewind does not copy what is written meanwhile.
    trial.sql(b, "select pg_logical_emit_message(false, 'koi', repeat('x', 1000000))");
    return readFileSync(mark, 'utf8') === 'rewound\n';
  });
  trial.kill(b);
  await trial.untilStatus(a, 93);
  // The kernel still tries to deliver what the dead server has sent.
  trial.network.unplug(b);
  trial.network.plug(c);
  trial.mustPromote(c);
  trial.network.plug(b);
  await trial.untilFollows(a, b);
  await trial.untilInStep(a, b, c);
  for (const host of [a, b, c]) t.is(await trial.replayedRows(host), '1');
  t.regex(trial.said(a), new RegExp(`${c} does not have WAL that this server needs`));
});

/** Runs a host's scripts as koi would, until the repair of its data has got this far. */
async function untilMending(
  trial: PostgresTrial,
  host: Host,
  isThere: () => boolean,
): Promise<void> {
  const look = () => {
    if (isThere()) return true;
    if (trial.run(host, 'status').code === 92 && !isThere()) trial.run(host, 'start');
    return false;
  };
  await trial.untilSeen(`${host} repairs its data`, look, 5);
}
