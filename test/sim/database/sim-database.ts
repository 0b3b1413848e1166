// The service that replicates its data, on one host: the real agent's loop and decisions, and a simulated server.
import type { Decisions } from '../../../services/agent/src/core/decisions.ts';
import type { CallMemory } from '../../../services/agent/src/core/facts/call-memory.ts';
import { type AnyStep, EXIT } from '../../../services/agent/src/core/facts/move.ts';
import { wantedDelay } from '../../../services/agent/src/core/rules/read-replica.ts';
import type { CommonSnapshot } from '../../../services/agent/src/core/synchronous/facts/snapshot.ts';
import type { Findings } from '../../../services/agent/src/core/synchronous/facts/step.ts';
import { MYSQL_DECISIONS } from '../../../services/agent/src/mysql/core/decisions.ts';
import { POSTGRES_DECISIONS } from '../../../services/agent/src/postgresql/core/decisions.ts';
import type { Random } from '../simulation/random.ts';
import type { Simulation } from '../simulation/simulation.ts';
import type { AgentCall, AgentSettings } from './agent-words.ts';
import { PostgresRepair } from './postgres-repair.ts';
import { PostgresSteps } from './postgres-steps.ts';
import { ServerProbes } from './server-probes.ts';
import { ServerRepair } from './server-repair.ts';
import { choresOf, postgresFactsOf } from './server-snapshot.ts';
import type { ServerSteps } from './server-steps.ts';
import { type AgentProcess, type OnEnd, type ServiceAgent, SimAgent } from './sim-agent.ts';
import { MysqlServer } from './sim-mysql-server.ts';
import { mysqlFactsOf } from './sim-mysql-snapshot.ts';
import { MysqlSteps } from './sim-mysql-steps.ts';
import type { Servers, SimServer } from './sim-server.ts';
import { atOnce } from './timed-work.ts';

/** The service's name. The other services of a host replicate nothing. */
export const DATABASE = 's1';

/** The share of the calls that change a role and are interrupted in a storm, and how soon that happens. */
const INTERRUPTED_SHARE = 0.25;
const INTERRUPTED_WITHIN = 120;

/** How long a cancelled call takes at most to come again. */
const REPEATED_WITHIN = 100;

/** The share of the servers in a storm that do not freeze in time. */
const UNFROZEN_SHARE = 0.1;

/** S4: how much later than koi-runner the script's own process kills a suspended server. */
const KEEPER_LATE = 1_000;

const CHANGES_OF_ROLE: ReadonlySet<string> = new Set([
  'promote',
  'before-demote',
  'demote',
  'stop',
]);

interface Surroundings extends Servers {
  readonly sim: Simulation;
}

/** The part of a snapshot in which the databases differ. */
type OwnFacts = Pick<CommonSnapshot, 'data' | 'server' | 'checks' | 'chores'>;

export class SimDatabase implements ServiceAgent {
  readonly server: SimServer;
  readonly settings: AgentSettings;
  readonly agent: AgentProcess;
  askStatus: () => void = () => {};
  /** Whether a frozen server was ever thawed here. */
  hasResumed = false;
  readonly #servers: Surroundings;
  readonly #random: Random;
  readonly #repair: ServerRepair;
  #endKeeper = () => {};

