// Simulates the current cluster in virtual time, to see the effect of a failure. It runs the production core of
// every reachable elector, and simple models of the runners.
import { setTimeout as delay } from 'node:timers/promises';
import type { Duration, Instant } from '@koi/lib/base/time';
import { Elector } from '../core/elector.ts';
import type { Input } from '../core/facts/input.ts';
import { grantReachOf } from '../core/facts/lease-lengths.ts';
import type { ClusterView } from '../core/facts/view.ts';
import type { ClusterSnapshot } from '../core/views/view-source.ts';
import { RunnerModel } from './runner-model.ts';

/** How long a message takes between two hosts, and a write to disk, in milliseconds. */
const DELAY = 1;

/** The longest time for which a simulation may block the event loop: no heartbeat of the elector waits for it. */
const SLICE_MAX: Duration = 5;

/** The process sleeps between slices: at its real-time priority it would keep the processor from koi-runner. */
const SLICE_REST: Duration = 2;

export interface SingleFault {
  readonly fault: 'host-dies' | 'elector-dies' | 'runner-dies' | 'service-fails';
  readonly subject: string;
}

export class FailureSimulation {
  /** Virtual time. It never waits for a real clock. */
  now: Instant = 0;
  readonly #heartbeat: Duration;
  readonly #electors = new Map<string, Elector>();
  readonly #runners = new Map<string, RunnerModel>();
  /** Ordered by time; events of the same moment in the order in which they were planned. */
  readonly #ahead: { readonly at: Instant; readonly run: () => void }[] = [];

  constructor({ options, term, charter, electors, runners }: ClusterSnapshot) {
    const { times } = options;
    this.#heartbeat = times.heartbeat;
    // The current leader must win the first election, whatever its rank.
    const ranked = options.electors.map((one) =>
      one.name === options.name ? { ...one, priority: Number.MAX_VALUE } : one,
    );
    const reach = grantReachOf(times);
    const record = { grantedTerm: term, grantedTo: undefined, charter, reach };
    for (const name of electors) {
      this.#electors.set(name, new Elector({ ...options, electors: ranked, name }, record, 0));
    }
    for (const peer of electors) {
      this.#tellAll({ kind: 'peer-connected', peer });
    }
    for (const { name, session, digest, report } of runners) {
      const runner = new RunnerModel(name, session, report);
      this.#runners.set(name, runner);
      this.#tellAll({ kind: 'runner-connected', runner: name, session, digest });
      this.#after(DELAY, () => this.#tick(runner));
    }
  }

  /** Runs until a condition holds, at most until `end`. */
  async runUntil(holds: () => boolean, end: Instant): Promise<void> {
    let pauseAt = performance.now() + SLICE_MAX;
    while (!holds()) {
      const [event] = this.#ahead;
      const deadlines = [...this.#electors.values()].map(({ deadline }) => deadline);
      this.now = Math.min(end, event?.at ?? end, ...deadlines);
      if (this.now === end) return;
      if (event?.at === this.now) {
        this.#ahead.shift();
        event.run();
      } else {
        for (const [name, { deadline }] of this.#electors) {
          if (deadline <= this.now) this.#feed(name, { kind: 'time' });
        }
      }
      if (performance.now() < pauseAt) continue;
      await delay(SLICE_REST);
      pauseAt = performance.now() + SLICE_MAX;
    }
  }

  /** Lets a failure happen. A daemon dies without notice, as in a crash; a runner reports a failed service. */
  strike({ fault, subject: name }: SingleFault): void {
    const runner = this.#runners.get(name);
    if (fault === 'elector-dies' || fault === 'host-dies') {
      this.#electors.delete(name);
      this.#tellAll({ kind: 'peer-lost', peer: name });
    }
    if (runner === undefined || fault === 'elector-dies') return;
    if (fault === 'service-fails') {
      runner.change({ state: 'failed', promoted: false, sinceFailure: 0 });
      this.#report(runner);
    } else {
      this.#runners.delete(name);
      this.#tellAll({ kind: 'runner-lost', runner: name, session: runner.session });
    }
  }

  get leader(): string | undefined {
    return [...this.#electors].find(([, { role }]) => role === 'leader')?.[0];
  }

  /** The cluster as the leader sees it. */
  get view(): ClusterView | undefined {
    return this.#electors.get(this.leader ?? '')?.cluster(this.now);
  }

  /** The runner that was promoted last, if it is still there. */
  get promoted(): RunnerModel | undefined {
    return [...this.#runners.values()]
      .filter(({ report }) => report.promoted)
      .sort((one, other) => other.report.epoch - one.report.epoch)[0];
  }

  #after(delay: Duration, run: () => void): void {
    this.#ahead.push({ at: this.now + delay, run });
    this.#ahead.sort((one, other) => one.at - other.at);
  }

  #tellAll(input: Input): void {
    for (const elector of this.#electors.keys()) this.#tell(elector, input);
  }

  #tell(elector: string, input: Input): void {
    this.#after(DELAY, () => this.#feed(elector, input));
  }

  #feed(name: string, input: Input): void {
    for (const effect of this.#electors.get(name)?.step(input, this.now) ?? []) {
      if (effect.kind === 'persist') {
        this.#tell(name, { kind: 'persisted', number: effect.number });
      } else if (effect.kind === 'send') {
        this.#tell(effect.to, { kind: 'message', from: name, message: effect.message });
      } else if (effect.kind === 'assign') {
        this.#after(DELAY, () => {
          const runner = this.#runners.get(effect.runner);
          if (runner?.obey(effect.assignment, this.now) === true) this.#report(runner);
        });
      }
    }
  }

  /** A runner reports with each heartbeat. */
  #tick(runner: RunnerModel): void {
    if (!this.#runners.has(runner.name)) return;
    this.#report(runner);
    this.#after(this.#heartbeat, () => this.#tick(runner));
  }

  #report(runner: RunnerModel): void {
    const { name, session } = runner;
    this.#tellAll({ kind: 'report', runner: name, session, report: runner.next(this.now) });
  }
}
