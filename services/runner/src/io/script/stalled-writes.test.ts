// D16: the files through which a service reports stalled writes, and learns that it may write alone.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test from 'ava';
import { Stage } from './script-stage.fixture.ts';

const FUNCTIONS = fileURLToPath(
  new URL('../../../../../packaging/koi-service.sh', import.meta.url),
);

function fileOf(stage: Stage, name: string): string {
  return join(stage.scripts.state.reportFiles.directoryOf('ok'), name);
}

/** Calls a function of koi-service.sh as a program of the service does. Returns whether it has succeeded. */
function succeeds(stage: Stage, name: string): boolean {
  const env = { KOI_TELL: fileOf(stage, '') };
  return spawnSync('/bin/sh', ['-euc', `. '${FUNCTIONS}'; ${name}`], { env }).status === 0;
}

test.serial('a stall reaches the core once, with the request for a status', async (t) => {
  const stage = await Stage.open(t);
  t.true(succeeds(stage, 'koi_tell_stalled'));
  t.is(statSync(fileOf(stage, 'stalled')).mode & 0o777, 0o600);
  const first = await stage.until('the report', () => stage.news[0]);
  t.deepEqual(first, { kind: 'status-wanted', service: 'ok', isStalled: true });
  t.true(succeeds(stage, 'koi_ask_status'));
  const second = await stage.until('the request', () => stage.news[1]);
  t.deepEqual(second, { kind: 'status-wanted', service: 'ok' });
});

test.serial('a value reaches the core with the request for a status', async (t) => {
  const stage = await Stage.open(t);
  t.true(succeeds(stage, 'koi_keep 17 && koi_ask_status'));
  const news = await stage.until('the request', () => stage.news[0]);
  t.deepEqual(news, { kind: 'status-wanted', service: 'ok', value: '17' });
});

test.serial('a stall that is left over does not count for the next promotion', async (t) => {
  const stage = await Stage.open(t);
  writeFileSync(fileOf(stage, 'stalled'), '');
  await stage.ended(stage.run('ok', 'promote'));
  t.false(existsSync(fileOf(stage, 'stalled')));
});

test.serial('the next koi-runner withdraws a permission to write alone', async (t) => {
  const stage = await Stage.open(t);
  t.false(succeeds(stage, 'koi_may_write_alone'));
  stage.scripts.keepAlone(['ok']);
  stage.succeed([]);
  t.true(succeeds(stage, 'koi_may_write_alone'));
  stage.scripts.keepAlone([]);
  t.false(succeeds(stage, 'koi_may_write_alone'));
});

test.serial('a permission that cannot be withdrawn is an error', async (t) => {
  const stage = await Stage.open(t);
  // Even root cannot remove a directory as a file.
  mkdirSync(fileOf(stage, 'alone'));
  t.throws(() => stage.scripts.keepAlone([]));
});

test.serial('a missing permission is created again when the service reports a stall', async (t) => {
  const stage = await Stage.open(t);
  stage.scripts.keepAlone(['ok']);
  rmSync(fileOf(stage, 'alone'));
  succeeds(stage, 'koi_tell_stalled');
  await stage.until('the report', () => stage.news[0]);
  t.true(succeeds(stage, 'koi_may_write_alone'));
});
