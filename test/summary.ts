// Writes the end of a test run: the omitted parts, times, skipped tests, failures and counts.
import { PARTS, type Part } from './parts.ts';
import { isFailure, type Result } from './results.ts';
import { SEED } from './seed.ts';
import type { LaneRun } from './suite.ts';
import { describeTimes } from './times.ts';

/** Gets the duration of every file and test. */
export const TIMES_FILE = 'dist/test-times.tsv';

/** The characters for the cause of one failure, and for all causes. More would push the titles out of a cut log. */
const CAUSE_MAX = 1_000;
const CAUSES_MAX = 8_000;

/** A file with more skipped tests than this gets one line for all of them. */
const TITLES_MAX = 10;

export interface Run {
  readonly runs: readonly LaneRun[];
  /** The parts that ran. */
  readonly parts: readonly Part[];
  readonly isStrict: boolean;
}

/** The last line of the text has the counts. .ci/run reads it. */
export function summarize(run: Run): { readonly text: string; readonly hasFailed: boolean } {
  const results = run.runs.flatMap((one) => one.results);
  const passed = results.filter(({ outcome }) => outcome === 'passed');
  const skipped = results.filter((result) => ranNowhere(result, results));
  const forbidden = run.isStrict ? skipped : [];
  const failed = results.filter(isFailure);
  const room = Math.min(CAUSE_MAX, Math.floor(CAUSES_MAX / failed.length));
  const leftOut = PARTS.filter((part) => !run.parts.includes(part));
  const gates = run.parts.map(({ gate }) => gate);
  const missed = run.isStrict ? leftOut.filter(({ gate }) => gates.includes(gate)) : [];
  const failures = [
    ...failed.map((result) => describeFailure(result, room)),
    ...forbidden.map((result) => `${nameOf(result)} (skipped in a strict run)`),
    ...missed.map(({ name }) => `${name} (left out of a strict run)`),
  ];
  if (passed.length === 0 && failures.length === 0) failures.push('no test has run');
  const counts = [`${passed.length} passed`, `${failures.length} failed`];
  if (skipped.length > forbidden.length)
    counts.push(`${skipped.length - forbidden.length} skipped`);
  const lines = [
    ...section('Parts that were left out:', leftOut.flatMap(describePart)),
    ...section(`Minutes (every test is in ${TIMES_FILE}):`, describeTimes(run.runs, run.parts)),
    ...skippedSections(skipped),
    ...section(`Failed, with KOI_SEED=${SEED}:`, failures),
    counts.join(', '),
  ];
  return { text: `${lines.join('\n')}\n`, hasFailed: failures.length > 0 };
}

/** A test for some versions of PostgreSQL is skipped in one part, and runs in another. */
function ranNowhere({ file, title, outcome }: Result, all: readonly Result[]): boolean {
  const isRun = (other: Result) =>
    other.file === file && other.title === title && other.outcome !== 'skipped';
  return outcome === 'skipped' && !all.some(isRun);
}

function section(heading: string, lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : [heading, ...lines.map((line) => `  ${line}`), ''];
}

function describePart({ name, tests, needs }: Part): readonly string[] {
  return [`${name}: ${tests}. Needs ${needs}.`, `  KOI_TEST_ALSO=${name} npm test`];
}

function skippedSections(skipped: readonly Result[]): readonly string[] {
  return [...Map.groupBy(skipped, ({ missing }) => missing)].flatMap(([missing, results]) => {
    const names = [...Map.groupBy(results, ({ file }) => file)].flatMap(([file, own]) =>
      own.length > TITLES_MAX ? [`${file}: ${own.length} tests`] : own.map(nameOf),
    );
    if (missing === undefined) return section('Skipped without a reason:', names);
    const files = [...new Set(results.map(({ file }) => file))];
    const command = `With that, run: npx ava ${files.join(' ')}`;
    return section(`Skipped tests that need ${missing}:`, [...names, command]);
  });
}

/** `room`: the characters for its cause. */
function describeFailure(result: Result, room: number): string {
  const { variant, cause = '' } = result;
  const setting = variant === undefined ? '' : ` (with ${variant})`;
  const lines = cause.replaceAll(/^(?=.)/gm, '    ');
  const shown = lines.length > room ? `${lines.slice(0, room)}…` : lines;
  return `${nameOf(result)}${setting}\n${shown}`.trimEnd();
}

function nameOf({ file, title }: Result): string {
  return file === '' ? title : `${file}: ${title}`;
}
