// Plays combinations in processes of their own. So one cluster's slow calls do not delay another's client, and each
// has its own mounts, which end with it.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import type { Combination } from './plan/combination.ts';
import type { Request } from './plan/takeover-command-line.ts';
import type { Result } from './plan/takeover-summary.ts';

/** What a worker gets. It answers each with a `Result`. */
export interface Order {
  readonly combination: Combination;
  readonly judgesTimes: boolean;
}

type Run = Omit<Request, 'action'>;

/** Returns the results in the order of their numbers. */
export async function playAll(
  run: Run,
  tell: (result: Result) => void,
): Promise<readonly Result[]> {
  const left = run.combinations.toSorted((one, other) => one.layout.localeCompare(other.layout));
  const results: Result[] = [];
  // A change of the layout needs a new cluster, so the workers take from both ends.
  const takeFor = (worker: number) => () => (worker % 2 === 0 ? left.shift() : left.pop());
  const workers = Array.from({ length: Math.min(run.parallel, left.length) }, (_, worker) =>
    work(takeFor(worker), run.judgesTimes, (result) => {
      results.push(result);
      tell(result);
    }),
  );
  await Promise.all(workers);
  return results.toSorted((one, other) => one.combination.number - other.combination.number);
}

async function work(
  take: () => Combination | undefined,
  judgesTimes: boolean,
  tell: (result: Result) => void,
): Promise<void> {
  const program = join(import.meta.dirname, 'takeover-worker.ts');
  const worker = spawn('unshare', ['--mount', '--', process.execPath, program], {
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
  });
  const orderNext = (): void => {
    const combination = take();
    if (combination === undefined) worker.disconnect();
    else worker.send({ combination, judgesTimes } satisfies Order);
  };
  worker.on('message', (result: Result) => {
    tell(result);
    orderNext();
  });
  orderNext();
  const [code, signal] = await once(worker, 'exit');
  if (code !== 0) throw new Error(`a worker has ended with ${signal ?? code}`);
}
