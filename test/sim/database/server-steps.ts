// Performs the agent's common steps on a simulated server. Each takes time, and may be interrupted wherever it waits.
import type { Invocation } from '../../../services/agent/src/core/facts/invocation.ts';
import type { AnyStep } from '../../../services/agent/src/core/facts/move.ts';
import type {
  CommonStep,
  Finding,
  Findings,
} from '../../../services/agent/src/core/synchronous/facts/step.ts';
import type { Random } from '../simulation/random.ts';
import { RECORD_BYTES, ROOT } from './record-tree.ts';
import type { ServerRepair } from './server-repair.ts';
import type { StepResult } from './sim-agent.ts';
import type { Servers, SimServer } from './sim-server.ts';
import { type Work, waitFor } from './timed-work.ts';

export type Result = StepResult<Findings>;

/** How long a step takes before it has an effect. */
const STEP_TAKES = 6;

const MISTAKE = 'the configuration has a mistake';

export abstract class ServerSteps<Server extends SimServer, Step extends AnyStep> {
  protected readonly server: Server;
  protected readonly servers: Servers;
  protected readonly random: Random;
  readonly #repair: ServerRepair;

  constructor(server: Server, servers: Servers, random: Random, repair: ServerRepair) {
    this.server = server;
    this.servers = servers;
    this.random = random;
    this.#repair = repair;
  }

  *perform(step: Step, invocation: Invocation): Work<Result> {
    yield this.random.between(0, STEP_TAKES);
    return yield* this.take(step, invocation);
  }

  protected abstract take(step: Step, invocation: Invocation): Work<Result>;

  protected *takeCommon(step: CommonStep, { master }: Invocation): Work<Result> {
    const server = this.server;
    const { configuration } = server;
    switch (step.kind) {
      case 'create-data':
        server.takeData({ identity: this.servers.newIdentity(), last: ROOT });
        return {};
      case 'mark':
        if (server.troubles.disk === 'full') return { failure: 'no space is left' };
        server.mark = step.mark;
        return {};
      case 'start-server':
        configuration.wanted.source = step.source;
        return this.#start();
      case 'stop-server':
        server.shutDown();
        server.isStartedByKoi = false;
        return {};
      case 'follow':
      case 'follow-again':
        configuration.wanted.source = step.source;
        configuration.reload();
        return {};
      case 'fetch':
        return this.#fetch(step);
      case 'set-confirmers':
        configuration.wanted.synchronousStandbys = step.synchronousStandbys;
        configuration.reload();
        yield* this.waitFor(() => configuration.settled !== undefined, step.timeout);
        return configuration.settled
          ? {}
          : { failure: 'the server has not read its configuration' };
      case 'ask-master':
        return { finding: this.ask(master?.name) };
      case 'compare':
        return { finding: yield* this.#compare(step, master?.name), detail: 'no login' };
      case 'begin-repair':
        this.#repair.begin(master?.name, () => this.primary(master?.name));
        return {};
      case 'end-jobs':
        this.#repair.end();
        return {};
      case 'make-first':
        return this.#makeFirst();
      case 'promote':
        return this.#promote(step.history);
      case 'chore':
        if (server.state !== 'primary') return { failure: 'it is no primary' };
        server.write();
        this.servers.setPassword(server.memory, server.password);
        return {};
      case 'tell-errors':
        server.isStartedByKoi &&= server.state !== 'stopped';
        return {};
      case 'flush':
        if (server.troubles.disk !== 'slow') return {};
        yield step.timeout;
        return { failure: 'the disk is behind' };
      case 'unblock-replay':
        if (step.endsPause) server.isPaused = false;
        return {};
      case 'forget-copies':
        this.#repair.hasUnprovedCopy = false;
        return {};
      case 'inspect-host':
      case 'check-takeover':
      case 'take-over':
        return {};
    }
  }

  protected waitFor(holds: () => boolean, timeout: number): Work<void> {
    return waitFor(this.servers, holds, timeout);
  }

  #start(): Result {
    if (this.server.configuration.hasMistake) return { failure: MISTAKE };
    this.server.start();
    this.server.isStartedByKoi = true;
    this.server.isConfigured = true;
    return {};
  }

  #makeFirst(): Result {
    const server = this.server;
    const started = server.state === 'stopped' ? this.#start() : {};
    if (server.state === 'standby') server.promote(1);
    return started;
  }

  #promote(history = 0): Result {
    const server = this.server;
    if (server.hasPromotionBegun || server.state === 'promoting') return {};
    if (server.state !== 'standby') return { failure: 'it is no standby' };
    server.hasPromotionBegun = true;
    server.promote(Math.max(history, this.servers.tree.historyOf(server.memory) + 1));
    return {};
  }

  #fetch({ host, position }: Extract<CommonStep, { kind: 'fetch' }>): Result {
    const other = this.servers.reach(this.server, host);
    if (other?.answers && this.servers.tree.historyOf(other.memory) > position.history) {
      return { failure: `${host} has started another history` };
    }
    this.server.configuration.wanted.source = { host, epoch: undefined };
    this.server.configuration.reload();
    return {};
  }

  protected ask(master: string | undefined): Finding {
    const other = this.servers.reach(this.server, master);
    if (!other?.answers) return 'silent';
    if (!other.admits(this.server)) return 'refused';
    return other.state === 'primary' ? 'follows' : 'early';
  }

  *#compare(
    step: Extract<CommonStep, { kind: 'compare' }>,
    master: string | undefined,
  ): Work<Finding> {
    yield* this.waitFor(() => this.ask(master) !== 'early', step.timeout);
    const other = this.primary(master);
    if (other === undefined) return this.ask(master);
    if (!this.servers.tree.hasPosition(other.memory, step.position)) return 'diverged';
    return other.keeps(Number(step.next / RECORD_BYTES)) ? 'follows' : 'removed';
  }

  /** The master's server, if it accepts writes and lets this host in. */
  protected primary(master: string | undefined): SimServer | undefined {
    return this.ask(master) === 'follows' ? this.servers.reach(this.server, master) : undefined;
  }
}
