// The fuzzer's program: it sends hostile messages to production code, in the simulator and to real daemons, and
// counts their effects.
import { FUZZ_USAGE, type Fuzzing, understandFuzz } from './fuzz-command-line.ts';
import { HostileTally } from './hostile-tally.ts';
import { fuzzInProcess, playCase } from './in-process-fuzz.ts';
import { fuzzLive, type LiveResult, type LiveTarget } from './live-fuzz.ts';
import { rogueTrial } from './rogue-trial.ts';

function say(line: string): void {
  console.log(line);
}

/** The share of a long run for real daemons, which handle a few hundred messages a second. */
const LIVE_SHARE = 0.15;

const LIVE_TARGETS: readonly LiveTarget[] = ['elector', 'runner', 'admin'];

/** The shares for the parts of real daemons. Calls of the admin API are the slowest. */
const LIVE_SHARES: Readonly<Record<LiveTarget, number>> = {
  elector: 0.45,
  runner: 0.5,
  admin: 0.05,
};

type LiveFuzzing = (messages: number, seed: number) => Promise<Omit<LiveResult, 'target'>>;

/** Runners are tested too. */
function partsOf(
  target: LiveTarget,
): readonly { readonly name: string; readonly share: number; readonly fuzzing: LiveFuzzing }[] {
  const fuzzing: LiveFuzzing = (messages, seed) => fuzzLive(target, messages, seed);
  if (target !== 'runner') return [{ name: target, share: 1, fuzzing }];
  return [
    { name: 'electors by runners', share: 0.7, fuzzing },
    { name: 'a runner and an elector by a rogue elector', share: 0.3, fuzzing: rogueTrial },
  ];
}

async function fuzz({ messages, seed, target }: Fuzzing): Promise<number> {
  const total = new HostileTally();
  let failed = false;
  if (target === undefined || target === 'in-process') {
    const share = target === undefined ? 1 - LIVE_SHARE : 1;
    for (const { tally, failure } of await fuzzInProcess(messages * share, seed, say)) {
      total.add(tally);
      failed ||= failure.length > 0;
    }
  }
  for (const live of LIVE_TARGETS) {
    if (target !== undefined && target !== live) continue;
    const share = target === undefined ? LIVE_SHARE * LIVE_SHARES[live] : 1;
    for (const run of partsOf(live)) {
      const { name, fuzzing } = run;
      const { tally, failure, figures } = await fuzzing(
        Math.ceil(messages * share * run.share),
        seed,
      );
      say(tally.describe(`real daemons, ${name}`));
      for (const line of [...figures.map((figure) => `  ${figure}`), ...failure]) say(line);
      total.add(tally);
      failed ||= failure.length > 0;
    }
  }
  say(total.describe('in all'));
  for (const line of total.sentences(12)) say(`  ${line}`);
  return failed ? 1 : 0;
}

const request = understandFuzz(process.argv.slice(2));
switch (request.kind) {
  case 'help':
    say(FUZZ_USAGE);
    break;
  case 'refused':
    console.error(`fuzz: ${request.sentence}\n\n${FUZZ_USAGE}`);
    process.exitCode = 2;
    break;
  case 'case': {
    const failure = await playCase(request);
    for (const line of failure) say(line);
    if (failure.length === 0) say('nothing happened that must not');
    process.exitCode = failure.length > 0 ? 1 : 0;
    break;
  }
  case 'fuzz':
    process.exitCode = await fuzz(request);
    break;
}
