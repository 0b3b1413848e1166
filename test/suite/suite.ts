// Runs batches of tests one after the other, and collects their results and times.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import type { Duration } from '@koi/lib/base/time';
import type { Batch } from './batches.ts';
import { isFailure, RESULTS_FILE, type Recording } from './results.ts';

/** Node keeps compiled code, so that the next test file and the daemons that it starts need not compile it again. */
const NODE_COMPILE_CACHE = resolve('node_modules/.cache/koi-tests');

export interface BatchRun extends Recording {
  readonly part: string;
  readonly duration: Duration;
}

interface RunOptions {
  readonly cwd?: string;
  readonly stdio: 'inherit' | 'ignore';
}

export async function runSuite(
  batches: readonly Batch[],
  options: RunOptions,
): Promise<readonly BatchRun[]> {
  const runs: BatchRun[] = [];
  for (const batch of batches) {
    const startedAt = performance.now();
    const recording = await runAva(batch, options);
    runs.push({ ...recording, part: batch.part, duration: performance.now() - startedAt });
  }
  return runs;
}

async function runAva({ command, files: paths }: Batch, options: RunOptions): Promise<Recording> {
  const [program, ...parameters] = [...command, ...paths];
  const directory = mkdtempSync(join(tmpdir(), 'koi-results-'));
  try {
    const path = join(directory, 'results.json');
    const env = { NODE_COMPILE_CACHE, ...process.env, [RESULTS_FILE]: path };
    const [code, signal] = await once(spawn(program, parameters, { ...options, env }), 'exit');
    const { results, files }: Recording = existsSync(path)
      ? JSON.parse(readFileSync(path, 'utf8'))
      : { results: [], files: [] };
    const isExplained = code === 0 ? results.length > 0 : results.some(isFailure);
    if (isExplained) return { results, files };
    const title = `\`${command.join(' ')}\` ended with ${signal ?? code}, but its results do not say why`;
    return { results: [...results, { file: '', title, outcome: 'failed' }], files };
  } finally {
    rmSync(directory, { recursive: true });
  }
}
