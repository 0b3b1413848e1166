// Tests a full state directory at the end of a lease: koi-deadman demotes the services once, and reports the
// result as soon as there is space.

import { spawnSync } from 'node:child_process';
import { appendFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { missingNamespaces, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import anyTest from 'ava';
import { DeadmanStage } from '../../../services/runner/src/io/lost-lease/deadman-stage.fixture.ts';

// The test also needs root, to mount a file system that can be filled.
const test = skipIfMissing(anyTest, missingNamespaces('mount'));

test('what is promoted is demoted once, and in time by what is told later', async (t) => {
  const stage = new DeadmanStage();
  t.teardown(() => stage.close());
  const directory = join(stage.state, 'deadman');
  const mounted = spawnSync('mount', [
    '-t',
    'tmpfs',
    '-o',
    'size=256k,mode=700',
    'tmpfs',
    directory,
  ]);
  t.is(mounted.status, 0, String(mounted.stderr));
  t.teardown(async () => {
    // Without space koi-deadman could not store the process that reads the output. That process ends when
    // another koi-deadman is appointed.
    writeFileSync(join(directory, 'runner'), 'nobody\n');
    await sleep(1_000);
    // The stage needs this file to end koi-deadman.
    const identity = readFileSync(join(directory, 'pid'));
    spawnSync('umount', ['-l', directory]);
    writeFileSync(join(directory, 'pid'), identity);
  });
  const host = await stage.host({ demoteGrace: 2_000, heartbeat: 200 });
  await host.ask({ kind: 'watch', services: [stage.service('web')] });
  await host.ask({ kind: 'lease', epoch: 7, length: 1_000 });
  host.signal('SIGKILL');
  const big = join(directory, 'big');
  t.throws(() => appendFileSync(big, Buffer.alloc(1_048_576)), { code: 'ENOSPC' });
  await until(() => stage.noteAt('web demote end'));
  await sleep(2_000);
  t.is(stage.result, undefined);
  rmSync(big);
  t.deepEqual(await stage.outcomes(), { web: 'demoted' });
  const { leaseEnd = 0, done = 0 } = stage.result ?? {};
  t.true(done - leaseEnd < 2_000, `${done - leaseEnd} ms`);
  t.deepEqual(stage.story, ['web demote begin', 'web demote end']);
});
