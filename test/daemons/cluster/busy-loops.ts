// Makes a host busy with endless loops, each in its own session like real programs. They end when the test ends
// them, when this process ends, or after a fixed amount of CPU time.
import { spawn } from 'node:child_process';
import { ordinary } from './daemon-settings.ts';

/** The limit for each loop in seconds of CPU time. In an hour, 32 loops on two processors use 225 each. */
const cpuMax = 600;

const loop = `ulimit -t ${cpuMax}
while kill -0 "$1" 2>/dev/null; do
  i=0
  while [ $i -lt 100000 ]; do i=$((i + 1)); done
done`;

/** Starts loops. Returns a function that ends them. */
export function startBusyLoops(count: number): () => void {
  // This process may have a real-time priority, which the loops must not inherit.
  const [command = '', ...words] = [...ordinary, 'sh', '-c', loop, 'sh', String(process.pid)];
  const loops = Array.from({ length: count }, () =>
    spawn(command, words, { detached: true, stdio: 'ignore' }),
  );
  return () => {
    for (const child of loops) child.kill('SIGKILL');
  };
}
