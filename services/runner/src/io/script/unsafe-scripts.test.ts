// Tests scripts that other users could change. They are not run, other services continue, running services stay
// up, and the message contains the command that repairs it.

import {
  chmodSync,
  chownSync,
  mkdirSync,
  readFileSync,
  renameSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { createFolderReader } from '@koi/lib/services/services-folder';
import test, { type ExecutionContext } from 'ava';
import { definition } from '../../core/runner-core.fixture.ts';
import { DeadmanStage } from '../lost-lease/deadman-stage.fixture.ts';
import { findLiving } from '../process/living-process.ts';
import { RunnerStage } from '../runner-stage.fixture.ts';
import { ScriptPlans } from './script-plan.ts';
import { isRunning } from './script-stage.fixture.ts';

const OWN = { output: { fifoOf: () => '' }, reportFiles: { directoryOf: () => '' } };

const STRANGER = 54_321;

const asRoot = skipIfMissing(test, missingRoot());

function traceOf(stage: RunnerStage, service: string): readonly string[] {
  return stage.trace.filter((line) => line.startsWith(`${service} `));
}

for (const [what, unsafe, path, fix] of [
  ['a script its group can write', 'web/start', 'web/start', 'chmod g-w'],
  ['a directory everybody can write', 'web', 'web', 'chmod go-w'],
] as const) {
  test.serial(`${what} is not run, nor any other of its service`, async (t) => {
    const mode = fix === 'chmod g-w' ? 0o775 : 0o777;
    const stage = await RunnerStage.open(t, (opened) => {
      opened.add('web');
      opened.add('mail');
      chmodSync(join(opened.services, unsafe), mode);
    });
    await stage.stateOf('mail', 'started');
    await stage.rounds(3);
    t.deepEqual(traceOf(stage, 'web'), []);
    t.is(stage.core.state, 'live');
    const found = stage.service('web');
    t.like(found, { state: 'stopped', promotable: false });
    const typed = `${fix} ${join(stage.services, path)}`;
    t.true(found?.failure.endsWith(typed), found?.failure);
    t.is(stage.lines.filter(({ text }) => text.endsWith(typed)).length, 1);
    chmodSync(join(stage.services, unsafe), 0o755);
    await stage.state('standby');
    t.is(stage.service('web')?.failure, '');
    await stage.line(/^web: its scripts can be run again$/);
  });
}

test.serial('unsafe permissions of the services directory affect all services', async (t) => {
  const stage = await RunnerStage.standby(t, ['web', 'mail']);
  chmodSync(stage.services, 0o777);
  await stage.state('live');
  for (const name of ['web', 'mail']) {
    t.is(stage.service(name)?.state, 'started');
    t.regex(stage.service(name)?.failure ?? '', /services is writable by everybody/);
  }
  chmodSync(stage.services, 0o755);
  await stage.state('standby');
});

test.serial('a promoted service stays up, and is demoted by its unchanged scripts', async (t) => {
  const stage = await RunnerStage.standby(t, ['web']);
  stage.order('master');
  await stage.stateOf('web', 'promoted');
  chmodSync(join(stage.services, 'web', 'demote'), 0o777);
  await stage.line(/^web: its scripts will not be run, because other users could change them: /);
  await stage.rounds(3);
  t.is(stage.core.state, 'master');
  stage.order('standby');
  await stage.holds('its end', () => !stage.core.promoted);
  t.true(stage.scripts.includes('web demote'));
  t.is(stage.service('web')?.state, 'started');
});

test.serial(
  'a promoted service whose scripts were changed is killed when it has to go down',
  async (t) => {
    const stage = await RunnerStage.standby(t, ['web', 'mail']);
    stage.answer('web', 'promote', 'sleep 1000 & echo "daemon $!"');
    stage.order('master');
    await stage.stateOf('web', 'promoted');
    await stage.stateOf('mail', 'promoted');
    const daemon = Number((await stage.line(/^daemon (\d+)$/))[1]);
    const demote = join(stage.services, 'web', 'demote');
    // In one step, because koi-runner would still run a script that was not changed at its last check.
    writeFileSync(`${demote}.new`, `${readFileSync(demote, 'utf8')}echo somebody else\n`);
    chmodSync(`${demote}.new`, 0o777);
    renameSync(`${demote}.new`, demote);
    await stage.line(/^web: its scripts will not be run, because other users could change them: /);
    const before = traceOf(stage, 'web').length;
    await stage.rounds(3);
    t.is(stage.core.state, 'master');
    t.like(stage.service('web'), { state: 'promoted', promotable: false });
    t.true(isRunning(daemon));
    // A status script that was already running may have ended, but no new one has started.
    t.is(traceOf(stage, 'web').length, before);
    stage.order('standby');
    await stage.stateOf('web', 'failed');
    await stage.holds('its end', () => !stage.core.promoted);
    t.false(isRunning(daemon));
    t.is(traceOf(stage, 'web').length, before);
    t.true(stage.scripts.includes('mail demote'));
    t.is(stage.core.state, 'failed');
  },
);

test.serial(
  'a removed service is taken down by its earlier scripts, if they were safe',
  async (t) => {
    const stage = await RunnerStage.standby(t, ['web', 'mail']);
    chmodSync(join(stage.services, 'web', 'stop'), 0o777);
    await stage.state('live');
    renameSync(join(stage.services, 'web'), join(stage.services, 'web.off'));
    await stage.holds('its leaving', () => stage.service('web') === undefined);
    t.false(stage.scripts.includes('web stop'));
    await stage.state('standby');
  },
);

test.serial('a service that is a single file is checked too', async (t) => {
  const stage = await RunnerStage.open(t, (opened) => {
    opened.addFile('mail');
    chmodSync(join(opened.services, 'mail'), 0o757);
  });
  await stage.line(/^mail: its scripts will not be run, .*: chmod o-w /);
  await stage.rounds(3);
  t.deepEqual(stage.trace, []);
});

asRoot('a script that belongs to another user is not run', async (t) => {
  const stage = await RunnerStage.open(t, (opened) => {
    opened.add('web');
    chownSync(join(opened.services, 'web', 'status'), STRANGER, 0);
  });
  await stage.line(/^web: .*status belongs to user 54321, .*: chown root /);
  await stage.rounds(3);
  t.deepEqual(stage.trace, []);
});

test.serial('other files of a service may have any permissions', async (t) => {
  const stage = await RunnerStage.open(t, (opened) => {
    opened.add('web');
    opened.write('web/notes', '', 0o666);
    chmodSync(join(opened.services, 'web', 'notes'), 0o666);
  });
  await stage.state('standby');
  t.is(stage.service('web')?.failure, '');
});

test.serial(
  'koi-deadman does not run them either, and continues as after a failed demote',
  async (t) => {
    const stage = new DeadmanStage();
    t.teardown(() => stage.close());
    const host = await stage.host();
    const tree = { kind: 'groups', file: join(stage.state, 'groups', 'web') } as const;
    const daemon = await stage.daemon(tree);
    const web = stage.service('web', { tree });
    const options = { cluster: 'shop', node: 'a', workingDirectory: '/' };
    const plans = new ScriptPlans(options, OWN);
    const place = { kind: 'directory', directory: web.demote.directory } as const;
    plans.place([{ ...definition('web'), place, objection: 'anybody may write there' }]);
    const asked = { promoted: true, state: 'standby', epoch: 7, master: undefined } as const;
    const [demote, stop] = (['demote', 'stop'] as const).map((action) =>
      plans.planOf('web', action, asked),
    );
    if (demote === undefined || stop === undefined) throw new Error('there is no plan');
    await host.ask({ kind: 'watch', services: [{ ...web, demote, stop }] });
    await host.ask({ kind: 'lease', epoch: 7, length: 200 });
    host.signal('SIGKILL');
    t.deepEqual(await stage.outcomes(), { web: 'stop-failed' });
    t.is(findLiving(daemon), undefined);
    t.deepEqual(stage.story, []);
  },
);

/**
 * Returns a services directory with the service `web`, and a function that reads it and returns the objection to
 * its demote script.
 */
async function watched(t: ExecutionContext) {
  const services = await mkdtemp(join(tmpdir(), 'koi-unsafe-'));
  t.teardown(() => rm(services, { recursive: true }));
  const demote = join(services, 'web', 'demote');
  mkdirSync(join(services, 'web'), { mode: 0o755 });
  writeFileSync(demote, '#!/bin/sh\n', { mode: 0o755 });
  const folder = createFolderReader(services, { warn() {} });
  const options = { cluster: 'shop', node: 'a', workingDirectory: '/' };
  const plans = new ScriptPlans(options, OWN);
  const look = async () => {
    const found = await folder.read();
    if (found.kind === 'folder') plans.place(found.services);
    return plans.objectionTo('web', 'demote');
  };
  return { demote, look, plans };
}

test('a script that was changed after the last check is not run either', async (t) => {
  const { demote, look, plans } = await watched(t);
  await look();
  chmodSync(demote, 0o777);
  t.is(await look(), '');
  renameSync(demote, `${demote}.own`);
  writeFileSync(demote, '#!/bin/sh\n', { mode: 0o755 });
  t.regex(plans.objectionTo('web', 'demote'), /other users could change them/);
  // Restoring the file before the next check gains an attacker nothing.
  renameSync(`${demote}.own`, demote);
  t.is(await look(), '');
});

asRoot('a script that another user has created is recognised by its owner', async (t) => {
  const { demote, look } = await watched(t);
  utimesSync(demote, 1, 1);
  await look();
  chmodSync(dirname(demote), 0o777);
  // A new file often gets the inode number of a removed one, and its owner can set any date.
  chownSync(demote, STRANGER, 0);
  utimesSync(demote, 1, 1);
  t.regex(await look(), /other users could change them/);
});
