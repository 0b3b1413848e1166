// A simulated administrator changes the protocol times in every configuration. Each daemon adopts them at its next
// start, as in an upgrade: one daemon after the other, in any order, without maintenance. The change continues
// whatever else fails, and is finished after the storm.
import type { Cluster } from '../cluster/cluster.ts';
import type { SimElector } from '../hosts/sim-elector.ts';
import type { SimRunner } from '../hosts/sim-runner.ts';
import { drawTimes } from '../plan/plan-variety.ts';
import type { Random } from '../simulation/random.ts';
import type { SimProcess } from '../simulation/sim-process.ts';
import type { Storm } from './storm.ts';

/** The interval between two steps of the change, in heartbeats. */
const LOOK_EVERY = { least: 0.3, most: 6 } as const;

type Daemon = SimElector | SimRunner;

/** Starts a change, unless another one is under way. */
export function changeTimes(storm: Storm): void {
  const { cluster, random } = storm;
  const { membership, hosts, plan } = cluster;
  if (membership.changing) return;
  const usual = cluster.times === plan.times;
  const times = usual ? drawTimes(plan.times, membership.all.length, random) : plan.times;
  storm.say(`the protocol's times become ${JSON.stringify(times)}`);
  storm.felt();
  for (const host of hosts) host.times = times;
  cluster.times = times;
  cluster.pastTimes.add(times);
  cluster.timesChanged += 1;
  new TimesChange(cluster, random).begin();
}

class TimesChange {
  readonly #cluster: Cluster;
  readonly #random: Random;
  /** The daemons that still have to be restarted, in this order. */
  readonly #order: Daemon[];
  /** For each daemon, the process that was ended for this change. */
  readonly #ended = new Map<Daemon, SimProcess | undefined>();

  constructor(cluster: Cluster, random: Random) {
    this.#cluster = cluster;
    this.#random = random;
    const byHost = random.chance(0.5);
    this.#order = cluster.hosts
      .flatMap(({ elector, runner, second }) => {
        const place = random.next();
        return [elector, runner, ...(second === undefined ? [] : [second])].map((daemon) => ({
          daemon,
          place: byHost ? place : random.next(),
        }));
      })
      .sort((one, other) => one.place - other.place)
      .flatMap(({ daemon }) => daemon ?? []);
  }

  begin(): void {
    this.#cluster.membership.changing = true;
    this.#look();
  }

  #look(): void {
    const { membership, plan, sim, network } = this.#cluster;
    while (this.#order[0] !== undefined && this.#isDone(this.#order[0])) this.#order.shift();
    const [next] = this.#order;
    if (next === undefined) {
      membership.changing = false;
      sim.say('admin', 'every daemon goes by the new times');
      return;
    }
    this.#advance(next);
    const { least, most } = LOOK_EVERY;
    const beats = network.calm ? least : this.#random.between(least, most);
    sim.after(beats * plan.times.heartbeat, () => this.#look());
  }

  #isDone(daemon: Daemon): boolean {
    if ('retired' in daemon && daemon.retired) return true;
    if ('isOpen' in daemon && !daemon.isOpen) return true;
    const { times } = 'options' in daemon ? daemon.options : daemon;
    return daemon.alive && times === daemon.host.times;
  }

  #advance(daemon: Daemon): void {
    const { process, host } = daemon;
    if (process === undefined) {
      // If another fault ended the daemon, that fault also restarts it.
      if (this.#ended.has(daemon) && host.up) daemon.start();
      return;
    }
    if (this.#ended.get(daemon) === process) return;
    if ('options' in daemon) {
      this.#ended.set(daemon, process);
      if (this.#random.chance(0.8)) daemon.stop(() => {});
      else daemon.crash();
      return;
    }
    // Without its deadman nothing would demote while the runner is down: two faults at once.
    if (daemon.deadman.stuck) return;
    this.#ended.set(daemon, process);
    const how = this.#random.oneOf('detach', 'detach', 'stop', 'crash');
    daemon[how]();
  }
}
