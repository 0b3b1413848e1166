// Runs lanes of ava one after the other, and collects their results and times.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Duration } from '@koi/lib/base/time';
import type { Lane } from './parts.ts';
import { isFailure, RESULTS_FILE, type Recording } from './results.ts';

export interface LaneRun extends Recording {
  readonly lane: string;
  readonly duration: Duration;
}

interface RunOptions {
  readonly cwd?: string;
  readonly stdio: 'inherit' | 'ignore';
}

export async function runSuite(
  lanes: readonly Lane[],
  options: RunOptions,
): Promise<readonly LaneRun[]> {
  const runs: LaneRun[] = [];
  for (const lane of lanes) {
    const startedAt = performance.now();
    const recording = await runAva(lane, options);
    runs.push({ ...recording, lane: lane.name, duration: performance.now() - startedAt });
  }
  return runs;
}

async function runAva({ command }: Lane, options: RunOptions): Promise<Recording> {
  const [program, ...parameters] = command;
  const directory = mkdtempSync(join(tmpdir(), 'koi-results-'));
  try {
    const path = join(directory, 'results.json');
    const env = { ...process.env, [RESULTS_FILE]: path };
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
