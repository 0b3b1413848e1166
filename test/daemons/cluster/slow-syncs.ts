// Slows down the syncs of real processes, as a busy disk would. It needs strace.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Duration } from '@koi/lib/base/time';
import type { ExecutionContext } from 'ava';

/** Delays each sync of a process and of its later children, until the end of the test. */
export async function delaySyncs(t: ExecutionContext, id: number, delay: Duration): Promise<void> {
  const calls = 'fsync,fdatasync';
  const filter = ['-e', `trace=${calls}`, '-e', `inject=${calls}:delay_exit=${delay}ms`];
  const tracer = spawn('strace', ['-f', '-o', '/dev/null', ...filter, '-p', `${id}`], {
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  t.teardown(() => void tracer.kill());
  const [said] = await once(tracer.stderr, 'data');
  t.regex(`${said}`, /attached/);
}
