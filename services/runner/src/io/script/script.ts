// Runs the scripts of services as real processes. Each has its own process group and a wrapper that survives
// this process. A resident agent that listens is called in place of its scripts. No method waits: the core gets each
// result as an input.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { uptime } from '@koi/lib/loop/uptime';
import type { FolderEntry } from '@koi/lib/services/service-place';
import type { Effect, ScriptEnvironment } from '../../core/facts/effect.ts';
import type { ScriptEnd, ScriptEvent, ScriptReport } from '../../core/facts/input.ts';
import { CgroupTrees } from '../process/cgroup.ts';
import { killNamedCgroups } from '../process/cgroup-place.ts';
import { hasLease, leaseDirectoryOf, readLease } from '../process/lease-file.ts';
import { killLiving } from '../process/living-process.ts';
import { whenGone } from '../process/when-gone.ts';
import type { CheckedReport } from '../reports/report-check.ts';
import { writeDataFile } from '../reports/report-directory.ts';
import { needsNoScript } from '../resident/agent-call.ts';
import type { AgentConnection } from '../resident/agent-connection.ts';
import type { Answer } from '../resident/result-message.ts';
import { type CallOutcome, CallRun } from './call-run.ts';
import { ResidentAgents } from './resident-agents.ts';
import type { RunDirectory, RunOrder } from './run-directory.ts';
import { GOOD_CODES, recordedEnd } from './script-end.ts';
import { type ScriptPlanOptions, ScriptPlans } from './script-plan.ts';
import { ScriptRun } from './script-run.ts';
import { openScriptState, type ScriptState, type ScriptStateOptions } from './script-state.ts';
import type { ScriptPlan } from './script-wrapper.ts';

/** The next koi-runner does not repeat a call that is older. */
const REPEAT_AGE_MAX: Duration = 30_000;

export type ScriptOrder = Omit<Extract<Effect, { kind: 'run' }>, 'kind'>;

/** A script that an earlier process has started. */
export type KnownScript = Pick<ScriptOrder, 'run' | 'service' | 'action'>;

export interface ScriptRunnerOptions extends ScriptStateOptions, ScriptPlanOptions {
  /** Called for every event, but never before the causing call has returned. */
  readonly tell: (event: ScriptEvent) => void;
  /** Resolves when the record has all events so far. Absent: it has each one when `tell` returns. */
  readonly whenRecorded?: () => Promise<void>;
}

export class ScriptRunner {
  readonly #options: ScriptRunnerOptions;
  /** Also used by the code for koi-deadman, which takes services down without this class. */
  readonly state: ScriptState;
  readonly plans: ScriptPlans;
  readonly #scripts = new Set<ScriptRun>();
  readonly #calls = new Set<CallRun>();
  readonly #agents: ResidentAgents;
  /** The kills that have not finished, by service. */
  readonly #kills = new Map<string, () => void>();
  #closed = false;

  constructor(options: ScriptRunnerOptions) {
    this.#options = options;
    this.state = openScriptState(options);
    this.plans = new ScriptPlans(options, this.state);
    const onAsk = (service: string) => {
      if (!this.#closed) this.#askStatus(service);
    };
    this.#agents = new ResidentAgents(this.state.reportFiles, {
      onAsk,
      say: (service, text) => this.state.output.say(service, 'status', text),
    });
    this.state.reportFiles.listen((service) => {
      // `koi-admin try` may have started the service. From now on its output is read here.
      if (!this.#closed) this.state.output.add([service]);
      onAsk(service);
    });
  }

