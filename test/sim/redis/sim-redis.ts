// The service `redis` on one host: the real agent in front of a simulated server, and the script that does without the
// agent after a lost lease.
import { EXIT } from '../../../services/agent/src/core/facts/move.ts';
import { REDIS_DECISIONS } from '../../../services/agent/src/redis/core/decisions.ts';
import type { RedisMemory } from '../../../services/agent/src/redis/core/situation.ts';
import type { RedisSnapshot } from '../../../services/agent/src/redis/core/snapshot.ts';
import type { RedisFindings, RedisStep } from '../../../services/agent/src/redis/core/step.ts';
import type { AgentCall, AgentSettings } from '../database/agent-words.ts';
import { type OnEnd, type ServiceAgent, SimAgent } from '../database/sim-agent.ts';
import { runWork, type Work, waitFor } from '../database/timed-work.ts';
import type { Random } from '../simulation/random.ts';
import type { Simulation } from '../simulation/simulation.ts';
import { silenceOf } from './redis-answers.ts';
import type { RedisHost } from './redis-host.ts';
import { type CallFacts, SimRedisObserver } from './sim-redis-observer.ts';
import { demote, performOn } from './sim-redis-steps.ts';

/** How long a step takes before it has an effect. */
const STEP_TIME = 4;

/** How long koi-runner needs for a restart, after which it repeats the call that was under way. */
const REPEATS_AFTER = 100;

export type Upset = 'has its call repeated' | 'loses its agent';

export class SimRedis implements ServiceAgent {
  readonly host: RedisHost;
  readonly settings: AgentSettings;
  readonly agent: SimAgent<RedisSnapshot, RedisStep, RedisFindings, RedisMemory>;
  askStatus: () => void = () => {};
  /** Called when a script starts. */
  onCall: (order: AgentCall) => void = () => {};
  #observer: SimRedisObserver;
  #call: CallFacts = { needed: undefined, successor: '' };
  /** Interrupts the call under way, and makes it again. */
  #repeat = () => {};

  constructor(host: RedisHost, settings: AgentSettings, sim: Simulation, random: Random) {
    this.host = host;
    this.settings = settings;
    this.#observer = new SimRedisObserver(host);
    this.agent = new SimAgent({
      sim,
      scale: 1,
      random,
      settings,
      decisions: REDIS_DECISIONS,
      askStatus: () => this.askStatus(),
      io: {
        observe: (invocation, timeout) => this.#observer.observe(invocation, this.#call, timeout),
        *perform(step) {
          yield random.between(0, STEP_TIME);
          return yield* performOn(host, step);
        },
        processEnded: () => {
          host.connectedTo = undefined;
          this.#observer = new SimRedisObserver(host);
        },
      },
    });
  }

  get isWritable(): boolean {
    return this.host.server.isMaster;
  }

  call(order: AgentCall, onEnd: OnEnd): () => void {
    const { action, environment } = order;
    const { reason, inSync, successor = '', members = [] } = environment;
    this.onCall(order);
    if (reason === 'lost-lease' && (action === 'demote' || action === 'stop')) {
      this.agent.end();
      return runWork(this.#doWithoutAgent(order), this.agent, () => onEnd(EXIT.ok, {}));
    }
    this.#call = { needed: inSync?.needed, successor };
    // Simulated hosts have their names as addresses.
    const named = members.map(({ name }) => ({ name, address: name }));
    const call = () =>
      this.agent.call({ ...order, environment: { ...environment, members: named } }, onEnd);
    let interrupt = call();
    this.#repeat = () => {
      interrupt();
      interrupt = this.agent.after(REPEATS_AFTER, () => {
        interrupt = call();
      });
    };
    return () => interrupt();
  }

  /** The call under way loses all that it has found out. */
  upset(how: Upset): void {
    this.agent.after(0, () => {
      if (how === 'loses its agent') this.agent.end();
      else if (this.agent.isCalled) this.#repeat();
    });
  }

  kill(): void {
    this.agent.end();
    this.host.server.kill();
  }

  crash(): void {
    this.agent.end();
    this.host.server.losePower();
    this.host.run = {};
  }

  /** agents/redis/processes. */
  *#doWithoutAgent({ action, timeout, environment }: AgentCall): Work<void> {
    const { host } = this;
    const { server } = host;
    const silence = () => silenceOf(server, host.login);
    if (action === 'demote') {
      yield* waitFor(host.network, () => silence() !== 'mute', (environment.time ?? timeout) / 2);
      if (silence() === undefined) return demote(server);
    }
    host.removeServer();
  }
}
