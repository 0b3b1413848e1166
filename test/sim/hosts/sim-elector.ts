// Simulates one elector: the production core and event loop, with a simulated disk and simulated streams. Its process
// may die and be restarted on the same disk.
import { clusterDigest, timesDigest } from '@koi/lib/config/config-digest';
import type { Loop } from '@koi/lib/loop/loop';
import { reconnectPolicyOf } from '@koi/lib/rpc/reconnect-policy';
import { Elector } from '../../../services/elector/src/core/elector.ts';
import type { ElectorRecord } from '../../../services/elector/src/core/facts/effect.ts';
import type { Command, Input } from '../../../services/elector/src/core/facts/input.ts';
import type { Message } from '../../../services/elector/src/core/facts/message.ts';
import type {
  ElectorOptions,
  ListedElector,
} from '../../../services/elector/src/core/facts/options.ts';
import type { ClusterView } from '../../../services/elector/src/core/facts/view.ts';
import { createElectorLoop } from '../../../services/elector/src/io/loop.ts';
import { outboxKind } from '../../../services/elector/src/io/peers/peer-link.ts';
import { DamagedRecordError } from '../../../services/elector/src/io/record-file.ts';
import type { Connection } from '../network/connection.ts';
import { bytesOf, type Packet } from '../network/packet.ts';
import { SimLink } from '../network/sim-link.ts';
import { describeError } from '../simulation/describe-error.ts';
import type { Random } from '../simulation/random.ts';
import { SimProcess } from '../simulation/sim-process.ts';
import { ElectorDisk } from './elector-disk.ts';
import { ElectorServer } from './elector-server.ts';
import type { Machine } from './machine.ts';
import { type Order, type Outcome, orderBook } from './orders-in-flight.ts';
import type { ElectorKit } from './sim-kit.ts';

/** How long a stopping elector stays alive to send its last messages. */
const LAST_WORDS = 50;

type PeerPacket = Packet<Message>;
type PeerConnection = Connection<PeerPacket, PeerPacket>;

/** The parts of one process. */
interface Daemon {
  readonly process: SimProcess;
  readonly core: Elector;
  readonly loop: Loop<Input>;
  readonly links: ReadonlyMap<string, SimLink<PeerPacket, PeerPacket>>;
  readonly server: ElectorServer;
  readonly orders: Map<number, Order>;
}

export class SimElector {
  readonly name: string;
  readonly host: Machine;
  /** The options with which the process was started. */
  options: ElectorOptions;
  /** The elector list in the configuration file, which a process reads when it starts (P1). */
  list: readonly ListedElector[];
  /** Whether the elector was removed from the list. It is then not restarted. */
  retired = false;
  readonly disk: ElectorDisk;
  /** Called after every change, like the watchers of the admin service. */
  onChange: () => void = () => {};
  readonly #kit: ElectorKit<SimElector>;
  readonly #random: Random;
  #daemon: Daemon | undefined;
  #orders = 0;

  constructor(host: Machine, kit: ElectorKit<SimElector>, name: string) {
    const { plan, sim } = kit;
    this.name = name;
    this.host = host;
    this.#kit = kit;
    this.#random = kit.draw(`elector ${name}`);
    this.list = plan.hosts.flatMap(({ elector }) =>
      elector === undefined ? [] : [{ ...elector, address: `${elector.name}:1` }],
    );
    this.options = this.#configured();
    this.disk = new ElectorDisk({
      sim,
      random: kit.draw(`disk ${name}`),
      keepsBytes: plan.overWire,
      onDurable: (record) => kit.observer.durable(name, record),
    });
    this.disk.health = { slow: plan.diskSlow, fails: false };
    this.disk.syncs = plan.slowHosts?.find((slow) => slow.name === host.name)?.write ?? 0;
  }

