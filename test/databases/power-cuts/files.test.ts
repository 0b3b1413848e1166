// R4: tests that a standby of the agent `files` has on its disk what it has reported.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { FilesCluster, missingForFiles } from '../../daemons/files/files-cluster.ts';
import { diskFor, NEEDS } from './cut-story.ts';

const here = skipIfMissing(test.serial, ...NEEDS, missingForFiles());
const WRITE = 'mkdir -p new/deep; echo whole >new/deep/file';

for (const moment of ['first', 'last'] as const) {
  here(`the files of the ${moment} copy survive the standby's power cut`, async (t) => {
    const disk = diskFor(t);
    const prepare = { a: moment === 'first' ? WRITE : ':', b: `mount --bind ${disk.path} "$D"` };
    const files = await FilesCluster.start({ prepare });
    t.teardown(() => files.close());
    await files.untilReady('a');
    if (moment === 'last') {
      files.type('a', WRITE);
      await files.switchTo('b');
    }
    disk.cutAndRestart();
    t.is(readFileSync(join(disk.path, 'new/deep/file'), 'utf8'), 'whole\n');
  });
}