  /** Sets the locations of the services' scripts. Removed services keep their last one. */
  place(entries: readonly FolderEntry[]): void {
    if (this.#closed) return;
    const { output, trees, wrappers } = this.state;
    const { added, absent } = this.plans.place(entries);
    output.add(added);
    for (const service of added) output.recover(service, trees.processesOf(service));
    wrappers.prepare(entries.map(({ name }) => name));
    const busy = new Set([...this.#scripts, ...this.#calls].map(({ order }) => order.service));
    for (const service of absent) {
      if (busy.has(service)) continue;
      wrappers.dismiss(service);
      trees.tidy?.(service);
    }
  }

  /** Starts a script, or calls the service's resident agent in its place. The result arrives as an event. */
  run({ run, service, action, timeout, environment }: ScriptOrder): void {
    this.#attempt(run, () => {
      const plan = this.plans.planOf(service, action, environment);
      if (plan === undefined) throw new Error('it is not in the services directory');
      this.#refuseUnsafe({ service, action });
      this.state.reportFiles.restore([service]);
      // D16: a report that is left over from an earlier promotion must not count for this one.
      if (action === 'promote') this.state.reportFiles.takeStall(service);
      const place = { kind: plan.kind, directory: plan.directory, file: plan.file };
      const order = { run, service, action, timeout, deadline: uptime() + timeout, ...place };
      // What daemons of earlier scripts have printed meanwhile is not this script's output.
      this.state.output.takeLast(service, action);
      // After a lost lease the script kills the agent, and waits until it is gone.
      if (environment.reason !== 'lost-lease') this.#agents.killIfStuck(order);
      const isOfAgent = plan.file === join(plan.environment['KOI_AGENT'] ?? '', action);
      const connection = isOfAgent ? this.#agents.connect(service) : undefined;
      const isUrgent = environment.isUrgent === true || environment.reason === 'lost-lease';
      if (connection && !environment.resumes && needsNoScript(connection, action, plan.environment))
        this.#call(order, plan, connection, environment);
      else this.#begin(this.#follow(this.state.runs.create(order, plan), true), isUrgent);
    });
  }

  /** D16: lets exactly these services write alone. Throws if that permission cannot be withdrawn from another one. */
  keepAlone(services: readonly string[]): void {
    for (const service of this.state.reportFiles.keepAlone(services)) {
      const directory = this.state.reportFiles.directoryOf(service);
      const text = `its writes may have to wait, because the file "alone" cannot be created in ${directory}`;
      this.#options.log.error(text, { service });
    }
  }

  /** Ends a script early: its whole group gets SIGTERM, and SIGKILL after a moment. A call is cancelled. */
  cutShort(run: number): void {
    for (const one of [...this.#scripts, ...this.#calls])
      if (one.order.run === run) one.end({ kind: 'cut-short' });
  }

  /** Kills all processes of a service: its scripts, and those that they have left running. */
  kill(service: string, reason: string): void {
    const { reportFiles, trees, wrappers } = this.state;
    const scripts = [...this.#scripts].filter(({ order }) => order.service === service);
    for (const script of scripts) script.kill();
    for (const call of this.#calls)
      if (call.order.service === service) call.end({ kind: 'signalled', signal: 'SIGKILL' });
    this.#agents.kill(service);
    wrappers.dismiss(service);
    const { epoch } = readLease(this.#options.stateDirectory);
    const cgroups = reportFiles.isServerInCgroup(service, epoch) ? 'server' : 'cgroups';
    const reach = trees instanceof CgroupTrees ? cgroups : undefined;
    const isNamedGone = killNamedCgroups(reportFiles.cgroupsOf(service));
    const isTreeGone = trees.kill(service);
    const isGone = () => scripts.every((one) => one.isGone) && isNamedGone() && isTreeGone();
    const fields = { service };
    this.#options.log.warn(`sending SIGKILL to all processes of this service: ${reason}`, fields);
    // This kill also waits for all processes of an earlier one.
    this.#kills.get(service)?.();
    const cancel = whenGone({
      isGone,
      onGone: () => {
        this.#kills.delete(service);
        this.#options.tell({ kind: 'killed', service, ...(reach && { reach }) });
      },
      onLate: () => this.#options.log.error('some processes have survived SIGKILL', fields),
    });
    this.#kills.set(service, cancel);
  }

  /** Takes over the scripts of an earlier process, and repeats its calls. Those that are not in `known` are ended. */
  adopt(known: readonly KnownScript[]): void {
    const missing = new Map(known.map((script) => [script.run, script]));
    const found = this.state.runs.found();
    this.#killUnrecorded(found);
    for (const directory of found) {
      const { run, service, action } = directory.order;
      const asked = missing.get(run);
      const isKnown = asked?.service === service && asked.action === action;
      if (isKnown) missing.delete(run);
      if (isKnown && this.#mayRepeat(directory.order) && directory.giveUp()) {
        this.#repeat(directory);
        continue;
      }
      const script = this.#follow(directory, isKnown);
      if (!script.adopt() || isKnown) continue;
      const text = 'koi-runner has no record of this script: stopping it';
      // The record never has status scripts, because they run again.
      if (action !== 'status') this.#options.log.warn(text, { service, action });
      script.end({ kind: 'cut-short' });
    }
    const reason = `there is no trace of it in ${this.#options.stateDirectory}`;
    for (const run of missing.keys()) this.#emitEndLater(run, { kind: 'unknown', reason });
  }

  /** Leaves all scripts running for the next process, and stops following them. Calls of agents are cancelled. */
  detach(): void {
    this.#closed = true;
    for (const script of this.#scripts) script.leave();
    for (const call of this.#calls) call.end({ kind: 'cut-short' });
    this.#agents.leave();
    for (const cancel of this.#kills.values()) cancel();
    this.state.output.close();
    this.state.reportFiles.close();
    this.state.wrappers.leave();
  }

  /**
   * Kills the resident agents and the waiting wrappers, and removes empty cgroups. Called when all services are down.
   */
  async close(): Promise<void> {
    const gone = this.state.wrappers.close();
    this.#agents.killAll();
    this.detach();
    await gone;
    this.state.trees.close?.();
  }

  /** Kills the scripts of an earlier process whose files are gone. One might promote a service after its demotion. */
  #killUnrecorded(found: readonly RunDirectory[]): void {
    for (const wrapper of this.state.wrappers.findBusy()) {
      if (found.some((directory) => directory.wrapper?.pid === wrapper.pid)) continue;
      this.#options.log.warn(`koi-runner has no record of the script ${wrapper.pid}: killing it`);
      killLiving(wrapper, 'group');
    }
  }

  /** Runs `work`. If it throws, reports that the script has not started. */
  #attempt(run: number, work: () => void): void {
    try {
      work();
    } catch (error) {
      this.#emitEndLater(run, { kind: 'not-started', reason: messageOf(error) });
    }
  }

  #refuseUnsafe({ service, action }: Pick<RunOrder, 'service' | 'action'>): void {
    const objection = this.plans.objectionTo(service, action);
    if (objection !== '') throw new Error(objection);
  }

  /** Starts a script. Cleans up and throws if no process can be started. */
  #begin(script: ScriptRun, isUrgent: boolean): void {
    try {
      script.begin(isUrgent);
    } catch (error) {
      this.#scripts.delete(script);
      script.leave();
      script.directory.remove();
      throw error;
    }
  }

  /**
   * Whether a call of the earlier process may be repeated, because its assignment can still hold. Later, or in
   * maintenance, an administrator may have changed the service, and after the lease koi-deadman has (M4). The core then
   * decides, as after any unknown result.
   */
  #mayRepeat({ call, deadline, timeout }: RunOrder): boolean {
    if (call === undefined || uptime() - (deadline - timeout) > REPEAT_AGE_MAX) return false;
    const { stateDirectory } = this.#options;
    if (readLease(stateDirectory).maintenance) return false;
    return !call.promoted || hasLease(leaseDirectoryOf(stateDirectory), call.epoch);
  }

  /**
   * Repeats a call that has ended with the earlier process. It runs as a script, which can outlive this process too.
   */
  #repeat(directory: RunDirectory): void {
    this.#attempt(directory.order.run, () => {
      this.#refuseUnsafe(directory.order);
      this.#begin(this.#follow(this.state.runs.repeat(directory), true), false);
    });
    directory.remove();
  }

  #call(
    order: RunOrder,
    plan: ScriptPlan,
    connection: AgentConnection,
    { promoted, epoch }: ScriptEnvironment,
  ): void {
    const { state } = this;
    // The next koi-runner asks for each status anyway.
    const stored =
      order.action === 'status'
        ? undefined
        : state.runs.create({ ...order, call: { promoted, epoch } }, plan);
    const call = new CallRun({
      order,
      plan,
      connection,
      state,
      leaseDirectory: leaseDirectoryOf(this.#options.stateDirectory),
    });
    this.#calls.add(call);
    const { run } = order;
    const processId = connection.process.pid;
    queueMicrotask(() => this.#options.tell({ kind: 'script-started', run, processId }));
    void call.run().then((outcome) => {
      this.#calls.delete(call);
      if (this.#closed) return;
      this.#attempt(run, () => this.#endCall(order, plan, outcome));
      if (stored !== undefined) void this.#removeWhenRecorded(stored);
    });
  }

  /** Reports the end of a call, or runs the script if the agent has not answered. */
  #endCall(order: RunOrder, plan: ScriptPlan, outcome: CallOutcome): void {
    if (outcome.kind === 'answered') {
      this.#takeAnswer(order, outcome);
    } else if (outcome.kind === 'ended') {
      this.#emitEnd(order, outcome.end, true);
    } else if (outcome.kind === 'no-lease') {
      this.#warnOfNoLease(order);
      this.#emitEnd(order, { kind: 'cut-short' }, true);
    } else {
      this.#refuseUnsafe(order);
      this.#begin(this.#follow(this.state.runs.create(order, plan), true), false);
    }
  }

  #takeAnswer(order: RunOrder, answer: Answer): void {
    const { service, action } = order;
    const { data, declined } = answer.report;
    if (data !== undefined) writeDataFile(this.state.reportFiles.directoryOf(service), data);
    if (declined !== undefined) this.state.output.say(service, action, declined);
    this.#emitEnd(order, { kind: 'exited', code: answer.code }, true, answer);
    if (answer.asksStatus) this.#askStatus(service);
  }

  /** Passes a request for a status to the core, together with any stalled writes (D16) and any new value. */
  #askStatus(service: string): void {
    const isStalled = this.state.reportFiles.takeStall(service);
    const value = this.state.reportFiles.valueOf(service);
    const news = { ...(isStalled && { isStalled }), ...(value !== undefined && { value }) };
    this.#options.tell({ kind: 'status-wanted', service, ...news });
  }

