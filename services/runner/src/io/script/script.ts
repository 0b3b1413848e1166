// Runs the scripts of services as real processes. Each has its own process group and a wrapper that survives
// this process. No call waits: the core gets each result as an input.
import { rmSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { messageOf } from '@koi/lib/base/caught-error';
import { uptime } from '@koi/lib/loop/uptime';
import type { FolderEntry } from '@koi/lib/services/service-place';
import type { Effect } from '../../core/facts/effect.ts';
import type { Input, ScriptEnd } from '../../core/facts/input.ts';
import { killNamed } from '../process/cgroup-place.ts';
import { whenGone } from '../process/when-gone.ts';
import type { RunDirectory } from './run-directory.ts';
import { GOOD_CODES, recordedEnd } from './script-end.ts';
import { type ScriptPlanOptions, ScriptPlans } from './script-plan.ts';
import { ScriptRun } from './script-run.ts';
import { openScriptState, type ScriptState, type ScriptStateOptions } from './script-state.ts';

export type ScriptOrder = Omit<Extract<Effect, { kind: 'run' }>, 'kind'>;

/** A script that an earlier process has started. */
export type KnownScript = Pick<ScriptOrder, 'run' | 'service' | 'action'>;

export type ScriptEvent = Extract<
  Input,
  { kind: 'script-started' | 'script-ended' | 'killed' | 'status-wanted' }
>;

export interface ScriptRunnerOptions extends ScriptStateOptions, ScriptPlanOptions {
  /** Called for every event, but never before the causing call has returned. */
  readonly tell: (event: ScriptEvent) => void;
}

export class ScriptRunner {
  readonly #options: ScriptRunnerOptions;
  /** Also used by the code for koi-deadman, which takes services down without this class. */
  readonly state: ScriptState;
  readonly plans: ScriptPlans;
  readonly #scripts = new Set<ScriptRun>();
  /** The kills that have not finished, by service. */
  readonly #kills = new Map<string, () => void>();
  #closed = false;

  constructor(options: ScriptRunnerOptions) {
    this.#options = options;
    this.state = openScriptState(options);
    this.plans = new ScriptPlans(options, this.state);
    this.state.reportFiles.listen((service) => {
      if (this.#closed) return;
      // `koi-admin try` may have started the service. From now on its output is read here.
      this.state.output.add([service]);
      options.tell({ kind: 'status-wanted', service });
    });
  }

  /** Sets the locations of the services' scripts. Removed services keep their last one. */
  place(entries: readonly FolderEntry[]): void {
    if (this.#closed) return;
    const { output, trees, wrappers } = this.state;
    const { added, absent } = this.plans.place(entries);
    output.add(added);
    wrappers.prepare(entries.map(({ name }) => name));
    const busy = new Set([...this.#scripts].map(({ order }) => order.service));
    for (const service of absent) {
      if (busy.has(service)) continue;
      wrappers.dismiss(service);
      trees.tidy?.(service);
    }
  }

  run({ run, service, action, timeout, environment }: ScriptOrder): void {
    let directory: RunDirectory | undefined;
    let script: ScriptRun | undefined;
    try {
      const plan = this.plans.planOf(service, action, environment);
      if (plan === undefined) throw new Error('it is not in the services directory');
      const objection = this.plans.objectionTo(service, action);
      if (objection !== '') throw new Error(objection);
      const place = { kind: plan.kind, directory: plan.directory, file: plan.file };
      const order = { run, service, action, timeout, deadline: uptime() + timeout, ...place };
      // What daemons of earlier scripts have printed meanwhile is not this script's output.
      this.state.output.takeLast(service, action);
      directory = this.state.runs.create(order, plan);
      script = this.#follow(directory, true);
      script.begin(action === 'failed' || environment.reason === 'lost-lease');
    } catch (error) {
      if (script !== undefined) this.#scripts.delete(script);
      script?.leave();
      directory?.remove();
      this.#tellLater(run, { kind: 'not-started', reason: messageOf(error) });
    }
  }

  /** Ends a script early: its whole group gets SIGTERM, and SIGKILL after a moment. */
  cutShort(run: number): void {
    for (const script of this.#scripts)
      if (script.order.run === run) script.end({ kind: 'cut-short' });
  }

  /** Kills all processes of a service: its scripts, and those that they have left running. */
  kill(service: string, reason: string): void {
    const { reportFiles, trees, wrappers } = this.state;
    const scripts = [...this.#scripts].filter(({ order }) => order.service === service);
    for (const script of scripts) script.kill();
    wrappers.dismiss(service);
    const isNamedGone = killNamed(reportFiles.cgroupsOf(service));
    const isTreeGone = trees.kill(service);
    const isGone = () => scripts.every((one) => one.isGone) && isNamedGone() && isTreeGone();
    const fields = { service };
    this.#options.log.warn(`all processes of this service get SIGKILL: ${reason}`, fields);
    // This kill also waits for all processes of an earlier one.
    this.#kills.get(service)?.();
    const cancel = whenGone({
      isGone,
      onGone: () => {
        this.#kills.delete(service);
        this.#options.tell({ kind: 'killed', service });
      },
      onLate: () => this.#options.log.error('processes have outlived SIGKILL', fields),
    });
    this.#kills.set(service, cancel);
  }

  /** Takes over the scripts of an earlier process. Those that are not in `known` are ended. */
  adopt(known: readonly KnownScript[]): void {
    const missing = new Map(known.map((script) => [script.run, script]));
    for (const directory of this.state.runs.found()) {
      const { run, service, action } = directory.order;
      const asked = missing.get(run);
      const isKnown = asked?.service === service && asked.action === action;
      if (isKnown) missing.delete(run);
      const script = this.#follow(directory, isKnown);
      if (!script.adopt() || isKnown) continue;
      const text = 'this script is not in the record: it is ended';
      // The record never has status scripts, because they run again.
      if (action !== 'status') this.#options.log.warn(text, { service, action });
      script.end({ kind: 'cut-short' });
    }
    const reason = `there is no trace of it in ${this.#options.stateDirectory}`;
    for (const run of missing.keys()) this.#tellLater(run, { kind: 'unknown', reason });
  }

  /** Leaves all scripts running for the next process, and stops following them. */
  detach(): void {
    this.#closed = true;
    for (const script of this.#scripts) script.leave();
    for (const cancel of this.#kills.values()) cancel();
    this.state.output.close();
    this.state.reportFiles.close();
    this.state.wrappers.leave();
  }

  /** Called when all services are down. Also removes the files that are no longer needed. */
  async close(): Promise<void> {
    const gone = this.state.wrappers.close();
    this.detach();
    await gone;
    this.state.trees.close?.();
  }

  #follow(directory: RunDirectory, isKnown: boolean): ScriptRun {
    const { log, tell } = this.#options;
    const { run, service, action } = directory.order;
    const script = new ScriptRun({
      directory,
      state: this.state,
      onStarted: (processId) => {
        if (isKnown) tell({ kind: 'script-started', run, processId });
      },
      onEnded: (end) => {
        this.#scripts.delete(script);
        void this.#report(directory, isKnown, end);
      },
      onOutlived: () => log.error('processes have outlived SIGKILL', { service, action }),
    });
    this.#scripts.add(script);
    return script;
  }

  /**
   * Reports the end of a script. From then on its files are not needed, because the core's record has that end. `end`:
   * undefined if the wrapper has recorded it.
   */
  async #report(directory: RunDirectory, isKnown: boolean, end?: ScriptEnd): Promise<void> {
    const { exit, order } = directory;
    const { run, service, action } = order;
    const how = end ?? (await recordedEnd(exit ?? '', order));
    const mayHaveFailed =
      how.kind !== 'cut-short' && !(how.kind === 'exited' && GOOD_CODES.includes(how.code));
    // Its last output may be read in this turn of the event loop or in the next, which brings the end of its FIFO.
    if (mayHaveFailed) for (const _ of [1, 2]) await nextTurn();
    if (this.#closed) return;
    // M4: the wrapper got the order of a promote script too late.
    if (exit === 'no-lease') {
      this.#options.log.warn('it did not start: its lease was already over', { service, action });
    }
    const output = mayHaveFailed ? this.state.output.takeLast(service, action) : '';
    const told = this.state.reportFiles.take(service);
    const reported = output === '' ? told : { ...told, output };
    const isDown = action === 'stop' && how.kind === 'exited' && how.code === 0;
    if (isDown) rmSync(this.state.reportFiles.cgroupsOf(service), { force: true });
    if (isKnown) this.#options.tell({ kind: 'script-ended', run, end: how, reported });
    directory.remove();
  }

  #tellLater(run: number, end: ScriptEnd): void {
    setImmediate(() => {
      if (!this.#closed) this.#options.tell({ kind: 'script-ended', run, end });
    });
  }
}
