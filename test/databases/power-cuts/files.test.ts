// R4: tests that a standby of the agent `files` has on its disk what it has reported.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { ROOT } from '../../../packaging/bundles.ts';
import { FilesCluster, missingForFiles } from '../../daemons/files/files-cluster.ts';
import { type Edit, editorOf } from '../../sim/mutants/mutant.ts';
import { cutStory, diskFor, folderFor, testMutants, testProductionCode } from './cut-story.ts';
import { installEdited } from './edited-koi.ts';

const WRITE = 'mkdir -p new/deep; echo whole >new/deep/file';
const AGENT = 'services/agent/dist/koi-agent.js';

const copying = editorOf('services/agent/src/files/copy-pass.ts');
const WITHOUT_SYNC = {
  first: copying('await flushFileSystems([top.path], signal);', ''),
  last: copying("[...all, '--fsync']", 'all'),
};

/** Returns whether b has the whole file after its power cut. */
async function play(t: ExecutionContext, moment: 'first' | 'last', edits: readonly Edit[]) {
  const [disk, edited] = [diskFor(t), folderFor(t)];
  await installEdited(edited, ['agent'], edits);
  const prepare = {
    a: moment === 'first' ? WRITE : ':',
    b: `mount --bind ${disk.path} "$D"; mount --bind ${edited}/${AGENT} '${ROOT}/${AGENT}'`,
  };
  const files = await FilesCluster.start({ prepare });
  t.teardown(() => files.close());
  await files.untilReady('a');
  if (moment === 'last') {
    files.type('a', WRITE);
    await files.switchTo('b');
  }
  disk.cutAndRestart();
  const file = join(disk.path, 'new/deep/file');
  return existsSync(file) && readFileSync(file, 'utf8') === 'whole\n';
}

for (const moment of ['first', 'last'] as const) {
  cutStory(`the files of the ${moment} copy survive the standby's power cut`, {
    needs: [missingForFiles()],
    play: (t, edits) => play(t, moment, edits),
    survives: true,
    mutants: { 'without their sync': { edits: [WITHOUT_SYNC[moment]], leaves: false } },
  });
}
testProductionCode();
testMutants();
