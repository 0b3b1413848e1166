// Tests that what koi-setup changes on a host is on disk when it tells that it is done.
import { execFileSync } from 'node:child_process';
import { chownSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { type Edit, editorOf } from '../../sim/mutants/mutant.ts';
import { cutStory, diskFor, folderFor } from './cut-story.ts';
import { installEdited } from './edited-koi.ts';
import { type Condition, conditionOf, contentsOf } from './file-contents.ts';

/** Runs koi-setup on a host whose /etc/koi is a disk, and cuts its power. */
async function cutAfter(
  t: ExecutionContext,
  edits: readonly Edit[],
  wordsFor: (etc: string) => readonly string[],
): Promise<Condition> {
  const [koi, disk] = [folderFor(t), diskFor(t)];
  await installEdited(koi, ['setup'], edits);
  const config = join(disk.path, 'koi.yaml');
  writeFileSync(
    config,
    `cluster: shop
name: a
electors:
  - { name: a, address: "127.0.0.1:42011" }
runner:
  servicesDirectory: ${disk.path}/services
`,
  );
  chownSync(config, 0, 1);
  disk.settle();
  const words = wordsFor(disk.path);
  const untouched = contentsOf(disk.path);
  execFileSync(join(koi, 'services/setup/bin/koi-setup'), words, {
    env: { PATH: process.env['PATH'], KOI_CONFIG: config },
    stdio: 'pipe',
  });
  const changed = contentsOf(disk.path);
  t.notDeepEqual(changed, untouched);
  disk.cutAndRestart();
  return conditionOf(disk.path, changed);
}

cutStory<Condition>('a changed koi.yaml survives, with its owner', {
  play: (t, edits) => cutAfter(t, edits, () => ['write-without', 'web']),
  survives: 'whole',
  mutants: {},
});

function stageService(etc: string): readonly string[] {
  mkdirSync(join(etc, 'services.new/web'), { recursive: true });
  writeFileSync(join(etc, 'services.new/web/demote'), '#!/bin/sh\n', { mode: 0o755 });
  return ['take-services'];
}

const takeServices = editorOf('services/setup/src/own-host/take-services.ts');

cutStory<Condition>('copied services survive', {
  play: (t, edits) => cutAfter(t, edits, stageService),
  survives: 'whole',
  mutants: {
    'without the last sync': {
      edits: [takeServices('flushFileSystemsNow(live);', '')],
      leaves: 'damaged',
    },
  },
});

function stageAgent(etc: string): readonly string[] {
  mkdirSync(join(etc, 'agents.new/web'), { recursive: true });
  writeFileSync(join(etc, 'agents.new/web/demote'), '#!/bin/sh\n', { mode: 0o755 });
  return ['take-agents'];
}

const takeAgents = editorOf('services/setup/src/own-host/take-agents.ts');

cutStory<Condition>('copied agents survive', {
  play: (t, edits) => cutAfter(t, edits, stageAgent),
  survives: 'whole',
  mutants: {
    'without the last sync': {
      edits: [takeAgents('flushFileSystemsNow(live);', '')],
      leaves: 'damaged',
    },
  },
});
