// Runs pgbench: to fill a database, to keep its primary busy, and to measure its speed.
import { execFile, spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import type { Duration } from '@koi/lib/base/time';
import type { TestNetwork } from '../../daemons/cluster/test-network.ts';
import { BIN } from '../../databases/postgresql/postgres-files.ts';

/** Each unit has 15 MB. A small scale is for trying the bench itself. */
const SCALE = Number(process.env['KOI_BENCH_SCALE'] ?? 70);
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

export async function fillDatabase(
  network: TestNetwork,
  primary: string,
  scale = SCALE,
): Promise<void> {
  await promisify(execFile)(
    ...pgbench(network, primary, '--initialize', '--quiet', `--scale=${scale}`),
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

export interface Speed {
  /** Transactions a second. */
  readonly rate: number;
  /** Of each transaction. */
  readonly latencies: readonly Duration[];
}

/** The 99th percentile of the latencies. */
export function tailOf({ latencies }: Pick<Speed, 'latencies'>): Duration {
  const sorted = latencies.toSorted((one, other) => one - other);
  return sorted[Math.floor(sorted.length * 0.99)] ?? Number.NaN;
}

/** Lets clients write as fast as they can. Throws if one of them loses its connection. */
export async function measureSpeed(
  network: TestNetwork,
  primary: string,
  clients: number,
  seconds: number,
): Promise<Speed> {
  // The log must not compete for the servers' disk.
  const logs = mkdtempSync('/dev/shm/koi-pgbench-');
  try {
    const { stdout } = await promisify(execFile)(
      ...pgbench(
        network,
        primary,
        '--no-vacuum',
        `--client=${clients}`,
        `--time=${seconds}`,
        '--log',
      ),
      { cwd: logs, timeout: SECONDS_MAX * 1_000 },
    );
    const rate = Number(/^tps = ([\d.]+)/m.exec(stdout)?.[1]);
    const latencies = readdirSync(logs)
      .flatMap((name) => readFileSync(join(logs, name), 'utf8').trimEnd().split('\n'))
      .map((line) => Number(line.split(' ')[2]) / 1_000);
    if (!rate) throw new Error(`pgbench has measured nothing: ${stdout}`);
    return { rate, latencies };
  } finally {
    rmSync(logs, { recursive: true });
  }
}
