// Tests that a koi-deadman that cannot run is started again and again, and that the log has an error each time.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { until } from '@koi/lib/base/until.fixture';
import test from 'ava';
import { Deadman } from './deadman.ts';

test('a deadman that ends at once is started again and again', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'koi-deadman-'));
  t.teardown(() => rm(directory, { recursive: true, force: true }));
  const starts = join(directory, 'starts');
  const program = join(directory, 'program');
  writeFileSync(program, `#!/bin/sh\necho start >>'${starts}'\nexit 3\n`, { mode: 0o755 });
  const errors: string[] = [];
  const deadman = new Deadman({
    stateDirectory: join(directory, 'state'),
    demoteGrace: 1_000,
    heartbeat: 50,
    fence: undefined,
    clock: { now: () => performance.now() },
    log: { info: () => {}, warn: () => {}, error: (text) => errors.push(text) },
    onActed: () => {},
    program,
  });
  t.teardown(() => deadman.end());
  await deadman.open();
  const started = (count: number) =>
    until(
      () => {
        const lines = existsSync(starts) ? readFileSync(starts, 'utf8').split('\n').length - 1 : 0;
        return lines >= count;
      },
      { what: `${count} starts` },
    );
  await started(3);
  t.deepEqual([...new Set(errors)], ['koi-deadman is not running: it exited with 3']);
  t.false(deadman.armed);
});
