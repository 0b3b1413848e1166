// Fills a database with 1 GB, and keeps its primary busy with pgbench.
import { execFile, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import type { TestNetwork } from '../../cluster/test-network.ts';
import { BIN } from './server-hosts.ts';

/** Each unit has 15 MB. A small scale is for trying the bench itself. */
const SCALE = process.env['KOI_BENCH_SCALE'] ?? '70';
const CLIENTS = 4;

/** The seconds with transactions before a fault. */
const WARM_UP_SECONDS = 5;

/** pgbench ends by itself after this many seconds, even if nobody ends it. */
const SECONDS_MAX = 300;

export interface Load {
  /** Transactions in the last second before the fault. */
  readonly rate: number;
  end(): void;
}

function pgbench(network: TestNetwork, primary: string, ...words: readonly string[]) {
  const source = `host=${network.addressOf(primary)} user=app dbname=postgres`;
  const [program = '', ...parameters] = [
    ...network.enter('client'),
    `${BIN}/pgbench`,
    ...words,
    source,
  ];
  return [program, parameters] as const;
}

export async function fillDatabase(network: TestNetwork, primary: string): Promise<void> {
  await promisify(execFile)(
    ...pgbench(network, primary, '--initialize', '--quiet', `--scale=${SCALE}`),
    { timeout: SECONDS_MAX * 1_000 },
  );
}

/** Starts clients that write as fast as they can. Resolves when they have done so for a while. */
export async function startLoad(network: TestNetwork, primary: string): Promise<Load> {
  const words = ['--no-vacuum', '--progress=1', `--client=${CLIENTS}`, `--time=${SECONDS_MAX}`];
  const child = spawn(...pgbench(network, primary, ...words), {
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  const said: string[] = [];
  let seconds = 0;
  for await (const line of createInterface({ input: child.stderr })) {
    said.push(line);
    const rate = Number(/ ([\d.]+) tps/.exec(line)?.[1] ?? 0);
    if (rate > 0) seconds += 1;
    if (seconds < WARM_UP_SECONDS) continue;
    child.stderr.resume();
    return { rate, end: () => void child.kill('SIGKILL') };
  }
  throw new Error(`pgbench has ended too early: ${said.slice(-5).join('\n')}`);
}
