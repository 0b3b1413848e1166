// Lists the written stories, checks whether each one gives the trace in its file, and writes new traces to the file
// if asked. A story that breaks a promise is never rewritten.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { diff } from './scenario-diff.ts';
import { play } from './scenario-play.ts';
import { parseScenario, ScenarioRefusal, withTraces } from './scenario-text.ts';

const FOLDER = fileURLToPath(new URL('../stories', import.meta.url));
const ENDING = '.txt';

/** The result of checking one file. */
export interface Verdict {
  readonly name: string;
  /** What is wrong, as text for people; empty if the story matches its file. */
  readonly complaints: readonly string[];
  /** Whether the file has been rewritten with new traces. */
  readonly rewritten: boolean;
  readonly simulated: number;
  /** The commands and events with their times, for people. */
  readonly timed: readonly string[];
}

/** The names of all stories. */
export function scenarioNames(folder = FOLDER): readonly string[] {
  return readdirSync(folder)
    .filter((file) => file.endsWith(ENDING))
    .map((file) => file.slice(0, -ENDING.length))
    .sort();
}

/** Whether a service of the story has a database agent. */
export function hasAgent(name: string): boolean {
  const text = readFileSync(join(FOLDER, `${name}${ENDING}`), 'utf8');
  return /^cluster .*\b(commits=|redis|pgbouncer)/m.test(text);
}

/** Plays one story. With `rewrite`, new traces are written to its file if every promise was kept. */
export function review(name: string, rewrite: boolean, folder = FOLDER): Verdict {
  const path = join(folder, `${name}${ENDING}`);
  const at = (line: number) => `test/sim/stories/${name}${ENDING}:${line}`;
  const text = readFileSync(path, 'utf8');
  try {
    const scenario = parseScenario(name, text);
    const { traces, faults, simulated, timed } = play(scenario);
    const differences = scenario.blocks.flatMap(({ trace, traceAt }, index) => {
      const found = traces[index];
      if (found === undefined || found.join('\n') === trace.join('\n')) return [];
      return [`${at(traceAt)}: another trace than expected`, ...diff(trace, found)];
    });
    const broken = faults.map((fault) => `${at(fault.line)}: ${fault.text}`);
    if (broken.length > 0) {
      return { name, complaints: [...broken, ...differences], rewritten: false, simulated, timed };
    }
    if (differences.length === 0)
      return { name, complaints: [], rewritten: false, simulated, timed };
    if (!rewrite) {
      const advice = `to accept this: npm run scenarios -- --rewrite ${name}, and review the diff`;
      return { name, complaints: [...differences, advice], rewritten: false, simulated, timed };
    }
    writeFileSync(path, withTraces(scenario, traces));
    return { name, complaints: [], rewritten: true, simulated, timed };
  } catch (error) {
    if (!(error instanceof ScenarioRefusal)) throw error;
    return {
      name,
      complaints: [`${at(error.line)}: ${error.message}`],
      rewritten: false,
      simulated: 0,
      timed: [],
    };
  }
}
