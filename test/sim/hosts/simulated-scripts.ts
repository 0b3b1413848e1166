// Simulates the services of one host and the scripts that change them, which may be slow, hang, fail or ignore
// SIGTERM. Checkers learn from here what is really promoted, in true time, not from the core. A service counts as
// promoted from the start of its promote script until a demote or stop has succeeded or its processes are killed.
import { EXIT } from '../../../services/agent/src/core/facts/move.ts';
import type { ScriptEnd, ScriptReport } from '../../../services/runner/src/core/facts/input.ts';
import type { Action } from '../../../services/runner/src/core/facts/service-definition.ts';
import type { ServiceAgent } from '../database/sim-agent.ts';
import { PROXY, type ScriptManners } from '../plan/plan.ts';
import type { Timers } from '../simulation/pausable-timers.ts';
import type { Random } from '../simulation/random.ts';
import { ScriptNews } from './script-news.ts';
import type { ScriptEvents, ScriptOrder } from './script-order.ts';
import type { ServiceSpeech } from './service-speech.ts';
import {
  type Defect,
  newTruth,
  outlivesKill,
  type Slowness,
  type Standing,
  type Truth,
} from './service-truth.ts';

/** The time from SIGTERM to SIGKILL, as in the production code that runs scripts. */
const TERM_GRACE = 1_000;

/** The longest time until a SIGKILL has ended a process, and until that is noticed. */
const KILL_TAKES_MAX = 8;

interface ScriptParts {
  readonly random: Random;
  readonly speech: ServiceSpeech;
  /** By the names of their services. */
  readonly agents: ReadonlyMap<string, ServiceAgent>;
}

interface Running {
  readonly order: ScriptOrder;
  readonly ignoresTerm: boolean;
  reason: ScriptEnd | undefined;
  /** Whether an agent has begun to answer it. */
  isAnswering: boolean;
  /** When it times out. */
  readonly deadline: number;
  callOff: () => void;
}

export class SimulatedScripts {
  readonly #timers: Timers;
  readonly #random: Random;
  readonly speech: ServiceSpeech;
  readonly #agents: Map<string, ServiceAgent>;
  readonly #scale: number;
  #manners: ScriptManners;
  #events: ScriptEvents;
  readonly #truths = new Map<string, Truth>();
  readonly #running = new Map<number, Running>();
  readonly #news: ScriptNews;
  readonly #idle = new Map<string, (() => void)[]>();
  /** Makes every new script hang until it is killed, or only scripts of one action. */
  hanging: boolean | Action = false;
  /** Called for each script that hangs because of `hanging`. */
  onHang: (() => void) | undefined;
  /** By the names of their services. Unlike `break`, these outlast a restart, as a broken deployment does. */
  readonly defects = new Map<string, Defect>();
  readonly slowness = new Map<string, Slowness>();
  /** The services that something keeps in use until the host's next boot, so that `demote` and `stop` fail. */
  readonly busy = new Set<string>();
  /** Number of crashes of the host: results from before a crash are dropped. */
  #life = 0;

  constructor(
    timers: Timers,
    { random, speech, agents }: ScriptParts,
    manners: ScriptManners,
    scale: number,
    events: ScriptEvents,
  ) {
    this.#timers = timers;
    this.#random = random;
    this.speech = speech;
    this.#agents = new Map(agents);
    for (const [service, agent] of agents)
      agent.askStatus = (isStalled) => this.askStatus(service, isStalled);
    this.#manners = manners;
    this.#scale = scale;
    this.#events = events;
    this.#news = new ScriptNews(timers, events.tell, manners.batchedFor);
  }

