// Checks that READY is true. Whenever the leader has said so for some seconds, since the last fault and the last act of
// an administrator, one host or server fails. Then a primary must take writes in time. Mistakes that nobody has
// corrected yet stay as they are meanwhile. After an agent was killed, those seconds begin when its rest is over.
import { failover } from '@koi/lib/config/timing-rules';
import type { Cluster } from '../cluster/cluster.ts';
import type { ServerCluster } from '../database/server-cluster.ts';
import type { SimServer } from '../database/sim-server.ts';
import { Random } from '../simulation/random.ts';
import type { OpenFaults } from './open-faults.ts';

/** All these are milliseconds at default times. */
const LOOKS_EVERY = 250;
const READY_FOR = 4_000;

/** From the choice of a master until its first commit: it may fetch records, and a standby has to follow it. */
const TAKES_OVER_WITHIN = 2_000;

/** Until commits stop waiting for a dead standby: its connection times out, and the agent sees and reports that. */
const MISSED_WITHIN = 5_000;

/** The leader then waits for this long, whatever the times (D2). */
const LEAVES_AFTER = 1_500;

export class ReadyTrials {
  /** How many trials have ended in time. */
  passed = 0;
  readonly #cluster: Cluster;
  readonly #faults: OpenFaults;
  readonly #random: Random;
  #notReadyAt = 0;

  constructor(cluster: Cluster, faults: OpenFaults) {
    this.#cluster = cluster;
    this.#faults = faults;
    this.#random = new Random(cluster.plan.seed, 'trials');
  }

  begin(): void {
    const { plan, servers } = this.#cluster;
    if (plan.hasTrials === true && servers !== undefined) this.#look(servers);
  }

  #look(servers: ServerCluster): void {
    const { sim, leaders } = this.#cluster;
    const faults = this.#faults;
    if (faults.over) return;
    servers.after(LOOKS_EVERY, () => this.#look(servers));
    const isDisturbed = faults.isHeld || servers.isAnyHanging || faults.quietSince === sim.now;
    if (isDisturbed || leaders[0]?.view()?.blocked.length !== 0) this.#notReadyAt = sim.now;
    const since = Math.max(
      this.#notReadyAt,
      faults.quietSince,
      faults.actedAt,
      faults.unwatchedUntil,
    );
    if (sim.now >= since + READY_FOR * servers.scale) this.#strike(servers);
  }

  #strike(servers: ServerCluster): void {
    const { sim, hosts, electors, times, plan } = this.#cluster;
    const { primary, promotions, scale } = servers;
    if (primary === undefined) {
      sim.violate('what is READY takes over', 'the leader says READY, and there is no primary');
      return;
    }
    const others = servers.all.filter((server) => server !== primary);
    const victim = this.#random.oneOf(primary, primary, this.#random.pick(others) ?? primary);
    const host = hosts.find(({ name }) => name === victim.host);
    const isServerAlone = this.#random.chance(0.3);
    const failure = `the ${isServerAlone ? 'server' : 'host'} of ${victim.name} has died`;
    sim.say('trial', `the leader says READY: ${failure}`);
    // With `strict`, commits have to wait if only one host in sync is left.
    const mayWait =
      plan.commits === 'strict' &&
      primary.configuration.wanted.synchronousStandbys.hosts.length < 2;
    const isNew = () => victim !== primary || servers.promotions > promotions;
    if (isServerAlone) victim.kill();
    else host?.crash();
    const { masterDies, leaderDiesToo = masterDies } = failover(times, electors.length);
    const rest =
      victim === primary ? TAKES_OVER_WITHIN * scale : MISSED_WITHIN * scale + LEAVES_AFTER;
    const until = sim.now + leaderDiesToo + rest;
    const isOver = this.#takesWrites(servers, isNew, mayWait);
    const release = this.#faults.hold(() => host?.boot());
    const look = () => {
      if (this.#faults.over) return;
      if (isOver()) {
        this.passed += 1;
        release();
      } else if (sim.now < until) servers.after(LOOKS_EVERY / 5, look);
      else sim.violate('what is READY takes over', `${failure}, and no primary takes writes`);
    };
    look();
  }

  /** Returns the test for the end of a trial: a record is confirmed that was written after this moment. */
  #takesWrites(servers: ServerCluster, isNew: () => boolean, mayWait: boolean): () => boolean {
    const before = servers.primary?.memory ?? 0;
    const isConfirmed = ({ answered }: SimServer) => !servers.tree.has(before, answered);
    return () =>
      servers.primary !== undefined && isNew() && (mayWait || isConfirmed(servers.primary));
  }
}
