// Tests that koi-deadman is asked less often while nothing is promoted. On a standby, asking in each heartbeat
// would cost as much as the status scripts of all services.

import { readFileSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '@koi/lib/base/until.fixture';
import { createClock } from '@koi/lib/loop/clock';
import test from 'ava';
import { Deadman, REST_BEATS } from './deadman.ts';

const HEARTBEAT = 20;

test('while nothing is promoted koi-deadman is asked only in some heartbeats', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'koi-deadman-'));
  t.teardown(() => rm(directory, { recursive: true, force: true }));
  const letters = join(directory, 'letters');
  const program = join(directory, 'program');
  writeFileSync(letters, '');
  // Answers every letter, and records it.
  const text = `while read -r -N 1 letter; do printf %s "$letter" >>'${letters}'; printf s; done`;
  writeFileSync(program, `#!/bin/bash\n${text}\n`, { mode: 0o755 });
  const deadman = new Deadman({
    stateDirectory: join(directory, 'state'),
    demoteGrace: 1_000,
    heartbeat: HEARTBEAT,
    fence: undefined,
    clock: createClock(),
    log: { info: () => {}, warn: () => {}, error: (text) => t.log(text) },
    onActed: () => {},
    program,
  });
  t.teardown(() => deadman.end());
  await deadman.open();
  await until(() => deadman.armed);
  // The letters of its start may still be on their way.
  await sleep(2.5 * REST_BEATS * HEARTBEAT);
  const asked = () => readFileSync(letters, 'utf8').length;
  const before = asked();
  const since = performance.now();
  await until(() => asked() >= before + 5);
  const beats = (performance.now() - since) / HEARTBEAT;
  t.true(beats >= 4 * REST_BEATS - 1, `5 times within ${beats.toFixed(0)} heartbeats`);
});
