// Tests scripts as real processes, and the results that the core gets. Each fixture has one behaviour.
import { writeFileSync } from 'node:fs';
import { copyFile, mkdtemp, rm } from 'node:fs/promises';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { UPTIME_STEP, uptime } from '@koi/lib/loop/uptime';
import test from 'ava';
import type { ScriptEnd } from '../../core/facts/input.ts';
import type { Action } from '../../core/facts/service-definition.ts';
import { definition } from '../../core/runner-core.fixture.ts';
import { livingMembers } from '../process/living-process.ts';
import { FIXTURES, isRunning, Stage } from './script-stage.fixture.ts';

/** The log without the warning that a user who may not create cgroups gets. */
function serviceLines(stage: Stage): Stage['lines'] {
  return stage.lines.filter(({ text }) => !text.startsWith('services have no cgroups'));
}

test('a script runs in its directory, and its output goes to the log with its name', async (t) => {
  const stage = await Stage.open(t);
  const run = stage.run('ok', 'start');
  t.deepEqual(stage.news, []);
  t.deepEqual(await stage.ended(run), { kind: 'exited', code: 0 });
  await stage.line(/started/);
  const text = `started in ${join(FIXTURES, 'ok')}`;
  t.deepEqual(serviceLines(stage), [{ text, service: 'ok', action: 'start' }]);
  t.deepEqual(
    stage.news.map(({ kind }) => kind),
    ['script-started', 'script-ended'],
  );
});

const ends: readonly (readonly [string, Action, ScriptEnd])[] = [
  ['fails', 'start', { kind: 'exited', code: 3 }],
  ['is-standby', 'status', { kind: 'exited', code: 91 }],
  ['dies-by-signal', 'start', { kind: 'signalled', signal: 'SIGABRT' }],
  // A missing script counts as successful.
  ['fails', 'promote', { kind: 'exited', code: 0 }],
  ['no-scripts', 'start', { kind: 'exited', code: 0 }],
  ['closes-output', 'start', { kind: 'exited', code: 4 }],
  ['reads-input', 'start', { kind: 'exited', code: 0 }],
  ['ignores-input', 'start', { kind: 'exited', code: 0 }],
  ['one-file', 'promote', { kind: 'exited', code: 0 }],
  ['one-file', 'demote', { kind: 'exited', code: 1 }],
];

for (const [service, action, end] of ends) {
  test(`${service} ${action}: ${JSON.stringify(end)}`, async (t) => {
    const stage = await Stage.open(t);
    t.deepEqual(await stage.ended(stage.run(service, action)), end);
  });
}

// Alone, since the pause would use up the time limits of other tests.
test.serial('a script that ended while koi-runner was paused did not take too long', async (t) => {
  const stage = await Stage.open(t);
  const run = stage.run('ok', 'start', { timeout: 100 });
  // Afterwards Node handles the time limit first, and the end of the script later.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2_000);
  t.deepEqual(await stage.ended(run), { kind: 'exited', code: 0 });
});

test('scripts can follow each other at once, even without a waiting wrapper', async (t) => {
  const stage = await Stage.open(t);
  for (let index = 0; index < 6; index += 1) {
    t.deepEqual(await stage.ended(stage.run('fails', 'start')), { kind: 'exited', code: 3 });
  }
});

test('the same wrapper runs the next script, unless processes of the last one are left in its group', async (t) => {
  const stage = await Stage.open(t);
  const first = await stage.started(stage.run('forks-child', 'status'));
  await stage.ended(1);
  t.is(await stage.started(stage.run('forks-child', 'start')), first);
  const child = await stage.left();
  await stage.ended(2);
  const next = stage.run('forks-child', 'status');
  t.not(await stage.started(next), first);
  stage.scripts.cutShort(next);
  await stage.ended(next);
  t.true(isRunning(child));
});

test('a single executable runs in the working directory with the action as its argument', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'koi-script-'));
  t.teardown(() => rm(directory, { recursive: true }));
  const stage = await Stage.open(t, { workingDirectory: directory });
  await stage.ended(stage.run('one-file', 'promote'));
  const [, where] = await stage.line(/^promote in (.*)$/);
  t.is(where, directory);
});

const refusals: readonly (readonly [string, Action, RegExp])[] = [
  ['bad-interpreter', 'start', /the interpreter of .* does not exist/],
  ['not-executable', 'start', /is not executable: chmod \+x/],
  ['dangling-script', 'start', /is a link to a missing file/],
  ['no-first-line', 'start', /does not begin with #!: add a first line/],
  ['script-is-directory', 'start', /is a directory, not an executable/],
  ['unheard-of', 'start', /is not in the services directory/],
  ['dangling', 'start', /is not in the services directory/],
];

for (const [service, action, reason] of refusals) {
  test(`${service} ${action} cannot be started, and does not count as successful`, async (t) => {
    const stage = await Stage.open(t);
    const end = await stage.ended(stage.run(service, action));
    t.is(end.kind, 'not-started');
    if (end.kind === 'not-started') t.regex(end.reason, reason);
  });
}

test('if the directory of a service is gone, its script does not count as successful', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'koi-script-'));
  const stage = await Stage.open(t);
  stage.scripts.place([{ ...definition('gone'), place: { kind: 'directory', directory } }]);
  await rm(directory, { recursive: true });
  const end = await stage.ended(stage.run('gone', 'stop'));
  t.deepEqual(end, { kind: 'gone', reason: `${directory} is gone` });
});

