// Tests that no order destroys an unlogged table or a logical slot that was created a moment before it.
import { koiAdmin } from '../../programs/cli/koi-admin.ts';
import { DatabaseCluster } from '../common/database-cluster.ts';
import { POSTGRESQL } from '../common/postgresql.ts';
import { testsOn } from '../common/shared-cluster.ts';

const cluster = new DatabaseCluster(POSTGRESQL, {
  times: { preset: 'patient' },
  furnish: (host, servers) => servers.configure(host, 'wal_level = logical'),
});
const test = testsOn(cluster);

const KINDS = [
  {
    name: 'an unlogged table',
    create: 'create unlogged table basket ()',
    drop: 'drop table basket',
    refusal: /empties these unlogged tables or sequences: postgres\.public\.basket/,
  },
  {
    name: 'a logical slot',
    create: "select pg_create_logical_replication_slot('feed', 'pgoutput')",
    drop: "select pg_drop_replication_slot('feed')",
    refusal: /drops the logical slot feed/,
  },
] as const;

function give(words: readonly string[]) {
  return koiAdmin([...words, '--elector', `unix:${cluster.koi.socket('a', 'elector')}`]);
}

/** Waits until the master reports no check against a step-down, so that only a new search can find anything. */
function untilNothingIsKnown() {
  return cluster.untilSettled(
    (view) =>
      cluster.serviceIn(view, view.master)?.checks.every(({ prevents }) => !prevents) === true,
  );
}

for (const { name, create, drop, refusal } of KINDS) {
  test(`stop, demote and a forced switchover are refused for ${name} that was created just now`, async (t) => {
    const { master, epoch } = await cluster.untilSettled();
    const [other = ''] = cluster.koi.others(master);
    for (const words of [['stop', master], ['demote'], ['promote', other, '--force']]) {
      await untilNothingIsKnown();
      cluster.servers.ask(master, create);
      const { exit, err } = await give(words);
      cluster.servers.ask(master, drop);
      t.not(exit, 0, words.join(' '));
      t.regex(err, refusal);
    }
    t.like(await untilNothingIsKnown(), { master, epoch });
  });
}

test('in maintenance, the master is not stopped', async (t) => {
  const { master } = await cluster.untilSettled();
  t.like(await give(['maintenance', 'on', '--wait']), { exit: 0 });
  const { err } = await give(['stop', master]);
  await give(['maintenance', 'off', '--wait']);
  t.regex(err, /cannot see whether \w+ would lose data/);
});

test('the master is stopped as soon as such data are gone', async (t) => {
  const { master } = await cluster.untilSettled();
  for (const { create } of KINDS) cluster.servers.ask(master, create);
  t.not((await give(['stop', master])).exit, 0);
  for (const { drop } of KINDS) cluster.servers.ask(master, drop);
  const start = performance.now();
  t.like(await give(['stop', master]), { exit: 0 });
  t.log(`the order took ${Math.round(performance.now() - start)} ms`);
  t.not(await cluster.untilReplaced(master), master);
});
