// Tests that a kill ends all processes of a service and no others: with cgroups even detached ones, without
// cgroups those in its process groups.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { isRunning, Stage } from '../script/script-stage.fixture.ts';
import { missingCgroups } from './cgroup-need.fixture.ts';
import { isGroupOf, livingMembers, readProcess, signalGroup } from './living-process.ts';

const missing = missingCgroups();
/** Whether this host permits cgroups. If not, the tests use process groups. */
const withCgroups = missing === undefined;

for (const groupsOnly of [false, true]) {
  const how = groupsOnly ? 'by process group' : 'by cgroup, if there are cgroups';

  test(`${how}: a kill takes the daemons that scripts left, also those that ignore SIGTERM`, async (t) => {
    const stage = await Stage.open(t, { groupsOnly });
    const children: number[] = [];
    for (const action of ['start', 'promote'] as const) {
      t.deepEqual(await stage.ended(stage.run('forks-child', action)), { kind: 'exited', code: 0 });
      const said = await stage.until('the child', () =>
        stage.lines.find((line) => line.action === action),
      );
      children.push(Number(said.text.replace('child ', '')));
    }
    for (const child of children) t.true(isRunning(child));
    await stage.killed('forks-child');
    for (const child of children) t.false(isRunning(child));
  });

  test(`${how}: a kill ends the running script with SIGKILL`, async (t) => {
    const stage = await Stage.open(t, { groupsOnly });
    const run = stage.run('ignores-term', 'start');
    const child = await stage.left();
    await stage.killed('ignores-term');
    t.false(isRunning(child));
    t.deepEqual(await stage.ended(run), { kind: 'signalled', signal: 'SIGKILL' });
  });

  test(`${how}: a kill ends a script that has just started`, async (t) => {
    const stage = await Stage.open(t, { groupsOnly });
    for (let index = 0; index < 5; index += 1) {
      const run = stage.run('hangs', 'start');
      await stage.killed('hangs');
      t.deepEqual(await stage.ended(run), { kind: 'signalled', signal: 'SIGKILL' });
    }
  });

  test(`${how}: a kill of one service leaves the others alone`, async (t) => {
    const stage = await Stage.open(t, { groupsOnly });
    const run = stage.run('hangs', 'start');
    const id = await stage.started(run);
    await stage.killed('ok');
    t.true(isRunning(id));
  });

  test(`${how}: a kill without any processes is reported too, after the call has returned`, async (t) => {
    const stage = await Stage.open(t, { groupsOnly });
    stage.scripts.kill('ok', 'the test says so');
    t.deepEqual(stage.news, []);
    await stage.killed('ok');
    t.is(stage.news.length, 1);
  });

  test(`${how}: the script that follows a kill is not part of it`, async (t) => {
    const stage = await Stage.open(t, { groupsOnly });
    await stage.ended(stage.run('forks-child', 'promote'));
    const child = await stage.left();
    const killed = stage.killed('forks-child');
    const run = stage.run('forks-child', 'start');
    await killed;
    t.false(isRunning(child));
    t.deepEqual(await stage.ended(run), { kind: 'exited', code: 0 });
    const said = await stage.until('the other child', () =>
      stage.lines.find(({ action }) => action === 'start'),
    );
    t.true(isRunning(Number(said.text.replace('child ', ''))));
  });

  test(`${how}: processes from before a restart still belong to the service`, async (t) => {
    const stage = await Stage.open(t, { groupsOnly });
    await stage.ended(stage.run('forks-child', 'start'));
    const child = await stage.left();
    stage.succeed([]);
    t.true(isRunning(child));
    await stage.killed('forks-child');
    t.false(isRunning(child));
  });
}

test('a kill ends detached daemons, or a warning has said that it cannot', async (t) => {
  const stage = await Stage.open(t);
  await stage.ended(stage.run('double-forks', 'start'));
  const daemon = await stage.left();
  await stage.killed('double-forks');
  t.is(isRunning(daemon), !withCgroups);
  if (!withCgroups) process.kill(daemon, 'SIGKILL');
  const warnings = stage.lines.filter(({ text }) => text.includes('no cgroups of their own'));
  t.is(warnings.length, withCgroups ? 0 : 1);
});

test('without cgroups a warning says once that detached daemons survive a kill', async (t) => {
  const stage = await Stage.open(t, { groupsOnly: true });
  await stage.ended(stage.run('double-forks', 'start'));
  const daemon = await stage.left();
  await stage.killed('double-forks');
  t.true(isRunning(daemon));
  process.kill(daemon, 'SIGKILL');
  const warnings = stage.lines.filter(({ text }) => text.includes('no cgroups of their own'));
  t.is(warnings.length, 1);
  t.regex(warnings[0]?.text ?? '', /setsid, a double fork.*survives the kill/);
});

const inCgroups = skipIfMissing(test, missing);

inCgroups('another process can find and kill the processes of a service', async (t) => {
  const stage = await Stage.open(t);
  const before = stage.scripts.state.trees.treeOf('double-forks');
  await stage.ended(stage.run('double-forks', 'start'));
  const daemon = await stage.left();
  const tree = stage.scripts.state.trees.treeOf('double-forks');
  t.deepEqual(tree, before);
  if (tree.kind === 'groups') throw new Error('the service has no cgroup');
  writeFileSync(join(tree.directory, 'cgroup.kill'), '1');
  const isEmpty = () =>
    readFileSync(join(tree.directory, 'cgroup.events'), 'utf8').includes('populated 0');
  await stage.until('its end', () => (isEmpty() && !isRunning(daemon)) || undefined);
  // The wrapper that waited for the next script has been killed too, and is replaced.
  t.deepEqual(await stage.ended(stage.run('double-forks', 'stop')), { kind: 'exited', code: 0 });
});

test('another process can read the groups of a service from a file, and add one', async (t) => {
  const stage = await Stage.open(t, { groupsOnly: true });
  const group = await stage.started(stage.run('hangs', 'start'));
  const tree = stage.scripts.state.trees.treeOf('hangs');
  if (tree.kind !== 'groups') throw new Error('groups were expected');
  const leader = `${group} ${readProcess(group)?.start}\n`;
  t.is(readFileSync(tree.file, 'utf8'), leader);
  const other = await stage.started(stage.run('ignores-term', 'start'));
  writeFileSync(tree.file, `${leader}${other} ${readProcess(other)?.start}\n1 0\nnonsense\n`);
  await stage.killed('hangs');
  t.deepEqual(livingMembers(other), []);
});

test('a group is found while a process runs in it, and not confused with a later process', async (t) => {
  const stage = await Stage.open(t);
  const run = stage.run('forks-child', 'start');
  const pid = await stage.started(run);
  const child = await stage.left();
  await stage.ended(run);
  const start = '1';
  // Its wrapper is about to end.
  await stage.until('the group without its leader', () => isGroupOf({ pid, start }) || undefined);
  t.deepEqual(livingMembers(pid), [child]);
  // A living process with this number means that the number was reused.
  t.false(isGroupOf({ pid: process.pid, start }));
  await stage.killed('forks-child');
  t.deepEqual(livingMembers(pid), []);
  t.false(signalGroup(0, 0));
});
