// Tests koi-runner-stop, which systemd runs before SIGTERM: at a restart it waits until koi-runner has detached.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { ROOT } from '../../../packaging/bundles.ts';

/** A runner that exits with code 7 half a second after SIGUSR2. */
const RUNNER =
  "$SIG{USR2} = sub { select(undef, undef, undef, 0.5); exit 7 }; $| = 1; print 'up'; sleep 20";

/** Runs koi-runner-stop during a systemd job of some type, then sends SIGTERM. Returns how the runner ended. */
async function stop(t: ExecutionContext, job: string): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'koi-stop-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  const systemctl = join(folder, 'systemctl');
  writeFileSync(systemctl, `#!/bin/sh\necho '12 koi-runner.service ${job} running'\n`);
  chmodSync(systemctl, 0o755);
  const runner = spawn('perl', ['-e', RUNNER], { stdio: ['ignore', 'pipe', 'inherit'] });
  const exit = once(runner, 'exit');
  await once(runner.stdout, 'data');
  const env = { PATH: `${folder}:${process.env['PATH']}`, MAINPID: `${runner.pid}` };
  const { status } = spawnSync(join(ROOT, 'packaging/koi-runner-stop'), { env });
  t.is(status, 0);
  runner.kill('SIGTERM');
  const [code, signal] = await exit;
  return signal ?? `${code}`;
}

test('at a restart SIGTERM comes only after koi-runner has detached', async (t) => {
  t.is(await stop(t, 'restart'), '7');
});

test('at a stop it does nothing', async (t) => {
  t.is(await stop(t, 'stop'), 'SIGTERM');
});
