// Plays one written story: runs its commands in a simulation with all checkers, collects the trace, and checks the
// story's promises.
import { CutBook } from './cut-book.ts';
import { DiskBook } from './disk-book.ts';
import { perform } from './scenario-command.ts';
import type { Scene } from './scenario-form.ts';
import { parseCluster } from './scenario-plan.ts';
import { promiseOf, type ScenarioPromise } from './scenario-promise.ts';
import { ScenarioStage } from './scenario-stage.ts';
import { type Line, type Scenario, ScenarioRefusal } from './scenario-text.ts';

/** The result of a story. */
export interface Performance {
  /** The trace of each block; undefined if the story ended before that block. */
  readonly traces: readonly (readonly string[] | undefined)[];
  /** The commands and events with their times, for people. */
  readonly timed: readonly string[];
  /** Refused commands and broken promises, by line number; 0 if no line is responsible. */
  readonly faults: readonly { readonly line: number; readonly text: string }[];
  /** Simulated time, in milliseconds. */
  readonly simulated: number;
}

interface Watched {
  readonly sentence: Line;
  readonly promise: ScenarioPromise;
}

/** Plays a story to its end, or until a checker finds a broken promise. */
export function play(scenario: Scenario): Performance {
  const [first, ...others] = scenario.blocks;
  const [cluster, ...rest] = first?.commands ?? [];
  if (first === undefined || cluster === undefined || !/^cluster\b/.test(cluster.text)) {
    const text = 'a story begins with the command "cluster"';
    return { traces: [], timed: [], faults: [{ line: cluster?.number ?? 1, text }], simulated: 0 };
  }
  const blocks = [{ ...first, commands: rest }, ...others];
  const traces: (readonly string[])[] = [];
  const faults: { line: number; text: string }[] = [];
  let stage: ScenarioStage | undefined;
  try {
    stage = new ScenarioStage(parseCluster(cluster));
    for (const line of scenario.promises) checkNames(line, stage);
    const watched = scenario.promises.map((sentence) => watch(sentence, stage));
    const scene: Scene = {
      stage,
      cuts: new CutBook(stage.cluster),
      disks: new DiskBook(stage),
    };
    stage.chronicle.timeline.add({ kind: 'command', at: stage.sim.now, text: cluster.text });
    stage.cluster.start();
    for (const { commands } of blocks) {
      for (const line of commands) {
        checkNames(line, stage);
        performAndRecord(line, scene);
        if (stage.sim.violation === undefined) continue;
        faults.push({ line: line.number, text: stage.sim.violation });
        break;
      }
      traces.push(stage.chronicle.timeline.endBlock());
      if (faults.length > 0) break;
    }
    if (faults.length === 0) faults.push(...judge(watched));
  } catch (error) {
    if (!(error instanceof ScenarioRefusal)) throw error;
    faults.push({ line: error.line, text: error.message });
    if (stage !== undefined) traces.push(stage.chronicle.timeline.endBlock());
  }
  const timed = stage?.chronicle.timeline.describe() ?? [];
  return { traces, timed, faults, simulated: stage?.sim.now ?? 0 };
}

/** A command comes before its effects in the timeline. One that lets time pass is recorded when it ends. */
function performAndRecord(line: Line, scene: Scene): void {
  const { chronicle, sim } = scene.stage;
  const record = () => chronicle.timeline.add({ kind: 'command', at: sim.now, text: line.text });
  const takesTime = /^(run|skip) /.test(line.text);
  if (!takesTime) record();
  perform(line, scene);
  if (takesTime) record();
}

function watch(sentence: Line, stage: ScenarioStage | undefined): Watched {
  if (stage === undefined) throw new Error('there is no stage');
  const promise = promiseOf(sentence, stage);
  stage.admit(promise);
  return { sentence, promise };
}

function judge(watched: readonly Watched[]): readonly { line: number; text: string }[] {
  return watched.flatMap(({ sentence, promise }) => {
    const verdict = promise.verdict();
    if (verdict === undefined) return [];
    return [{ line: sentence.number, text: `"${sentence.text}" does not hold: ${verdict}` }];
  });
}

/** Checks that every daemon and host named in a line exists. */
function checkNames({ text, number }: Line, stage: ScenarioStage): void {
  const { electors, runners, hosts } = stage.cluster;
  const known = new Set([...electors, ...runners, ...hosts].map(({ name }) => name));
  for (const name of text.match(/\b(?:e|r|host)-[a-z]\b/g) ?? []) {
    if (!known.has(name)) throw new ScenarioRefusal(number, `there is no ${name} here`);
  }
}
