// What each kind of fault uses to act on the cluster: its own random stream, the choice of a target and of a
// duration, the repair afterwards, and the note that it had an effect.
import type { Cluster } from '../cluster/cluster.ts';
import type { SimElector } from '../hosts/sim-elector.ts';
import type { SimHost } from '../hosts/sim-host.ts';
import type { SimRunner } from '../hosts/sim-runner.ts';
import type { AnyConnection } from '../network/connection.ts';
import type { Random } from '../simulation/random.ts';
import type { OpenFaults } from './open-faults.ts';

export interface StormOptions {
  readonly cluster: Cluster;
  readonly openFaults: OpenFaults;
  readonly random: Random;
  readonly number: number;
  /** Whether this fault hits the present leader or master, if there is one. */
  readonly aimed: boolean;
}

/** The cluster and the storm as one fault sees them. */
export class Storm {
  readonly cluster: Cluster;
  /** This fault's own random stream: draws by other faults do not change it. */
  readonly random: Random;
  readonly #number: number;
  readonly #openFaults: OpenFaults;
  readonly #aims: boolean;
  /** Whether the fault has found the leader or master that it was aimed at. */
  #aimed = false;
  #effective = false;

  constructor({ cluster, openFaults, random, number, aimed }: StormOptions) {
    this.cluster = cluster;
    this.random = random;
    this.#openFaults = openFaults;
    this.#number = number;
    this.#aims = aimed;
  }

  /**
   * Call this once the fault has affected a delivery, a process, a write, a script or the reading of a clock. It
   * counts each fault once. Faults without an effect are not counted.
   */
  readonly felt = (): void => {
    if (this.#effective) return;
    this.#effective = true;
    this.#openFaults.effective += 1;
    if (this.#aimed) this.#openFaults.aimed += 1;
  };

  /** Notes that this fault always hits the present leader or master. Call it before `felt`. */
  aim(): void {
    this.#aimed = true;
  }

  /** Applies something after a delay, unless the storm has ended or a single failure is tried. */
  later(delay: number, strike: () => void): void {
    this.cluster.sim.after(Math.max(0, delay), () => {
      if (!this.#openFaults.over && !this.#openFaults.isHeld) strike();
    });
  }

  say(text: string): void {
    this.cluster.sim.say(`strike ${this.#number}`, text);
  }

  /** Registers something broken: `mend` repairs it after `delay`, or earlier if the storm ends. */
  until(delay: number, mend: () => void): void {
    this.#openFaults.until(delay, mend);
  }

  /** Notes that an administrator has done something to a database. */
  noteAct(): void {
    this.#openFaults.acts += 1;
    this.#openFaults.actedAt = this.cluster.sim.now;
  }

  /** Notes that koi may see no change of a database for this long. */
  noteUnwatched(duration: number): void {
    this.#openFaults.unwatchedUntil = this.cluster.sim.now + duration;
  }

  /** Registers an administrator's mistake: `correct` ends it after `delay`, or earlier if the storm ends. */
  untilCorrected(delay: number, correct: () => void): void {
    this.#openFaults.untilCorrected(delay, correct);
  }

  /** Draws how long a fault lasts, mostly close to a lease or heartbeat, since those are the critical lengths. */
  lasts(): number {
    const { random } = this;
    const { faultLasts, times } = this.cluster.plan;
    const span = random.oneOf('beat', 'leader', 'leader', 'master', 'master', 'any', 'any');
    if (span === 'beat') return random.between(0.1, 3) * times.heartbeat;
    if (span === 'leader') return random.between(0.7, 2) * times.leaderLease;
    if (span === 'master')
      return random.between(0.5, 1.6) * (times.masterLease + times.demoteGrace);
    return random.exponential(faultLasts);
  }

  host(): SimHost | undefined {
    const { cluster } = this;
    const { hosts, leaders, master } = cluster;
    const aims = [...leaders, ...(master ? [master] : [])];
    return this.#pick(
      hosts,
      aims.flatMap((daemon) => cluster.hostOf(daemon) ?? []),
    );
  }

  elector(): SimElector | undefined {
    const { leaders, electors } = this.cluster;
    return this.#pick(electors, leaders);
  }

  runner(): SimRunner | undefined {
    const { master, runners, seconds } = this.cluster;
    const found = this.#pick(runners, master ? [master] : []);
    if (seconds.length === 0 || this.random.chance(0.5)) return found;
    return seconds.find(({ host }) => host === found?.host);
  }

  /** Picks a stream that at least one end considers open. */
  connection(): AnyConnection | undefined {
    const { connections, leaders, master } = this.cluster;
    const hosts = [...leaders.map(({ host }) => host), ...(master ? [master.host] : [])];
    const theirs = connections.filter(({ client, server }) =>
      hosts.some((host) => host === client.station || host === server.station),
    );
    return this.#pick(connections, theirs);
  }

  #pick<Target>(all: readonly Target[], aims: readonly Target[]): Target | undefined {
    if (!this.#aims || aims.length === 0) return this.random.pick(all);
    this.#aimed = true;
    return this.random.pick(aims);
  }
}
