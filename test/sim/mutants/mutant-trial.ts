// Runs seeds or a story. The worker loads this file anew for each mutant, with the changed code below it.
import { readFileSync } from 'node:fs';
import { DATABASE_EVERY, DATABASE_REMAINDER } from '../plan/database-plan.ts';
import type { Trouble } from '../plan/run-excerpt.ts';
import { simulate } from '../runs/simulate.ts';
import { play } from '../scenarios/scenario-play.ts';
import { parseScenario } from '../scenarios/scenario-text.ts';
import { isPromise } from '../simulation/promises.ts';
import { breach, type Trap, type TrialLine, type TrialOrder } from './mutant.ts';

function* runs(trap: Trap): Generator<TrialLine> {
  if ('scenario' in trap) {
    yield tell(trap.scenario);
    return;
  }
  const { from, count, grouped = false, database = false, proxies = false } = trap.seeds;
  const without: Trouble[] = grouped || database ? [] : ['groups', 'database'];
  if (!proxies) without.push('proxies');
  for (let index = 0; index < count; index += 1) {
    const seed = database ? (from + index) * DATABASE_EVERY + DATABASE_REMAINDER : from + index;
    const { violation } = simulate(seed, { traced: false, excerpt: { without } });
    const kept = violation === undefined || !isPromise(violation);
    yield {
      run: `${seed}`,
      broken: kept ? [] : [violation],
      breakdown: kept ? violation : undefined,
    };
  }
}

/** Plays a story. Its traces are not compared here: only its promises and the checkers matter. */
function tell(name: string): TrialLine {
  const path = new URL(`../../scenarios/${name}.txt`, import.meta.url);
  const scenario = parseScenario(name, readFileSync(path, 'utf8'));
  const promised = new Set(scenario.promises.map(({ number }) => number));
  const { faults } = play(scenario);
  const broken = faults.filter(({ line, text }) => promised.has(line) || isPromise(text));
  const [other] = faults.filter((fault) => !broken.includes(fault));
  return { run: name, broken: broken.map(({ text }) => text), breakdown: other?.text };
}

/** Runs until the promise is broken. */
export function tryOut({ trap, promise }: TrialOrder): readonly TrialLine[] {
  const lines: TrialLine[] = [];
  for (const line of runs(trap)) {
    lines.push(line);
    if (promise !== undefined && breach(line, promise) !== undefined) break;
  }
  return lines;
}
