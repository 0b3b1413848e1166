// The service `pgbouncer` on one host: the real agent in front of a simulated PgBouncer.
import type { Probe } from '../../../services/agent/src/core/facts/check.ts';
import { EXIT } from '../../../services/agent/src/core/facts/move.ts';
import {
  POOLER_DECISIONS,
  type PoolerMemory,
} from '../../../services/agent/src/pgbouncer/core/decisions.ts';
import { PoolerIni } from '../../../services/agent/src/pgbouncer/core/ini.ts';
import {
  type MasterNews,
  primaryAddress,
} from '../../../services/agent/src/pgbouncer/core/primary-address.ts';
import type {
  Pooler,
  PoolerSnapshot,
  PoolerStep,
} from '../../../services/agent/src/pgbouncer/core/snapshot.ts';
import type { AgentCall } from '../database/agent-words.ts';
import { type OnEnd, type ServiceAgent, SimAgent } from '../database/sim-agent.ts';
import { DATABASE } from '../database/sim-database.ts';
import type { Work } from '../database/timed-work.ts';
import type { Random } from '../simulation/random.ts';
import type { Simulation } from '../simulation/simulation.ts';
import { type PoolerWorld, SimPooler } from './sim-pooler.ts';

export interface PoolerNetwork extends PoolerWorld {
  readonly scale: number;
  /** koi sends the clients of a host to the master of this epoch. */
  sent(from: string, address: string, epoch: number): void;
}

/** The files that files.ts of the agent describes. */
interface RunFiles {
  isWanted?: boolean;
  isAccepted?: boolean;
  target?: string;
  epoch?: number | undefined;
}

const LINES = ['[databases]', 'shop =', '[pgbouncer]', 'pool_mode = transaction'];
const INI = new PoolerIni(LINES.map((text) => ({ place: 'pgbouncer.ini', text })));
const SETTINGS = { service: DATABASE, tlsDomain: '' };

/** The actions for which the agent has a script. */
const ACTIONS = Object.keys(POOLER_DECISIONS.tables);

const STEP_TIME = 4;
const ANSWER_MAX = 2_000;
const PAUSE_LIMIT = 30_000;

export class PoolerService implements ServiceAgent {
  readonly pooler: SimPooler;
  readonly isWritable = false;
  askStatus: () => void = () => {};
  readonly #name: string;
  readonly #network: PoolerNetwork;
  readonly #random: Random;
  readonly #agent: SimAgent<PoolerSnapshot, PoolerStep, object, PoolerMemory>;
  #run: RunFiles = {};
  #news: MasterNews = { master: undefined, masterPromoted: [] };
  #silentSince: number | undefined;
  #reach: Probe | undefined;
  /** Ends the shell that would end the pause. */
  #endExpiry = () => {};

  constructor(name: string, network: PoolerNetwork, sim: Simulation, random: Random) {
    this.#name = name;
    this.#network = network;
    this.#random = random;
    this.pooler = new SimPooler(name, network, random);
    this.#agent = new SimAgent({
      sim,
      scale: network.scale,
      random,
      settings: { host: name, firstHost: '', commits: 'off', readReplicas: [], delay: 0 },
      decisions: POOLER_DECISIONS,
      askStatus: () => this.askStatus(),
      io: {
        observe: () => this.#observe(),
        perform: (step) => this.#perform(step),
        processEnded: () => {
          this.#silentSince = undefined;
          this.#reach = undefined;
        },
      },
    });
  }

  call(order: AgentCall, onEnd: OnEnd): () => void {
    const { action, environment } = order;
    const {
      master: name,
      masterEpoch: epoch = environment.epoch,
      masterPromoted = [],
    } = environment;
    const isKill = action === 'stop' && environment.reason === 'lost-lease';
    if (isKill) {
      this.kill();
      this.#run.isWanted = false;
    }
    if (isKill || !ACTIONS.includes(action)) return this.#agent.after(0, () => onEnd(EXIT.ok, {}));
    const master = name === undefined ? undefined : { name, address: name, epoch };
    this.#news = { master, masterPromoted };
    return this.#agent.call(order, onEnd);
  }

  kill(): void {
    this.#agent.end();
    this.#endPooler();
  }

  crash(): void {
    this.kill();
    this.#run = {};
  }

  get #primary(): string | undefined {
    return primaryAddress(this.#news, SETTINGS, INI);
  }

  *#observe(): Work<PoolerSnapshot> {
    if (this.pooler.hangs) yield ANSWER_MAX;
    const { isWanted = false, isAccepted = false, target = '', epoch } = this.#run;
    this.#reach = this.#primary === target ? this.#tryTarget(target) : undefined;
    return {
      isWanted,
      pooler: this.#look(),
      hasNewFiles: !isAccepted,
      refusal: undefined,
      isConfigured: isAccepted,
      skipped: '',
      sessionPools: [],
      ini: INI,
      users: [],
      differs: [],
      pending: [],
      service: DATABASE,
      primary: this.#primary,
      target,
      isNewEpoch: epoch !== this.#news.master?.epoch,
      reach: this.#reach,
      isPaused: this.pooler.isPaused,
    };
  }

  #look(): Pooler {
    const { isRunning, hangs, busy, waiting } = this.pooler;
    this.#silentSince = hangs ? (this.#silentSince ?? this.#network.now) : undefined;
    if (!isRunning) return { kind: 'stopped' };
    if (this.#silentSince !== undefined)
      return { kind: 'silent', why: 'it hangs', since: this.#silentSince };
    const pool = { database: 'shop', user: 'shop', isSessionMode: false, busy, waiting };
    return { kind: 'answering', pools: [pool] };
  }

  #tryTarget(target: string): Probe {
    const { now } = this.#network;
    const state = this.#network.reach(this.#name, target)?.state ?? 'stopped';
    if (state !== 'stopped') return { triedAt: now };
    const since = this.#reach?.failure?.since ?? now;
    return { triedAt: now, failure: { kind: 'silent', why: 'no answer', since } };
  }

  *#perform(step: PoolerStep): Work<object> {
    const { pooler } = this;
    const run = this.#run;
    yield this.#random.between(0, STEP_TIME);
    switch (step.kind) {
      case 'begin':
        run.isWanted = true;
        return {};
      case 'load-files':
        run.isAccepted = true;
        return {};
      case 'start-pooler':
        this.#endPooler();
        run.target = this.#primary ?? run.target ?? '';
        run.epoch = this.#primary === undefined ? undefined : this.#news.master?.epoch;
        pooler.start(run.target);
        return {};
      case 'kill-pooler':
        this.#endPooler();
        return {};
      case 'pause':
        this.#endExpiry();
        this.#endExpiry = this.#network.after(PAUSE_LIMIT, () => this.#resume());
        pooler.isPaused = pooler.isRunning;
        return {};
      case 'point':
        run.target = step.address;
        run.epoch = this.#news.master?.epoch;
        pooler.target = step.address;
        this.#network.sent(this.#name, step.address, run.epoch ?? 0);
        if (step.stuck.length > 0) pooler.dropClients();
        this.#resume();
        return {};
      case 'end':
        this.#endPooler();
        run.isWanted = false;
        return {};
    }
  }

  #resume(): void {
    this.#endExpiry();
    this.pooler.isPaused = false;
  }

  #endPooler(): void {
    this.#endExpiry();
    this.pooler.kill();
  }
}
