// Tests that the scripts end the resident agent of c33d94e, which listens on FIFOs, and no other process.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, openSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { TrialService } from './trial-service.ts';

const test = skipIfMissing(anyTest, missingRoot());

for (const isAgent of [true, false]) {
  const title = isAgent ? 'the earlier agent is killed' : 'another process with its number stays';
  test(`after a lost lease ${title}`, async (t) => {
    const service = new TrialService({ agent: 'postgresql' });
    const pipes = `${service.memory}.link`;
    mkdirSync(pipes);
    execFileSync('mkfifo', [join(pipes, 'calls')]);
    const calls = isAgent ? openSync(join(pipes, 'calls'), 'r+') : 'ignore';
    const other = spawn('sleep', ['600'], { stdio: ['ignore', 'ignore', 'ignore', calls] });
    t.teardown(() => service.remove());
    writeFileSync(join(pipes, 'agent'), `${other.pid}\n`);
    t.deepEqual(service.run('stop', { KOI_REASON: 'lost-lease' }), { code: 0, said: '' });
    other.kill('SIGTERM');
    t.deepEqual(await once(other, 'exit'), [null, isAgent ? 'SIGKILL' : 'SIGTERM']);
    t.false(existsSync(pipes));
  });
}
