// Tests with a complete koi-runner that a service whose own scripts are removed is taken down by their copies.
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { RunnerStage } from '../runner-stage.fixture.ts';

/** Promotes all services, and moves web out of the services directory when its copies exist. */
async function removeFromMaster(stage: RunnerStage): Promise<void> {
  await stage.state('standby');
  stage.order('master');
  await stage.stateOf('web', 'promoted');
  await stage.rounds(5);
  renameSync(join(stage.services, 'web'), join(stage.services, '../web'));
  await stage.holds('its leaving', () => stage.service('web') === undefined);
}

for (const [kind, add] of [
  ['directory', (stage: RunnerStage) => stage.add('web')],
  ['single file', (stage: RunnerStage) => stage.addFile('web')],
] as const) {
  test.serial(
    `a removed ${kind} is demoted and stopped, and the other service stays`,
    async (t) => {
      const stage = await RunnerStage.open(t, (opened) => {
        add(opened);
        opened.add('mail');
      });
      await removeFromMaster(stage);
      const actionsOf = (name: string) =>
        stage.scripts.filter((one) => one.startsWith(name)).map((one) => one.split(' ')[1]);
      t.deepEqual(actionsOf('web'), ['start', 'promote', 'demote', 'stop']);
      t.deepEqual(actionsOf('mail'), ['start', 'promote']);
      t.is(stage.core.state, 'master');
      t.deepEqual(stage.failures, []);
    },
  );
}

test.serial(
  'a copy is the last version of its script, and finds the files next to it',
  async (t) => {
    const stage = await RunnerStage.standby(t, ['web']);
    stage.write('web/settings', 'port=81\n', 0o644);
    stage.write('web/stop', '#!/bin/sh\n. ./settings\necho "closes port $port"\n');
    await stage.line(/web: its scripts have changed/);
    await removeFromMaster(stage);
    t.truthy(await stage.line(/^closes port 81$/));
  },
);
