// Runs commands of ava one after the other, gives the second tries that are due, and collects the results.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Command } from './parts.ts';
import { isFailure, RESULTS_FILE, type Result } from './results.ts';
import { filesToRetry } from './second-try.ts';

export interface SuiteResults {
  /** For a file that ran twice, those of the second try. */
  readonly results: readonly Result[];
  /** The missed deadlines that led to a second try. */
  readonly retried: readonly Result[];
}

interface RunOptions {
  readonly cwd?: string;
  readonly stdio: 'inherit' | 'ignore';
}

/** `secondTries`: the lines of second-tries.txt. */
export async function runSuite(
  commands: readonly Command[],
  secondTries: readonly string[],
  options: RunOptions,
): Promise<SuiteResults> {
  const first: Result[] = [];
  for (const command of commands) first.push(...(await runAva(command, options)));
  const files = filesToRetry(first, secondTries);
  if (files.length === 0) return { results: first, retried: [] };
  const second = await runAva(['ava', '--concurrency=1', '--timeout=15m', ...files], options);
  return {
    results: [...first.filter(({ file }) => !files.includes(file)), ...second],
    retried: first.filter((result) => files.includes(result.file) && isFailure(result)),
  };
}

async function runAva(command: Command, options: RunOptions): Promise<readonly Result[]> {
  const [program, ...parameters] = command;
  const directory = mkdtempSync(join(tmpdir(), 'koi-results-'));
  try {
    const path = join(directory, 'results.json');
    const env = { ...process.env, [RESULTS_FILE]: path };
    const [code, signal] = await once(spawn(program, parameters, { ...options, env }), 'exit');
    const results: Result[] = existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : [];
    const isExplained = code === 0 ? results.length > 0 : results.some(isFailure);
    if (isExplained) return results;
    const title = `\`${command.join(' ')}\` ended with ${signal ?? code}, but its results do not say why`;
    return [...results, { file: '', title, outcome: 'failed' }];
  } finally {
    rmSync(directory, { recursive: true });
  }
}