  #configured(): ElectorOptions {
    const { plan } = this.#kit;
    const { name, list } = this;
    const { times } = this.host;
    return {
      name,
      electors: list,
      times,
      digest: clusterDigest(list, times),
      timesDigest: timesDigest(times),
      preempt: plan.preempt,
      initialPromotion: plan.initialPromotion,
      promotionHold: plan.recoveryDelay * 2,
      forgetAfter: plan.forgetAfter,
    };
  }

  get process(): SimProcess | undefined {
    return this.#daemon?.process;
  }

  get processes(): readonly (SimProcess | undefined)[] {
    return [this.process];
  }

  get alive(): boolean {
    return this.#daemon?.process.alive === true;
  }

  get leading(): boolean {
    return this.#daemon?.core.role === 'leader';
  }

  /** The leader that this elector knows. */
  get leader(): string | undefined {
    return this.#daemon?.core.leader;
  }

  /** The core of the present process. */
  get core(): Elector | undefined {
    return this.#daemon?.core;
  }

  view(): ClusterView | undefined {
    return this.#daemon?.core.cluster(this.host.clock.now());
  }

  get server(): ElectorServer | undefined {
    return this.#daemon?.server;
  }

  /** The record on the disk; undefined if the production code would refuse to start with it. */
  #record(): ElectorRecord | undefined {
    try {
      return this.disk.read();
    } catch (error) {
      if (!(error instanceof DamagedRecordError)) throw error;
      this.#kit.sim.say(this.name, `refuses to start: ${error.message}`);
      return undefined;
    }
  }

  start(): void {
    this.host.whenAwake(() => {
      if (this.alive || this.retired) return;
      const record = this.#record();
      if (record !== undefined) this.#begin(record);
    });
  }

  #begin(record: ElectorRecord): void {
    const { sim, observer, codec, network, flow, plan } = this.#kit;
    const { electors, times } = this.options;
    if (electors !== this.list || times !== this.host.times) this.options = this.#configured();
    const process = new SimProcess(sim, this.host.clock, this.#random);
    const { clock } = process;
    const core = new Elector(this.options, record, clock.now());
    const orders = new Map<number, Order>();
    const feed = (input: Input) => {
      if (input.kind === 'message') observer.electorHears(this, input.from, input.message);
      loop.feed(input);
      // Clients never stop asking this elector who is master.
      if (input.kind === 'report' && input.report.state === 'master' && plan.unasked !== true) {
        loop.feed({ kind: 'master-asked', host: undefined });
      }
    };
    const patience = reconnectPolicyOf(this.options.times);
    const server = new ElectorServer({
      name: this.name,
      process,
      sim,
      station: this.host,
      codec,
      flow,
      patience,
      electors: this.options.electors,
      known: () => core.known,
      feed,
      onReport: (runner) => observer.electorReads(this, runner),
    });
    const others = this.options.electors.filter(({ name }) => name !== this.name);
    const links = new Map(
      others.map(({ name: peer }) => {
        const there = this.#kit.electorNamed(peer);
        // As in production: an elector whose first message is anything else is not the one that was dialled.
        let welcomed = false;
        const link = new SimLink<PeerPacket, PeerPacket>({
          network,
          random: this.#random,
          process,
          station: this.host,
          serverStation: there.host,
          server: () => there.server?.peers,
          patience,
          flow,
          bytesOf,
          onOpen: () => {
            welcomed = false;
            feed({ kind: 'peer-connected', peer });
          },
          onMessage: (packet) => {
            const message = codec.fromResponse(packet);
            welcomed ||= message.body?.kind === 'welcome';
            if (welcomed) feed({ kind: 'message', from: peer, message });
            else link.close();
          },
          onLost: () => feed({ kind: 'peer-lost', peer }),
          onConnection: (connection: PeerConnection) => this.#kit.keep(connection),
        });
        return [peer, link] as const;
      }),
    );
    const loop = createElectorLoop({
      core: this.#watched(core),
      clock,
      world: this.#worldOf({ process, server, links, orders }),
      onFault: (error) =>
        sim.violate('no fault in a core', `${this.name}: ${describeError(error)}`),
    });
    this.#daemon = { process, core, loop, links, server, orders };
    observer.electorStarted(this, feed);
    sim.say(this.name, 'starts');
    loop.start();
    for (const link of links.values()) link.start();
  }

  /** Wraps the core so that checkers see every step. */
  #watched(core: Elector): Pick<Elector, 'deadline' | 'step'> {
    const { observer } = this.#kit;
    return {
      get deadline() {
        return core.deadline;
      },
      step: (input, now) => {
        const effects = core.step(input, now);
        observer.electorStepped(this);
        return effects;
      },
    };
  }

  #worldOf(parts: Pick<Daemon, 'process' | 'server' | 'links' | 'orders'>) {
    const { process, server, links, orders } = parts;
    const { sim, observer, codec } = this.#kit;
    const feed = (input: Input) => this.#daemon?.loop.feed(input);
    const sent = (to: string, message: Message) => observer.electorSends(this, to, message);
    const log = (text: string) => sim.say(this.name, text);
    return {
      store: {
        persist: (number: number, record: Parameters<ElectorDisk['persist']>[1]) => {
          observer.electorPersists(this, record);
          this.disk.persist(number, record, process, {
            persisted: (done) => feed({ kind: 'persisted', number: done }),
            failed: (failed, reason) => feed({ kind: 'persist-failed', number: failed, reason }),
          });
        },
      },
      links: new Map(
        [...links].map(([peer, link]) => {
          const say = (message: Message) => {
            sent(peer, message);
            if (link.open) link.send(codec.request(message, this.name), outboxKind(message.body));
          };
          return [peer, { say }] as const;
        }),
      ),
      peers: {
        reply: (to: string, message: Message) => {
          sent(to, message);
          return server.reply(to, codec.response(message, this.name), outboxKind(message.body));
        },
      },
      runners: {
        assign: (...told: Parameters<ElectorServer['assign']>) => {
          const [runner, assignment] = told;
          observer.assigned(this, runner, assignment);
          server.assign(...told);
        },
        heard: (...told: Parameters<ElectorServer['heard']>) => server.heard(...told),
        refuse: (...told: Parameters<ElectorServer['refuse']>) => server.refuse(...told),
      },
      book: orderBook(orders, {
        say: log,
        answered: (command, revision) => observer.answered(this, command, revision),
        violate: (text) => sim.violate('an order is answered once', `${this.name} answers ${text}`),
      }),
      changes: { raise: () => this.onChange() },
      log: { info: log, warn: log },
    };
  }

  /** Replaces the disk by an empty one. */
  replaceDisk(): void {
    this.disk.wipe();
    this.#kit.observer.wiped(this.name);
  }

  /** Gives an order to this elector, as its admin service would. */
  order(command: Command, done: (outcome: Outcome) => void, group?: string): void {
    const daemon = this.#daemon;
    if (daemon === undefined) return;
    this.#orders += 1;
    const id = this.#orders;
    daemon.process.deliver(() => {
      daemon.orders.set(id, { command, done });
      const ofGroup = group === undefined ? {} : { group };
      daemon.loop.feed({ kind: 'command', id, command, ...ofGroup });
    });
  }

  /** Stops the elector cleanly: it resigns, and exits once the resignation is sent. */
  stop(then: () => void): void {
    const daemon = this.#daemon;
    if (daemon === undefined) return;
    daemon.process.deliver(() => {
      daemon.loop.feed({ kind: 'stop' });
      daemon.server.end();
      for (const link of daemon.links.values()) link.stop();
      this.#kit.sim.after(LAST_WORDS, () => {
        if (this.#daemon === daemon) this.crash();
        then();
      });
    });
  }

  hostDies(): void {
    this.crash();
  }

  /** The process dies. */
  crash(): void {
    const daemon = this.#daemon;
    if (daemon === undefined) return;
    this.#daemon = undefined;
    daemon.process.end();
    daemon.loop.stop();
    this.disk.crash();
    this.#kit.processEnded(daemon.process);
    this.#kit.sim.say(this.name, 'is gone');
  }
}
