// Runs one case of the fuzzer: hostile peers send its messages to a simulated cluster with production cores and
// services. Time continues between the messages, and the simulator checks its promises.
import { fromBinary } from '@bufbuild/protobuf';
import { ConverseResponseSchema } from '@koi/gen/koi/election/v1/election_service_pb';
import { AttachResponseSchema } from '@koi/gen/koi/runner/v1/runner_service_pb';
import { KoiError } from '@koi/lib/rpc/errors';
import { inputOf } from '../../../services/runner/src/io/elector-link.ts';
import { CharterChecker } from '../../sim/checkers/charter-checker.ts';
import { DurabilityChecker } from '../../sim/checkers/durability-checker.ts';
import { LeaderChecker } from '../../sim/checkers/leader-checker.ts';
import { judge } from '../../sim/checkers/liveness.ts';
import { MasterChecker } from '../../sim/checkers/master-checker.ts';
import { ScriptChecker } from '../../sim/checkers/script-checker.ts';
import { Cluster } from '../../sim/cluster/cluster.ts';
import type { Observer } from '../../sim/cluster/observer.ts';
import type { SimElector } from '../../sim/hosts/sim-elector.ts';
import type { Breakdown, PromiseName } from '../../sim/simulation/promises.ts';
import { Simulation } from '../../sim/simulation/simulation.ts';
import { AdminEndpoint } from './admin-endpoint.ts';
import { calmPlan, ELECTORS, RUNNERS } from './calm-plan.ts';
import { CalmWitness } from './calm-witness.ts';
import { ElectorEndpoint, errorText, type HostileStream } from './elector-endpoint.ts';
import { EndpointRouter } from './endpoint-router.ts';
import { settled } from './fed-stream.ts';
import { bent, CALLERS, type FuzzCase, helloOf, type Speaker, type Step } from './fuzz-case.ts';
import type { Fate, HostileTally } from './hostile-tally.ts';

/**
 * How long the cluster may take to settle, and how long it is watched after the last message, in simulated
 * milliseconds.
 */
const SETTLING_MAX = 20_000;
const AFTERMATH = 3_000;

/** When a killed process is started again. */
const BACK_AFTER = 1_500;

/** The simulated time between two messages. It exceeds the rate limit for streams, but not the one for calls. */
const BETWEEN = 1;

/** The administrator who checks at the end whether calls are still answered. */
const ALICE = [{ role: 'admin', name: 'alice' }] as const;

export interface RunOptions {
  readonly speakers: readonly Speaker[];
  readonly tally: HostileTally;
  /** Whether the speakers may do harm. Then only breakdowns count as faults. */
  readonly trusted: boolean;
  readonly traced?: boolean;
}

export interface RunResult {
  /** The first forbidden event. Undefined if there was none. */
  readonly offence: string | undefined;
  readonly trace: readonly string[];
}

/**
 * Hostile electors can make honest daemons send messages that others do not understand, so that is permitted
 * here.
 */
class RogueSimulation extends Simulation {
  override violate(promise: PromiseName | Breakdown, text: string): void {
    if (promise !== 'every message is understood') super.violate(promise, text);
  }
}

export class FuzzRun {
  readonly sim: Simulation;
  readonly cluster: Cluster;
  readonly #options: RunOptions;
  readonly #witness = new CalmWitness();
  readonly #router = new EndpointRouter();
  readonly #adminEndpoints = new Map<string, AdminEndpoint>();
  readonly #streams = new Map<string, HostileStream>();

  constructor(seed: number, options: RunOptions) {
    const sim = options.trusted
      ? new RogueSimulation(false)
      : new Simulation(options.traced === true);
    const plan = calmPlan(seed);
    this.sim = sim;
    this.#options = options;
    const observers: Observer[] = [this.#router, this.#witness];
    if (!options.trusted) {
      observers.push(
        new LeaderChecker(sim),
        new DurabilityChecker(sim),
        new CharterChecker(sim),
        new MasterChecker(sim, plan.gentle),
        new ScriptChecker(sim),
      );
    }
    this.cluster = new Cluster(plan, sim, observers);
  }

  /** The first forbidden event. */
  get offence(): string | undefined {
    return this.#witness.offence ?? this.sim.violation;
  }

  get over(): boolean {
    return this.offence !== undefined || this.sim.violation !== undefined;
  }

  /** Waits until there is one leader and one master, and all work is done. */
  settle(): void {
    const { sim, cluster } = this;
    cluster.start();
    let since = 0;
    for (let calm = judge(cluster); sim.now < SETTLING_MAX;) {
      sim.run(sim.now + 50);
      const now = judge(cluster);
      if (typeof now === 'string' || JSON.stringify(now) !== JSON.stringify(calm)) since = sim.now;
      calm = now;
      if (typeof now !== 'string' && sim.now - since > 1_000) {
        if (!this.#options.trusted) this.#witness.begin(now);
        this.#openEndpoints();
        return;
      }
    }
    throw new Error(
      `the cluster did not settle: ${sim.violation ?? JSON.stringify(judge(cluster))}`,
    );
  }

  #openEndpoints(): void {
    for (const elector of this.cluster.electors) this.#openEndpoint(elector);
    this.#router.onStarted = (elector) => this.#openEndpoint(elector);
  }

  #openEndpoint(elector: SimElector): void {
    const { tally } = this.#options;
    const { name } = elector;
    const tell = this.#router.electors.get(name);
    if (tell === undefined) return;
    const onOffence = (text: string) => this.#witness.note(text);
    this.#router.endpoints.set(name, new ElectorEndpoint({ elector, tell, tally, onOffence }));
    this.#adminEndpoints.get(name)?.close();
    this.#adminEndpoints.set(name, new AdminEndpoint({ elector, tally, onOffence }));
    for (const [key, stream] of this.#streams) {
      if (!key.endsWith(` ${name}`)) continue;
      stream.hangUp();
      this.#streams.delete(key);
    }
  }

