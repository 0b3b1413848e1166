// Runs koi-compare as an ordinary process with a low priority.
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { deserialize, serialize } from 'node:v8';
import { type Duration, describeDuration } from '@koi/lib/base/time';
import { SCRIPT_PATH } from '@koi/lib/config/script-check';
import { asOrdinaryProcess } from '@koi/lib/daemon/scheduling';
import type { SurveyOrder, SurveyResult } from './survey-order.ts';

/** The timeout of one round. It is long, because the first round reads every file. */
const ROUND_MAX: Duration = 600_000;

const OUTPUT_MAX = 256 * 1_024 ** 2;

function findProgram(): string {
  const bundle = join(import.meta.dirname, 'koi-compare.js');
  return existsSync(bundle) ? bundle : join(import.meta.dirname, '../../compare-main.ts');
}

/** Runs koi-compare, and returns one result for each order. If the program fails, every result is that failure. */
export function runSurveys(
  orders: readonly SurveyOrder[],
  signal: AbortSignal,
): Promise<readonly SurveyResult[]> {
  const node = [process.execPath, '--no-warnings', '--single-threaded', findProgram()];
  const [program, ...words] = asOrdinaryProcess(['nice', ...node]);
  const { DPKG_ADMINDIR } = process.env;
  const options = {
    cwd: '/',
    env: { PATH: SCRIPT_PATH, DPKG_ADMINDIR },
    encoding: 'buffer',
    maxBuffer: OUTPUT_MAX,
    timeout: ROUND_MAX,
    killSignal: 'SIGKILL',
    signal,
  } as const;
  return new Promise((resolve) => {
    const child = execFile(program, words, options, (error, output, errors) => {
      if (error === null) return resolve(deserialize(output));
      const cause = error.killed
        ? `it did not finish within ${describeDuration(ROUND_MAX)}`
        : (errors.toString().match(/.*Error.*/)?.[0] ??
          `it exited with ${error.signal ?? error.code}`);
      resolve(orders.map(() => ({ kind: 'failed', problem: `koi-compare failed: ${cause}` })));
    });
    // If the program does not read its input, the callback gets the reason.
    child.stdin?.on('error', () => {}).end(serialize(orders));
  });
}
