// Tests that scripts inherit nothing unusual from koi-runner, such as open files or a priority.

import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { until } from '@koi/lib/base/until.fixture';
import test from 'ava';
import { DeadmanStage } from '../lost-lease/deadman-stage.fixture.ts';

const RUNNER = fileURLToPath(new URL('../script/script-process.fixture.ts', import.meta.url));

/** A script that prints what it has inherited. */
const TELLS = `
echo files $(ls /proc/self/fd)
echo limit $(ulimit -S -n)
echo score $(cat /proc/self/oom_score_adj)
echo nice $(nice)
echo terminal $(cut -d' ' -f7 /proc/$$/stat)
`;

const FRESH = ['files 0 1 2 3', 'limit 777', 'score 0', 'nice 0', 'terminal 0'];

/** Raising a priority needs a right that a container may lack. */
const asRoot = spawnSync('nice', ['-n', '-1', 'true'], { encoding: 'utf8' }).stderr === '';

test('a script inherits nothing unusual, even if koi-runner was started with it', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'koi-fresh-'));
  const services = join(directory, 'services');
  mkdirSync(join(services, 'web'), { recursive: true });
  writeFileSync(join(services, 'web/start'), `#!/bin/sh\n${TELLS}`, { mode: 0o755 });
  const lines = [
    'exec 20<"$0" 150<"$0" 200>/dev/null',
    'ulimit -S -n 777',
    'export KOI_OPEN_FILES=777',
    asRoot ? 'echo -500 >/proc/self/oom_score_adj 2>/dev/null; renice -n -5 -p $$ >/dev/null' : '',
    'exec "$@"',
  ];
  const command = [process.execPath, RUNNER, join(directory, 'state'), services, 'web', 'start'];
  const child = spawn('/bin/bash', ['-c', lines.join('\n'), '/bin/sh', ...command], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  t.teardown(async () => {
    child.kill('SIGKILL');
    await rm(directory, { recursive: true });
  });
  const told: string[] = [];
  for await (const line of createInterface({ input: child.stdout })) {
    told.push(line);
    if (line.startsWith('terminal')) break;
  }
  t.deepEqual(told, FRESH);
});

test('scripts that koi-deadman runs inherit no open files', async (t) => {
  const stage = new DeadmanStage();
  t.teardown(() => stage.close());
  const said = join(stage.directory, 'said');
  const host = await stage.host({ demoteGrace: 3_000 });
  const demote = `( ${TELLS} ) >'${said}'; note end`;
  await host.ask({ kind: 'watch', services: [stage.service('web', { demote })] });
  await host.ask({ kind: 'lease', epoch: 7, length: 200 });
  host.signal('SIGKILL');
  t.deepEqual(await stage.outcomes(), { web: 'demoted' });
  await until(() => stage.noteAt('web demote end'));
  const { stdout } = spawnSync('head', ['-n', '1', said], { encoding: 'utf8' });
  t.is(stdout, 'files 0 1 2 3\n');
});
