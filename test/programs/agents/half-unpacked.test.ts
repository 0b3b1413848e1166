// Tests that the scripts of the last release still work while a package manager replaces one of their files after the
// other. Otherwise a running server may seem stopped or failed, and koi restarts it.
import { cpSync } from 'node:fs';
import { basename, join } from 'node:path';
import { missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { EXIT_CODES } from '@koi/lib/base/service-action';
import anyTest from 'ava';
import { LAST_RELEASE, missingRelease, unpackRelease } from '../../booted/released-programs.ts';
import { ROOT, TrialService } from './trial-service.ts';

const test = skipIfMissing(anyTest, missingRoot(), missingRelease(LAST_RELEASE));

for (const agent of ['postgresql', 'mariadb', 'mysql', 'redis']) {
  test(`the old status and call of ${agent} work with all other files of the new package`, (t) => {
    const service = new TrialService({ agent });
    t.teardown(() => service.remove());
    unpackRelease(LAST_RELEASE, service.folder);
    const changes = { KOI_AGENT: join(service.folder, 'agents', agent), KOI_STATE: 'stopped' };
    cpSync(join(ROOT, 'agents'), join(service.folder, 'agents'), {
      recursive: true,
      filter: (path) => !['status', 'call'].includes(basename(path)),
    });
    for (const part of ['agent/bin', 'agent/dist', 'runner/dist'])
      cpSync(join(ROOT, 'services', part), join(service.folder, 'services', part), {
        recursive: true,
      });
    t.deepEqual(service.run('status', changes), { code: EXIT_CODES.stopped, said: '' });
  });
}