  async play(step: Step): Promise<void> {
    switch (step.do) {
      case 'say':
        await this.#say(step);
        break;
      case 'hello':
        this.#stream(step.speaker, step.endpoint)?.hangUp();
        await settled();
        await this.#open(step.speaker, step.endpoint, step.bytes);
        break;
      case 'hang-up':
        this.#stream(step.speaker, step.endpoint)?.hangUp();
        break;
      case 'ask': {
        const caller = CALLERS[step.caller];
        // The answer is not awaited, because a command is only answered when simulated time continues.
        const asked = this.#adminEndpoints
          .get(ELECTORS[step.endpoint] ?? '')
          ?.ask(
            step.method,
            step.bytes,
            this.#options.trusted ? ALICE : (caller?.identities ?? []),
            this.#options.trusted ? {} : caller?.metadata,
          );
        asked?.then(
          (what) => {
            if (what === 'answered' && !this.#options.trusted) {
              this.#witness.note(`${step.method} was answered to a caller without the right`);
            }
          },
          (error) => this.#witness.note(String(error)),
        );
        break;
      }
      case 'answer':
        this.#answer(step);
        break;
      case 'kill':
        this.#kill(step.whom);
        break;
      case 'wait':
        this.sim.run(this.sim.now + step.milliseconds);
        break;
    }
    await settled();
    this.sim.run(this.sim.now + BETWEEN);
  }

  /** Handles an answer as the daemons' links do. */
  #answer({ from, to, lane, bytes, bends }: Extract<Step, { do: 'answer' }>): void {
    const said = bent(bytes, bends);
    const elector = ELECTORS[from] ?? '';
    let fate: Fate = 'undecoded';
    try {
      if (lane === 'response') {
        const wire = fromBinary(ConverseResponseSchema, said);
        fate = 'refused';
        if (from !== to) this.#router.endpoints.get(ELECTORS[to] ?? '')?.hear(elector, wire);
      } else {
        const wire = fromBinary(AttachResponseSchema, said);
        fate = 'refused';
        this.#router.runners.get(RUNNERS[to] ?? '')?.(inputOf(wire, elector));
      }
      fate = 'taken';
    } catch (error) {
      // A link that receives an invalid answer ends its stream, with one of koi's own messages.
      if (error instanceof KoiError) this.#options.tally.say(error.message);
      else if (fate === 'refused') this.#witness.note(`a link broke: ${errorText(error)}`);
    }
    this.#options.tally.note(fate);
  }

  /** Kills a process and restarts it later. An elector's endpoints end with it. */
  #kill(whom: 'leader' | 'master'): void {
    const { sim, cluster } = this;
    const victim = whom === 'leader' ? cluster.leaders[0] : cluster.master;
    if (victim === undefined) return;
    this.#router.endpoints.delete(victim.name);
    this.#adminEndpoints.get(victim.name)?.close();
    this.#adminEndpoints.delete(victim.name);
    victim.crash();
    sim.after(BACK_AFTER, () => victim.start());
  }

  async #say({
    speaker,
    endpoint,
    bytes,
    bends,
    times,
  }: Extract<Step, { do: 'say' }>): Promise<void> {
    const said = bends.length === 0 ? bytes : bent(bytes, bends);
    for (let time = 0; time < times; time += 1) {
      let stream = this.#stream(speaker, endpoint);
      if (stream === undefined || stream.over) stream = await this.#open(speaker, endpoint);
      stream?.say(said);
      if (times > 1) await settled();
    }
  }

  #stream(speaker: number, endpoint: number): HostileStream | undefined {
    return this.#streams.get(`${speaker} ${ELECTORS[endpoint]}`);
  }

  async #open(
    index: number,
    endpoint: number,
    hello?: Uint8Array,
  ): Promise<HostileStream | undefined> {
    const speaker = this.#options.speakers[index];
    const elector = ELECTORS[endpoint] ?? '';
    const opened = this.#router.endpoints.get(elector);
    if (speaker === undefined || opened === undefined) return undefined;
    const stream = opened.open(speaker.kind, speaker.identities);
    this.#streams.set(`${index} ${elector}`, stream);
    stream.say(hello ?? helloOf(speaker));
    await settled();
    return stream;
  }

  /**
   * Lets the cluster run for a while. Then its state must be unchanged, and an administrator's call must be
   * answered.
   */
  async end(): Promise<void> {
    if (this.over) return;
    this.sim.run(this.sim.now + AFTERMATH);
    if (this.sim.violation !== undefined) return;
    if (!this.#options.trusted) this.#witness.compare(this.cluster);
    for (const admin of this.#adminEndpoints.values()) {
      for (const method of ['getCluster', 'listEvents', 'listFailures', 'explain'] as const) {
        const asked = await admin.ask(method, new Uint8Array(), ALICE);
        if (asked !== 'answered') this.#witness.note(`an administrator's ${method} was refused`);
      }
    }
  }

  /** Ends the case. */
  close(): void {
    for (const admin of this.#adminEndpoints.values()) admin.close();
  }
}

/** Runs a complete case, including the start of the cluster. */
export async function playFuzzRun(given: FuzzCase, options: RunOptions): Promise<RunResult> {
  const run = new FuzzRun(given.seed, options);
  try {
    run.settle();
    for (const step of given.steps) {
      await run.play(step);
      if (run.over) break;
    }
    await run.end();
    return { offence: run.offence, trace: run.sim.lines };
  } finally {
    run.close();
  }
}
