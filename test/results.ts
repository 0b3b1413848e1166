// Turns the events of one run of ava into a result for each test. ava.config.js records them in the file that
// RESULTS_FILE names, and run-parts.ts reads that file.
import { writeFileSync } from 'node:fs';
import { relative } from 'node:path';
import { type Missing, splitSkippedTitle } from '@koi/lib/base/needs.fixture';
import type { ObservedRun } from 'ava/internal';
import { MissedDeadline } from './deadline.ts';
import { type AvaError, causeOf } from './failure-cause.ts';

/** The name of an environment variable. */
export const RESULTS_FILE = 'KOI_TEST_RESULTS';

/** The result of a test. Failed hooks, crashes and failed runs have one too. */
export interface Result {
  /** Empty if the failure belongs to no file. */
  readonly file: string;
  readonly title: string;
  readonly outcome: 'passed' | 'skipped' | 'missed-deadline' | 'failed';
  /** Why a test was skipped. */
  readonly missing?: Missing;
  /** Why it has failed: the place, then the message and the values. */
  readonly cause?: string;
  /** The setting with which it ran, if its file runs in several parts. */
  readonly variant?: string;
}

/** The fields of ava's events that matter here. ava's own type lacks several events. */
interface AvaEvent {
  readonly type: string;
  readonly testFile?: string;
  readonly title?: string;
  readonly skip?: boolean;
  readonly todo?: boolean;
  readonly knownFailing?: boolean;
  readonly err?: AvaError;
}

/** Events that fail a run outside a test or hook. */
const CRASHES: ReadonlySet<string> = new Set([
  'internal-error',
  'interrupt',
  'missing-ava-import',
  'process-exit',
  'shared-worker-error',
  'timeout',
  'uncaught-exception',
  'unhandled-rejection',
  'worker-failed',
]);

export function isFailure({ outcome }: Result): boolean {
  return outcome === 'failed' || outcome === 'missed-deadline';
}

/** Writes the results as JSON when the run has ended. */
export async function recordResults({ events }: ObservedRun, path: string): Promise<void> {
  const programs = process.env['KOI_TEST_POSTGRESQL'];
  const variant = programs && `KOI_TEST_POSTGRESQL=${programs}`;
  const results = (await resultsOf(events)).map((result) => ({ ...result, variant }));
  writeFileSync(path, JSON.stringify(results));
}

async function resultsOf(events: AsyncIterable<AvaEvent>): Promise<readonly Result[]> {
  const tests = new Map<string, Result>();
  const unfinished = new Map<string, Result>();
  const others: Result[] = [];
  for await (const event of events) {
    const { type, testFile, title = '' } = event;
    const file = testFile === undefined ? '' : relative(process.cwd(), testFile);
    const key = `${file}: ${title}`;
    const cause = event.err === undefined ? {} : { cause: causeOf(event.err) };
    if (type === 'declared-test') {
      // A test remains skipped unless it is selected, so one that `test.only` hides is listed too.
      tests.set(key, { file, outcome: 'skipped', ...splitSkippedTitle(title) });
    } else if (type === 'selected-test' && event.skip !== true && event.todo !== true) {
      tests.delete(key);
      unfinished.set(key, { file, title, outcome: 'failed' });
    } else if (type === 'test-passed' || type === 'test-failed') {
      unfinished.delete(key);
      tests.set(key, { file, title, outcome: outcomeOf(event), ...cause });
    } else if (type === 'hook-failed') {
      others.push({ file, title, outcome: outcomeOf(event), ...cause });
    } else if (CRASHES.has(type)) {
      others.push({ file, title: `ava reports ${type}`, outcome: 'failed', ...cause });
    }
  }
  // A failed hook or a crash stands for the tests that it has kept from running.
  const unexplained = [...unfinished.values()].filter(
    ({ file }) => !others.some((other) => other.file === file),
  );
  return [...tests.values(), ...others, ...unexplained];
}

function outcomeOf({ type, knownFailing, err }: AvaEvent): Result['outcome'] {
  if (type === 'test-passed') return knownFailing === true ? 'skipped' : 'passed';
  const isThrown = !err?.assertion;
  const isDeadline = isThrown && err?.stack?.startsWith(`${MissedDeadline.prototype.name}: `);
  return isDeadline === true ? 'missed-deadline' : 'failed';
}
