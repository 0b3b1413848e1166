// Repeats earlier messages of honest daemons in the simulator: twice, late, out of order, and to restarted
// daemons. The simulated storms produce outdated sessions, terms and epochs, and all promises of the simulator
// must still hold.
import { fromBinary } from '@bufbuild/protobuf';
import {
  ConverseRequestSchema,
  ConverseResponseSchema,
} from '@koi/gen/koi/election/v1/election_service_pb';
import {
  AttachRequestSchema,
  AttachResponseSchema,
} from '@koi/gen/koi/runner/v1/runner_service_pb';
import type { Assignment, Report } from '@koi/lib/protocol/report';
import { reportFromWire } from '@koi/lib/protocol/wire-report';
import type { Input } from '../../../services/elector/src/core/facts/input.ts';
import type { Message } from '../../../services/elector/src/core/facts/message.ts';
import { requestFromWire, responseFromWire } from '../../../services/elector/src/io/wire/wire.ts';
import type { Input as RunnerInput } from '../../../services/runner/src/core/facts/input.ts';
import { inputOf } from '../../../services/runner/src/io/elector-link.ts';
import type { Observer } from '../../sim/cluster/observer.ts';
import type { SimElector } from '../../sim/hosts/sim-elector.ts';
import type { SimRunner } from '../../sim/hosts/sim-runner.ts';
import { drawPlan, type Plan } from '../../sim/plan/plan.ts';
import { simulate } from '../../sim/runs/simulate.ts';
import { Random } from '../../sim/simulation/random.ts';
import type { Simulation } from '../../sim/simulation/simulation.ts';
import type { HostileTally } from './hostile-tally.ts';
import {
  assignmentBytes,
  isRequest,
  reportBytes,
  requestBytes,
  responseBytes,
} from './recorded-traffic.ts';

/** How many earlier messages are stored for repetition. */
const REMEMBERED_MAX = 2_000;

/** How many messages are repeated for each new one. */
const REPEATS = 1;

/** The delays of repetitions. Most are short, and some are longer than a restart. */
const DELAYS = [0, 1, 5, 50, 400, 2_000, 8_000];

/** Sends one message again, to the daemon that now has the receiver's name. */
type Memory = () => void;

class Replayer implements Observer {
  readonly #sim: Simulation;
  readonly #until: number;
  readonly #random: Random;
  readonly #tally: HostileTally;
  readonly #electors = new Map<string, (input: Input) => void>();
  readonly #runners = new Map<string, (input: RunnerInput) => void>();
  readonly #memories: Memory[] = [];
  /** Repeated messages are not stored again. */
  #repeating = false;

  /** `until`: after this time nothing is repeated, and the cluster must recover. */
  constructor(sim: Simulation, { seed, stormLasts: until }: Plan, tally: HostileTally) {
    this.#sim = sim;
    this.#until = until;
    this.#random = new Random(seed, 'replay');
    this.#tally = tally;
  }

  electorStarted(elector: SimElector, tell: (input: Input) => void): void {
    this.#electors.set(elector.name, (input) => elector.process?.deliver(() => tell(input)));
  }

  runnerStarted(runner: SimRunner, tell: (input: RunnerInput) => void): void {
    const heard = (input: RunnerInput) => {
      // Done as in the runner's own stream, because the checkers need to know the runner's assignments.
      if (input.kind === 'assignment') runner.kit.observer.runnerHears(runner, input.assignment);
      tell(input);
    };
    this.#runners.set(runner.name, (input) => runner.process?.deliver(() => heard(input)));
  }

  electorHears(elector: SimElector, from: string, message: Message): void {
    const { body } = message;
    const tell = (again: Message) =>
      this.#electors.get(elector.name)?.({ kind: 'message', from, message: again });
    if (isRequest(body)) {
      const bytes = requestBytes(message, from);
      this.#remember(() => tell(requestFromWire(fromBinary(ConverseRequestSchema, bytes))));
    } else {
      const bytes = responseBytes(message, from);
      this.#remember(() => tell(responseFromWire(fromBinary(ConverseResponseSchema, bytes))));
    }
  }

  runnerReports(runner: SimRunner, report: Report): void {
    const bytes = reportBytes(report, runner.goesBy);
    const { session = '', goesBy } = runner;
    const { electors } = this;
    for (const elector of electors) {
      this.#remember(() => {
        const { message } = fromBinary(AttachRequestSchema, bytes);
        if (message.case !== 'report') return;
        const again = reportFromWire(message.value);
        this.#electors.get(elector)?.({ kind: 'report', runner: goesBy, session, report: again });
      });
    }
  }

  assigned(elector: SimElector, runner: string, assignment: Assignment): void {
    const bytes = assignmentBytes(assignment);
    this.#remember(() => {
      this.#runners.get(runner)?.(inputOf(fromBinary(AttachResponseSchema, bytes), elector.name));
    });
  }

  get electors(): readonly string[] {
    return [...this.#electors.keys()];
  }

  #remember(memory: Memory): void {
    if (this.#repeating) return;
    if (this.#memories.length < REMEMBERED_MAX) this.#memories.push(memory);
    else this.#memories[this.#random.whole(0, REMEMBERED_MAX - 1)] = memory;
    for (let repeat = 0; repeat < REPEATS; repeat += 1) this.#repeatLater();
  }

  #repeatLater(): void {
    const delay = this.#random.pick(DELAYS) ?? 0;
    if (this.#sim.now + delay >= this.#until) return;
    this.#sim.after(delay, () => {
      // Half of the repetitions use the newest message, because old ones are easily recognised.
      const memory = this.#random.chance(0.5)
        ? this.#memories.at(-1)
        : this.#random.pick(this.#memories);
      if (memory === undefined) return;
      this.#repeating = true;
      memory();
      this.#repeating = false;
      this.#tally.note('taken');
    });
  }
}

/**
 * Runs one storm with repetitions. Returns the broken promise, or undefined. Seeds without other disturbances
 * only measure times, and are left out.
 */
export function replayTraffic(seed: number, tally: HostileTally): string | undefined {
  const plan = drawPlan(seed);
  if (plan.gentle || plan.lone === true) return undefined;
  const alsoWatch = (sim: Simulation) => new Replayer(sim, plan, tally);
  return simulate(seed, { traced: false, alsoWatch }).violation;
}