  constructor(server: SimServer, servers: Surroundings, settings: AgentSettings, random: Random) {
    this.server = server;
    this.settings = settings;
    this.#servers = servers;
    this.#random = random;
    const askStatus = () => this.askStatus();
    if (server instanceof MysqlServer) {
      this.#repair = new ServerRepair(server, servers, random, askStatus);
      const steps = new MysqlSteps(server, servers, random, this.#repair);
      this.agent = this.#agentOf(MYSQL_DECISIONS, steps, () => mysqlFactsOf(server, servers));
    } else {
      this.#repair = new PostgresRepair(server, servers, random, askStatus);
      const steps = new PostgresSteps(server, servers, random, this.#repair);
      const factsOf = () => ({
        ...postgresFactsOf(server, servers, settings.commits),
        chores: choresOf(server),
      });
      this.agent = this.#agentOf(POSTGRES_DECISIONS, steps, factsOf);
    }
  }

  #agentOf<Facts extends OwnFacts, Step extends AnyStep, Memory extends CallMemory>(
    decisions: Decisions<
      NoInfer<Facts> & Omit<CommonSnapshot, keyof OwnFacts>,
      Step,
      Findings,
      Memory
    >,
    steps: Pick<ServerSteps<SimServer, Step>, 'perform'>,
    factsOf: () => Facts,
  ): AgentProcess {
    const { server } = this;
    const servers = this.#servers;
    const repair = this.#repair;
    let probes = new ServerProbes(server, servers);
    return new SimAgent({
      sim: servers.sim,
      timers: server.machine.scripts,
      scale: servers.scale,
      random: this.#random,
      settings: this.settings,
      decisions,
      askStatus: () => this.askStatus(),
      io: {
        assign: (invocation) => {
          server.delay = wantedDelay(invocation);
        },
        observe: (invocation) =>
          atOnce(() => ({
            ...factsOf(),
            incarnation: `${server.starts}`,
            isStartedByKoi: server.isStartedByKoi,
            isConfigured: server.isConfigured,
            hasPromotionBegun: server.hasPromotionBegun,
            source: server.configuration.wanted.source,
            repair: repair.state,
            hasUnprovedCopy: repair.hasUnprovedCopy,
            probes: probes.refresh(invocation),
            log: 'its log',
          })),
        perform: (step, invocation) => steps.perform(step, invocation),
        processEnded: () => {
          repair.end();
          probes = new ServerProbes(server, servers);
        },
      },
    });
  }

  get isWritable(): boolean {
    return this.server.state === 'primary' || this.server.state === 'promoting';
  }

  get isSuspended(): boolean {
    return this.server.freezer.isOn;
  }

  call(order: AgentCall, onEnd: OnEnd): () => void {
    const { action, environment } = order;
    if (environment.resumes) {
      const code = this.#resume(environment.epoch) ? EXIT.ok : EXIT.failed;
      return this.#servers.after(0, () => onEnd(code, {}));
    }
    if (this.isSuspended) this.kill();
    if (environment.reason === 'lost-lease' && (action === 'demote' || action === 'stop')) {
      if (!this.#suspend(environment.suspendFor)) this.kill();
      return this.#servers.after(0, () => onEnd(EXIT.ok, {}));
    }
    if (action === 'promote') this.server.epoch = environment.epoch;
    if (!this.#servers.isCalm && CHANGES_OF_ROLE.has(action)) this.#interruptByChance();
    // A simulated script cannot get more time.
    return this.agent.call({ ...order, environment: { ...environment, isTimeSet: true } }, onEnd);
  }

  /** As agents/resident/suspension. False: the server has to be killed. */
  #suspend(length: number | undefined): boolean {
    const { server } = this;
    if (length === undefined || server.state === 'stopped') return false;
    if (!this.#servers.isCalm && this.#random.chance(UNFROZEN_SHARE)) return false;
    this.agent.end();
    server.freezer.begin(true);
    this.#servers.say(server, 'is frozen');
    this.#endKeeper();
    this.#endKeeper = server.machine.scripts.after(length + KEEPER_LATE, () => {
      if (this.isSuspended) this.kill();
    });
    return true;
  }

  #resume(epoch: number): boolean {
    if (!this.isSuspended) return false;
    this.hasResumed = true;
    this.server.epoch = epoch;
    this.server.freezer.end();
    this.#servers.resumed(this.server);
    return true;
  }

  /** These calls are short, so the faults of a storm would hardly ever hit one. */
  #interruptByChance(): void {
    const random = this.#random;
    if (!random.chance(INTERRUPTED_SHARE)) return;
    this.#servers.after(random.between(0, INTERRUPTED_WITHIN), () => {
      if (!this.agent.isCalled) return;
      if (random.chance(0.5)) this.agent.end();
      else this.agent.repeat(random.between(0, REPEATED_WITHIN));
    });
  }

  kill(): void {
    if (this.isSuspended) this.#servers.say(this.server, 'is killed while frozen');
    this.agent.end();
    this.server.kill();
    this.server.isStartedByKoi = false;
  }

  /** The host also loses what was under /run. */
  crash(): void {
    const { server } = this;
    this.agent.end();
    server.crash();
    server.configuration.wanted.source = undefined;
    server.isStartedByKoi = false;
    server.isConfigured = false;
    this.#repair.hasUnprovedCopy = false;
  }
}
