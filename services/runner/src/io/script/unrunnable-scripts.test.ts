// Tests scripts that cannot run: they are found when the directory is read, and a service without a working way
// down is not promoted. koi-deadman does not run them either.
import { rmSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { scriptFlaw } from '@koi/lib/config/script-check';
import test, { type ExecutionContext } from 'ava';
import { DeadmanStage } from '../lost-lease/deadman-stage.fixture.ts';
import { RunnerStage } from '../runner-stage.fixture.ts';

async function folderOf(t: ExecutionContext): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'koi-flaw-'));
  t.teardown(() => rm(folder, { recursive: true }));
  return folder;
}

const files: readonly (readonly [string, string, RegExp])[] = [
  ['runs', '#!/bin/sh\n', /^$/],
  ['runs-by-env', '#!/usr/bin/env sh\n', /^$/],
  ['runs-by-a-script', '#!./runs\n', /^$/],
  [
    'names-nothing',
    '#!/nowhere/sh\n',
    /^\/nowhere\/sh, the interpreter of .*names-nothing, does not exist$/,
  ],
  ['names-by-env', '#!/usr/bin/env nosuch\n', /^\/usr\/bin\/env, .*, cannot find "nosuch" in /],
  ['names-two-words', '#!/usr/bin/env sh -e\n', /cannot find "sh -e" in /],
  ['names-no-program', '#!./note\n', /note, the interpreter of .*, is not executable: chmod \+x/],
];

test('the interpreter in the first line is checked as well', async (t) => {
  const folder = await folderOf(t);
  const at = (name: string): string => join(folder, name);
  for (const [name, text] of files) writeFileSync(at(name), text, { mode: 0o755 });
  writeFileSync(at('note'), '#!/bin/sh\n', { mode: 0o644 });
  for (const [name, , flaw] of files) t.regex(await scriptFlaw(at(name), folder), flaw, name);
  t.is(await scriptFlaw('/bin/true', folder), '');
  t.is(await scriptFlaw(at('missing'), folder), '');
});

test.serial('a service that could not be taken down is started, and not promoted', async (t) => {
  const stage = await RunnerStage.open(t, (opened) => {
    opened.add('web');
    opened.write('web/demote', '#!/bin/sh\r\nexit 0\r\n');
  });
  const file = join(stage.services, 'web/demote');
  await stage.stateOf('web', 'started');
  await stage.rounds(3);
  t.is(stage.core.state, 'live');
  t.like(stage.service('web'), { promotable: false });
  t.regex(
    stage.service('web')?.failure ?? '',
    /^it will not be promoted, because koi could not take it down again: .*demote has Windows line endings/,
  );
  // Not even if the leader wants that.
  stage.order('master');
  await stage.rounds(3);
  t.deepEqual(stage.scripts, ['web start']);
  t.is(stage.lines.filter(({ text }) => text.includes(file)).length, 1);
  rmSync(file);
  await stage.stateOf('web', 'promoted');
  await stage.line(/^web: its scripts can be run again$/);
});

test.serial('another script that could not be run is warned about, and fails', async (t) => {
  const stage = await RunnerStage.open(t, (opened) => {
    opened.add('web');
    opened.write('web/start', '#!/usr/bin/env sh\r\nexit 0\r\n');
  });
  await stage.line(/^services directory .*start has Windows line endings/);
  const failure = /^web has failed: start could not be started: .* Windows line endings.*sed -i/;
  t.truthy(await stage.line(failure));
});

for (const [what, text, outcome] of [
  ['is empty', '', 'killed-and-stopped'],
  ['does not begin with #!', 'exit 0\n', 'killed-and-stopped'],
  ['has a byte-order mark', '\ufeff#!/bin/sh\nexit 0\n', 'killed-and-stopped'],
  ['names what is not there', '#!/nowhere/sh\nexit 0\n', 'killed-and-stopped'],
  [
    'names what is too long for the kernel',
    `#!${'/'.repeat(250)}bin/sh\nexit 0\n`,
    'killed-and-stopped',
  ],
  ['names what is just short enough', `#!${'/'.repeat(247)}bin/sh\nexit 0\n`, 'demoted'],
  ['has a blank before #!', ' #!/usr/bin/perl -w\nuse strict;\nexit 0;\n', 'demoted'],
] as const) {
  test.serial(`koi-deadman finds a demote that ${what}: ${outcome}`, async (t) => {
    const stage = new DeadmanStage();
    t.teardown(() => stage.close());
    const host = await stage.host({ demoteGrace: 3_000 });
    const web = stage.service('web');
    writeFileSync(web.demote.file, text);
    await host.ask({ kind: 'watch', services: [web] });
    await host.ask({ kind: 'lease', epoch: 7, length: 200 });
    host.signal('SIGKILL');
    t.deepEqual(await stage.outcomes(), { web: outcome });
  });
}