  /** Whether anything that this group has promoted still is. */
  get promoted(): boolean {
    for (const service of this.#truths.keys()) if (this.holds(service)) return true;
    return false;
  }

  /** Whether this group has promoted a service, and it still is. */
  holds(service: string): boolean {
    const truth = this.#truths.get(service);
    return truth?.promoted === true && truth.promotedBy === this;
  }

  /** Lets the scripts of another group of this host act on the same service. */
  share(service: string, other: SimulatedScripts): void {
    this.#truth(service).isMoving = true;
    other.#truths.set(service, this.#truth(service));
    other.slowness.set(service, this.slowness.get(service) ?? {});
    const agent = this.#agents.get(service);
    if (agent === undefined) return;
    other.#agents.set(service, agent);
    agent.askStatus = (isStalled) => other.askStatus(service, isStalled);
  }

  /** Notes that a service has come up in the group that has its directory, which ends its move. */
  arrive(service: string): void {
    this.#truth(service).isMoving = false;
  }

  /** An administrator starts a service as master. It works at once, as in a migration, but shows that only later. */
  startByHand(service: string, takes: number): void {
    const startsUntil = this.#timers.now + takes;
    this.#promote(service);
    Object.assign(this.#truth(service), { up: true, broken: false, startsUntil });
  }

  /** Whether all of these services are really promoted. */
  promotedFully(services: readonly string[]): boolean {
    return services.every((name) => this.#truths.get(name)?.promoted === true);
  }

  /** Whether an agent answers for this service. */
  hasAgent(service: string): boolean {
    return this.#agents.has(service);
  }

  /** S1: whether a service's primary is frozen. */
  isSuspended(service: string): boolean {
    return this.#agents.get(service)?.isSuspended === true;
  }

  /** S1: whether a script is freezing a service's primary. */
  isFreezing(service: string): boolean {
    return [...this.#running.values()].some(
      ({ order }) => order.service === service && order.environment.suspendFor !== undefined,
    );
  }

  /** The real state of a service, which its scripts and the core may see differently. */
  standing(service: string): Standing {
    const truth = this.#truths.get(service);
    const { up = false, promoted = false, broken = false, kills = [] } = truth ?? {};
    const works = up && !broken && !this.defects.get(service)?.status && this.#manners.tellsTruth;
    return { up, promoted, works, dying: kills.length > 0, isMoving: truth?.isMoving === true };
  }

  /** Makes all scripts fast and successful. Scripts that hang come to their end. */
  behave(): void {
    this.#manners = { ...this.#manners, slow: 0, hangs: 0, fails: 0, ignoresTerm: 0 };
    this.speech.behave();
    this.defects.clear();
    this.slowness.clear();
    this.busy.clear();
    for (const truth of this.#truths.values())
      Object.assign(truth, { broken: false, startsUntil: 0 });
    for (const running of this.#running.values()) {
      if (running.isAnswering) continue;
      running.callOff();
      this.#endsBy(running, this.#random.between(1, 50));
    }
  }

  /** Makes a service fail. Returns false if it did not work before. */
  break(service: string): boolean {
    const truth = this.#truth(service);
    const worked = truth.up && !truth.broken;
    truth.broken = true;
    return worked;
  }

  /** A service asks for its status to be checked now. */
  askStatus(service: string, isStalled = false): void {
    this.#events.tell({ kind: 'status-wanted', service, isStalled });
  }

  /** D16: keeps the file `alone` for exactly these services. */
  keepAlone(services: readonly string[]): void {
    for (const [service, agent] of this.#agents) agent.keepAlone?.(services.includes(service));
  }

  /** The host dies, with everything on it. */
  hostDies(): void {
    this.#life += 1;
    for (const { callOff } of this.#running.values()) callOff();
    this.#running.clear();
    this.#news.hostDies();
    this.#idle.clear();
    this.busy.clear();
    for (const agent of this.#agents.values()) agent.crash();
    for (const truth of this.#truths.values()) {
      truth.up = false;
      truth.promoted = false;
      truth.broken = false;
      truth.kills = [];
    }
    this.#events.promotionChanged();
  }

  /** M6: a new process takes over running scripts, and receives the results of those that have ended. */
  adopt(known: readonly { readonly run: number }[]): void {
    const runs = new Set(known.map(({ run }) => run));
    for (const { order } of this.#running.values()) {
      if (order.onEnd === undefined && !runs.has(order.run)) this.#cut(order.run);
    }
    for (const run of runs) {
      if (this.#running.has(run)) continue;
      const reason = 'nobody has seen it';
      const { end = { kind: 'unknown', reason } as const, reported: all } =
        this.#news.unseen.get(run) ?? {};
      const reported = { isSuspended: all?.isSuspended };
      this.#news.tellIn(this.#random.between(0.1, 2), { kind: 'script-ended', run, end, reported });
    }
    this.#news.unseen.clear();
  }

  /** Ends scripts that start or promote a service or ask for its status. Scripts that take it down continue. */
  interrupt(service: string): void {
    for (const running of this.#running.values()) {
      const { order } = running;
      const falls = order.action === 'demote' || order.action === 'stop';
      // koi-runner has not ordered this, and sees only the signal.
      if (order.service === service && !falls)
        this.#terminate(running, { kind: 'signalled', signal: 'SIGTERM' });
    }
  }

  /** Kills the scripts that the deadman started, and waits until they are dead. */
  endForeign(): void {
    for (const running of this.#running.values()) {
      if (running.order.onEnd === undefined) continue;
      this.#finish(running, { kind: 'signalled', signal: 'SIGKILL' });
    }
  }

  /** Calls back as soon as no script of the service runs. */
  whenIdle(service: string, run: () => void): void {
    if (this.#runsFor(service)) this.#idle.set(service, [...(this.#idle.get(service) ?? []), run]);
    else run();
  }

  #runsFor(service: string): boolean {
    return [...this.#running.values()].some(({ order }) => order.service === service);
  }

  #truth(service: string): Truth {
    const known = this.#truths.get(service);
    if (known !== undefined) return known;
    const truth = newTruth();
    this.#truths.set(service, truth);
    return truth;
  }

  run(order: ScriptOrder): void {
    const random = this.#random;
    const running: Running = {
      order,
      ignoresTerm: random.chance(this.#manners.ignoresTerm) && !outlivesKill(order.service),
      reason: undefined,
      isAnswering: false,
      deadline: this.#timers.now + order.timeout,
      callOff: () => {},
    };
    this.#running.set(order.run, running);
    this.#truth(order.service).isKilled = false;
    this.#events.begins(order);
    this.speech.hear(order.service, order.environment);
    if (order.action === 'promote') this.#promote(order.service);
    const processId = Math.abs(order.run) + 1_000;
    if (order.onEnd === undefined) {
      this.#news.tellIn(random.between(0.5, 4), {
        kind: 'script-started',
        run: order.run,
        processId,
      });
    }
    const timeOut = { kind: 'timed-out', after: order.timeout } as const;
    const takes = this.#duration(order);
    const { promoted, startsUntil } = this.#truth(order.service);
    const startsFor = startsUntil - this.#timers.now;
    // Such a status asks for more time, so it does not time out.
    if (order.action === 'status' && promoted && startsFor > 0) this.#endsBy(running, startsFor);
    else if (takes < order.timeout) this.#endsBy(running, takes);
    else
      running.callOff = this.#timers.after(order.timeout, () => this.#terminate(running, timeOut));
  }

  #duration({ service, action }: ScriptOrder): number {
    if (this.defects.get(service)?.[action] === 'hangs') return Number.POSITIVE_INFINITY;
    const random = this.#random;
    const { [action]: slow, waitsForProcesses } = this.slowness.get(service) ?? {};
    const { up, dying } = this.standing(service);
    const hasNothingToDo = action === 'stop' && waitsForProcesses && (dying || !up);
    if (slow !== undefined && !hasNothingToDo) return slow;
    // The promise of one master assumes that these scripts work, and are as quick as a kill.
    if (outlivesKill(service)) return random.between(1, KILL_TAKES_MAX);
    const quick = random.between(2, action === 'status' ? 15 : 40) * this.#scale;
    // By chance a status never hangs, since that would only make every run slow. A story can ask for it.
    const mayHang = action !== 'status';
    const hangs = this.hanging === action || (this.hanging === true && mayHang);
    if (hangs || (mayHang && random.chance(this.#manners.hangs))) {
      if (hangs) this.onHang?.();
      return Number.POSITIVE_INFINITY;
    }
    return random.chance(this.#manners.slow)
      ? quick + random.between(0, 1_500) * this.#scale
      : quick;
  }

  #endsBy(running: Running, delay: number): void {
    running.callOff = this.#timers.after(delay, () => this.#ends(running));
  }

  /** A script ends without being killed. */
  #ends(running: Running): void {
    const { service, action } = running.order;
    const truth = this.#truth(service);
    const fails =
      action !== 'status' && !outlivesKill(service) && this.#random.chance(this.#manners.fails);
    const isBusy = this.busy.has(service) && truth.promoted && ['demote', 'stop'].includes(action);
    const defect = fails || isBusy ? 'fails' : this.defects.get(service)?.[action];
    if (defect !== undefined) {
      this.#finish(running, { kind: 'exited', code: defect === 'does nothing' ? 0 : 1 });
      return;
    }
    const agent = this.#agents.get(service);
    const isFailing = action === 'status' && truth.broken;
    const clings = action === 'before-demote' && this.speech.declinesSwitchover();
    if (clings || (action === 'promote' && this.speech.declines(service))) {
      if (action === 'promote') this.#declines(service);
      this.#exits(running, EXIT.declined, { declined: 'not now' });
    } else if (agent !== undefined && !isFailing) {
      this.#callAgent(agent, running);
    } else if (action === 'status') {
      const spoken = this.hasAgent(service) ? {} : this.speech.inStatus(truth, this.#timers.now);
      this.#finish(running, { kind: 'exited', code: this.#statusCode(truth) }, spoken);
    } else {
      this.#exits(running, EXIT.ok);
    }
  }

  #callAgent(agent: ServiceAgent, running: Running): void {
    const { order, deadline, reason } = running;
    if (reason !== undefined) {
      this.#finish(running, { kind: 'signalled', signal: 'SIGTERM' });
      return;
    }
    running.isAnswering = true;
    const timeOut = { kind: 'timed-out', after: order.timeout } as const;
    const callOffTimeout = this.#timers.after(deadline - this.#timers.now, () =>
      this.#terminate(running, timeOut),
    );
    const interrupt = agent.call(order, (code, reported) => {
      const truth = this.#truth(order.service);
      if (order.action === 'status' && code >= EXIT.promoted) {
        truth.up = code !== EXIT.stopped;
        // Its server may have ended, or its promotion may never have begun.
        truth.promoted &&= agent.isWritable || code === EXIT.promoted;
      }
      if (order.action === 'promote' && code === EXIT.declined && !agent.isWritable)
        this.#declines(order.service);
      this.#exits(running, code, reported);
    });
    running.callOff = () => {
      callOffTimeout();
      interrupt();
    };
  }

  /** A promotion has declined, and has really changed nothing. */
  #declines(service: string): void {
    this.#truth(service).promoted = false;
    this.#events.promotionChanged();
  }

  /** A script has done its work, or has failed to. */
  #exits(running: Running, code: number, reported?: ScriptReport): void {
    const { service } = running.order;
    const truth = this.#truth(service);
    const action = code === EXIT.ok ? running.order.action : undefined;
    if (action === 'start') {
      truth.up = true;
      truth.broken = false;
    }
    if (action === 'stop') truth.up = false;
    if (action === 'demote' || action === 'stop') truth.promoted = false;
    this.#finish(running, { kind: 'exited', code }, reported);
    this.#events.promotionChanged();
  }

  #statusCode(truth: Truth): number {
    if (truth.broken) return 1;
    if (!this.#manners.tellsTruth) return truth.up ? 0 : 1;
    if (!truth.up) return 92;
    return truth.promoted ? 90 : 91;
  }

  #promote(service: string): void {
    const truth = this.#truth(service);
    truth.promoted = true;
    truth.promotedBy = this;
    truth.startsUntil = 0;
    truth.promotions += 1;
    this.#events.promotionChanged();
  }

  #finish(running: Running, end: ScriptEnd, own: ScriptReport = {}): void {
    const { order, reason } = running;
    if (!this.#running.delete(order.run)) return;
    const reported = this.isSuspended(order.service) ? { ...own, isSuspended: true } : own;
    running.callOff();
    const told = reason ?? end;
    this.#events.ended(order, told.kind === 'exited' && told.code === 0);
    const input = { kind: 'script-ended', run: order.run, end: told, reported } as const;
    if (order.onEnd === undefined) this.#news.tellIn(this.#random.between(0.1, 2), input);
    else order.onEnd(told);
    if (this.#runsFor(order.service)) return;
    const waiting = this.#idle.get(order.service) ?? [];
    this.#idle.delete(order.service);
    for (const run of waiting) run();
  }

  /** Sends SIGTERM, and SIGKILL if the script ignores that. */
  #terminate(running: Running, reason: ScriptEnd): void {
    if (running.reason !== undefined) return;
    running.reason = reason;
    running.callOff();
    const isUrgent =
      reason.kind === 'cut-short' && PROXY.extra?.some((one) => one === running.order.action);
    const takes = running.ignoresTerm && !isUrgent ? TERM_GRACE : this.#random.between(0.5, 10);
    const signal = running.ignoresTerm ? 'SIGKILL' : 'SIGTERM';
    running.callOff = this.#timers.after(takes, () =>
      this.#finish(running, { kind: 'signalled', signal }),
    );
  }

  cutShort(run: number): void {
    const running = this.#running.get(run);
    if (running !== undefined) this.#events.disturbed(running.order.service, 'cut short');
    this.#cut(run);
  }

  #cut(run: number): void {
    const running = this.#running.get(run);
    if (running !== undefined) this.#terminate(running, { kind: 'cut-short' });
  }

  /**
   * Kills all processes of a service. `onKilled` is called instead of the daemon. Kills that overlap end together: a
   * process dies only once.
   */
  kill(service: string, onKilled?: () => void): void {
    if (onKilled === undefined) this.#events.disturbed(service, 'killed');
    const life = this.#life;
    const truth = this.#truth(service);
    if (!truth.isKilled || truth.up) truth.kills.push(this.#sendKill(service));
    this.#timers.after(this.#random.between(0.5, KILL_TAKES_MAX), () => {
      if (life !== this.#life) return;
      for (const takeEffect of truth.kills.splice(0)) takeEffect();
      if (onKilled !== undefined) onKilled();
      else this.#news.tellIn(this.#random.between(0, KILL_TAKES_MAX), { kind: 'killed', service });
    });
  }

  /** Sends SIGKILL to the processes that a service has now. Returns the function that lets them end. */
  #sendKill(service: string): () => void {
    const truth = this.#truth(service);
    const { promotions } = truth;
    const scripts = [...this.#running.values()].filter(({ order }) => order.service === service);
    return () => {
      for (const running of scripts)
        this.#finish(running, { kind: 'signalled', signal: 'SIGKILL' });
      truth.isKilled = !this.#runsFor(service);
      if (outlivesKill(service)) return;
      if (truth.promotions === promotions) truth.promoted = false;
      truth.up = false;
      this.#agents.get(service)?.kill();
      this.#events.promotionChanged();
    };
  }
}
