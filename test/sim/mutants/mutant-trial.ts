// Plays a story for a mutant. The worker loads this file anew for each mutant, with the changed code below it.
import { readFileSync } from 'node:fs';
import { play } from '../scenarios/scenario-play.ts';
import { parseScenario } from '../scenarios/scenario-text.ts';
import { isPromise } from '../simulation/promises.ts';
import type { Outcome } from './mutant.ts';

/** The story's traces are not compared here: only its promises and the checkers matter. */
export function tryOut(story: string): Outcome {
  const path = new URL(`../stories/${story}.txt`, import.meta.url);
  const scenario = parseScenario(story, readFileSync(path, 'utf8'));
  const promised = new Set(scenario.promises.map(({ number }) => number));
  const { faults } = play(scenario);
  const broken = faults.filter(({ line, text }) => promised.has(line) || isPromise(text));
  const [other] = faults.filter((fault) => !broken.includes(fault));
  return { broken: broken.map(({ text }) => text), breakdown: other?.text };
}