  /** Starts tracking a script. `isKnown`: the core waits for it, and gets its events. */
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
      onOutlived: () => log.error('some processes have survived SIGKILL', { service, action }),
    });
    this.#scripts.add(script);
    return script;
  }

  /** Reports the end of a script. `end`: undefined if the wrapper has recorded it. */
  async #report(directory: RunDirectory, isKnown: boolean, end?: ScriptEnd): Promise<void> {
    const { exit, order } = directory;
    const how = end ?? (await recordedEnd(exit ?? '', order));
    // Its last output may be read in this turn of the event loop or in the next, which brings the end of its FIFO.
    if (mayHaveFailed(how)) for (const _ of [1, 2]) await nextTurn();
    if (this.#closed) return;
    if (exit === 'no-lease') this.#warnOfNoLease(order);
    // The script may have started a resident agent.
    this.#agents.connect(order.service);
    this.#emitEnd(order, how, isKnown);
    await this.#removeWhenRecorded(directory);
  }

  /** Removes the files of a script that has ended. Until the record has that end, the next process would need them. */
  async #removeWhenRecorded(directory: RunDirectory): Promise<void> {
    if (this.#options.whenRecorded) await this.#options.whenRecorded();
    directory.remove();
  }

  /**
   * Collects a script's reports, and passes them to the core with its end. `answer`: what a resident agent has
   * reported, in addition to the files of scripts.
   */
  #emitEnd(order: RunOrder, end: ScriptEnd, isKnown: boolean, answer?: CheckedReport): void {
    const { run, service, action } = order;
    const { output, reportFiles } = this.state;
    const told = reportFiles.take(service);
    for (const problem of [told.problem, answer?.problem])
      if (problem !== undefined) this.#options.log.warn(problem, { service, action });
    const last = mayHaveFailed(end) ? output.takeLast(service, action) : '';
    const own: ScriptReport = {
      ...told.report,
      ...answer?.report,
      ...(action === 'demote' && reportFiles.isSuspended(service) && { isSuspended: true }),
      ...(last !== '' && { output: last }),
    };
    const reported =
      action === 'status' && end.kind === 'exited' ? this.#agents.withCheck(service, own) : own;
    this.#agents.noteEnd(order, end);
    const isDown = action === 'stop' && end.kind === 'exited' && end.code === 0;
    if (isDown) rmSync(reportFiles.cgroupsOf(service), { force: true });
    if (isKnown) this.#options.tell({ kind: 'script-ended', run, end, reported });
  }

  /** M4: warns that a promotion was ordered too late. */
  #warnOfNoLease({ service, action }: RunOrder): void {
    this.#options.log.warn('the script was not started, because the lease had already expired', {
      service,
      action,
    });
  }

  #emitEndLater(run: number, end: ScriptEnd): void {
    setImmediate(() => {
      if (!this.#closed) this.#options.tell({ kind: 'script-ended', run, end });
    });
  }
}

function mayHaveFailed(end: ScriptEnd): boolean {
  return end.kind !== 'cut-short' && !(end.kind === 'exited' && GOOD_CODES.includes(end.code));
}
