// Runs koi-runner's core in tests, without processes: tests move the clock, end the scripts and act as the leader. One
// `Trial` is one runner, which may restart.
import type { Assignment, Report, ServiceState } from '@koi/lib/protocol/report';
import { assignmentOf } from '@koi/lib/protocol/report.fixture';
import type { Effect } from './facts/effect.ts';
import type { Input, ScriptEnd } from './facts/input.ts';
import type { RunnerOptions } from './facts/options.ts';
import { LOST_RECORD, type RunnerRecord, withLease } from './facts/record.ts';
import type { Action, ServiceDefinition } from './facts/service-definition.ts';
import { Runner } from './runner.ts';

export type Run = Extract<Effect, { kind: 'run' }>;

export const OPTIONS: RunnerOptions = {
  name: 'a',
  session: 's1',
  mode: 'active',
  priority: 0,
  heartbeat: 200,
  pace: { calm: 200, fewer: 1_000 },
  demoteGrace: 1_000,
  statusInterval: 10_000,
  timeouts: {
    start: 360_000,
    stop: 360_000,
    status: 120_000,
    promote: 30_000,
    demote: 30_000,
    failed: 20_000,
  },
  recovery: { attempts: 3, delay: 10_000, factor: 2, reset: 1_800_000 },
};

export function definition(name: string, priority?: number, disabled = false): ServiceDefinition {
  return { name, priority, disabled, fingerprint: '1' };
}

export class Trial {
  runner: Runner;
  /** The clock. It starts when a report is due, a little after the electors' heartbeat. */
  now = 1_010;
  /** All effects so far, oldest first. */
  readonly effects: Effect[] = [];
  readonly running = new Map<number, Run>();
  report: Report | undefined;
  /** The program that gets the lock after a lease has ended. */
  quicker: 'runner' | 'deadman' = 'runner';
  #session = 's1';
  #record: RunnerRecord | undefined;
  #lease = { epoch: 0, end: 0 };
  #sequence = 0;
  #term = 1;

  constructor(options: Partial<RunnerOptions> = {}) {
    this.runner = new Runner({ ...OPTIONS, ...options }, this.now);
  }

  /** Passes one input to the core, and answers a request for the demotion lock. Returns the effects. */
  feed(input: Input): readonly Effect[] {
    const effects = [...this.#step(input)];
    const claim = effects.find((effect) => effect.kind === 'claim-demotion');
    if (claim !== undefined) {
      const { epoch } = claim;
      effects.push(...this.#step({ kind: 'demotion-claimed', epoch, by: this.quicker }));
    }
    return effects;
  }

  #step(input: Input): readonly Effect[] {
    const effects = this.runner.step(input, this.now);
    this.effects.push(...effects);
    for (const effect of effects) {
      if (effect.kind === 'run') this.running.set(effect.run, effect);
      if (effect.kind === 'report') this.report = effect.report;
      if (effect.kind === 'record') this.#record = effect.record;
      if (effect.kind === 'lease') this.#lease = effect;
    }
    if (input.kind === 'script-ended') this.running.delete(input.run);
    return effects;
  }

  /** Replaces the process by a new one `after` this time. `kept`: whether the record survives. */
  restart(after = 10, kept = true, change: Partial<RunnerOptions> = {}): readonly Effect[] {
    this.now += after;
    this.#session = 's2';
    const options = { ...OPTIONS, ...change, session: this.#session };
    const record = this.#record && withLease(this.#record, this.#lease);
    this.runner = new Runner(options, this.now, kept ? record : LOST_RECORD);
    return this.feed({ kind: 'time' });
  }

  /** Moves the clock, stepping at every deadline on the way, until `duration` has passed. */
  pass(duration: number): readonly Effect[] {
    const end = this.now + duration;
    const effects: Effect[] = [];
    for (let steps = 0; this.runner.deadline <= end; steps += 1) {
      if (steps > 100_000) throw new Error('the deadline does not move');
      this.now = Math.max(this.now, this.runner.deadline);
      effects.push(...this.feed({ kind: 'time' }));
    }
    this.now = end;
    return effects;
  }

  /** Sends an assignment that answers the last report. */
  assign(change: Partial<Assignment> = {}): readonly Effect[] {
    this.#sequence += 1;
    this.#term = change.term ?? this.#term;
    const assignment = assignmentOf(this.#sequence, {
      term: this.#term,
      session: this.#session,
      number: this.report?.number ?? 0,
      ...change,
    });
    return this.feed({ kind: 'assignment', elector: 'a', assignment });
  }

  /** Sends an assignment with the target master and a lease. */
  promote(epoch: number, duration = 1_600, change: Partial<Assignment> = {}): readonly Effect[] {
    return this.assign({
      target: 'master',
      lease: { epoch, duration },
      release: epoch - 1,
      master: 'a',
      ...change,
    });
  }

  /** The running script of a service. Throws if there is none. */
  script(service: string): Run {
    for (const run of this.running.values()) if (run.service === service) return run;
    throw new Error(`no script runs for ${service}`);
  }

  /** The running scripts, such as "web start", in the order in which they were started. */
  get scripts(): readonly string[] {
    return [...this.running.values()].map((run) => `${run.service} ${run.action}`);
  }

  end(service: string, code = 0): readonly Effect[] {
    return this.endAs(service, { kind: 'exited', code });
  }

  endAs(service: string, end: ScriptEnd): readonly Effect[] {
    return this.feed({ kind: 'script-ended', run: this.script(service).run, end });
  }

  /** Lets all scripts succeed, and those that follow, until only scripts of `except` run. */
  finish(statusCode = 0, except: readonly Action[] = []): void {
    for (;;) {
      const next = [...this.running.values()].find((run) => !except.includes(run.action));
      if (next === undefined) return;
      this.end(next.service, next.action === 'status' ? statusCode : 0);
    }
  }

  folder(...services: readonly ServiceDefinition[]): readonly Effect[] {
    return this.feed({ kind: 'folder', services });
  }

  /** A standby runner with all services started. */
  static standby(...services: readonly ServiceDefinition[]): Trial {
    const trial = new Trial();
    trial.pass(0);
    trial.folder(...services);
    trial.assign();
    trial.finish();
    return trial;
  }

  /** A runner that is master under epoch 1, with all services promoted. */
  static master(...services: readonly ServiceDefinition[]): Trial {
    const trial = Trial.standby(...services);
    trial.promote(1);
    trial.finish();
    return trial;
  }

  stateOf(name: string): ServiceState | undefined {
    return this.runner.services.find((service) => service.name === name)?.state;
  }
}

/** The scripts that these effects start, such as "web start". */
export function begun(effects: readonly Effect[]): readonly string[] {
  return effects.flatMap((effect) =>
    effect.kind === 'run' ? [`${effect.service} ${effect.action}`] : [],
  );
}

export function killed(effects: readonly Effect[]): readonly string[] {
  return effects.flatMap((effect) => (effect.kind === 'kill' ? [effect.service] : []));
}

export function cut(effects: readonly Effect[]): readonly number[] {
  return effects.flatMap((effect) => (effect.kind === 'cut-short' ? [effect.run] : []));
}

export function logged(effects: readonly Effect[]): string {
  return effects.flatMap((effect) => (effect.kind === 'log' ? [effect.text] : [])).join('\n');
}

export function reports(effects: readonly Effect[]): readonly Report[] {
  return effects.flatMap((effect) => (effect.kind === 'report' ? [effect.report] : []));
}
