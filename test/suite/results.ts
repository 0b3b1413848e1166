// Turns the events of one run of ava into a result for each test and a duration for each file. ava.config.js records
// them in the file that RESULTS_FILE names, and suite.ts reads that file.
import { relative } from 'node:path';
import { type Missing, splitSkippedTitle } from '@koi/lib/base/needs.fixture';
import type { Duration } from '@koi/lib/base/time';
import type { ObservedRun } from 'ava/internal';
import { type AvaError, causeOf } from './failure-cause.ts';

/** The name of an environment variable. */
export const RESULTS_FILE = 'KOI_TEST_RESULTS';

/** The result of a test. Failed hooks, crashes and failed runs have one too. */
export interface Result {
  /** Empty if the failure belongs to no file. */
  readonly file: string;
  readonly title: string;
  readonly outcome: 'passed' | 'skipped' | 'failed';
  /** Absent if it has not run. */
  readonly duration?: Duration | undefined;
  /** Why a test was skipped. */
  readonly missing?: Missing;
  /** Why it has failed: the place, then the message and the values. */
  readonly cause?: string;
  /** The setting with which it ran, if its file runs in several parts. */
  readonly variant?: string | undefined;
}

export interface Recording {
  readonly results: readonly Result[];
  /** From the declaration of each file's first test to the end of its process. */
  readonly files: readonly { readonly file: string; readonly duration: Duration }[];
}

/** The fields of ava's events that matter here. ava's own type lacks several events. */
interface AvaEvent {
  readonly type: string;
  readonly testFile?: string;
  readonly title?: string;
  readonly skip?: boolean;
  readonly todo?: boolean;
  readonly knownFailing?: boolean;
  readonly duration?: Duration;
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
  return outcome === 'failed';
}

/** Resolves when the run has ended. */
export async function recordResults({ events }: ObservedRun): Promise<Recording> {
  const programs = process.env['KOI_TEST_POSTGRESQL'];
  const variant = programs && `KOI_TEST_POSTGRESQL=${programs}`;
  const { results, files } = await recordingOf(events);
  return { results: results.map((one) => ({ ...one, variant })), files };
}

async function recordingOf(events: AsyncIterable<AvaEvent>): Promise<Recording> {
  const spans = new Map<string, { readonly first: number; readonly last: number }>();
  const tests = new Map<string, Result>();
  const unfinished = new Map<string, Result>();
  const others: Result[] = [];
  for await (const event of events) {
    const { type, testFile, title = '', duration } = event;
    const file = testFile === undefined ? '' : relative(process.cwd(), testFile);
    const now = performance.now();
    if (file !== '') spans.set(file, { first: spans.get(file)?.first ?? now, last: now });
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
      tests.set(key, { file, title, outcome: outcomeOf(event), duration, ...cause });
    } else if (type === 'hook-failed') {
      others.push({ file, title, outcome: 'failed', duration, ...cause });
    } else if (CRASHES.has(type)) {
      others.push({ file, title: `ava reports ${type}`, outcome: 'failed', ...cause });
    }
  }
  // A failed hook or a crash stands for the tests that it has kept from running.
  const unexplained = [...unfinished.values()].filter(
    ({ file }) => !others.some((other) => other.file === file),
  );
  return {
    results: [...tests.values(), ...others, ...unexplained],
    files: [...spans].map(([file, { first, last }]) => ({ file, duration: last - first })),
  };
}

function outcomeOf({ type, knownFailing }: AvaEvent): Result['outcome'] {
  if (type === 'test-failed') return 'failed';
  return knownFailing === true ? 'skipped' : 'passed';
}