test('a single executable that is gone does not count as successful', async (t) => {
  const stage = await Stage.open(t, { copied: true });
  const file = join(stage.services, 'one-file');
  await rm(file);
  const end = await stage.ended(stage.run('one-file', 'stop'));
  t.deepEqual(end, { kind: 'gone', reason: `${file} is gone` });
});

test('the error for a missing working directory contains its name', async (t) => {
  const stage = await Stage.open(t, { workingDirectory: '/nowhere/at/all' });
  const end = await stage.ended(stage.run('one-file', 'start'));
  t.is(end.kind, 'not-started');
  if (end.kind === 'not-started') t.regex(end.reason, /working directory \/nowhere\/at\/all/);
});

test('a script may remove itself, or its whole directory, while it runs', async (t) => {
  const stage = await Stage.open(t, { copied: true });
  t.deepEqual(await stage.ended(stage.run('disappears', 'start')), { kind: 'exited', code: 7 });
  t.deepEqual(await stage.ended(stage.run('disappears', 'stop')), { kind: 'exited', code: 0 });
  const end = await stage.ended(stage.run('disappears', 'stop'));
  const directory = join(stage.services, 'disappears');
  t.deepEqual(end, { kind: 'gone', reason: `${directory} is gone` });
});

test('a service may have any name that a file can have', async (t) => {
  const stage = await Stage.open(t, { copied: true });
  const directory = join(stage.services, 'ok');
  const names = ["it's 5% $HOME `a`", 'x'.repeat(250), '-n\n"', 'ä'];
  const place = { kind: 'directory', directory } as const;
  stage.scripts.place(names.map((name) => ({ ...definition(name), place })));
  for (const name of names) {
    const run = stage.run(name, 'start');
    t.deepEqual(await stage.ended(run), { kind: 'exited', code: 0 });
    await stage.until('its line', () => stage.lines.find(({ service }) => service === name));
  }
});

test('scripts get a clean environment', async (t) => {
  const stage = await Stage.open(t);
  const members = [
    { name: 'a', address: '192.0.2.1', healthyStandby: true },
    { name: "a'b", address: '2001:db8::2' },
  ];
  const known = {
    members,
    value: 'in step: a',
    kept: true,
    reason: 'planned',
    time: 700.4,
  } as const;
  const held = { promoted: true, state: 'master', epoch: 7, master: "a'b" } as const;
  await stage.ended(
    stage.run('tells-environment', 'status', { environment: { ...held, ...known } }),
  );
  await stage.line(/^that is all$/);
  const own = serviceLines(stage).map(({ text }) => text);
  t.deepEqual(own.toSorted(), [
    `HOME=${homedir()}`,
    'KOI_ACTION=status',
    'KOI_AGENT=',
    'KOI_CLUSTER=shop',
    'KOI_DATA_HOST=',
    'KOI_DATA_NEEDED=',
    'KOI_ELECTORS=',
    'KOI_EPOCH=7',
    'KOI_HEALTHY_STANDBYS=a',
    'KOI_IN_SYNC=',
    'KOI_IN_SYNC_COMMITS=',
    'KOI_IN_SYNC_NEXT=',
    'KOI_IN_SYNC_NUMBER=',
    'KOI_IS_PROMOTED=1',
    'KOI_KEPT=1',
    `KOI_LEASE=${join(stage.stateDirectory, 'deadman')}`,
    "KOI_MASTER=a'b",
    'KOI_MASTER_ADDRESS=2001:db8::2',
    'KOI_MASTER_EPOCH=',
    "KOI_MEMBERS=a=192.0.2.1 a'b=2001:db8::2",
    'KOI_NODE=a',
    'KOI_REASON=planned',
    'KOI_SEAL=0',
    'KOI_SERVICE=tells-environment',
    'KOI_STATE=master',
    'KOI_SUCCESSOR=',
    `KOI_TELL=${join(stage.stateDirectory, 'tell', 'tells-environment')}`,
    'KOI_TIME=700',
    'KOI_VALUE=in step: a',
    'LANG=C.UTF-8',
    'PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
    'that is all',
  ]);
});

test('scripts have the three usual files open, and no signal is ignored', async (t) => {
  const stage = await Stage.open(t);
  await stage.ended(stage.run('tells-environment', 'start'));
  await stage.line(/^SigIgn/);
  const told = serviceLines(stage).map(({ text }) => text);
  t.deepEqual(told, [
    // The list itself is open too.
    'files 0 1 2 3',
    'input /dev/null',
    'SigBlk:\t0000000000000000',
    'SigIgn:\t0000000000000000',
  ]);
});

