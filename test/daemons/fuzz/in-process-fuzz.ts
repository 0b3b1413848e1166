// Runs cases of the fuzzer against simulated clusters, until enough messages were sent or something forbidden
// has happened. A failing case is reduced, and printed with the command that repeats it.
import * as fc from 'fast-check';
import { type FuzzCase, OUTSIDERS, outsiderCase, TRAITORS, traitorCase } from './fuzz-case.ts';
import type { OneCase, Play } from './fuzz-command-line.ts';
import { playFuzzRun } from './fuzz-run.ts';
import { HostileTally } from './hostile-tally.ts';
import { replayTraffic } from './replay-traffic.ts';
import { describeStep } from './step-text.ts';

/** The most steps of one case. */
const STEPS_MAX = 4_000;

/** How long a failing case may be reduced, in milliseconds. */
const SHRINKING_MAX = 120_000;

/** The shares of the messages from untrusted speakers, from hostile members, and from repetitions. */
const SHARES: Readonly<Record<Play, number>> = { outsiders: 0.5, traitors: 0.25, replays: 0.25 };

/** The result of one kind of case. */
export interface PlayResult {
  readonly play: Play;
  readonly tally: HostileTally;
  /** A description of the failure, and how to repeat it. Empty if there was none. */
  readonly failure: readonly string[];
}

/** Runs cases until this many messages were sent. */
export async function fuzzInProcess(
  messages: number,
  seed: number,
  say: (line: string) => void,
): Promise<readonly PlayResult[]> {
  const results: PlayResult[] = [];
  for (const play of ['outsiders', 'traitors', 'replays'] as const) {
    const began = performance.now();
    const wanted = Math.ceil(messages * SHARES[play]);
    const result =
      play === 'replays' ? fuzzReplays(wanted, seed) : await fuzzCases(play, wanted, seed);
    results.push(result);
    const seconds = (performance.now() - began) / 1_000;
    say(`${result.tally.describe(`in process, ${play}`)} in ${seconds.toFixed(0)} s`);
    for (const line of result.failure) say(line);
  }
  return results;
}

/** Repeats one case from its printed description. */
export async function playCase({ play, seed, path }: OneCase): Promise<readonly string[]> {
  const tally = new HostileTally();
  if (play === 'replays') {
    const broken = replayTraffic(seed, tally);
    return broken === undefined ? [] : [broken];
  }
  const details = await checkOne(play, seed, tally, path);
  return details.failed ? failureOf(play, seed, details) : [];
}

function fuzzReplays(wanted: number, first: number): PlayResult {
  const tally = new HostileTally();
  for (let seed = first; tally.messages < wanted; seed += 1) {
    const broken = replayTraffic(seed, tally);
    if (broken === undefined) continue;
    const again = `npm run fuzz -- --play replays --seed ${seed}`;
    return { play: 'replays', tally, failure: [`FAILED: ${broken}`, `  again: ${again}`] };
  }
  return { play: 'replays', tally, failure: [] };
}

async function fuzzCases(
  play: 'outsiders' | 'traitors',
  wanted: number,
  first: number,
): Promise<PlayResult> {
  const tally = new HostileTally();
  for (let seed = first; tally.messages < wanted; seed += 1) {
    const details = await checkOne(play, seed, tally);
    if (details.failed) return { play, tally, failure: failureOf(play, seed, details) };
  }
  return { play, tally, failure: [] };
}

/** Runs one case from a seed. */
async function checkOne(
  play: 'outsiders' | 'traitors',
  seed: number,
  tally: HostileTally,
  path?: string,
): Promise<fc.RunDetails<[FuzzCase]>> {
  const outside = play === 'outsiders';
  const cases = outside ? outsiderCase(STEPS_MAX) : traitorCase(STEPS_MAX);
  const speakers = outside ? OUTSIDERS : TRAITORS;
  const property = fc.property(cases, async (given) => {
    const { offence } = await playFuzzRun(given, { speakers, tally, trusted: !outside });
    if (offence !== undefined) throw new Error(offence);
  });
  const details = Promise.withResolvers<fc.RunDetails<[FuzzCase]>>();
  await fc.assert(property, {
    seed,
    numRuns: 1,
    noDefaultPlugins: true,
    plugins: [
      fc.interruptAfterTimeLimit(SHRINKING_MAX),
      () => ({ onAllRunsComplete: details.resolve }),
    ],
    ...(path === undefined ? {} : { path, endOnFailure: true }),
  });
  return details.promise;
}

function failureOf(
  play: Play,
  seed: number,
  { counterexample, counterexamplePath, errorInstance }: fc.RunDetails<[FuzzCase]>,
): readonly string[] {
  const [found] = counterexample ?? [];
  const why = errorInstance instanceof Error ? errorInstance.message : String(errorInstance);
  return [
    `FAILED: ${why}`,
    `  again: npm run fuzz -- --play ${play} --seed ${seed} --path ${counterexamplePath ?? ''}`,
    ...(found?.steps ?? []).map((step) => `  ${describeStep(step, play)}`),
  ];
}
