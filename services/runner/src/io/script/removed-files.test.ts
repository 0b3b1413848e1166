// Tests that scripts still run, end and are heard after somebody has removed koi-runner's state directory.
import { rmSync } from 'node:fs';
import test from 'ava';
import { isRunning, Stage } from './script-stage.fixture.ts';

function cleanUp(stage: Stage): void {
  rmSync(stage.stateDirectory, { recursive: true, maxRetries: 5 });
}

test('a script that was running has not failed, and the next one runs with its output', async (t) => {
  const stage = await Stage.open(t, { copied: true });
  stage.run('slow', 'start');
  await stage.line(/^it begins$/);
  cleanUp(stage);
  stage.release();
  t.deepEqual(await stage.ended(1), { kind: 'unknown', reason: 'its files were removed' });
  t.deepEqual(await stage.ended(stage.run('slow', 'start')), { kind: 'exited', code: 5 });
  const ends = () => stage.lines.filter(({ text }) => text === 'it ends').length;
  await stage.until('the output of both', () => ends() === 2);
});

test('the next koi-runner kills a promotion of which no file is left', async (t) => {
  const stage = await Stage.open(t);
  const wrapper = await stage.started(stage.run('slow', 'promote'));
  await stage.line(/^it begins$/);
  cleanUp(stage);
  stage.succeed([]);
  await t.notThrowsAsync(stage.until('its end', () => !isRunning(wrapper)));
});

test('the next koi-runner reads a removed FIFO, so that its writer does not block', async (t) => {
  const stage = await Stage.open(t, { copied: true });
  stage.run('slow', 'start');
  await stage.line(/^it begins$/);
  rmSync(`${stage.stateDirectory}/output`, { recursive: true });
  stage.succeed([{ run: 1, service: 'slow', action: 'start' }]);
  stage.release();
  await t.notThrowsAsync(stage.line(/^it ends$/));
});

test('without cgroups, a kill still finds what a script has left', async (t) => {
  const stage = await Stage.open(t, { groupsOnly: true });
  await stage.ended(stage.run('forks-child', 'start'));
  const child = await stage.left();
  cleanUp(stage);
  await stage.killed('forks-child');
  t.false(isRunning(child));
});