test('a script may use the functions of koi-service.sh', async (t) => {
  const stage = await Stage.open(t);
  const promoted = { promoted: true, state: 'master', epoch: 1, master: 'a' } as const;
  t.deepEqual(await stage.ended(stage.run('uses-codes', 'status')), { kind: 'exited', code: 91 });
  const run = stage.run('uses-codes', 'status', { environment: promoted });
  t.deepEqual(await stage.ended(run), { kind: 'exited', code: 90 });
});

test('a script that runs too long is ended, and the reason is its time limit', async (t) => {
  const stage = await Stage.open(t);
  const run = stage.run('hangs', 'start', { timeout: 100 });
  const id = await stage.started(run);
  t.deepEqual(await stage.ended(run), { kind: 'timed-out', after: 100 });
  t.false(isRunning(id));
});

test('a script that asks for more time gets it, even if koi-runner restarts', async (t) => {
  const stage = await Stage.open(t);
  const run = stage.run('hangs', 'start', { timeout: 400 });
  const began = performance.now();
  const until = String(uptime() + 1_500);
  writeFileSync(join(stage.stateDirectory, 'tell/hangs/until'), until);
  await sleep(600);
  stage.succeed([{ run, service: 'hangs', action: 'start' }]);
  const end = await stage.ended(run);
  t.true(performance.now() - began >= 1_500 - 2 * UPTIME_STEP);
  t.true(end.kind === 'timed-out' && end.after >= 1_500 && end.after < 3_000, JSON.stringify(end));
  const next = await stage.ended(stage.run('hangs', 'start', { timeout: 100 }));
  t.deepEqual(next, { kind: 'timed-out', after: 100 }, 'it was for that script alone');
});

test('a script that ignores SIGTERM is killed with its whole process group', async (t) => {
  const stage = await Stage.open(t);
  const run = stage.run('ignores-term', 'start', { timeout: 3_000 });
  const group = await stage.started(run);
  const child = await stage.left();
  t.true(isRunning(child));
  t.deepEqual(await stage.ended(run), { kind: 'timed-out', after: 3_000 });
  // The result is reported when all processes have ended, not only the wrapper.
  t.deepEqual(livingMembers(group), []);
  t.false(isRunning(child));
});

test('a script that is told to end has a moment to clean up', async (t) => {
  const stage = await Stage.open(t);
  const run = stage.run('slow', 'promote');
  await stage.line(/^it begins$/);
  stage.scripts.cutShort(run);
  t.deepEqual(await stage.ended(run), { kind: 'cut-short' });
  await stage.line(/^it was told to end$/);
});

test('a status script that is told to end has less time, since a more urgent script waits for it', async (t) => {
  const stage = await Stage.open(t, { copied: true });
  const directory = join(stage.services, 'ignores-term');
  await copyFile(join(directory, 'start'), join(directory, 'status'));
  const start = stage.run('ignores-term', 'start');
  const status = stage.run('ignores-term', 'status');
  await stage.until('both to begin', () => (stage.lines.length >= 2 ? true : undefined));
  stage.scripts.cutShort(start);
  await sleep(400);
  stage.scripts.cutShort(status);
  t.deepEqual(await stage.ended(start), { kind: 'cut-short' });
  const ended = stage.news.flatMap((news) => (news.kind === 'script-ended' ? [news.run] : []));
  t.deepEqual(ended, [status, start]);
});

test('a script that was told to end counts as cut short once, even if its time limit passes after that', async (t) => {
  const stage = await Stage.open(t);
  const run = stage.run('hangs', 'start', { timeout: 3_000 });
  await stage.started(run);
  stage.scripts.cutShort(run);
  stage.scripts.cutShort(run);
  t.deepEqual(await stage.ended(run), { kind: 'cut-short' });
  await sleep(3_100);
  t.is(stage.news.filter(({ kind }) => kind === 'script-ended').length, 1);
});

test('a script that is told to end while it starts does not continue', async (t) => {
  const stage = await Stage.open(t);
  for (let index = 0; index < 10; index += 1) {
    const run = stage.run('hangs', 'start');
    if (index > 0) await sleep(index / 2);
    stage.scripts.cutShort(run);
    t.deepEqual(await stage.ended(run), { kind: 'cut-short' });
  }
});

test('a promote script does not start if the lease is over, and its service has not failed', async (t) => {
  const stage = await Stage.open(t);
  stage.lease(7, -1);
  const environment = { promoted: true, state: 'master', epoch: 7, master: 'a' } as const;
  const run = stage.run('ok', 'promote', { environment });
  t.deepEqual(await stage.ended(run), { kind: 'cut-short' });
  const { text, service, action } = serviceLines(stage)[0] ?? {};
  t.deepEqual([service, action], ['ok', 'promote']);
  t.regex(text ?? '', /the script was not started, because the lease had already expired/);
  t.is(serviceLines(stage).length, 1);
});

test('when a script is ended, the other processes of its group end too', async (t) => {
  const stage = await Stage.open(t);
  const run = stage.run('leaves-child', 'start');
  const group = await stage.started(run);
  const child = await stage.left();
  stage.scripts.cutShort(run);
  t.deepEqual(await stage.ended(run), { kind: 'cut-short' });
  t.deepEqual(livingMembers(group), []);
  t.false(isRunning(child));
});
