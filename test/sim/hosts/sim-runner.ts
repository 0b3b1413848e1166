// Simulates one runner: the production core and event loop, with simulated scripts and streams. Its record, its
// services and its deadman survive its process, but not a crash of the host (M4, M6).
import type { ByKind } from '@koi/lib/base/by-kind';
import { createLoop, type Loop } from '@koi/lib/loop/loop';
import type { Times } from '../../../services/elector/src/core/facts/options.ts';
import type { Effect } from '../../../services/runner/src/core/facts/effect.ts';
import type { Input } from '../../../services/runner/src/core/facts/input.ts';
import {
  type LeaseRecord,
  LOST_RECORD,
  mayBeActive,
  type RunnerRecord,
  withLease,
} from '../../../services/runner/src/core/facts/record.ts';
import type { ServiceDefinition } from '../../../services/runner/src/core/facts/service-definition.ts';
import { Runner } from '../../../services/runner/src/core/runner.ts';
import type { HostPlan } from '../plan/plan.ts';
import { describeError } from '../simulation/describe-error.ts';
import type { Random } from '../simulation/random.ts';
import { SimProcess } from '../simulation/sim-process.ts';
import type { CrashPoint } from './crash-points.ts';
import { missDeadman } from './deadman-loss.ts';
import type { Machine } from './machine.ts';
import { runnerOptionsOf } from './runner-options.ts';
import { definitionsOf, scriptsOf } from './runner-scripts.ts';
import { linkTo } from './runner-stream.ts';
import { type DeadmanResult, SimDeadman } from './sim-deadman.ts';
import type { RunnerKit } from './sim-kit.ts';
import { SimWatchdog } from './sim-watchdog.ts';
import type { SimulatedScripts } from './simulated-scripts.ts';

/** The shortest time before a process that died is restarted. */
const RESTARTED_AFTER = 100;
/**
 * A new process checks at this interval whether the deadman has finished a demotion, and waits at most this much
 * longer than demoteGrace.
 */
const AGAIN = 5;
const ACT_SLACK = 500;
interface Daemon {
  readonly session: string;
  readonly process: SimProcess;
  readonly core: Runner;
  readonly loop: Loop<Input>;
}

export class SimRunner {
  /** The simulation's name for this runner, and the name that the runner gives to electors. */
  readonly name: string;
  readonly goesBy: string;
  readonly group: string | undefined;
  readonly host: Machine;
  readonly kit: RunnerKit<SimRunner>;
  readonly scripts: SimulatedScripts;
  readonly deadman: SimDeadman;
  readonly watchdog: SimWatchdog | undefined;
  /** What its services directory has. */
  services: readonly ServiceDefinition[];
  /** The services that a story has moved out of that directory. */
  removed: readonly ServiceDefinition[] = [];
  /** Why the checks of its applications fail. Empty: they pass. */
  checkProblem = '';
  /** Whether koi-runner runs this group. It does from the moment at which it has seen the group's directory. */
  isOpen: boolean;
  /** Whether the group's directory exists. */
  hasDirectory: boolean;
  /** Called when the services directory was read, because there may be new groups. */
  onFolder: (() => void) | undefined;
  readonly mode: 'active' | 'passive';
  /** The protocol times with which the present process was started, or the last one if none runs. */
  times: Times;
  readonly #priority: number;
  readonly #random: Random;
  #daemon: Daemon | undefined;
  /** The process that takes the group down because its directory is gone. */
  #closing: SimProcess | undefined;
  #sessions = 0;
  /** The runner's files under /run. Times are by the host's clock. */
  #record: RunnerRecord | undefined;
  /** The newest epoch for which the deadman has demoted or is demoting. */
  #takenDown = 0;
  /** The last list of promoted services that this process gave to the deadman. */
  #watched = '';
  /** If this returns true for an action, the process dies just before that action. */
  diesBefore: ((point: CrashPoint) => boolean) | undefined;
  /** The action just before which the previous process died; undefined if it died between two steps. */
  diedBefore: CrashPoint | undefined;

