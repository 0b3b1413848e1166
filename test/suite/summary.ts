// Writes the end of a test run: the omitted parts, times, skipped tests, failures and counts.
import { FAILURES } from './failure-logs.ts';
import type { Part } from './parts.ts';
import { isFailure, type Result } from './results.ts';
import type { BatchRun } from './suite.ts';
import { describeTimes, TIMES } from './times.ts';

/** The characters for the cause of one failure, and for all causes. More would push the titles out of a cut log. */
const CAUSE_MAX = 1_000;
const CAUSES_MAX = 8_000;

/** A file with more skipped tests than this gets one line for all of them. */
const TITLES_MAX = 10;

export interface Run {
  readonly runs: readonly BatchRun[];
  readonly leftOut: readonly Part[];
  readonly seed: number;
  readonly isStrict: boolean;
}

/** The last line of the text has the counts. .ci/run reads it. */
export function summarize(run: Run): { readonly text: string; readonly hasFailed: boolean } {
  const results = run.runs.flatMap((one) => one.results);
  const passed = results.filter(({ outcome }) => outcome === 'passed');
  const skipped = results.filter(({ outcome }) => outcome === 'skipped');
  const forbidden = run.isStrict ? skipped : [];
  const failed = results.filter(isFailure);
  const room = Math.min(CAUSE_MAX, Math.floor(CAUSES_MAX / failed.length));
  const failures = [
    ...failed.map((result) => describeFailure(result, room)),
    ...forbidden.map((result) => `${nameOf(result)} (skipped in a strict run)`),
  ];
  if (passed.length === 0 && failures.length === 0) failures.push('no test has run');
  const counts = [`${passed.length} passed`, `${failures.length} failed`];
  if (skipped.length > forbidden.length)
    counts.push(`${skipped.length - forbidden.length} skipped`);
  const lines = [
    ...section(
      'Other parts, most of which need root and packages (see docs/development/TESTING.md):',
      run.leftOut.map(describePart),
    ),
    ...section(`Minutes (every test is in ${TIMES}):`, describeTimes(run.runs)),
    ...skippedSections(skipped),
    ...section(`Failed, with KOI_SEED=${run.seed} (the logs are in ${FAILURES}):`, failures),
    counts.join(', '),
  ];
  return { text: `${lines.join('\n')}\n`, hasFailed: failures.length > 0 };
}

function section(heading: string, lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : [heading, ...lines.map((line) => `  ${line}`), ''];
}

export function describePart({ name, tests }: Part): string {
  return `${name}: ${tests}`;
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
