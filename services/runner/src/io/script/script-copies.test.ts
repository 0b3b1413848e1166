// Tests with a complete koi-runner that a service whose own scripts are removed is taken down by their copies.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { definition } from '../../core/runner-core.fixture.ts';
import { readText } from '../process/text-file.ts';
import { RunnerStage } from '../runner-stage.fixture.ts';
import { ScriptCopies } from './script-copies.ts';
import { ScriptPlans } from './script-plan.ts';

/** Promotes all services, and moves web out of the services directory when its copies exist. */
async function removeFromMaster(stage: RunnerStage): Promise<void> {
  await stage.state('standby');
  stage.order('master');
  await stage.stateOf('web', 'promoted');
  await stage.holds('its copies', () => existsSync(join(stage.services, '../state/copies/web')));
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
    stage.write('web/stop', '#!/bin/sh\n. ./settings\necho "closes port $port, $KOI_IS_REMOVED"\n');
    await stage.line(/web: its scripts have changed/);
    const copy = (name: string) => readText(join(stage.services, '../state/copies/web', name));
    await stage.holds('the new copy', () => copy('settings') !== '' && /port/.test(copy('stop')));
    await removeFromMaster(stage);
    t.truthy(await stage.line(/^closes port 81, 1$/));
  },
);

test.serial('a status that fails because its service is being removed is no failure', async (t) => {
  const stage = await RunnerStage.master(t, ['web', 'mail']);
  await stage.holds('its copies', () => existsSync(join(stage.services, '../state/copies/web')));
  await stage.rounds(5);
  stage.answer('web', 'status', 'mv "$PWD" ../../web; exit 1');
  await stage.holds('its leaving', () => stage.service('web') === undefined);
  t.deepEqual(stage.scripts.slice(-2), ['web demote', 'web stop']);
  t.deepEqual(stage.failures, []);
});

test('a copy outlasts a late refresh, and needs only the one argument of koi-deadman', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'koi-copies-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'web');
  writeFileSync(file, '#!/usr/bin/env sh\necho "$1 is done"\n', { mode: 0o755 });
  const entries = [{ ...definition('web'), place: { kind: 'executable', file } }] as const;
  const copies = new ScriptCopies(join(directory, 'copies'), { warn: (text) => t.fail(text) });
  await copies.refresh(entries);
  rmSync(file);
  await copies.refresh(entries);
  const host = { cluster: 'shop', node: 'a', workingDirectory: directory };
  const places = { copies, output: { fifoOf: () => '' }, reportFiles: { directoryOf: () => '' } };
  const plans = new ScriptPlans(host, places);
  plans.place(entries);
  const plan = plans.planOf('web', 'demote', {
    promoted: true,
    state: 'standby',
    epoch: 1,
    master: undefined,
  });
  t.is(plan?.directory, directory);
  const options = { env: plan?.environment, encoding: 'utf8' } as const;
  t.is(
    execFileSync(plan?.file ?? '', plan?.parameters.slice(0, 1) ?? [], options),
    'demote is done\n',
  );
  const ofGroup = new ScriptPlans({ ...host, group: 'renamed' }, places);
  ofGroup.place(entries);
  t.is(ofGroup.removalOf('web', undefined)?.demote.directory, join(directory, 'copies/web'));
});

test('a copy outlasts a listing that was made while its directory was moved away', async (t) => {
  const root = mkdtempSync(join(tmpdir(), 'koi-copies-'));
  t.teardown(() => rmSync(root, { recursive: true }));
  const directory = join(root, 'web');
  mkdirSync(directory);
  writeFileSync(join(directory, 'demote'), '#!/bin/sh\n', { mode: 0o755 });
  const entry = { ...definition('web'), place: { kind: 'directory', directory } } as const;
  const copies = new ScriptCopies(join(root, 'copies'), { warn: (text) => t.fail(text) });
  await copies.refresh([entry]);
  renameSync(directory, join(root, 'elsewhere'));
  await copies.refresh([{ ...entry, missing: ['demote', 'stop'] }]);
  t.truthy(copies.copyOf('web', join(directory, 'demote')));
});
