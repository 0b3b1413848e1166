// Tests that the scripts of a release still work while a package manager replaces one of their files after the other.
// Otherwise a running server may seem stopped, and koi restarts it. The new scripts wait for their files themselves.
import { cpSync } from 'node:fs';
import { basename, join } from 'node:path';
import { missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { ACTIONS, EXIT_CODES } from '@koi/lib/base/service-action';
import anyTest from 'ava';
import { missingRelease, SCRIPT_RELEASE, unpackRelease } from '../../booted/released-programs.ts';
import { ROOT, TrialService } from './trial-service.ts';

const test = skipIfMissing(anyTest, missingRoot(), missingRelease(SCRIPT_RELEASE));

for (const agent of ['postgresql', 'mariadb', 'mysql', 'redis']) {
  test(`the old status of ${agent} works with all other files of the new package`, (t) => {
    const service = new TrialService({ agent });
    t.teardown(() => service.remove());
    unpackRelease(SCRIPT_RELEASE, service.folder);
    const changes = { KOI_AGENT: join(service.folder, 'agents', agent), KOI_STATE: 'stopped' };
    cpSync(join(ROOT, 'agents'), join(service.folder, 'agents'), {
      recursive: true,
      filter: (path) => !ACTIONS.some((action) => action === basename(path)),
    });
    t.deepEqual(service.run('status', changes), { code: EXIT_CODES.stopped, said: '' });
  });
}