  constructor(
    host: Machine,
    kit: RunnerKit<SimRunner>,
    plan: NonNullable<HostPlan['runner']>,
    name = plan.name,
    group?: string,
  ) {
    const { sim } = kit;
    this.name = group === undefined ? name : `${name}.${group}`;
    this.goesBy = plan.name;
    this.group = group;
    this.host = host;
    this.mode = plan.mode;
    this.kit = kit;
    this.times = kit.plan.times;
    this.#priority = plan.priority;
    this.#random = kit.draw(`runner ${this.name}`);
    this.services = definitionsOf(plan, kit, group);
    this.hasDirectory = group === undefined || this.services.length > 0;
    this.isOpen = this.hasDirectory;
    this.scripts = scriptsOf(this, kit, (input) => {
      const daemon = this.#daemon;
      daemon?.process.deliver(() => daemon.loop.feed(input));
      return daemon !== undefined;
    });
    this.watchdog = kit.plan.hasWatchdogs ? new SimWatchdog(sim, host) : undefined;
    this.deadman = new SimDeadman({
      watchdog: this.watchdog,
      name: this.name,
      sim,
      host,
      random: kit.draw(`deadman ${this.name}`),
      scripts: this.scripts,
      demoteGrace: () => this.times.demoteGrace,
      runner: () => this.#daemon?.process,
      killRunner: () => {
        this.crash();
        sim.after(this.#random.between(RESTARTED_AFTER, 3 * RESTARTED_AFTER), () => {
          if (host.up) this.start();
        });
      },
      onActed: (result) => this.#reportResult(result),
    });
  }

  get process(): SimProcess | undefined {
    return this.#daemon?.process;
  }

  get processes() {
    return [this.process, this.deadman.process];
  }

  get alive(): boolean {
    return this.#daemon?.process.alive === true;
  }

  /** Whether the core believes that the cluster is in maintenance. */
  get maintenance(): boolean {
    return this.#daemon?.core.maintenance === true;
  }

  /** The recorded lease, as the next process would find it. */
  get ownLease(): LeaseRecord | undefined {
    return this.#record?.lease;
  }

  /** The session of the present process. */
  get session(): string | undefined {
    return this.#daemon?.session;
  }

  get core(): Runner | undefined {
    return this.#daemon?.core;
  }

  start(waited = 0): void {
    this.host.whenAwake(() => {
      if (this.alive || !this.isOpen) return;
      // As in production, a new process waits while the deadman demotes.
      const { demoteGrace } = this.host.times;
      const { life } = this.host;
      const again = () => {
        if (this.host.up && this.host.life === life) this.start(waited + AGAIN);
      };
      if (!this.deadman.acting || waited >= demoteGrace + ACT_SLACK) this.#begin();
      else this.kit.sim.after(AGAIN, again);
    });
  }

  /** Whether a service has reported data in this boot. A new koi-runner knows that before the service's next status. */
  hasReportedData(service: string): boolean {
    const { services = [] } = this.#record ?? {};
    return services.some(({ definition, hasData }) => definition.name === service && hasData);
  }

  #keep(record: RunnerRecord, feed: (input: Input) => void): void {
    this.#record = record;
    this.host.services.note(this.group, record);
    const { epoch, released } = record.lease;
    const watched = record.services
      .filter((one) => (mayBeActive(one) || one.mayRunByHand) && epoch > released)
      .map(({ definition, suspendFor, isOnlyAssumed }) => ({
        ...definition,
        suspendFor,
        isOnlyAssumed,
      }))
      .sort((one, other) => (other.priority ?? 100) - (one.priority ?? 100));
    // As in production, the deadman is informed only of changes.
    const text = JSON.stringify([epoch, watched]);
    if (text === this.#watched) return;
    this.#watched = text;
    if (!this.deadman.watch(watched)) this.#leaveDemotion(epoch, feed);
  }

  #leaveDemotion(epoch: number, feed: (input: Input) => void): void {
    if (epoch <= this.#takenDown) return;
    this.#takenDown = epoch;
    feed({ kind: 'demotion-claimed', epoch, by: 'deadman' });
    // If the deadman has died during the demotion, the runner notices at once.
    if (!this.deadman.acting) missDeadman(this, this.deadman.process, AGAIN);
  }

  #reportResult(result: DeadmanResult): void {
    const daemon = this.#daemon;
    this.#takenDown = Math.max(this.#takenDown, result.epoch);
    daemon?.process.deliver(() => {
      this.deadman.settle(result.epoch);
      daemon.loop.feed({ kind: 'deadman-acted', ...result });
    });
  }

  /** Runs the core's scripts, except a promote that the core ordered before it knew that the deadman acts. */
  #scriptEffects(
    feed: (input: Input) => void,
    does: (point: CrashPoint, act: () => void) => void,
  ): Pick<ByKind<Effect>, 'run' | 'cut-short' | 'kill' | 'check' | 'cancel-check'> {
    const { scripts } = this;
    return {
      run: (order) => {
        const { run, action, environment } = order;
        const barred = action === 'promote' && environment.epoch <= this.#takenDown;
        if (barred) feed({ kind: 'script-ended', run, end: { kind: 'cut-short' } });
        else does(action, () => scripts.run(order));
      },
      'cut-short': ({ run }) => scripts.cutShort(run),
      check: ({ run }) =>
        this.#daemon?.process.deliver(() =>
          feed({ kind: 'check-ended', run, problem: this.checkProblem }),
        ),
      'cancel-check': () => {},
      kill: ({ service }) => does('kill', () => scripts.kill(service)),
    };
  }

  #begin(): void {
    const { kit, mode, goesBy: name } = this;
    const random = this.#random;
    const priority = this.#priority;
    const { sim, plan } = kit;
    this.times = this.host.times;
    this.#sessions += 1;
    // In production these are random hexadecimal digits, some of which could be read as a number.
    const digits = [...this.name].map((letter) => letter.charCodeAt(0)).join('');
    const session = `${this.#sessions}e${digits}`;
    const process = new SimProcess(sim, this.host.clock, random);
    const boot = { machine: this.host.name, id: `${this.host.name}.${this.host.life}` };
    const own = { name, session, boot, mode, priority, suspendFor: plan.suspendFor };
    const options = runnerOptionsOf(plan, this.times, own);
    const record = this.#record && withLease(this.#record, this.deadman.leased);
    const core = new Runner(options, process.clock.now(), record);
    const feed = (input: Input) => loop.feed(input);
    const parts = { runner: this, kit, session, process, random, feed };
    const links = plan.hosts.flatMap(({ elector }) =>
      elector === undefined ? [] : [linkTo(elector.name, parts)],
    );
    const does = (point: CrashPoint, act: () => void) => {
      if (this.diesBefore?.(point) !== true) {
        act();
        return;
      }
      this.diesBefore = undefined;
      this.crash(point);
    };
    const loop = createLoop<Input, Effect>({
      core,
      clock: process.clock,
      world: {
        ...this.#scriptEffects(feed, does),
        report: (effect) => {
          for (const { elector, report } of links) {
            if (process.alive && !effect.except.includes(elector))
              does('report', () => report(effect.report));
          }
        },
        'read-folder': () => {
          sim.after(this.#random.between(0.5, 5), () =>
            process.deliver(() => this.#readFolder(feed)),
          );
        },
        reconfigure: () => {},
        recover: () => {},
        alone: ({ services }) => this.scripts.keepAlone(services),
        record: (effect) => does('record', () => this.#keep(effect.record, feed)),
        lease: (update) =>
          does('lease', () => {
            if (!this.deadman.lease(update)) this.#leaveDemotion(update.epoch, feed);
          }),
        'claim-demotion': ({ epoch, force }) =>
          does('claim', () => {
            const owner = this.deadman.claim(epoch, force) ? 'runner' : 'deadman';
            feed({ kind: 'demotion-claimed', epoch, by: owner });
            const result = this.deadman.resultOf(epoch);
            if (owner === 'deadman' && result !== undefined) this.#reportResult(result);
          }),
        fence: ({ reason }) => {
          sim.say(this.name, `the hook is called: ${reason}`);
          this.kit.observer.fenced(this);
        },
        exit: ({ detached }) => sim.after(0, () => this.#exited(process, detached)),
        log: ({ text }) => sim.say(this.name, text),
      },
      onFault: (error) =>
        sim.violate('no fault in a core', `${this.name}: ${describeError(error)}`),
    });
    this.#daemon = { session, process, core, loop };
    sim.say(this.name, `starts, session ${session}`);
    this.#watched = '';
    this.deadman.replace();
    this.kit.observer.runnerStarted(this, feed);
    const result = this.deadman.resultOf(record?.lease.epoch ?? 0);
    if (result !== undefined) this.#reportResult(result);
    this.scripts.adopt(record?.services.flatMap(({ running }) => running ?? []) ?? []);
    this.host.services.join(this.group, (input) => process.deliver(() => feed(input)), record);
    loop.start();
    for (const { link } of links) link.start();
  }

  /** Changes the files of a service, and with them its fingerprint. The runner notices that at once. */
  edit(service: string, change: Partial<ServiceDefinition>): void {
    this.services = this.services.map((one) =>
      one.name === service ? { ...one, ...change, fingerprint: `${one.fingerprint}+` } : one,
    );
    this.readFolder();
  }

  /** Makes the runner read its services directory now. */
  readFolder(): void {
    const daemon = this.#daemon;
    daemon?.process.deliver(() => this.#readFolder((input) => daemon.loop.feed(input)));
  }

  #readFolder(feed: (input: Input) => void): void {
    if (this.hasDirectory) feed({ kind: 'folder', services: this.services });
    else feed({ kind: 'folder-failed', reason: 'it does not exist' });
    this.onFolder?.();
  }

  /** Opens or ends a named group to match its directory. In maintenance none ends (M8). */
  review(): void {
    if (this.hasDirectory && !this.isOpen) {
      this.isOpen = true;
      this.start();
    } else if (!this.hasDirectory && !this.maintenance && this.process !== this.#closing) {
      this.#closing = this.process;
      this.stop();
    }
  }

  /** Stops the runner cleanly: it stops everything and then exits. */
  stop(): void {
    this.#tell('stop');
  }

  #tell(kind: 'stop' | 'detach'): void {
    const daemon = this.#daemon;
    daemon?.process.deliver(() => {
      // P10: first handle everything whose time is over.
      daemon.loop.feed({ kind: 'time' });
      this.kit.observer.runnerTold(this, kind);
      daemon.loop.feed({ kind });
    });
  }

  #exited(process: SimProcess, detached: boolean): void {
    if (this.#daemon?.process !== process) return;
    this.crash();
    if (detached) return;
    this.deadman.end();
    this.host.services.note(this.group, undefined);
    if (process !== this.#closing) return;
    this.isOpen = false;
    this.#record = undefined;
    this.deadman.forget();
  }

  /** Tells the runner to exit and leave everything as it is for the next process (M6). */
  detach(): void {
    this.#tell('detach');
  }

  /** Ends a deadman that does not answer and the scripts that it started. This runner does the remaining work. */
  replaceDeadman(): void {
    const { deadman } = this;
    const epoch = deadman.unfinished;
    deadman.replace();
    if (epoch === undefined) return;
    deadman.claim(epoch, true);
    this.#reportResult({ epoch, after: 0, services: [] });
  }

  /** Deletes everything under /run while the process is down. */
  loseRecord(): void {
    this.#record = LOST_RECORD;
    this.#takenDown = 0;
    this.deadman.lose();
  }

  /** The process dies; its services, its record and its deadman remain. */
  crash(before?: CrashPoint): void {
    const daemon = this.#daemon;
    if (daemon === undefined) return;
    this.diedBefore = before;
    this.#daemon = undefined;
    daemon.process.end();
    daemon.loop.stop();
    this.kit.processEnded(daemon.process);
    this.kit.sim.say(this.name, 'is gone');
  }

  /** The host dies, with everything that ran on it and everything under /run. */
  hostDies(): void {
    this.crash();
    this.#record = undefined;
    this.host.services.note(this.group, undefined);
    this.#takenDown = 0;
    this.deadman.forget();
    this.isOpen = this.hasDirectory;
    this.scripts.hostDies();
  }
}
